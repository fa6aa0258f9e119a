// One map as one client uses it. Only that client's thread touches it.
#pragma once

#include <memory>

#include "store_program/driver.h"
#include "store_program/outage_log.h"

namespace cobnut::store_program {

struct ServedMap {
  Settings settings;  // TIMEOUT and MULTI change them, and the driver reads them
  std::shared_ptr<OutageLog> outage;
  std::unique_ptr<Driver> driver;
  bool wants_name = false;  // the client has sent FENCE or CLAIM

  // The operator hears only of failures that end the session. Others may show a key or a value.
  MaybeFailure noted(MaybeFailure failure, unsigned needs = 0) const {
    needs |= wants_name ? OutageLog::kWriter : OutageLog::kReader;
    if (failure && failure->ends_session()) outage->note_failure(needs, failure->text);
    if (!failure && driver->has_worked()) outage->note_success(needs);
    return failure;
  }
};

}  // namespace cobnut::store_program
