// What commands, the console, replication and stores need of the archive. archive/ implements it.
// Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "metrics/archive_stats.h"

namespace cobnut {

class Effects;

// How the writers of this server may get their names in stores. A second server with production's
// configuration must not lock production out (L10).
enum class StoreRights : uint8_t {
  kUnknown,    // For a moment it is like kFreeNames, but clients wait instead of getting errors.
  kNone,       // The server is a copy that only reads its stores.
  kFreeNames,  // A writer takes its name only if that is free at its first attempt.
  kAll,
};
constexpr char kCopyWritesNoStore[] =
    "this server is a copy, and only reads its stores. If it replaces the original, send "
    "ARCHIVE AS SUCCESSOR";

// What a master knows of its archive. The times are Unix time.
struct ArchiveTimeline {
  struct Span {
    int64_t from_ms, to_ms;
  };
  struct Flush {
    int64_t time_ms;
    std::optional<uint16_t> db;
    std::string point;  // for --until
  };
  std::vector<Span> spans;
  std::vector<Flush> flushes;
};

class Archive {
 public:
  virtual ~Archive() = default;

  virtual ArchiveStats stats() const = 0;
  virtual ArchiveTimeline timeline() const = 0;
  StoreRights store_rights() const { return store_rights_.load(); }

  // This master is about to become a replica, so its history ends. REQUIRES: all shards are held.
  virtual void note_demotion() = 0;
  // Carries out ARCHIVE AS. REQUIRES: all shards are held.
  virtual Status decide(bool is_successor, Effects* effects) = 0;
  virtual Status prune_now() = 0;

 protected:
  void set_store_rights(StoreRights rights) { store_rights_.store(rights); }

 private:
  std::atomic<StoreRights> store_rights_{StoreRights::kUnknown};
};

// Unit tests have no archive.
inline StoreRights store_rights_of(const Archive* archive) {
  return archive != nullptr ? archive->store_rights() : StoreRights::kAll;
}

}  // namespace cobnut
