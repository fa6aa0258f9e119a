#include "executor/waits/lease_waits.h"

#include "base/clock.h"
#include "base/log.h"
#include "executor/executor.h"

namespace cobnut {
namespace {

// Makes the connection ask hold(). No change in the data log ends at this position.
constexpr uint64_t kOnlyLease = 1;

bool has_lapsed(const ClusterState& cluster) {
  const int64_t now_ms = monotonic_clock_ms();  // before the lease, as set_serving() expects
  return now_ms >= cluster.serves_until_ms.load() && !cluster.is_down.load();
}

}  // namespace

void LeaseWaits::begin_turn(int64_t now_ms) {
  const ClusterState& cluster = server_.cluster;
  lease_losses_ = cluster.lease_losses.load();
  until_ms_ = cluster.serves_until_ms.load();
  if (now_ms < until_ms_) [[likely]]
    return;
  server_.pause.set_lapsed(true);
  until_ms_ = cluster.serves_until_ms.load();
  if (now_ms < until_ms_) return server_.pause.set_lapsed(false);  // it was renewed meanwhile
  until_ms_ = INT64_MAX;
}

void LeaseWaits::check_turn(std::span<Session* const> sessions) {
  if (until_ms_ == INT64_MAX || sessions.empty() || monotonic_clock_ms() < until_ms_) [[likely]]
    return;
  for (Session* session : sessions) {
    if (!session->output.empty()) add(*session, lease_losses_);
  }
}

void LeaseWaits::check(Session& session, uint32_t lease_losses) {
  if (has_lapsed(server_.cluster) || server_.cluster.lease_losses.load() != lease_losses)
    add(session, lease_losses);
}

void LeaseWaits::add(Session& session, uint32_t lease_losses) {
  held_.emplace(&session, lease_losses);
  session.need_log(kOnlyLease);
}

bool LeaseWaits::hold(Session& session) {
  const auto held = held_.find(&session);
  if (held == held_.end()) return false;
  const bool lapsed = has_lapsed(server_.cluster);  // first: a loss is counted before the new lease
  if (server_.cluster.lease_losses.load() != held->second) {
    log::verbose("cluster",
                 "client %s is closed without its replies: this node may have lost its slots "
                 "before they were made",
                 session.info().address.c_str());
    session.output.clear();
    session.close_after_reply();
  } else if (lapsed) {
    return true;
  }
  held_.erase(held);
  if (session.log_needs == kOnlyLease) session.log_needs = 0;
  return false;
}

void LeaseWaits::look() {
  // Commands that have waited run in this turn, under the new lease.
  if (until_ms_ == INT64_MAX) begin_turn(monotonic_clock_ms());
  for (const auto& [session, lease_losses] : held_) executor_.touch(*session);
}

}  // namespace cobnut
