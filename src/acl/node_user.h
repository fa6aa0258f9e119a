// A node that has proved the secret or a password (server_state/node_login.h) runs as this user. It
// is in no list of users, so no ACL command can change it, and no other user may have its name.
#pragma once

#include "base/bytes.h"

namespace cobnut::acl {

constexpr Bytes kNodeUser = "(node)";

}  // namespace cobnut::acl
