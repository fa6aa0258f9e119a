// BGREWRITEAOF with appendonly no. A log begins beside the keys, as for CONFIG SET appendonly yes,
// and is turned off when its first compaction has ended. AppendOnlyLogState::on stays false, so no
// reply waits for this log and no write is refused for it. If its disk makes trouble, it fails.
#include "base/clock.h"
#include "base/log.h"
#include "executor/locks/shard_guard.h"
#include "persist/aof/aof_manager.h"
#include "persist/aof/compactor/unlogged_maps.h"

namespace cobnut::aof {
namespace {

constexpr int64_t kRewriteStallMsMax = 2000;  // that it holds up writers without any progress

}  // namespace

// A rewrite that runs has all changes up to its end, so it serves this request too.
bool AofManager::ask_for_single_rewrite() {
  auto before = SingleRewrite::kNone;
  if (!single_rewrite_.compare_exchange_strong(before, SingleRewrite::kBegins)) return false;
  server_.aof.compaction_scheduled.store(true);  // first, since the rewrite clears it
  single_rewrite_.store(SingleRewrite::kWanted);
  return true;
}

// REQUIRES: all shards are held.
void AofManager::begin_single_rewrite() {
  if (server_.aof.on.load()) {
    single_rewrite_.store(SingleRewrite::kNone);
    compactor_.begin();
    return;
  }
  const Options& options = server_.options.current();
  if (const Status begun = begin_recording(options); !begun.ok()) {
    log::warning("aof", "BGREWRITEAOF failed: {}", begun.error());
    server_.aof.compaction_ok.store(false);
    server_.aof.compaction_scheduled.store(false);
    single_rewrite_.store(SingleRewrite::kNone);
    return;
  }
  rewritten_dir_ = options.dir;
  rewritten_maps_ = server_.maps.table();
  single_rewrite_.store(SingleRewrite::kRuns);
  compactor_.begin();
}

// The compactor's thread calls it before INFO shows that the compaction has ended.
void AofManager::after_compaction() {
  if (single_rewrite_.load() != SingleRewrite::kRuns) return;
  post_with_all_shards(server_, [this] {
    if (single_rewrite_.load() != SingleRewrite::kRuns) return;
    if (server_.aof.compaction_scheduled.load()) return;  // a full sync has begun another log
    // The log does not follow the maps meanwhile. So it is written once more if they have changed.
    const MapTablePointer maps = server_.maps.table();
    if (is_whole() && maps != rewritten_maps_ &&
        (leaves_out_more(*maps, *rewritten_maps_) || leaves_out_more(*rewritten_maps_, *maps))) {
      rewritten_maps_ = maps;
      compactor_.begin();
      return;
    }
    end_single_rewrite();
  }).wait();
}

// The main thread calls it ten times a second.
void AofManager::watch_single_rewrite() {
  auto wanted = SingleRewrite::kWanted;
  if (single_rewrite_.compare_exchange_strong(wanted, SingleRewrite::kBegins))
    post_with_all_shards(server_, [this] { begin_single_rewrite(); });
  const int64_t now_ms = monotonic_clock_ms();
  const uint64_t written = feed_.appended() - writer_.waiting();
  const bool runs = single_rewrite_.load() == SingleRewrite::kRuns;
  if (!runs || !server_.pauses.has(PauseReason::kLogBehind) || written != rewrite_position_)
    rewrite_moved_ms_ = now_ms;
  rewrite_position_ = written;
  const bool is_stalled = now_ms - rewrite_moved_ms_ >= kRewriteStallMsMax;
  if (!runs || (server_.aof.write_ok.load() && !is_stalled)) return;
  auto before = SingleRewrite::kRuns;
  if (!single_rewrite_.compare_exchange_strong(before, SingleRewrite::kFails)) return;
  post_with_all_shards(server_, [this] {
    if (single_rewrite_.load() != SingleRewrite::kFails) return;
    log::warning("aof", "BGREWRITEAOF failed: the disk does not take the AOF");
    server_.aof.compaction_ok.store(false);
    end_single_rewrite();
  });
}

// REQUIRES: all shards are held.
void AofManager::end_single_rewrite() {
  if (!is_rewriting_once()) return;
  if (!is_whole()) writer_.give_up_copies();
  Options options = server_.options.current();
  options.dir = rewritten_dir_;
  turn_off(options);
  server_.aof.write_ok.store(true);
  rewritten_maps_.reset();
  single_rewrite_.store(SingleRewrite::kNone);
}

bool AofManager::is_rewriting_once() const {
  const SingleRewrite state = single_rewrite_.load();
  return state == SingleRewrite::kRuns || state == SingleRewrite::kFails;
}

}  // namespace cobnut::aof
