// The texts about the time from a request's arrival to its reply. Any thread, no state.
#pragma once

#include <string>

#include "metrics/request_times.h"

namespace cobnut {

std::string request_info_lines(const RequestTotals& totals);  // the end of INFO requests

// A part of LATENCY DOCTOR: what the requests of a millisecond or longer have waited for, and what
// may help. It is empty if there were none.
std::string request_report(const RequestTotals& totals);

std::string duration_in_words(double ms);  // "3.2 ms", "420 ms", "12.0 s"

}  // namespace cobnut
