// Finds out whether another server has this node's id, because a directory was cloned. Such a
// server is a "twin". Its reports show the same id with another token, since each process draws its
// own token. README.md has the rule. Owner: the bus thread.
#pragma once

#include <string>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Makes a member hide its id until it has searched for a twin. It is called at the first input.
void begin_twin_search(BusContext& bus);

// Ends the search, or gives this node a new id if its twin has the better claim.
void settle_twins(BusContext& bus);

// Returns true if this node must not answer a question from that sender now.
bool hides_id_from(const BusContext& bus, Bytes sender);

// Returns a sentence for the operator if two servers answer with one id, or else an empty text.
std::string describe_twins(const BusContext& bus);

}  // namespace cobnut::cluster
