// Which keys of a mirrored map are known to equal their rows, and the queue of those that must be
// loaded. store/follow/mirror_loader.h works it off. src/store/MIRROR.md has the rules.
//
// A function that takes a key or a shard REQUIRES that shard. Any thread may call the others.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "keyspace/mutation.h"
#include "metrics/store_stats.h"

namespace cobnut {

struct Server;
class Store;

class Mirror final : public MutationListener {
 public:
  // What a key in the queue takes, with its mark. At the first limit the change stream waits.
  static size_t bytes_of(Bytes key) { return 2 * key.size() + 128; }
  static constexpr size_t kBusyBytes = 2 << 20, kQueueBytesMax = 8 << 20;

  Mirror(Server& server, const Store& store);

  // -- one key
  enum class Knowledge : uint8_t {
    kKnown,
    kReported,  // Its row has changed, but its value is still within max-stale.
    kUnknown,
  };
  Knowledge knowledge_of(const Key& key, bool is_present) const;  // A shared lock suffices.
  bool keeps(const Key& key) const;  // It belongs to this map, and to a slot that stays here.
  // Queues the key for a load. False: the caller must drop it instead.
  bool mark(const Key& key, Knowledge knowledge);
  void note_lost(const Key& key);    // Memory lacks its row (F12).
  void note_loaded(const Key& key);  // Memory has what a load has found that is not outdated.
  // In between, the caller answers for each removal in the key's shard.
  void expect_removals(const Key& key, bool expects) { part_of(key).expects_removals = expects; }

  // -- the whole map
  void reset();  // No key is known any more (F14).
  void set_has_stream(bool has_stream) { has_stream_.store(has_stream); }
  bool has_stream() const { return has_stream_.load(); }
  void note_gap();  // Memory may lack rows whose keys are not known.
  // Each rises with a reset. The second also rises with a gap, and the third with any loss.
  uint64_t resets() const { return resets_.load(); }
  uint64_t gaps() const { return gaps_.load(); }
  uint64_t losses() const { return losses_.load(); }
  // How many keys have joined the queue, and have left it.
  uint64_t marked() const { return marked_.load(); }
  uint64_t settled() const { return settled_.load(); }
  bool is_busy() const { return queue_bytes_.load() > kBusyBytes; }
  bool is_full() const { return trouble_.load() == MirrorState::kFull; }
  bool is_whole() const;  // F13
  MirrorStats stats() const;

  // -- for the loader
  std::vector<std::string> next_keys(size_t count_max, uint64_t* last) const;
  void settle_up_to(uint64_t last);
  bool begin_load(const Key& key);   // False: it has no mark any more.
  bool awaits_load(const Key& key);  // False: a command has loaded it since begin_load().
  void end_load(const Key& key);     // It keeps its mark if it was marked again.
  void note_compared(size_t shard, uint64_t resets);
  void note_scanned(uint64_t gaps);
  bool is_scanned() const { return scanned_gaps_.load() == gaps(); }
  void set_trouble(MirrorState state, std::string cause);  // kWhole: there is none
  std::atomic<uint64_t> compared_keys{0}, scanned_rows{0};

 private:
  static constexpr size_t kComparedEarlyMax = 200'000;  // in all shards

  struct Mark {
    Knowledge knowledge;
    bool is_queued = false, is_loading = false;
  };
  struct NameHash : KeyedHash {
    using is_transparent = void;
  };
  // A shard's state. It counts only while `resets` is current, so a reset locks no shard.
  struct Part {
    uint64_t resets = 0;
    std::unordered_map<std::string, Mark, NameHash, std::equal_to<>> marks;
    bool is_compared = false;                     // each key is known, or has a mark
    std::unordered_set<Position> compared_early;  // by commands
    bool expects_removals = false;
  };

  Part& part_of(size_t shard);
  Part& part_of(const Key& key);
  Mark* find_mark(const Key& key);
  void on_mutation(const Mutation& mutation) override;
  void on_flush(int db) override;
  void on_swap(int db_a, int db_b) override;

  Server& server_;
  const Store& store_;
  std::vector<Part> parts_;
  std::atomic<bool> has_stream_{false};

  // These change under the mutex.
  std::atomic<uint64_t> resets_{1}, gaps_{1}, scanned_gaps_{0}, losses_{0};
  std::atomic<MirrorState> trouble_{MirrorState::kWhole};
  alignas(64) std::atomic<uint64_t> marked_{0};
  std::atomic<uint64_t> settled_{0};
  std::atomic<size_t> queue_bytes_{0};

  mutable Mutex mutex_;
  std::deque<std::string> queue_ GUARDED_BY(mutex_);
  uint64_t needed_ GUARDED_BY(mutex_) = 0;  // No query runs before so many keys are settled.
  std::string cause_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
