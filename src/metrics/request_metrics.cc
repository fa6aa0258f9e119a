// The rows of INFO requests.
#include "metrics/metric_rows.h"

namespace cobnut::metric_rows {
namespace {

const Metric kRequestMetrics[] = {
    {"Requests", "cobnut_requests_answered", kCounter,
     [](const Stats& f) -> Value { return f.requests ? f.requests->all().requests : 0; },
     "requests of clients whose time from arrival to reply was measured"},
    {"Requests", "cobnut_requests_slow", kCounter,
     [](const Stats& f) -> Value { return f.requests ? f.requests->slow().requests : 0; },
     "requests that took 100 ms or longer from arrival to reply"},
};

}  // namespace

std::span<const Metric> request_metrics() { return kRequestMetrics; }

}  // namespace cobnut::metric_rows
