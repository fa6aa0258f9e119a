// Finds a member's own entry of failover-peers, so that all members can have the same file. The
// rules of config/implied.cc take its addresses and ports from the result.
#pragma once

#include "acl/user_list.h"
#include "base/result.h"
#include "config/options.h"

namespace cobnut {

// Sets `options.found.member`, and the options that it implies. It does nothing outside of a group.
// It looks names up only if the written options leave something open. The error says what to write.
Status find_own_entry(Options& options, const acl::UserList& users);

}  // namespace cobnut
