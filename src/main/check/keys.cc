#include "main/check/keys.h"

namespace cobnut::check {

Status check_keys(Source&, const CheckFlags&, Report& report) {
  report.section("Keys").not_checked("The keys were not read.");
  return Ok{};
}

}  // namespace cobnut::check
