// Makes a mirror whole, and keeps it so, on a thread of its own. It loads the marked keys in their
// order, and tries the failed ones again.
//
// It also marks keys itself, to fill the map: first those in memory, and then those of the table
// that memory lacks. It marks the next page when the last one is loaded. So neither the fill nor
// the reports can starve the other.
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
  // `on_settled` is called when keys have left the queue.
  MirrorLoader(StoreContext& context, StoreLoader& loader, std::function<void()> on_settled)
      : context_(context), loader_(loader), on_settled_(std::move(on_settled)) {}

  void run();  // until the store stops

 private:
  static constexpr size_t kBatchKeysLeast = 16;

  // Each returns false if there is nothing to do now.
  bool step();
  bool retry_failed();
  bool load_marked();
  bool load(std::span<const std::string> names);
  bool fill();
  bool compare();
  bool scan();

  void start_over(uint64_t resets);
  void note_failed(std::vector<std::string> names);
  void log_state();

  StoreContext& context_;
  Server& server_ = context_.server;
  Mirror& mirror_ = *context_.store.mirror;
  StoreLoader& loader_;
  const std::function<void()> on_settled_;
  StoreConnection connection_{context_.stops};
  StoreLink link_{context_.program, context_.store, connection_};

  uint64_t role_epoch_ = 0, resets_ = 0, gaps_ = 0;
  size_t batch_keys_ = kBatchKeysLeast;
  std::set<std::string> failed_;
  size_t failed_bytes_ = 0;
  int64_t retry_ms_ = 0, scan_ms_ = 0;  // monotonic: when they are due
  uint64_t filled_up_to_ = 0;           // Mirror::marked() after the last page
  size_t next_shard_ = 0;
  std::optional<SlicedWalk> walk_;
  std::string cursor_;
  MirrorState logged_state_ = MirrorState::kFilling;
  int64_t log_ms_ = 0;
};

}  // namespace cobnut::store
