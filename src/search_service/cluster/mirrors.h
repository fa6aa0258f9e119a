// What masters tell each other about the mirrors that a query reads (X11 to X13).
//
// It travels in `entries` and `hashes`, which a query and its answer leave empty otherwise.
// Owner: the task. Any error fails the task.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "search/schema/definition.h"
#include "search_service/cluster/messages.h"
#include "server_state/server.h"
#include "server_state/store.h"

namespace cobnut::search_service {

class SearchTask;

// The `hashes` of a query begin with this, because a master of 0.7.0 expects it. The others are
// slots that an importer is to leave to their owners (slot_claims.h).
constexpr uint64_t kKnowsTypes = UINT64_MAX;

// A mirror assumes a MAP.SYNC until it has inherited its age. So a query that comes right after a
// failover waits for that first, and then needs no database.
void await_inherited_ages(SearchTask& task, const search::Definition& definition);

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

// Names the covered mirrors in the answer.
void add_mirrors(const std::vector<StorePointer>& covered, NodeAnswer& answer);
// The names of the maps that add_mirrors() has found.
std::vector<std::string> mirrors_of(const NodeAnswer& answer);

}  // namespace cobnut::search_service
