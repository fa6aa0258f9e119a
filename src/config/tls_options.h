// What the options about TLS need of each other. Pure, any thread.
#pragma once

#include "base/bytes.h"
#include "config/options.h"

namespace cobnut {

Bytes option_that_needs_tls(const Options& options);  // its name; empty: TLS is off
Bytes tls_problem(const Options& options);            // empty: none. No file is looked at

}  // namespace cobnut
