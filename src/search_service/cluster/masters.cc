#include "search_service/cluster/masters.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "base/clock.h"
#include "base/format.h"
#include "base/text.h"
#include "resp/request_encoder.h"
#include "search/explain/profiler.h"
#include "search_service/cluster/mirrors.h"
#include "search_service/cluster/own_answer.h"
#include "search_service/search_task.h"
#include "server_state/cluster.h"
#include "server_state/cluster_errors.h"

namespace cobnut::search_service {
namespace {

std::string describe(const NodeView& node) {
  return formatted("the master {}:{}", node.ip, node.port_for(false));
}

bool is_unreachable(const NodeView* node) {
  using namespace node_flag;
  return node == nullptr || node->has(kSuspected | kFailed | kNoAddress);
}

Error silence_of(const NodeView& node) { return {describe(node) + " does not answer"}; }

bool starts_with_any(Bytes text, std::initializer_list<Bytes> prefixes) {
  return std::ranges::any_of(prefixes, [&](Bytes prefix) { return text.starts_with(prefix); });
}

}  // namespace

Result<Masters::Answers> Masters::ask(NodeRequest& request) {
  constexpr int64_t kCatalogMs = 30'000;  // a command that changes the catalog has no timeout
  const search::StageTimer timer(task_.profiler, search::stages::kNetwork);
  RETURN_IF_ERROR(choose_nodes());
  if (is_profiled(request)) {
    task_.profiler->shards.clear();
    for (const NodeView* node : asked_) task_.profiler->shards.push_back({node->id});
  }
  const int64_t now_ms = monotonic_clock_ms();
  if (task_.deadline_ms() != INT64_MAX)
    request.timeout_ms = static_cast<uint64_t>(std::max<int64_t>(task_.deadline_ms() - now_ms, 1));

  const std::shared_ptr<Exchange> exchange = send(request);
  Answers answers(asked_.size());
  const size_t own_place = std::ranges::find(asked_, &view_->myself()) - asked_.begin();
  if (own_place < asked_.size()) answers[own_place] = answer_of_myself(request, own_place);
  if (is_profiled(request)) timer.count(asked_.size());
  if (exchange == nullptr) return answers;

  const Status came = await(*exchange, request.is_about_index() ? INT64_MAX : now_ms + kCatalogMs);
  Exchange::Responses responses = exchange->end();
  RETURN_IF_ERROR(came);
  for (size_t i = 0; i < asked_.size(); i++) {
    const auto taken = responses.extract(asked_[i]->id);
    if (taken.empty()) continue;  // it is this node, or another one has failed first
    const Response& response = taken.mapped();
    if (response.kind != Response::Kind::kString) return refusal_of(*asked_[i], response);
    answers[i] = answer_of_other(request, i, response.text);
  }
  return answers;
}

bool Masters::is_profiled(const NodeRequest& request) const {
  return task_.profiler != nullptr && request.is_query();
}

NodeAnswer Masters::answer_of_myself(const NodeRequest& request, size_t place) {
  if (!is_profiled(request)) return own_answer(task_, request);
  return keep_profile(profiled_answer(task_, request), place);
}

NodeAnswer Masters::answer_of_other(const NodeRequest& request, size_t place, Bytes message) {
  if (!is_profiled(request)) return decode_answer(message, task_);
  return keep_profile(decode_profiled_answer(message, task_), place);
}

NodeAnswer Masters::keep_profile(ProfiledAnswer profiled, size_t place) {
  task_.profiler->shards[place].profile = std::move(profiled.profile);
  return std::move(profiled.answer);
}

bool Masters::tell(const NodeRequest& request) {
  constexpr int64_t kWaitMs = 500;
  view_ = task_.server.cluster.cluster->view();
  asked_.clear();
  for (const NodeView& node : view_->nodes) {
    if (!node.slots.empty() && !is_unreachable(&node)) asked_.push_back(&node);
  }
  const std::shared_ptr<Exchange> exchange = task_.may_yield() ? send(request) : nullptr;
  if (exchange == nullptr) return false;
  const int64_t now_ms = monotonic_clock_ms();
  const bool is_done = task_.await(WaitKind::kIndex, exchange->done,
                                   now_ms + std::min(kWaitMs, (task_.deadline_ms() - now_ms) / 2));
  exchange->end();
  return is_done;
}

Status Masters::choose_nodes() {
  view_ = task_.server.cluster.cluster->view();
  asked_.clear();
  if (task_.may_yield() && task_.server.cluster.is_down.load())
    task_.fail(std::string(err::kClusterDown));
  for (const NodeView& node : view_->nodes) {
    if (node.slots.empty() && !targets_.contains(node.id)) continue;
    if (is_unreachable(&node)) return silence_of(node);
    asked_.push_back(&node);
  }
  std::ranges::sort(asked_, {}, &NodeView::id);
  return Ok{};
}

// nullptr: no other node is asked, or the task has failed.
std::shared_ptr<Exchange> Masters::send(const NodeRequest& request) {
  std::vector<NodeRoute> routes;
  for (const NodeView* node : asked_) {
    if (node != &view_->myself()) routes.push_back(route_to(*node, task_.server));
  }
  if (routes.empty()) return nullptr;
  if (!task_.may_yield())
    task_.fail("ERR FT commands in a transaction or a script are not supported across masters");
  const std::string message = encode(request, task_);
  if (!task_.ok()) return nullptr;
  const Bytes argv[] = {"FT._NODE", request.writes() ? "WRITE" : "READ", message, "PROFILE"};
  const size_t argc = is_profiled(request) ? 4 : 3;
  const size_t limit = is_exempt_ ? SIZE_MAX : task_.server.query_memory_limit();
  auto exchange = std::make_shared<Exchange>(encode_request(std::span(argv, argc)), routes.size(),
                                             task_.server.query_budget, limit);
  if (const Status sent = task_.indexes.links.send(exchange, std::move(routes)); !sent.ok())
    task_.fail("TRYAGAIN the other masters cannot be asked: " + sent.error());
  return exchange;
}

// A master that stands still keeps its connections. The wait ends when the cluster gives it up.
Status Masters::await(Exchange& exchange, int64_t until_ms) {
  constexpr int64_t kLookMs = 100;
  while (task_.ok() &&
         !task_.await(WaitKind::kIndex, exchange.done, monotonic_clock_ms() + kLookMs)) {
    const std::shared_ptr<const ClusterView> now = task_.server.cluster.cluster->view();
    for (const NodeView* node : asked_) {
      const NodeView* const same = now->find(node->id);
      if (is_unreachable(same) || (same->slots.empty() && !node->slots.empty()))
        return silence_of(*node);
    }
    if (monotonic_clock_ms() >= until_ms) task_.fail("TRYAGAIN a master does not answer");
  }
  return Ok{};
}

// An error about the query itself reaches the client as it is. Each master has its own stores.
Error Masters::refusal_of(const NodeView& node, const Response& response) {
  const std::string& text = response.text;
  if (response.kind == Response::Kind::kLost) return {silence_of(node).message + ": " + text};
  std::string refusal = describe(node) + " has replied " + printable(text);
  if (text == Exchange::kNoRoom) {
    task_.await_exemption();
    is_exempt_ = true;
  } else if (text.starts_with("ERR unknown command")) {
    task_.fail("ERR " + describe(node) + " cannot search: it does not know FT._NODE");
  } else if (starts_with_any(text, {"NOAUTH", "NOPERM", "WRONGPASS", "ERR AUTH", "DENIED"})) {
    task_.fail("ERR " + refusal);
  } else if (text.starts_with("STORE ")) {
    task_.fail(text + " (on " + describe(node) + ")");
  } else if (!starts_with_any(text, {"TRYAGAIN", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "READONLY",
                                     "INDETERMINATE", "BUSY", "ERR max number of clients"})) {
    task_.fail(text);
  }
  return {std::move(refusal)};
}

Status Masters::check_coverage(const Answers& answers) {
  const auto has_answered = [&](const NodeView* target) {  // after a failover, its successor has
    return target != nullptr && std::ranges::any_of(asked_, [&](const NodeView* node) {
             return node == target || node->replica_set_id == target->replica_set_id;
           });
  };
  std::vector<SlotRange> ranges;
  bool lacks_target = false;
  for (const NodeAnswer& answer : answers) {
    ranges.insert(ranges.end(), answer.slots.begin(), answer.slots.end());
    for (const std::string& target : answer.targets) {
      if (has_answered(view_->find(target))) continue;
      targets_.insert(target);
      lacks_target = true;
    }
  }
  if (lacks_target) return Error{"the target of a slot migration has not answered"};

  std::ranges::sort(ranges, {}, &SlotRange::first);
  uint32_t next = 0;
  for (const SlotRange& range : ranges) {
    if (range.first < next) return Error{"two masters serve slot " + std::to_string(range.first)};
    if (range.first == next) next = range.last + 1;
  }
  if (next < kSlots) return Error{"no master has answered for slot " + std::to_string(next)};
  return Ok{};
}

void Masters::check_mirrors(const Answers& answers) {
  std::map<std::string, const NodeView*> mirrored;  // by the name of the map
  for (size_t i = 0; i < answers.size(); i++) {
    for (std::string& map : mirrors_of(answers[i])) mirrored.emplace(std::move(map), asked_[i]);
  }
  for (const auto& [map, node] : mirrored) {
    for (size_t i = 0; i < answers.size(); i++) {
      if (std::ranges::count(mirrors_of(answers[i]), map) > 0) continue;
      return task_.fail("STORE map '" + printable(map) + "' is not whole: " + describe(*node) +
                        " mirrors it, but " + describe(*asked_[i]) + " does not");
    }
  }
}

}  // namespace cobnut::search_service
