// Keeps all rows of a mirrored table in memory, on a thread of its own. In every phase it loads the
// keys that have a mark (server_state/mirror.h), in their order, and retries the loads that failed.
//
// To fill the map, it also marks keys itself (F14). The fill has these phases:
//
//               the last shard                the scan of the
//               is compared                   table has ended
//   kComparing ---------------> kScanning -------------------> kFilled
//     ^                             ^                           |  |
//     |                             '--------- a gap -----------'  |
//     '------------------- the next pass is due -------------------'
//
// A *pass* is a comparison and its scan. After a reset, any key in memory may differ from its row,
// so one more pass is due. After a gap, memory may only lack rows, so the scan begins again. A map
// that following cannot keep right gets pass after pass (F18).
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
#include "store/follow/logged_age.h"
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
  void finish_pass();

  // Each of these returns false if it could do nothing now.
  bool work(int64_t now_ms);
  bool fill();
  bool begin_pass();
  bool compare();
  bool scan();
  bool retry_failed();
  bool load_marked();
  bool load(std::span<const std::string> names);

  bool may_load(int64_t now_ms) const;
  bool is_pass_due(int64_t now_ms) const;
  void compare_segment(Shard& shard, MapNumber map);
  void postpone_scan(MirrorState state, std::string cause);
  void note_failed(std::vector<std::string> names);
  void log_state();
  void log_left_out(const MirrorStats& stats);

  StoreContext& context_;
  Server& server_ = context_.server;
  Mirror& mirror_ = *context_.store.mirror;
  StoreLoader& loader_;
  const std::function<void()> on_settled_;
  StoreConnection connection_{context_.stops};
  StoreLink link_{context_.program, context_.store, connection_};
  LoggedAge logged_age_{context_, link_};

  // The current step works for this role epoch, and for these counts of the Mirror.
  uint64_t role_epoch_ = 0;
  uint64_t resets_ = 0;
  uint64_t starts_ = 0;
  uint64_t gaps_ = 0;

  // All times below are monotonic.
  Phase phase_ = Phase::kComparing;
  uint64_t page_end_ = 0;  // the value of Mirror::marked() after the fill's last page
  struct {
    bool has_begun = false, is_finished = false;
    uint64_t role_epoch = 0, resets = 0;
    int64_t began_ms = 0, scanned_ms = 0;
    int64_t work_us = 0;  // It leaves out the time in which the store was unavailable.
  } pass_;
  std::optional<int64_t> earlier_pass_ms_;  // the work of the last whole pass
  struct {
    size_t shard = 0;                // All shards before this one are compared.
    std::optional<SlicedWalk> walk;  // It is empty until the walk over that shard begins.
  } comparison_;
  struct {
    std::string cursor = "0";  // A scan begins and ends with "0", as Redis's SCAN does.
    int64_t due_ms = 0;        // After a failure, the next page waits until this time.
    KeylessRows keyless;
  } scan_;
  struct {
    std::set<std::string> keys;  // Their loads have failed, and they still have their marks.
    size_t bytes = 0;
    int64_t retry_ms = 0;
  } failed_;
  size_t batch_keys_ = kBatchKeysLeast;  // the size of the next batch

  MirrorState logged_state_ = MirrorState::kFilling;
  uint64_t logged_left_out_ = 0;
  int64_t next_left_out_log_ms_ = 0;
  int64_t next_log_ms_ = 0;  // After a warning, nothing is logged until this time.
};

}  // namespace cobnut::store
