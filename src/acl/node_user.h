// A replica that has proved the cluster's secret runs as this user. It is in no list of users, so
// no ACL command can change it, and no other user may have its name.
#pragma once

#include "base/bytes.h"

namespace cobnut::acl {

constexpr Bytes kNodeUser = "(node)";

}  // namespace cobnut::acl
