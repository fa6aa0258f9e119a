// Sends a request to all masters that have keys, and to this node if it is one of them.
// Owner: the task. A permanent error fails the task. A transient one is returned as an Error, whose
// text follows TRYAGAIN.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "search_service/cluster/links.h"
#include "search_service/cluster/messages.h"

namespace cobnut::search_service {

class SearchTask;

class Masters {
 public:
  using Answers = std::vector<NodeAnswer>;

  explicit Masters(SearchTask& task) : task_(task) {}

  // The answers are sorted by node id, so every coordinator breaks ties alike.
  Result<Answers> ask(NodeRequest& request);
  // Sends it to the other masters that are up, and waits briefly. False: one has not answered.
  bool tell(const NodeRequest& request);
  // Whether the answers of the last ask() cover each slot once, with all its keys.
  Status check_coverage(const Answers& answers);
  // Fails the task if only some masters of the last ask() have answered a query from a mirror.
  void check_mirrors(const Answers& answers);

 private:
  Status choose_nodes();
  bool is_profiled(const NodeRequest& request) const;
  NodeAnswer answer_of_myself(const NodeRequest& request, size_t place);
  NodeAnswer answer_of_other(const NodeRequest& request, size_t place, Bytes message);
  NodeAnswer keep_profile(ProfiledAnswer profiled, size_t place);
  std::shared_ptr<Exchange> send(const NodeRequest& request);
  Status await(Exchange& exchange, int64_t until_ms);
  Error refusal_of(const NodeView& node, const Response& response);

  SearchTask& task_;
  std::shared_ptr<const ClusterView> view_;
  std::vector<const NodeView*> asked_;  // they point into view_
  std::set<std::string> targets_;       // nodes that own no slot, but have got keys by MIGRATE
  bool is_exempt_ = false;              // SearchTask::await_exemption() has returned
};

}  // namespace cobnut::search_service
