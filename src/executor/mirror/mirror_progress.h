// How complete and how old a mirror is as a whole, and the queue of keys that wait for their loads.
// src/store/MIRROR.md explains resets, starts and gaps. Times are monotonic.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "executor/mirror/key_directory.h"
#include "executor/mirror/mirror_age.h"
#include "metrics/store_stats.h"

namespace cobnut {

// The state at one moment. Only a ProgressTracker changes it.
struct MirrorProgress {
  static constexpr uint64_t kNoRole = UINT64_MAX;
  // The change stream waits at the first size of the queue. At the second, a new key makes a gap.
  static constexpr size_t kBusyBytes = 2 << 20, kQueueBytesMax = 8 << 20;
  static size_t bytes_of(Bytes key) { return 2 * key.size() + 128; }  // with its mark

  // These count events. Each start is also a reset, and each gap is also a loss.
  uint64_t resets = 1, starts = 1, gaps = 1, losses = 1;
  uint64_t scanned_resets = 0, scanned_gaps = 0;  // The last finished scan has covered so many.
  bool awaits_scan = false;                       // The scan has yet to find keys of a new slot.
  MirrorState trouble = MirrorState::kWhole;      // kWhole means that there is none.

  uint64_t marked = 0, settled = 0;  // So many keys have joined the queue, and have left it.
  size_t queue_bytes = 0;
  uint64_t last_needed = 0;   // The map is not whole before so many keys are settled.
  uint64_t last_lost = 0;     // It has no age before so many are.
  uint64_t last_arrival = 0;  // The rows of all new slots are loaded when so many are.

  MirrorAge age;
  uint64_t gap_role_epoch = kNoRole;        // In this role, rows have gone missing.
  uint64_t inherited_role_epoch = kNoRole;  // In this role, it has inherited an age.

  bool is_scanned() const { return scanned_resets == resets && scanned_gaps == gaps; }
  // No pass is due, and no lost or failed key waits.
  bool is_whole() const {
    return is_scanned() && trouble == MirrorState::kWhole && settled >= last_needed;
  }
  bool is_full() const { return trouble == MirrorState::kFull; }
  bool is_busy() const { return queue_bytes > kBusyBytes; }
  bool has_queued_keys() const { return settled < marked; }
  bool awaits_new_slots() const { return settled < last_arrival; }
  bool may_inherit(uint64_t role_epoch) const { return gap_role_epoch != role_epoch; }
  // Memory has every commit up to this time. There is none while rows are missing (F13).
  std::optional<int64_t> as_of_ms(uint64_t role_epoch) const {
    return settled < last_lost || awaits_scan ? std::nullopt : age.as_of_ms(role_epoch);
  }
};

// Any thread may call it, also while it holds shards.
class ProgressTracker {
 public:
  // Returns the node's role epoch, or kNoRole while it has no data. It must take no lock.
  using RoleWithData = std::function<uint64_t()>;
  ProgressTracker(KeyDirectory& directory, RoleWithData role)
      : directory_(directory), role_(std::move(role)) {}

  MirrorProgress now() const;
  MirrorStats stats(uint64_t role_epoch, int64_t now_ms, int64_t max_stale_ms) const;
  // Each read of a key asks these two, so they take no lock.
  uint64_t resets() const { return resets_.load(); }
  bool is_scanned() const { return is_scanned_.load(); }

  // -- the queue
  bool enqueue(Bytes key, bool is_new);  // False: a new key has found it full, and made a gap.
  std::vector<std::string> next_keys(size_t count_max, uint64_t* last) const;
  void settle_up_to(uint64_t last);

  // -- what memory may lack
  void reset();         // No key is known any more, and one more pass is due (F14).
  void start_over();    // It also removes all marks, and gives up the pass that is under way.
  void note_gap();      // Memory may lack rows whose keys are not known.
  void await_marked();  // The mirror has no age until all keys in the queue are loaded.
  void note_loss();     // It does the same, and fails the queries that may have missed a key.
  // Returns the keys that the table has in a new slot. If they are unknown, that makes a gap (F19).
  std::optional<std::vector<std::string>> keys_of_new_slot(uint32_t slot, uint64_t role_epoch);
  void note_arrival();  // The last key in the queue belongs to a new slot.
  void note_scanned(uint64_t resets, uint64_t gaps);  // A scan that covers so many has ended.
  void set_trouble(MirrorState trouble, std::string cause);

  // -- the age
  // All rows were loaded since `began_ms`. That counts unless a gap has followed these `gaps`.
  void note_pass(uint64_t role_epoch, int64_t began_ms, uint64_t gaps);
  // The reports up to this time are settled. That counts if the map is whole, and is followed.
  void note_followed(uint64_t role_epoch, int64_t as_of_ms, int64_t max_stale_ms);
  void inherit(uint64_t role_epoch, int64_t as_of_ms);
  void promise(int64_t as_of_ms);     // No query may run before memory has the commits up to then.
  void order_pass(int64_t after_ms);  // A map that needs passes must begin one after that time.
  void set_method(MirrorMethod method, std::string cause);
  void set_pass_ms(int64_t pass_ms);

 private:
  class Change;

  void add_gap() NEEDS(mutex_);
  void check_invariants() const NEEDS(mutex_);
  void publish() NEEDS(mutex_);

  KeyDirectory& directory_;  // Its mutex is taken after this one.
  const RoleWithData role_;
  std::atomic<uint64_t> resets_{MirrorProgress().resets};  // publish() copies these two.
  std::atomic<bool> is_scanned_{false};

  alignas(64) mutable Mutex mutex_;  // The readers of the copies do not share its cache line.
  MirrorProgress state_ GUARDED_BY(mutex_);
  std::deque<std::string> queue_ GUARDED_BY(mutex_);
  std::string trouble_cause_ GUARDED_BY(mutex_), method_cause_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
