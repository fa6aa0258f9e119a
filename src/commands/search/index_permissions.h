// Foresees for ACL DRYRUN what a search command will demand with SearchTask::require(). Any thread.
#pragma once

#include <span>

#include "acl/user.h"
#include "command_api/command.h"

namespace cobnut {

// Whether the user may use the keys of the indexes that the request names. An absent index needs no
// permission. REQUIRES: the row has kSearches, and the number of arguments fits it.
bool may_use_indexes(const Server& server, const acl::User& user, const CommandSpec& spec,
                     std::span<const Bytes> argv);

}  // namespace cobnut
