#include "executor/stores/query_gate.h"

#include <algorithm>
#include <string>

#include "base/clock.h"
#include "base/format.h"
#include "base/text.h"
#include "executor/mirror/mirror.h"

namespace cobnut {
namespace {

std::string not_whole(const Store& store) {
  return "STORE map '" + printable(store.name) + "' is not whole: ";
}

std::string progress_of(const MirrorStats& stats) {
  const MirrorState state =
      stats.state == MirrorState::kWhole ? MirrorState::kFilling : stats.state;
  return formatted("{}, {} keys compared, {} rows scanned{}",
                   kMirrorStateNames[static_cast<size_t>(state)], stats.compared_keys,
                   stats.scanned_rows, stats.cause.empty() ? "" : ": " + printable(stats.cause));
}

}  // namespace

QueryGate::~QueryGate() {
  if (const Store* const store = first_with_loss())
    task_.fail(not_whole(*store) + "keys have left memory during the query");
}

void QueryGate::pass(const std::vector<StorePointer>& stores, NewSlots new_slots) {
  mirrors_.clear();
  for (const StorePointer& store : stores) {
    if (task_.server.replication.is_replica.load()) {
      if (store->source.follows) task_.fail(std::string(err::kStoreOnReplica));
      continue;
    }
    await_open(*store);
    if (store->mirror != nullptr) await_whole(store, new_slots);
  }
}

void QueryGate::await_open(Store& store) {
  constexpr int64_t kOpenMostMs = 10'000;
  const uint64_t role_epoch = task_.server.replication.role_epoch.load();
  const int64_t until_ms = monotonic_clock_ms() + kOpenMostMs;
  const auto is_open = [&] {
    const bool has_age = store.mirror != nullptr && store.mirror->serves_queries();
    return has_age ? !store.takes_over(role_epoch)
                   : store.is_open(role_epoch, monotonic_clock_ms());
  };
  while (!is_open()) {
    const SignalPointer change = store.next_change();
    if (is_open() || (task_.may_yield() && task_.await(WaitKind::kStore, *change, until_ms)))
      continue;
    return task_.fail(
        std::string(store.takes_over(role_epoch) ? err::kStoreTakesOver : err::kStoreTooStale));
  }
}

// It gives up well before the task's timeout, whose error would not tell the progress.
void QueryGate::await_whole(const StorePointer& store, NewSlots new_slots) {
  constexpr int64_t kWholeMostMs = 2000;
  const Mirror& mirror = *store->mirror;
  const int64_t now_ms = monotonic_clock_ms();
  const int64_t until_ms = now_ms + std::min(kWholeMostMs, (task_.deadline_ms() - now_ms) / 2);
  const uint64_t needed = new_slots == NewSlots::kAwaited ? mirror.progress.now().last_arrival : 0;
  while (task_.ok()) {
    const SignalPointer change = store->next_change();
    const MirrorProgress now = mirror.progress.now();
    if (now.settled >= needed && mirror.serves_queries())
      return mirrors_.push_back({store, now.gaps, now.losses});
    if (!task_.may_yield() || monotonic_clock_ms() >= until_ms)
      return task_.fail(not_whole(*store) + progress_of(mirror.stats()));
    store->wake();
    task_.await(WaitKind::kStore, *change, until_ms);
  }
}

const Store* QueryGate::first_with_loss() const {
  for (const auto& [store, gaps, losses] : mirrors_) {
    const MirrorProgress now = store->mirror->progress.now();
    if (has_snapshot_ ? now.gaps != gaps : now.losses != losses) return store.get();
  }
  return nullptr;
}

}  // namespace cobnut
