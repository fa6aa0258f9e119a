// A peer that refuses this member's login is alive, although it sends no report. These functions
// keep such a peer from passing for a dead one. Owner: the bus thread.
#pragma once

#include <string>

#include "cluster/state/context.h"

namespace cobnut::cluster {

void take_login_result(BusContext& bus, const input::LoginEnded& login);

// Returns true if a member of the group is at this entry, as far as this node knows.
bool leads_to_member(const BusContext& bus, const Peer& peer);

// Returns a sentence that names the peers that refuse this node, and why, or an empty text. In a
// formed group it covers only members.
std::string describe_refusals(const BusContext& bus);

// Returns the advice for an operator whose group waits for lost members.
std::string takeover_advice(const BusContext& bus);

// Refuses a FAILOVER TAKEOVER without FORCE while the old group may be alive.
Status check_takeover(const BusContext& bus, const admin_request::FoundGroup& request);

}  // namespace cobnut::cluster
