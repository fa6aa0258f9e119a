// A peer that refuses this member's login is alive, although it sends no report. These functions
// keep such a peer from passing for a dead one. Owner: the bus thread.
#pragma once

#include <string>

#include "cluster/state/context.h"

namespace cobnut::cluster {

void take_login_result(BusContext& bus, const input::LoginEnded& login);

// Returns a sentence that names the peers that refuse this node, and why, or an empty text. In a
// formed group it covers only members.
std::string describe_refusals(const BusContext& bus);

// Returns the advice for an operator whose group waits for lost members.
std::string takeover_advice(const BusContext& bus);

// Refuses a FAILOVER TAKEOVER without FORCE while the old group may be alive.
Status check_takeover(const BusContext& bus, const admin_request::FoundGroup& request);

// -- Open links outlive a change of passwords, permissions or certificates. A failover or a restart
// needs new ones, so runtime/login_probes.h tries new logins. These two judge the results.

// Returns true if a member that is running does not take a new login of this node.
bool lacks_login(const BusContext& bus);

// Returns a sentence that says which login fails, at this member or at another one. It is empty if
// all is well.
std::string login_risk(const BusContext& bus);

}  // namespace cobnut::cluster
