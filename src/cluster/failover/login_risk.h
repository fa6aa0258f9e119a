// Judges whether the members could open the new links that a failover or a restart needs. Open
// links outlive a change of passwords, permissions or certificates, so they do not show that.
// runtime/login_probes.h tries the logins. Owner: the bus thread.
#pragma once

#include <string>

#include "cluster/state/context.h"

namespace cobnut::cluster {

// Returns true if a member that is running does not take a new login of this node.
bool lacks_login(const BusContext& bus);

// Returns a sentence that says which login fails, at this member or at another one. It is empty if
// all is well.
std::string login_risk(const BusContext& bus);

}  // namespace cobnut::cluster
