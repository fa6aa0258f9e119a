// Tells the operator where the order of writes holds, and where it cannot.
#pragma once

#include <array>
#include <bitset>
#include <string>

#include "server_state/server.h"

namespace cobnut::store {

// `stores` share a writer with `store`, whose deletes reach some of them. `logged` is what the last
// call has said.
void log_relations(const Server& server, const Store& store,
                   const std::array<Store*, kMapNumbers>& stores,
                   const std::bitset<kMapNumbers>& reached, std::string& logged);

}  // namespace cobnut::store
