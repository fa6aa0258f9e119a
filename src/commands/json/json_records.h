// The records of a change to a document. Each names one place by names and by indexes from the
// front, and uses a command on which Redis, Valkey and Cobnut agree. So none depends on the path
// engine or on the make of a replica.
#pragma once

#include <vector>

#include "types/json/change.h"

namespace cobnut {

using JsonRecords = std::pmr::vector<std::pmr::vector<Bytes>>;

// None: the whole document is to be recorded, since that is shorter, or a name needs escapes.
// REQUIRES: the change is not applied yet.
JsonRecords records_of(const json::Change& change, Bytes key, json::Work& work);

}  // namespace cobnut
