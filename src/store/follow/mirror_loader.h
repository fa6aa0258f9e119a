// Keeps all rows of a mirrored table in memory, on a thread of its own. In every phase it loads the
// keys that have a mark (server_state/mirror.h), in their order, and retries the loads that failed.
//
// To fill the map, it also marks keys itself (F14). The fill has these phases:
//
//               the last shard                the scan of the
//               is compared                   table has ended
//   kComparing ---------------> kScanning -------------------> kFilled
//     ^                          |  ^                           |  |
//     |                          |  '--------- a gap -----------'  |
//     '--------- a reset --------'---------------------------------'
//
// After a reset, any key in memory may differ from its row. After a gap, memory may only lack rows.
// A reset also restarts a comparison that is under way, and a gap restarts a scan.
//
// The fill marks its next page of keys only when the last page is loaded. So neither the fill nor
// the changes that the store reports can starve the other.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "keyspace/sliced_walk.h"
#include "store/follow/mirror_batch.h"

namespace cobnut::store {

class MirrorLoader {
 public:
  enum class Phase : uint8_t {
    kComparing,  // It marks each key in memory, to find the rows that have changed or gone.
    kScanning,   // It reads the keys of the table, and marks those that memory lacks.
    kFilled,     // It marks no more keys. The map is whole once the marked ones are loaded.
  };

  // The loader calls `on_settled` whenever marked keys have left the mirror's queue.
  MirrorLoader(StoreContext& context, StoreLoader& loader, std::function<void()> on_settled)
      : context_(context), loader_(loader), on_settled_(std::move(on_settled)) {}

  // Calls step() until the store stops, and sleeps while there is nothing to do.
  void run();
  // Marks at most one page of keys, and loads at most one batch. Returns false if it could do
  // nothing now.
  bool step();
  Phase phase() const { return phase_; }

 private:
  // The first batch has this many keys, and a batch after a failed load has no more.
  static constexpr size_t kBatchKeysLeast = 16;

  // These are the transitions.
  void follow_resets_and_gaps();
  void begin_comparison();
  void finish_shard();
  void finish_scan();

  // Each of these returns false if it could do nothing now.
  bool fill();
  bool compare();
  bool scan();
  bool retry_failed();
  bool load_marked();
  bool load(std::span<const std::string> names);

  bool may_load(int64_t now_ms) const;
  void compare_segment(Shard& shard, MapNumber map);
  void postpone_scan(MirrorState state, std::string cause);
  void note_failed(std::vector<std::string> names);
  void log_state();

  StoreContext& context_;
  Server& server_ = context_.server;
  Mirror& mirror_ = *context_.store.mirror;
  StoreLoader& loader_;
  const std::function<void()> on_settled_;
  StoreConnection connection_{context_.stops};
  StoreLink link_{context_.program, context_.store, connection_};

  // The current step works for these values of the role epoch, Mirror::resets() and Mirror::gaps().
  uint64_t role_epoch_ = 0;
  uint64_t resets_ = 0;
  uint64_t gaps_ = 0;

  // All times below are monotonic.
  Phase phase_ = Phase::kComparing;
  uint64_t page_end_ = 0;  // the value of Mirror::marked() after the fill's last page
  struct {
    size_t shard = 0;                // All shards before this one are compared.
    std::optional<SlicedWalk> walk;  // It is empty until the walk over that shard begins.
  } comparison_;
  struct {
    std::string cursor = "0";  // A scan begins and ends with "0", as Redis's SCAN does.
    int64_t due_ms = 0;        // After a failure, the next page waits until this time.
  } scan_;
  struct {
    std::set<std::string> keys;  // Their loads have failed, and they still have their marks.
    size_t bytes = 0;
    int64_t retry_ms = 0;
  } failed_;
  size_t batch_keys_ = kBatchKeysLeast;  // the size of the next batch

  MirrorState logged_state_ = MirrorState::kFilling;
  int64_t next_log_ms_ = 0;  // After a warning, nothing is logged until this time.
};

}  // namespace cobnut::store
