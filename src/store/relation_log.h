// Tells the operator, in the log, between which maps the order of writes holds, and between which
// it cannot.
#pragma once

#include <array>
#include <bitset>
#include <string>

#include "server_state/server.h"

namespace cobnut::store {

// `stores` are the maps that share a writer with `store`, and `reached` says which of them its
// deletes can change. `logged` remembers the last message, so that it is not repeated.
void log_relations(const Server& server, const Store& store,
                   const std::array<Store*, kMapNumbers>& stores,
                   const std::bitset<kMapNumbers>& reached, std::string& logged);

}  // namespace cobnut::store
