#include "cluster/state/failure_detector.h"

#include "cluster/state/sending.h"
#include "cluster/state/voters.h"

namespace cobnut::cluster {
namespace {

// Both durations are multiples of the node timeout.
constexpr int64_t kReportLife = 2;
constexpr int64_t kTimeForFailover = 2;

void mark_failed(BusContext& bus, Node& node) {
  bus.members.set_health(node, node_flag::kFailed);
  node.failed_ms = bus.now_ms;
  bus.changed_view();
}

void drop_old_reports(const BusContext& bus, Node& node) {
  std::erase_if(node.reports, [&](const auto& report) {
    return bus.since(report.second) > kReportLife * bus.timeout_ms() ||
           !is_voter(bus, *report.first);
  });
}

void count_reports(BusContext& bus, Node& node) {
  if (!node.has(node_flag::kSuspected) || !may_be_majority(bus, node.reports.size() + 1)) return;
  drop_old_reports(bus, node);
  const auto agrees = [&](const Node& voter) {
    return &voter == &bus.myself() || node.reports.contains(&voter);
  };
  if (!is_majority(bus, agrees)) return;
  bus.note("Node " + node.label() + " has failed: most " + voters_name(bus) + " cannot reach it");
  mark_failed(bus, node);
  broadcast(bus, own_message(bus, MessageType::kFail, node.id.bytes()));
}

// A failed master that answers again keeps its flag for a while, if elections rest on that flag.
bool stays_failed(const BusContext& bus, const Node& node) {
  return !bus.rules.needs_pre_vote && node.is_failed() && node.has_slots() &&
         bus.since(node.failed_ms) <= kTimeForFailover * bus.timeout_ms();
}

void report_answer_of_master(BusContext& bus, const Node& master) {
  const NodeAddress& address = master.address;
  bus.actions->master_answer = {
      .id = master.id.text(),
      .host = address.ip,
      .port = client_port(address.port, address.tls_port, bus.settings.replicates_with_tls),
      .pinged_ms = master.ping_ms,
      .waited_ms = bus.since(master.awaited_ms)};
}

}  // namespace

void suspect_silent_nodes(BusContext& bus) {
  for (const auto& entry : bus.members.others()) {
    Node& node = *entry;
    if (node.is_failing() || node.has(node_flag::kHandshake)) continue;
    const bool is_silent = node.awaited_ms != kNever &&
                           bus.is_due(std::max(node.awaited_ms, node.heard_ms) + bus.timeout_ms());
    if (!is_silent && !has_abdicated(bus, node)) continue;
    bus.note("Node " + node.label() + (is_silent ? " is unreachable" : " leads no more"));
    bus.members.set_health(node, node_flag::kSuspected);
    bus.changed_view();
    count_reports(bus, node);
  }
}

void review_reports(BusContext& bus) {
  for (const auto& node : bus.members.others()) {
    drop_old_reports(bus, *node);
    count_reports(bus, *node);
  }
}

void take_report(BusContext& bus, const Node& reporter, Node& node, bool is_failing) {
  if (!is_failing || !is_voter(bus, reporter)) {
    node.reports.erase(&reporter);
    return;
  }
  if (node.reports.insert_or_assign(&reporter, bus.now_ms).second)
    bus.note("Node " + reporter.label() + " reported node " + node.label() + " as not reachable",
             log::Level::kVerbose);
  count_reports(bus, node);
}

void take_fail_message(BusContext& bus, const Node& sender, Bytes failed_id) {
  Node* node = bus.members.find(failed_id);
  if (node == nullptr || node->has(node_flag::kMyself | node_flag::kFailed)) return;
  bus.note("Node " + node->label() + " has failed, as reported by " + sender.label());
  mark_failed(bus, *node);
}

// A member that has forgotten a replaced master still answers its pings, but sends it no UPDATE.
// Such an answer must not count towards the lease. In a group its epoch tells that.
void take_answer(BusContext& bus, Node& node, const BusMessage& answer) {
  const Node& myself = bus.myself();
  const bool shows_successor =
      myself.is_master() && (bus.rules.lease_is_per_term ? answer.config_epoch > myself.config_epoch
                                                         : answer.disowns && myself.has_slots());
  if (&node == myself.master && node.ping_ms != kNever) report_answer_of_master(bus, node);
  if (!shows_successor) node.answered_ping_ms = std::max(node.answered_ping_ms, node.ping_ms);
  node.awaited_ms = node.ping_ms = kNever;
  node.pong_ms = bus.now_ms;
  if (!node.is_failing() || stays_failed(bus, node) || has_abdicated(bus, node)) return;
  bus.note("Node " + node.label() + " is reachable again");
  bus.members.set_health(node, 0);
  bus.changed_view();
}

}  // namespace cobnut::cluster
