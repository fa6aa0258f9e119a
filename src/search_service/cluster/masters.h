// Puts a question to all masters that have keys, and to this node if it is one of them.
// Owner: the task. A failure that will last is the task's. One that may pass is an Error, whose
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

class Task;

class Masters {
 public:
  using Answers = std::vector<NodeAnswer>;

  explicit Masters(Task& task) : task_(task) {}

  // The answers come by the ids of their nodes, so every asker merges ties alike.
  Result<Answers> ask(NodeRequest& request);
  // Sends it to the other masters that are up, and waits briefly. False: one has not answered.
  bool tell(const NodeRequest& request);
  bool has_old_master() const { return has_old_master_; }  // One has refused a recent question.
  // Whether the answers of the last ask() stand for each slot once, with all its keys.
  Status check_coverage(const Answers& answers);

 private:
  Status choose_nodes();
  std::shared_ptr<Exchange> send(const NodeRequest& request);
  Status await(Exchange& exchange, int64_t until_ms);
  Error refusal_of(const NodeView& node, const NodeRequest& request, const Response& response);

  Task& task_;
  std::shared_ptr<const ClusterView> view_;
  std::vector<const NodeView*> asked_;  // of view_
  std::set<std::string> targets_;       // nodes that own no slot, but have got keys by MIGRATE
  bool has_old_master_ = false;
  bool is_exempt_ = false;  // Task::await_exemption() has returned
};

}  // namespace cobnut::search_service
