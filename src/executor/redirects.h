// Sends a client to the server that has to run its request. After CLIENT CAPA REDIRECT a replica
// answers with the address of its master. This is one check of admission.h, made only for clients
// that are `routed`. Any thread.
#pragma once

#include <string>

#include "executor/admission.h"

namespace cobnut {

// The error reply; empty: the request runs here. EXEC is judged by all that is queued.
std::string redirect(Way way, const Question& question);

// Whether redirect() has made this error.
bool is_redirect(Bytes error);

}  // namespace cobnut
