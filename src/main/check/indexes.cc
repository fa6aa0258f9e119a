#include "main/check/indexes.h"

namespace cobnut::check {

Status check_indexes(Source&, Report& report) {
  report.section("Indexes").not_checked("The indexes were not read.");
  return Ok{};
}

}  // namespace cobnut::check
