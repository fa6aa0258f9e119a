// What masters tell each other about the mirrors that a query reads (X11, X12).
//
// It travels in `entries` and `hashes`, which a query and its answer leave empty otherwise. So a
// node of 0.6.0 reads these messages, and ignores that part.
// Owner: the task. Any error fails the task.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "search/schema/definition.h"
#include "search_service/cluster/messages.h"
#include "server_state/server.h"

namespace cobnut::search_service {

class SearchTask;

// The last MAP.SYNC of each covered mirror, if no query has carried it to the other masters yet.
class CarriedSyncs {
 public:
  CarriedSyncs(const Server& server, const search::Definition& definition);

  void add_to(NodeRequest& query) const;  // Call it just before each sending.
  void note_delivered() const;            // All masters have answered that query.

 private:
  struct Sync {
    StorePointer store;
    int64_t began_us;
  };
  std::vector<Sync> syncs_;
};

// Does for this node's mirrors what the MAP.SYNCs that the query carries have done for its sender.
void follow_syncs(SearchTask& task, const NodeRequest& query);

void add_mirrors(NodeAnswer& answer, const std::vector<StorePointer>& covered);
// The names of the maps that add_mirrors() has found. Nothing: the master is too old to tell.
std::optional<std::vector<std::string>> mirrors_of(const NodeAnswer& answer);

}  // namespace cobnut::search_service
