// What masters tell each other about the mirrors that a query reads (X11 to X14).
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

// The `hashes` of a query begin with this, unless its sender runs 0.6.0. The others are slots that
// an importer is to leave to their owners (slot_claims.h).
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

// Names the covered mirrors in the answer, and a field that 0.6.0 would read wrongly from their
// rows. If there is such a field, and a node of 0.6.0 has sent the query, it fails the task.
void add_mirrors(SearchTask& task, const NodeRequest& query, const search::Definition& definition,
                 const std::vector<StorePointer>& covered, NodeAnswer& answer);
// The names of the maps that add_mirrors() has found. Nothing: the master is too old to tell.
std::optional<std::vector<std::string>> mirrors_of(const NodeAnswer& answer);
std::optional<std::string> typed_field_of(const NodeAnswer& answer);

std::string ignored_type_error(Bytes field, Bytes old_node);

}  // namespace cobnut::search_service
