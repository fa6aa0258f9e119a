#include "persist/snapshot/warm_snapshot.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <map>
#include <vector>

#include "base/files.h"
#include "base/log.h"
#include "base/quoting.h"
#include "base/sha1.h"
#include "base/text.h"
#include "config/durations.h"
#include "executor/remove_key.h"
#include "persist/snapshot/dump_file.h"

namespace cobnut {
namespace {

// Only the snapshot has this replica set record. It names each map's prefix and the digest of its
// store.
constexpr Bytes kStoresRecord = "warm-restart-stores";

using StoreDigests = std::map<std::string, std::string>;  // by prefix; empty: it has no store

// It covers what decides the value of a key, and so neither passwords nor the way of writing.
std::string digest_of_rows(const StoreSource& store) {
  if (store.kind.empty()) return {};
  std::string all = {store.strips_prefix ? 's' : '-', static_cast<char>(store.value_type)};
  for (const std::string* text :
       {&store.kind, &store.address, &store.table, &store.columns, &store.load_sql})
    all += in_quotes(*text);
  return hex_digits(sha1(all));
}

StoreDigests store_digests_of(const Options& options) {
  StoreDigests digests;
  for (const MapDefinition& map : options.maps) {
    if (!database_of_map(map.name))
      digests.emplace(prefix_of_map(map.name), digest_of_rows(map.store));
  }
  return digests;
}

// The longest prefix counts, which is the last one that matches.
Bytes store_digest_for(Bytes key, const StoreDigests& digests) {
  Bytes found;
  for (const auto& [prefix, digest] : digests) {
    if (key.starts_with(prefix)) found = digest;
  }
  return found;
}

int64_t warm_restart_ms(const Options& options) { return *parse_duration_ms(options.warm_restart); }

}  // namespace

std::string warm_snapshot_path(const Options& options) { return options.dir + "/warm-restart.rdb"; }

bool leave_warm_snapshot(Server& server) {
  const Options& options = server.options.current();
  std::string stores;
  for (const auto& [prefix, digest] : store_digests_of(options))
    stores += in_quotes(prefix) + " " + in_quotes(digest) + " ";
  server.replica_set_records.set(nullptr, kStoresRecord, stores);
  const Status written = write_dump(server, warm_snapshot_path(options));
  server.replica_set_records.set(nullptr, kStoresRecord, {});
  if (!written.ok())
    log::warning("save", "the next start will be cold: %s", written.error().c_str());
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

bool drop_keys_of_former_stores(Server& server) {
  const std::vector<std::string> words = split_quoted(server.replica_set_records.get(kStoresRecord))
                                             .value_or(std::vector<std::string>());
  server.replica_set_records.set(nullptr, kStoresRecord, {});
  StoreDigests before;
  for (size_t i = 0; i + 1 < words.size(); i += 2) before.emplace(words[i], words[i + 1]);
  const StoreDigests after = store_digests_of(server.options.current());
  if (before == after) return false;
  const auto has_other_store = [&](Bytes key) {
    return store_digest_for(key, before) != store_digest_for(key, after);
  };
  size_t dropped = 0;
  for (Shard* shard : server.shards) dropped += drop_keys_if(*shard, has_other_store);
  if (dropped > 0)
    log::info("save", "%zu keys are dropped, since their store has changed", dropped);
  return dropped > 0;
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
