// Merges two changes of one user: an edit of its line in a file, and what commands have done. Pure.
#pragma once

#include "acl/user.h"

namespace cobnut::acl {

// A user's line was `before`, and is `edited` now. Commands have made `current` of `before`.
// Returns `current` with the edit. Its parts are merged one by one: on or off, passwords, keys,
// channels, commands and selectors. What a command has revoked stays revoked, unless the edit adds
// it. An edit that removes a password, pattern or selector also removes those that commands added.
User merge_edit(const User& before, const User& edited, const User& current,
                const Catalog& catalog);

}  // namespace cobnut::acl
