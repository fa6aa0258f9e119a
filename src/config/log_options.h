// Passes options on to the server log, at the start and after CONFIG SET.
#pragma once

#include "base/log.h"
#include "config/options.h"

namespace cobnut {

inline void apply_log_options(const Options& options) {
  log::set_level(static_cast<log::Level>(options.loglevel));
  log::set_format(static_cast<log::Format>(options.log_format),
                  static_cast<log::TimeFormat>(options.log_timestamp_format));
  log::hide_user_data(options.hide_user_data_from_log);
  log::report_crashes(options.crash_log_enabled);
}

}  // namespace cobnut
