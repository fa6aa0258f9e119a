// Commands and categories that Redis 8.8, its bundled modules or Valkey 9.1 have, and that this
// server lacks. Files of those servers have rules about them. Such a rule allows and forbids
// nothing here, but it is kept, so that it applies wherever the command exists. Every other unknown
// name is an error: "-flushal" must not pass for a rule that forbids something. Pure.
#pragma once

#include "acl/catalog.h"
#include "base/bytes.h"

namespace cobnut::acl {

// `name` is in lower case, and has no sign: "module|load", "@array". False if the catalog has it.
bool is_absent(Bytes name, const Catalog& catalog);

}  // namespace cobnut::acl
