// The rows of the options for the server log.
#include <array>

#include "config/option_table.h"

namespace cobnut {
namespace {

constexpr std::array<Bytes, 5> kLogLevels = {"debug", "verbose", "notice", "warning", "nothing"};
constexpr std::array<Bytes, 3> kLogFormats = {"legacy", "logfmt", "json"};
constexpr std::array<Bytes, 3> kLogTimes = {"legacy", "iso8601", "milliseconds"};
constexpr std::array<Bytes, 9> kFacilities = {"user",   "local0", "local1", "local2", "local3",
                                              "local4", "local5", "local6", "local7"};

const Option kLogOptions[] = {
    {.name = "loglevel",
     .field = enum_field<&Options::loglevel>(),
     .names = kLogLevels,
     .runtime = Runtime::kLocal,
     .doc = "The least important messages that are logged."},
    {.name = "log-format",
     .field = enum_field<&Options::log_format>(),
     .names = kLogFormats,
     .runtime = Runtime::kLocal,
     .second_table = "redis",
     .doc = "Lines of the server log are plain text (legacy), key=value pairs or JSON objects."},
    {.name = "log-timestamp-format",
     .field = enum_field<&Options::log_timestamp_format>(),
     .names = kLogTimes,
     .runtime = Runtime::kLocal,
     .second_table = "redis",
     .doc = "Times in the server log are local (legacy), local with their offset, or Unix time."},
    {.name = "crash-log-enabled",
     .field = &Options::crash_log_enabled,
     .runtime = Runtime::kLocal,
     .second_table = "redis",
     .doc = "Log a report with a stack trace when the server crashes. It holds no user data."},
    {.name = "hide-user-data-from-log",
     .field = &Options::hide_user_data_from_log,
     .runtime = Runtime::kShared,
     .second_table = "redis",
     .doc =
         "Leave keys, names of clients, and errors that may quote values out of the server log."},
    {.name = "logfile",
     .field = &Options::logfile,
     .doc = "File that the server log is appended to; empty: standard output. SIGHUP reopens it."},
    {.name = "syslog-enabled",
     .field = &Options::syslog_enabled,
     .doc = "Send the server log to syslog too."},
    {.name = "syslog-ident",
     .field = &Options::syslog_ident,
     .doc = "The program's name in syslog."},
    {.name = "syslog-facility",
     .field = &Options::syslog_facility,
     .names = kFacilities,
     .doc = "The facility of syslog."},
};

}  // namespace

std::span<const Option> log_rows() { return kLogOptions; }

}  // namespace cobnut
