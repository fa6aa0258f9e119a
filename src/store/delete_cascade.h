// Finds the maps whose pending writes a delete could destroy (rule O15). What the catalogs do not
// tell counts as reached. Owner: the writer's thread.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "server_state/stores.h"

namespace cobnut::store {

class DeleteCascade {
 public:
  DeleteCascade(const Server& server, const Store& store) : server_(server), store_(store) {}

  std::vector<StorePointer> reached_maps() const;  // they may include the own one
  bool is_reached_from(const Store& other) const;
  // Notes what the catalogs say now, and logs a change.
  void refresh();

 private:
  bool may_share_database(const Store& other) const;

  const Server& server_;
  const Store& store_;
  // Addresses that have led to our database. In a switchover, maps name different ones for a while.
  std::set<std::string> aliases_;
  std::string logged_;
};

}  // namespace cobnut::store
