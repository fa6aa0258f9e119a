// Runs the writes of one EXEC in one transaction, in their order, over any number of maps.
#pragma once

#include <map>

#include "store_program/sql/database.h"

namespace cobnut::store_program {

struct SqlMap {
  const Settings& settings;
  const SqlTable& table;
  Database& database;
};

// REQUIRES: `maps` has those of the writes and of the kept keys, and they share one session.
MaybeFailure run_transaction(const std::map<Driver*, SqlMap>& maps, Transaction& transaction);

}  // namespace cobnut::store_program
