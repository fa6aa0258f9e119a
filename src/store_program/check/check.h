// The modes --check and --report. They change nothing, and write to stderr.
#pragma once

#include <string>
#include <vector>

#include "store_program/driver.h"
#include "store_program/sql/writers_table.h"

namespace cobnut::store_program {

constexpr int kExitWrong = 1, kExitUnavailable = 2;

// Returns the exit status. A report has the lines of store_protocol/store_protocol.h.
int check_store(const Settings& settings, bool is_report);

// What a check learns about a map's database, beside whether the map works.
// store_protocol/store_protocol.h describes the texts.
struct Findings {
  std::string server, place;
  std::vector<std::string> limits;
  std::vector<std::string> grants;  // statements of one line each
  std::vector<std::string> warnings;
  WritersPlace writers_place;
};

// `map_failure` is why the map does not work. After a failure, the findings are incomplete.
MaybeFailure survey_postgres(const Settings& settings, const MaybeFailure& map_failure,
                             Findings& found);
MaybeFailure survey_mysql(const Settings& settings, const MaybeFailure& map_failure,
                          Findings& found);

}  // namespace cobnut::store_program
