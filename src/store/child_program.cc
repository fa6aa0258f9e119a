#include "store/child_program.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/numbers.h"
#include "resp/request_encoder.h"

namespace cobnut::store {
namespace {

constexpr size_t kToldLineBytesMax = 4096;

}  // namespace

std::vector<std::string> setting_words(const StoreSource& source, int64_t timeout_ms,
                                       Bytes key_prefix) {
  const Bytes read_only = source.write == StoreWrite::kNone ? "yes" : "no";
  const Bytes follows = source.follows ? "yes" : "";
  const Bytes mirrors = source.mirrors ? "yes" : "";
  const Bytes zone = source.sql_time_zone == SqlTimeZone::kDatabase ? "database" : "";
  const std::string timeout = to_text(std::max(timeout_ms, kDriverLeastMs));
  const Bytes argv[] = {"address",    source.address,    "password-file", source.password_file,
                        "ca-file",    source.ca_file,    "headers",       source.headers,
                        "table",      source.table,      "columns",       source.columns,
                        "load",       source.load_sql,   "save",          source.save_sql,
                        "delete",     source.delete_sql, "read-only",     read_only,
                        "key-prefix", key_prefix,        "timeout-ms",    timeout,
                        "follow",     follows,           "follow-tables", source.follow_tables,
                        "mirror",     mirrors,           "sql-time-zone", zone};
  return {std::begin(argv), std::end(argv)};
}

std::string settings_of(const StoreSource& source, int64_t timeout_ms, Bytes key_prefix) {
  const std::vector<std::string> words = setting_words(source, timeout_ms, key_prefix);
  return encode_request(std::vector<Bytes>(words.begin(), words.end()));
}

Result<Descriptor> start_with_settings(ChildProcess& child, std::vector<std::string> argv,
                                       Bytes settings, int errors, int listener) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return errno_error("cannot make a pipe for cobnut-store");
  Descriptor theirs(ends[0]), ours(ends[1]);
  // These are at most 11 texts of 4 KiB, so the pipe has room.
  if (write(ours.get(), settings.data(), settings.size()) < 0)
    return errno_error("cannot pass the settings to cobnut-store");
  RETURN_IF_ERROR(child.start(std::move(argv), theirs.get(), errors, listener));
  return ours;
}

void read_lines(int pipe, const std::function<void(const std::string&)>& take) {
  std::string line;
  char piece[512];
  for (ssize_t got = 0;
       (got = read(pipe, piece, sizeof piece)) > 0 || (got < 0 && errno == EINTR);) {
    for (ssize_t i = 0; i < got; i++) {
      if (piece[i] != '\n') line += piece[i];
      if (piece[i] == '\n' || line.size() == kToldLineBytesMax) take(std::exchange(line, {}));
    }
  }
  if (!line.empty()) take(line);
  close(pipe);
}

}  // namespace cobnut::store
