// Keeps all rows of a mirrored table in memory, on a thread of its own. Keys that need a load wait
// in a queue (executor/mirror/mirror.h). The loader loads them in order, and retries failed loads.
//
// To fill the map, the loader also queues keys itself, so that they are compared with their rows
// (F14). The fill has these phases:
//
//               the last shard                the scan of the
//               is compared                   table has ended
//   kComparing ---------------> kScanning -------------------> kFilled
//     ^                             ^                           |  |
//     |                             '--------- a gap -----------'  |
//     '------------------- the next pass is due -------------------'
//
// A *pass* compares all keys in memory with their rows, and then scans the table for new rows. A
// *reset* means that any key in memory may differ from its row, so one more pass is due. A *gap*
// means only that memory may lack rows, so just the scan begins again. If the store cannot report
// all changes of a map, as with some views, passes repeat all the time (F18).
//
// A pass queues its next page of keys only when its previous page is loaded. Keys that the store
// reports as changed join the same queue, so neither kind of load can starve the other.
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
    kComparing,  // Reloads each key in memory, to find the rows that have changed or gone.
    kScanning,   // Reads the keys of the table, and queues a load for each that memory lacks.
    kFilled,     // Queues no more keys. The mirror is complete once the queued ones are loaded.
  };

  // `on_settled` is called after each batch of queued keys has been loaded from the database.
  MirrorLoader(StoreContext& context, StoreLoader& loader, std::function<void()> on_settled)
      : context_(context), loader_(loader), on_settled_(std::move(on_settled)) {}

  // Calls step() until the store stops, and sleeps while there is nothing to do.
  void run();
  // Queues at most one page of keys for loading, and loads at most one batch. Returns false if it
  // could do nothing now.
  bool step();
  Phase phase() const { return phase_; }

 private:
  // the size of the first batch, and the largest size of a batch after a failed load
  static constexpr size_t kBatchKeysLeast = 16;

  // These functions change phase_.
  void follow_resets_and_gaps();
  void begin_comparison();
  void finish_shard();
  void finish_scan();
  void finish_pass();

  // Each of these does one piece of loading work, and returns false if it could do nothing.
  bool work(int64_t now_ms);
  bool fill();
  bool begin_pass();
  bool compare();
  bool scan();
  bool retry_failed();
  bool load_marked();
  bool load(std::span<const std::string> names);

  bool may_load(int64_t now_ms) const;
  bool is_page_loaded() const { return progress_.now().settled >= page_end_; }
  bool is_pass_due(int64_t now_ms) const;
  void compare_segment(Shard& shard, MapNumber map);
  void postpone_scan(MirrorState state, std::string cause);
  void note_failed(std::vector<std::string> names);
  void log_state();
  void log_left_out(const MirrorStats& stats);

  StoreContext& context_;
  Server& server_ = context_.server;
  Mirror& mirror_ = *context_.store.mirror;
  ProgressTracker& progress_ = mirror_.progress;
  StoreLoader& loader_;
  const std::function<void()> on_settled_;
  StoreConnection connection_{context_.stops};
  StoreLink link_{context_.program, context_.store, connection_};
  LoggedAge logged_age_{context_, link_};

  // The role epoch and three counters of MirrorProgress, as last seen. step() compares them with
  // the current values to detect new events.
  uint64_t role_epoch_ = 0;
  uint64_t resets_ = 0;
  uint64_t starts_ = 0;
  uint64_t gaps_ = 0;

  // All times below are monotonic.
  Phase phase_ = Phase::kComparing;
  // The latest page of keys is loaded once this many keys have left the queue in total.
  uint64_t page_end_ = 0;
  struct {
    bool has_begun = false, is_finished = false;
    uint64_t role_epoch = 0, resets = 0;
    int64_t began_ms = 0, scanned_ms = 0;
    int64_t work_us = 0;  // the time spent reading the table, without database outages
  } pass_;
  std::optional<int64_t> earlier_pass_ms_;  // how long the previous read of the whole table took
  struct {
    size_t shard = 0;                // the shard whose keys are being queued for reload
    std::optional<SlicedWalk> walk;  // the position in that shard, or empty before its first key
  } comparison_;
  struct {
    std::string cursor = "0";  // A scan begins and ends with "0", as Redis's SCAN does.
    int64_t due_ms = 0;        // when to retry after a failed scan request
    KeylessRows keyless;
  } scan_;
  struct {
    std::set<std::string> keys;  // the keys whose loads failed, which wait for a retry
    size_t bytes = 0;
    int64_t retry_ms = 0;
  } failed_;
  size_t batch_keys_ = kBatchKeysLeast;  // the size of the next batch

  MirrorState logged_state_ = MirrorState::kFilling;
  uint64_t logged_left_out_ = 0;
  int64_t next_left_out_log_ms_ = 0;
  int64_t next_log_ms_ = 0;  // log_state() is silent until this time, to limit repeated warnings.
};

}  // namespace cobnut::store
