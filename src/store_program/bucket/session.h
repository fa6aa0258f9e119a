// The mode `cobnut-store bucket`. See README.md.
#pragma once

#include "base/result.h"

namespace cobnut::store_program::bucket {

// Answers the parent's requests. The process exits as soon as the parent closes the socket, also in
// the middle of a request. So this returns only after a failure.
Error serve_archive(int socket);

}  // namespace cobnut::store_program::bucket
