#include "persist/snapshot/warm_snapshot.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "base/files.h"
#include "base/log.h"
#include "config/durations.h"
#include "executor/stores/former_stores.h"
#include "persist/snapshot/dump_file.h"

namespace cobnut {
namespace {

// Only the snapshot has this replica set record. It names each map's prefix and the digest of its
// store.
constexpr Bytes kStoresRecord = "warm-restart-stores";

int64_t warm_restart_ms(const Options& options) { return *parse_duration_ms(options.warm_restart); }

}  // namespace

std::string warm_snapshot_path(const Options& options) { return options.dir + "/warm-restart.rdb"; }

bool leave_warm_snapshot(Server& server) {
  const Options& options = server.options.current();
  server.replica_set_records.set(nullptr, kStoresRecord,
                                 describe_stores(server, DroppedKeys::kOfAllChanges));
  const Status written = write_dump(server, warm_snapshot_path(options));
  server.replica_set_records.set(nullptr, kStoresRecord, {});
  if (!written.ok()) log::warning("save", "the next start will be cold: {}", written.error());
  return written.ok();
}

bool has_fresh_warm_snapshot(const Options& options) {
  namespace fs = std::filesystem;
  std::error_code error;
  const fs::file_time_type written = fs::last_write_time(warm_snapshot_path(options), error);
  if (error) return false;
  const auto age = std::chrono::abs(fs::file_time_type::clock::now() - written);
  if (age >= std::chrono::milliseconds(warm_restart_ms(options))) {
    log::info("save", "the snapshot of the last stop is older than warm-restart, so it is dropped");
    return false;
  }
  const fs::file_time_type dumped = fs::last_write_time(dump_path(options), error);
  return error || dumped <= written;
}

bool drop_outdated_warm_keys(Server& server) {
  const std::string former = server.replica_set_records.get(kStoresRecord);
  server.replica_set_records.set(nullptr, kStoresRecord, {});
  return drop_keys_of_former_stores(server, former, DroppedKeys::kOfAllChanges);
}

Status remove_warm_snapshot(const Options& options) {
  const std::string path = warm_snapshot_path(options);
  if (access(path.c_str(), F_OK) != 0) return Ok{};
  const int error = unlink(path.c_str()) == 0 ? sync_parent(path) : errno;
  if (error == 0) return Ok{};
  return Error{"cannot remove " + path +
               ", whose values a later start would bring back: " + strerror(error)};
}

}  // namespace cobnut
