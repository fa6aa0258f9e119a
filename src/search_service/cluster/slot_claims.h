// The slots for which this master answers a request. The coordinator accepts the answers only if
// they claim each slot exactly once.
//
// Ordinary keys of an open slot are split between its two masters. So the owner claims it, and both
// count their keys. Either master may have all rows of a mirror, so only one may count them (X13).
// Owner: the task.
#pragma once

#include <list>
#include <vector>

#include "executor/mirror/mirror_slots.h"
#include "search/keys.h"
#include "search/schema/definition.h"
#include "search_service/cluster/messages.h"
#include "server_state/server.h"
#include "server_state/store.h"

namespace cobnut::search_service {

class SearchTask;

class SlotClaims {
 public:
  // `covered` has the stores of the query's index. It is empty if the request is no query.
  SlotClaims(SearchTask& task, const std::vector<StorePointer>& covered);

  // Names the slots and targets in the answer. Returns the slots whose keys count.
  // REQUIRES: `definition` is null only if no store is covered.
  const search::Slots& claim(const NodeRequest& request, const search::Definition* definition,
                             NodeAnswer& answer);
  bool has_lost_keys() const;  // Keys that count may have left since this object was made.

 private:
  void claim_open_slot(uint32_t slot, bool is_wanted, const search::Definition& definition,
                       NodeAnswer& answer);

  SearchTask& task_;
  const ClusterState& state_;
  const uint32_t key_losses_;
  std::vector<StorePointer> mirrors_;
  std::list<MirrorSlots::Reader> readers_;
  search::Slots counted_;
};

// After answers that did not cover each slot once, chooses the slots that importers are to leave to
// their owners in the next attempt.
void settle_claims(const std::vector<NodeAnswer>& answers, NodeRequest& query);

}  // namespace cobnut::search_service
