#include "search_service/cluster/mirrors.h"

#include <algorithm>
#include <optional>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/text.h"
#include "executor/mirror/mirror.h"
#include "search_service/covered_stores.h"
#include "search_service/search_task.h"
#include "server_state/stores.h"

namespace cobnut::search_service {
namespace {

// Only a span of time means the same on two machines. The margin covers rounding, and clocks whose
// rates differ.
int64_t local_time_of(int64_t ago_ms) {
  const int64_t margin_ms = 2 + ago_ms / 1000;
  return monotonic_clock_ms() - ago_ms + margin_ms;
}

bool has_commits_until(const Server& server, const Mirror& mirror, int64_t time_ms) {
  const uint64_t role_epoch = server.replication.role_epoch.load();
  return mirror.progress.now().as_of_ms(role_epoch) >= time_ms;
}

// A pass that is under way may suffice, whereas Store::sync() would wait for the next one. The
// order outlasts this query, so a later query finds the pass done.
bool await_pass(SearchTask& task, Store& store, int64_t began_ms, int64_t until_ms) {
  store.mirror->progress.order_pass(began_ms);
  while (true) {
    const SignalPointer change = store.next_change();
    if (has_commits_until(task.server, *store.mirror, began_ms)) return true;
    if (monotonic_clock_ms() >= until_ms || !task.await(WaitKind::kStore, *change, until_ms))
      return false;
  }
}

// It gives up well before the task's timeout, whose error would not tell the cause.
void await_sync(SearchTask& task, Store& store, int64_t began_ms) {
  constexpr int64_t kSyncMostMs = 2000;
  const int64_t now_ms = monotonic_clock_ms();
  const int64_t until_ms = now_ms + std::min(kSyncMostMs, (task.deadline_ms() - now_ms) / 2);
  const bool has_caught_up = store.mirror->needs_passes()
                                 ? await_pass(task, store, began_ms, until_ms)
                                 : task.await(WaitKind::kStore, *store.sync(), until_ms);
  if (has_caught_up) return;
  const std::string cause = store.mirror->stats().cause;
  task.fail("STORE map '" + printable(store.name) +
            "' is not whole: it may lack commits from before MAP.SYNC" +
            (cause.empty() ? "" : ": " + printable(cause)));
}

}  // namespace

void await_inherited_ages(SearchTask& task, const search::Definition& definition) {
  std::vector<StorePointer> stores = covered_stores(task.server, definition);
  std::erase_if(stores, [](const StorePointer& store) {
    Mirror* const mirror = store->mirror;
    return mirror == nullptr || !mirror->undelivered_sync_us() || mirror->serves_queries();
  });
  if (!stores.empty() && task.server.has_slots())
    QueryGate(task).pass(stores, QueryGate::NewSlots::kIgnored);
}

CarriedSyncs::CarriedSyncs(const Server& server, const search::Definition& definition) {
  for (const StorePointer& store : covered_stores(server, definition)) {
    if (store->mirror == nullptr) continue;
    if (const std::optional<int64_t> began_us = store->mirror->undelivered_sync_us())
      syncs_.push_back({store, *began_us});
  }
}

void CarriedSyncs::add_to(NodeRequest& query) const {
  query.entries.clear();
  for (const auto& [store, began_us] : syncs_) {
    const int64_t ago_ms = (monotonic_clock_us() - began_us) / 1000;
    query.entries.emplace_back(store->name, std::to_string(ago_ms));
  }
}

void CarriedSyncs::note_delivered() const {
  for (const auto& [store, began_us] : syncs_) store->mirror->syncs.note_delivered(began_us);
}

void follow_syncs(SearchTask& task, const NodeRequest& query) {
  const Server& server = task.server;
  if (server.replication.is_replica.load()) return;
  for (const auto& [name, text] : query.entries) {
    const std::optional<int64_t> ago_ms = parse_int(text);
    if (!ago_ms || *ago_ms < 0) task.fail(kMalformedMessage);
    if (!task.step()) return;
    const StorePointer store = server.stores.find(name);
    if (store == nullptr || store->mirror == nullptr) continue;
    const int64_t began_ms = local_time_of(ago_ms.value_or(0));
    if (!has_commits_until(server, *store->mirror, began_ms)) await_sync(task, *store, began_ms);
  }
}

// The count is sent too, because a master of 0.7.0 may name a field after the maps.
void add_mirrors(const std::vector<StorePointer>& covered, NodeAnswer& answer) {
  for (const StorePointer& store : covered) {
    if (store->mirror != nullptr) answer.entries.emplace_back(store->name, "");
  }
  answer.hashes = {answer.entries.size()};
}

std::vector<std::string> mirrors_of(const NodeAnswer& answer) {
  const uint64_t count = answer.hashes.empty() ? 0 : answer.hashes[0];
  std::vector<std::string> names;
  for (const EncodedEntry& entry : answer.entries) {
    if (names.size() < count) names.push_back(entry.first);
  }
  return names;
}

}  // namespace cobnut::search_service
