// Which keys of a mirror in one shard are known to equal their rows. A key with a *mark* waits for
// its load. Owner: the thread that holds the shard.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>
#include <unordered_set>

#include "base/hash.h"
#include "executor/mirror/mirror_progress.h"

namespace cobnut {

enum class Knowledge : uint8_t {
  kKnown,
  kReported,  // Its row has changed, but its value is still within max-stale.
  kUnknown,
};

class ShardMarks {
 public:
  // It remembers so many keys that commands load before the shard is compared.
  ShardMarks(ProgressTracker& progress, size_t compared_early_max)
      : progress_(progress), compared_early_max_(compared_early_max) {}

  // A shared lock suffices. For an absent key without a mark, kKnown means that the scan has ended.
  Knowledge knowledge_of(const Key& key, bool is_present) const;

  // A reset locks no shard, so it takes effect here. Call this before any function below.
  void catch_up();

  // Marks the key, and queues it. False: the queue is full, which has made a gap.
  bool add(Bytes key, Knowledge knowledge);
  // A *misleading* key shows a write that the store has not taken, or is missing although it has a
  // row. If its load fails, it goes.
  void set_misleading(Bytes key, bool is_misleading);  // Without a mark, it makes a gap.
  bool is_misleading(Bytes key) const;
  void note_loaded(const Key& key);     // A command has loaded it, and the load is not outdated.
  void note_compared(uint64_t resets);  // Since that reset, each key in memory has got a mark.

  // -- the loads of the mirror's thread
  bool begin_load(Bytes key);         // False: it has no mark any more.
  bool awaits_load(Bytes key) const;  // False: a command has loaded it since begin_load().
  void end_load(Bytes key);           // It keeps its mark if it was marked again.
  enum class Failure : uint8_t { kFirst, kRepeated, kOfMisleadingKey };
  Failure fail_load(Bytes key);  // It keeps its mark, and is unknown.

  bool expects_removals = false;  // While it is set, a key that leaves the shard is not lost.

 private:
  // A mark is queued, is being loaded, or both. A failed load counts as one that goes on.
  struct Mark {
    Knowledge knowledge;
    bool is_queued = false, is_loading = false, has_failed = false, is_misleading = false;
  };
  struct NameHash : KeyedHash {
    using is_transparent = void;
  };

  ProgressTracker& progress_;
  const size_t compared_early_max_;
  uint64_t resets_ = 0, starts_ = 0;  // The fields below reflect so many.
  std::unordered_map<std::string, Mark, NameHash, std::equal_to<>> marks_;
  bool is_compared_ = false;                     // Each key in memory is known, or has a mark.
  std::unordered_set<Position> compared_early_;  // It is empty once the shard is compared.
};

}  // namespace cobnut
