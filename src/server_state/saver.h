// What commands and the executor need of persistence: saving all keys to dump.rdb. persist/
// implements it.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/result.h"

namespace cobnut {

class Saver {
 public:
  virtual ~Saver() = default;

  // All functions but the last REQUIRE that the caller holds all shards.
  // SAVE. Writes the file at once: the one exception to I2, since nobody is to change a key
  // meanwhile.
  virtual Status save() = 0;
  enum class Begun : uint8_t {
    kBegun,
    kBusy,       // another one runs
    kScheduled,  // the same, and another one follows it
    kFailed,     // no thread can be made, which the log tells
  };
  // BGSAVE. The file will hold all keys as they are now, while clients go on.
  virtual Begun begin(bool schedule) = 0;
  // BGSAVE CANCEL. It does not wait for the disk, so a complete file may still become dump.rdb.
  // False: there is none.
  virtual bool cancel() = 0;
  // A BGSAVE that runs or is scheduled begins again. Its present file does not become dump.rdb
  // after the return.
  virtual void restart() = 0;
  // DEBUG RELOAD: reads all keys from the file. An error may leave some or none of them.
  struct Reload {
    bool flush = true;   // drops all keys first
    bool merge = false;  // keys of the file replace those that are there
  };
  virtual Status reload(const Reload& how) = 0;

  // The last save has failed, and stop-writes-on-bgsave-error is set. Any thread.
  virtual bool refuses_writes() const = 0;
};

// The bytes that BGSAVE or a full sync keeps beside the keys (persist/snapshot/shard_snapshot.h).
// Any thread. It has a cache line of its own, because every writer adds to it.
struct alignas(64) SaveBuffers {
  std::atomic<uint64_t> values{0};  // old ones, which are put aside until they are written
  std::atomic<uint64_t> names{0};   // the keys that changed before the walk came to them
  // A lower limit for `values`, while the slices of a huge key are written.
  std::atomic<uint64_t> values_max{UINT64_MAX};

  uint64_t values_limit(uint64_t usual) const { return std::min(usual, values_max.load()); }
};

// What INFO and LASTSAVE tell of it. Any thread.
struct SaveState {
  Saver* saver = nullptr;  // fixed before the loops start; nullptr in tests

  // For slot migrations: the codes of the libraries of functions, which live above this layer.
  // Fixed before the loops start.
  std::function<std::vector<std::string>()> libraries;

  std::atomic<uint64_t> loading_bytes{0}, loaded_bytes{0};
  std::atomic<uint64_t> loading_used_memory{0};           // as dump.rdb reports it; 0: unknown
  std::atomic<int64_t> loading_began_s{0};                // Unix time, as the others
  std::atomic<uint64_t> keys_loaded{0}, keys_expired{0};  // in the last dump that was loaded
  // skip-unsupported-keys has left out so many keys of that dump, and so many commands since the
  // start.
  std::atomic<uint64_t> keys_skipped{0}, commands_skipped{0};

  std::atomic<bool> running{false};        // BGSAVE
  std::atomic<bool> snapshot_runs{false};  // all keys are written for replicas
  std::atomic<int64_t> began_s{0};
  std::atomic<int64_t> last_save_s{0};   // successful, or the start
  std::atomic<int64_t> last_took_s{-1};  // BGSAVE; -1: there was none
  std::atomic<bool> last_ok{true};
  std::atomic<uint64_t> saves{0};
  std::atomic<uint64_t> changes_saved{0};  // KeyspaceStats::dirty of all shards, at the last save
  SaveBuffers buffers;
};

}  // namespace cobnut
