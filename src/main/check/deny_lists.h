// A user such as "+@all -flushall" gains Cobnut's own commands, and some of them do what its rules
// deny. This adds the rules that are missing. Pure.
#pragma once

#include "acl/user_list.h"
#include "main/check/report.h"

namespace cobnut::check {

// It adds a note for the users that it changes. They lose no command that Redis has.
void extend_deny_lists(acl::UserList& users, const acl::Catalog& catalog, Section& section);

}  // namespace cobnut::check
