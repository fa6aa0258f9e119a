#include "http/cluster/survey.h"

#include <span>
#include <utility>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/console_address.h"
#include "resp/request_encoder.h"
#include "server_state/cluster.h"
#include "settings/digests.h"
#include "settings/keeper.h"

namespace cobnut::http {
namespace {

// The page looks once a second, and may come a little early.
constexpr int64_t kSurveyRoundMs = 900;
constexpr int64_t kIdleRoundMs = 3000;  // while the page shows no other nodes
constexpr int64_t kUnreachableAfterMs = 2 * kSurveyRoundMs;
constexpr int64_t kReconnectAfterMs = 15'000;  // the link may be dead while the node is back
constexpr int64_t kUnwatchedAfterMs = 10'000;
// Each error reply counts in the node's metrics, and a refusal also enters its ACL LOG.
constexpr int64_t kRetryRefusedMs = 30'000, kRetryBusyMs = 5000;
// It needs no login and no permission, and runs even during a slow script.
constexpr Bytes kProbeCommand[] = {"RESET"};

// Another server may have the address of such a node, and must not get the password.
bool is_lost_to_bus(const NodeView& node) {
  using namespace node_flag;
  if (node.has(kNoAddress) || node.ip.empty()) return true;
  if (!node.has(kSuspected | kFailed)) return false;
  // A node that is back keeps its flag for a while.
  return !node.is_connected ||
         (node.ping_sent_ms != 0 && wall_clock_ms() - node.ping_sent_ms > kUnreachableAfterMs);
}

}  // namespace

void ClusterSurvey::look(const ClusterView& view, const ServerStats& own_stats, int64_t now_ms) {
  for (const NodeView& node : view.nodes) {
    Surveyed& surveyed = nodes_[node.id];
    surveyed.listed_ms = now_ms;
    surveyed.collect(now_ms);
  }
  std::erase_if(nodes_, [now_ms](const auto& each) { return each.second.listed_ms != now_ms; });

  Surveyed& own = nodes_[view.myself().id];
  if (!own.status.report || std::cmp_not_equal(own.status.report->time_us, own_stats.wall_us)) {
    const InfoSections sections = info_sections(std::span(kReportCommand).subspan(1));
    own.take_report(parse_node_report(info_text(own_stats, sections)), 0);
  }
  if (now_ms - round_ms_ >= kSurveyRoundMs) begin_round(view, now_ms);
}

void ClusterSurvey::expire(int64_t now_ms) {
  if (now_ms - round_ms_ > kUnwatchedAfterMs) nodes_.clear();
}

void ClusterSurvey::begin_round(const ClusterView& view, int64_t now_ms) {
  round_ms_ = now_ms;
  const auto others = std::span(view.nodes).subspan(1);
  for (size_t seen = 0, asked = 0; seen < others.size() && asked < kNodesPerRound; seen++) {
    const NodeView& node = others[next_node_++ % others.size()];
    Surveyed& surveyed = nodes_[node.id];
    if (is_lost_to_bus(node)) {
      surveyed.end_request();
      surveyed.mark_unreachable("it does not answer on the cluster bus");
    } else if (surveyed.request == nullptr && !node.has(node_flag::kHandshake)) {
      ask(node, surveyed, now_ms);
      asked++;
    }
  }
}

void ClusterSurvey::ask(const NodeView& node, Surveyed& surveyed, int64_t now_ms) {
  search_service::NodeRoute route = search_service::route_to(node, server_);
  if (route != surveyed.route) {  // a new password gets its chance at once
    surveyed.route = route;
    surveyed.retry_ms = 0;
  }
  surveyed.is_probe = now_ms < surveyed.retry_ms;
  if (surveyed.is_probe && !surveyed.accepts_probes) return;
  if (surveyed.is_probe) route.login = {};
  surveyed.asked_ms = now_ms;
  // With a limit of 0, an exchange takes only a small reply.
  surveyed.request = std::make_shared<search_service::Exchange>(
      surveyed.is_probe ? encode_request(kProbeCommand) : encode_request(kReportCommand), 1,
      budget_, 0);
  if (const Status sent = links_.send(surveyed.request, {std::move(route)}); !sent.ok()) {
    surveyed.end_request();
    surveyed.status = {.problem = "this node cannot ask it: " + sent.error()};
  }
}

void ClusterSurvey::Surveyed::end_request() {
  if (request != nullptr) std::exchange(request, nullptr)->end();
}

void ClusterSurvey::Surveyed::collect(int64_t now_ms) {
  if (request == nullptr) return;
  if (request->done.has_fired()) {
    for (const auto& [id, response] : std::exchange(request, nullptr)->end())
      take_response(response, now_ms);
    return;
  }
  if (now_ms - asked_ms >= kUnreachableAfterMs)
    mark_unreachable("no reply for two seconds or more");
  if (now_ms - asked_ms >= kReconnectAfterMs) end_request();
}

void ClusterSurvey::Surveyed::take_response(const search_service::Response& response,
                                            int64_t now_ms) {
  using Kind = search_service::Response::Kind;
  using State = NodeStatus::State;
  if (response.kind == Kind::kLost) return mark_unreachable(response.text);
  accepts_probes = !is_probe || response.kind == Kind::kString;
  if (is_probe) return;
  if (response.kind == Kind::kString) return take_report(parse_node_report(response.text), 1);
  const bool is_busy = response.text.starts_with("BUSY") || response.text.starts_with("ERR max");
  status = {is_busy ? State::kBusy : State::kRefuses, response.text};
  retry_ms = now_ms + (is_busy ? kRetryBusyMs : kRetryRefusedMs);
}

void ClusterSurvey::Surveyed::take_report(NodeReport report, uint64_t own_commands) {
  report.clients = beyond(report.clients, own_commands);  // the command came on a link of ours
  std::optional<NodeLoad> load;
  if (status.report) load = load_between(*status.report, report, own_commands);
  status = {.state = NodeStatus::State::kUp, .report = std::move(report), .load = std::move(load)};
}

void ClusterSurvey::Surveyed::mark_unreachable(const std::string& why) {
  status = {NodeStatus::State::kUnreachable, why};
  retry_ms = 0;
}

std::vector<std::string> ClusterSurvey::differences_of(const std::string& id) const {
  const std::optional<NodeReport>& report = nodes_.at(id).status.report;
  const uint64_t own = server_.settings.keeper->digests();
  if (!report || report->settings_digests == 0 || own == 0 || report->run_id == server_.run_id)
    return {};
  return differences_of_digests(own, report->settings_digests);
}

std::string ClusterSurvey::find_difference(const ServerStats& own_stats, int64_t now_ms) {
  if (!server_.cluster.shows_slots()) return {};
  if (now_ms - std::exchange(polled_ms_, now_ms) > kIdleRoundMs) opened_ms_ = now_ms;
  if (now_ms - std::max(opened_ms_, round_ms_) >= kIdleRoundMs)
    look(*server_.cluster.cluster->view(), own_stats, now_ms);
  for (auto& [id, surveyed] : nodes_) surveyed.collect(now_ms);
  for (const auto& [id, surveyed] : nodes_) {
    if (const std::vector<std::string> names = differences_of(id); !names.empty()) {
      return host_and_port(surveyed.route.host, surveyed.route.port) +
             " differs from this node in " + join(names, ", ") + ".";
    }
  }
  return {};
}

}  // namespace cobnut::http
