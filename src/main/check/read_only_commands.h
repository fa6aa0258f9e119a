// The only commands that the check sends, besides AUTH. None changes data or settings. Pure.
#pragma once

#include <set>
#include <string>

#include "main/into/link.h"

namespace cobnut::check {

bool is_read_only(const into::Words& request);

// Returns the ACL rules that allow the check, and nothing else. ACL SETUSER refuses the commands of
// an absent module, so `known` has the commands that the server is known to have.
std::string sufficient_rules(const std::set<std::string>& known);

}  // namespace cobnut::check
