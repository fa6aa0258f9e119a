// The section `keysizes` of INFO: for each database and type, how many keys have which size. Writes
// keep no histograms, since each SET would pay for them. So a request walks over all keys. It holds
// one shard at a time for a short slice, and other clients run in between.
#pragma once

#include <string>

#include "clients/session.h"

namespace cobnut {

// Makes the session wait, and later replies `info` with the section appended.
// REQUIRES: the session has a home, and its command runs alone there, outside of EXEC and scripts.
void reply_with_keysizes(Session& session, std::string info);

}  // namespace cobnut
