// Asks the other nodes of the cluster for their INFO while a console shows them. It reaches their
// client ports as a search does, and never waits: each look takes the replies that have come since
// the last one. No thread and no link exists before the first look.
//
// A node has at most one open request, so nothing piles up at one that stands still.
// Owner: the thread of the HTTP port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "http/cluster/node_report.h"
#include "memory/query_budget.h"
#include "metrics/metric_table.h"
#include "search_service/cluster/links.h"
#include "server_state/cluster_view.h"
#include "server_state/server.h"

namespace cobnut::http {

struct NodeStatus {
  enum class State : uint8_t { kAsking, kUp, kUnreachable, kRefuses, kBusy };

  State state = State::kAsking;
  std::string problem = {};
  std::optional<NodeReport> report = {};  // only with kUp
  std::optional<NodeLoad> load = {};      // needs two reports in a row
};

class ClusterSurvey {
 public:
  // The nodes of a larger cluster take turns. This also bounds the threads that connect.
  static constexpr size_t kNodesPerRound = 32;

  explicit ClusterSurvey(Server& server) : server_(server) {}

  // Begins about one round a second, however many consoles look. Times are monotonic.
  // REQUIRES: the thread may read the options.
  void look(const ClusterView& view, const ServerStats& own_stats, int64_t now_ms);
  // REQUIRES: the node is in the view of the last look.
  const NodeStatus& status_of(const NodeView& node) const { return nodes_.at(node.id).status; }
  // Returns the settings in which a node differs from this one, by the last look.
  std::vector<std::string> differences_of(const std::string& id) const;
  // Returns a sentence about some node that differs, or an empty text. Any view of the console
  // calls it. If one stays open, this looks every few seconds. REQUIRES: as for look()
  std::string find_difference(const ServerStats& own_stats, int64_t now_ms);
  // Forgets everything if nobody has looked for a while. The idle links then close by themselves.
  void expire(int64_t now_ms);

 private:
  struct Surveyed {
    Surveyed() = default;
    Surveyed(const Surveyed&) = delete;
    Surveyed& operator=(const Surveyed&) = delete;
    ~Surveyed() { end_request(); }

    void end_request();
    void collect(int64_t now_ms);
    void take_response(const search_service::Response& response, int64_t now_ms);
    void take_report(NodeReport report, uint64_t own_commands);
    void mark_unreachable(const std::string& why);

    NodeStatus status;
    search_service::NodeRoute route;
    std::shared_ptr<search_service::Exchange> request;  // nullptr: none is open
    bool is_probe = false;  // the request only checks that the node answers
    bool accepts_probes = true;
    int64_t asked_ms = 0, listed_ms = 0;
    int64_t retry_ms = 0;  // after an error reply, it gets only probes until then
  };

  void begin_round(const ClusterView& view, int64_t now_ms);
  void ask(const NodeView& node, Surveyed& surveyed, int64_t now_ms);

  Server& server_;
  QueryBudget budget_;  // its own, so that replies make no query wait
  search_service::Links links_{"console links"};
  std::map<std::string, Surveyed> nodes_;  // by id
  int64_t round_ms_ = 0;                   // when the last round began
  int64_t opened_ms_ = 0, polled_ms_ = 0;  // the first and the last call of find_difference()
  size_t next_node_ = 0;                   // an index into the view
};

}  // namespace cobnut::http
