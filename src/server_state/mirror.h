// Which keys of a mirrored map are known to equal their rows, and the queue of those that must be
// loaded. store/follow/mirror_loader.h works it off. src/store/MIRROR.md has the rules.
//
// A function that takes a key or a shard REQUIRES that shard. Any thread may call the others.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "keyspace/mutation.h"
#include "metrics/store_stats.h"
#include "server_state/key_directory.h"
#include "server_state/left_out_rows.h"
#include "server_state/mirror_age.h"
#include "server_state/mirror_slots.h"

namespace cobnut {

struct Server;
class Store;

class Mirror final : public MutationListener {
 public:
  // What a key in the queue takes, with its mark. At the first limit the change stream waits.
  static size_t bytes_of(Bytes key) { return 2 * key.size() + 128; }
  static constexpr size_t kBusyBytes = 2 << 20, kQueueBytesMax = 8 << 20;

  static constexpr Bytes kRecordPrefix = "mirror:";  // A replica set record has its age.

  Mirror(Server& server, const Store& store);

  // -- one key
  enum class Knowledge : uint8_t {
    kKnown,
    kReported,  // Its row has changed, but its value is still within max-stale.
    kUnknown,
  };
  Knowledge knowledge_of(const Key& key, bool is_present) const;  // A shared lock suffices.
  bool keeps(const Key& key) const;  // It belongs to this map, and to a slot that it holds.
  // Queues the key for a load. False: the caller must drop it instead.
  bool mark(const Key& key, Knowledge knowledge);
  bool distrust(const Key& key);   // Marks it as unknown, even without a change stream.
  void note_lost(const Key& key);  // Memory lacks its row (F12).
  // A *misleading* key shows a write that the store has not taken. If its load fails, it goes.
  void set_misleading(const Key& key, bool is_misleading);  // REQUIRES: it has a mark.
  bool is_misleading(const Key& key);
  void await_marked();               // The mirror has no age until all keys with a mark are loaded.
  void note_loaded(const Key& key);  // Memory has what a load has found that is not outdated.
  // In between, the caller answers for each removal in the key's shard.
  void expect_removals(const Key& key, bool expects) { part_of(key).expects_removals = expects; }

  // -- the whole map
  void reset();       // No key is known any more, and one more pass is due (F14).
  void start_over();  // It also removes all marks, and gives up the pass that is under way.
  void set_has_stream(bool has_stream) { has_stream_.store(has_stream); }
  bool has_stream() const { return has_stream_.load(); }
  void note_gap();  // Memory may lack rows whose keys are not known.
  // These count the calls above. Each start is also a reset, and each gap is also a loss.
  uint64_t resets() const { return resets_.load(); }
  uint64_t starts() const { return starts_.load(); }
  uint64_t gaps() const { return gaps_.load(); }
  uint64_t losses() const { return losses_.load(); }
  // How many keys have joined the queue, and have left it.
  uint64_t marked() const { return marked_.load(); }
  uint64_t settled() const { return settled_.load(); }
  bool is_busy() const { return queue_bytes_.load() > kBusyBytes; }
  bool is_full() const { return trouble_.load() == MirrorState::kFull; }
  bool is_whole() const;  // No pass is due, and no lost or failed key waits.
  MirrorStats stats() const;
  LeftOutRows left_out;

  // -- its age (F13). Times are monotonic.
  bool serves_queries() const;
  std::optional<int64_t> as_of_ms(uint64_t role_epoch) const;
  MirrorAge age() const;
  bool needs_passes() const;
  // The reports up to this time are settled. That counts if the map is whole, and is followed.
  void note_followed(uint64_t role_epoch, int64_t as_of_ms);
  void promise(int64_t as_of_ms);     // No query may run before memory has the commits up to then.
  void order_pass(int64_t after_ms);  // A map that needs passes must begin one after that time.
  int64_t ordered_ms() const { return ordered_ms_.load(); }
  const std::string& record_name() const { return record_name_; }
  bool may_inherit(uint64_t role_epoch) const { return gap_role_epoch_.load() != role_epoch; }
  void inherit(uint64_t role_epoch, int64_t as_of_ms);

  // -- in a cluster, the next query carries a MAP.SYNC to the other masters (X11)
  void note_sync(int64_t began_us);
  // A predecessor's MAP.SYNC counts as begun at the first call in this role. A mirror that inherits
  // no age may also lack the record of one, and so *assumes* it. One that is max-stale old needs no
  // delivery. REQUIRES: the data are loaded.
  std::optional<int64_t> undelivered_sync_us();
  const std::string& sync_record_name() const { return sync_record_name_; }
  void note_sync_delivered(int64_t began_us);  // A later one stays undelivered.

  // -- in a cluster, slots come and go (F19, F20)
  bool holds(uint32_t slot) const;
  void change_slot(uint32_t slot, SlotState next);  // REQUIRES: all shards, and its former state
  // The rows of all slots that it has taken are loaded when settled() reaches this number.
  uint64_t last_arrival() const { return last_arrival_.load(); }
  MirrorSlots slots;
  KeyDirectory directory;

  // -- for the loader
  std::vector<std::string> next_keys(size_t count_max, uint64_t* last) const;
  void settle_up_to(uint64_t last);
  bool begin_load(const Key& key);   // False: it has no mark any more.
  bool awaits_load(const Key& key);  // False: a command has loaded it since begin_load().
  void end_load(const Key& key);     // It keeps its mark if it was marked again.
  enum class Failure : uint8_t { kFirst, kRepeated, kOfMisleadingKey };
  Failure fail_load(const Key& key);  // It keeps its mark, and is unknown.
  void note_compared(size_t shard, uint64_t resets);
  void note_scanned(uint64_t resets, uint64_t gaps);
  bool is_scanned() const {
    return scanned_gaps_.load() == gaps() && scanned_resets_.load() == resets();
  }
  void set_method(MirrorMethod method, std::string cause);
  void set_pass_ms(int64_t pass_ms);
  // All rows were loaded since `began_ms`. That counts unless a gap has followed these `gaps`.
  void note_pass(uint64_t role_epoch, int64_t began_ms, uint64_t gaps);
  void set_trouble(MirrorState state, std::string cause);  // kWhole: there is none
  std::atomic<uint64_t> compared_keys{0}, scanned_rows{0};

 private:
  static constexpr size_t kComparedEarlyMax = 200'000;  // in all shards

  struct Mark {
    Knowledge knowledge;
    bool is_queued = false, is_loading = false, has_failed = false;
    bool is_misleading = false;  // Memory lacks its row, or has a value that the row never had.
  };
  struct NameHash : KeyedHash {
    using is_transparent = void;
  };
  // A shard's state. It counts only while `resets` is current, so a reset locks no shard.
  struct Part {
    uint64_t resets = 0, starts = 0;
    std::unordered_map<std::string, Mark, NameHash, std::equal_to<>> marks;
    bool is_compared = false;                     // each key is known, or has a mark
    std::unordered_set<Position> compared_early;  // by commands
    bool expects_removals = false;
  };

  Part& part_of(size_t shard);
  Part& part_of(const Key& key);
  Mark* find_mark(const Key& key);
  bool add_mark(const Key& key, Knowledge knowledge);
  bool queue_key(const Key& key, Knowledge knowledge);
  bool is_queue_full() const { return queue_bytes_.load() > kQueueBytesMax; }
  std::vector<std::string> keys_in_memory(uint32_t slot) const;
  void load_slot(uint32_t slot);
  bool is_whole_now() const NEEDS(mutex_);
  void add_gap() NEEDS(mutex_);
  void note_flush();
  void on_mutation(const Mutation& mutation) override;
  void on_flush(int db) override;
  void on_swap(int db_a, int db_b) override;

  Server& server_;
  const Store& store_;
  const std::string record_name_, sync_record_name_;
  std::vector<Part> parts_;
  std::atomic<int64_t> ordered_ms_{MirrorAge::kNever};  // MAP.SYNC waits for a later pass.
  std::atomic<bool> has_stream_{false};

  // These change under the mutex.
  std::atomic<uint64_t> resets_{1}, starts_{1}, gaps_{1}, losses_{0};
  std::atomic<uint64_t> scanned_resets_{0}, scanned_gaps_{0};
  std::atomic<uint64_t> gap_role_epoch_{UINT64_MAX};  // In this role, rows have gone missing.
  std::atomic<MirrorState> trouble_{MirrorState::kWhole};
  alignas(64) std::atomic<uint64_t> marked_{0};
  std::atomic<uint64_t> settled_{0}, last_arrival_{0};
  std::atomic<size_t> queue_bytes_{0};

  mutable Mutex mutex_;
  std::deque<std::string> queue_ GUARDED_BY(mutex_);
  uint64_t needed_ GUARDED_BY(mutex_) = 0;       // It is not whole before so many keys are settled.
  uint64_t last_lost_ GUARDED_BY(mutex_) = 0;    // It has no age before so many are.
  bool awaits_scan_ GUARDED_BY(mutex_) = false;  // The scan has yet to find keys of a new slot.
  MirrorAge age_ GUARDED_BY(mutex_);
  std::optional<int64_t> undelivered_sync_us_ GUARDED_BY(mutex_);
  std::optional<int64_t> assumed_sync_us_ GUARDED_BY(mutex_);
  uint64_t inherited_role_epoch_ GUARDED_BY(mutex_) = UINT64_MAX;
  uint64_t sync_role_epoch_ GUARDED_BY(mutex_) =
      UINT64_MAX;  // It has read the record in this role.
  std::string cause_ GUARDED_BY(mutex_), method_cause_ GUARDED_BY(mutex_);
};

// A tool is emptying this slot. If it is open, the mirrors load no more rows into it (F20). Returns
// whether a mirror has held it until now. REQUIRES: its shard is held.
bool give_up_mirrored_slot(const Server& server, uint32_t slot);

}  // namespace cobnut
