#include "store/type_keeper.h"

#include "base/clock.h"
#include "executor/mirror/mirror.h"
#include "store_protocol/column_types.h"

namespace cobnut::store {
namespace {

constexpr int64_t kTypesRetryMs = 1000;

}  // namespace

bool TypeKeeper::is_wanted() const {
  const Store& store = context_.store;
  return store.has_typed_columns() && (store.source.mirrors || store.is_indexed.load()) &&
         context_.server.lifecycle.has_data() && !context_.server.replication.is_replica.load() &&
         !context_.stops.load();
}

TypeKeeper::Era TypeKeeper::current_era() const {
  const Mirror* const mirror = context_.store.mirror;
  return {context_.server.replication.role_epoch.load(),
          context_.server.replica_set_records.clears(),
          mirror != nullptr ? mirror->progress.resets() : 0};
}

// If this load's column types differ from the saved ones, either may be newer, because several
// threads load at once. So the database is asked again. If that query fails, the load's types win.
void TypeKeeper::check_after_load(StoreLink& link) {
  std::string encoded;
  const Era era = current_era();
  if (!is_wanted() || link.types(true, &encoded)) return;
  const MutexLock lock(mutex_);
  if (encoded != kept_ && !kept_.empty()) (void)link.types(false, &encoded);
  if (encoded != kept_ || era != era_) keep(encoded, era);
}

// This function holds mutex_ during its query, which may hang while the database is unreachable.
// Successful loads on other threads then block too, because check_after_load() takes mutex_.
void TypeKeeper::refresh_if_due(StoreLink& link) {
  if (!is_wanted()) return;
  const Era era = current_era();
  const MutexLock lock(mutex_);
  if ((!kept_.empty() && era == era_ && !is_unlogged_) || monotonic_clock_ms() < retry_ms_) return;
  std::string encoded;
  const bool has_failed =
      !context_.health.outage(StoreHealth::kLoads).empty() || link.types(false, &encoded);
  if (!has_failed) keep(encoded, era);
  if (has_failed || is_unlogged_) retry_ms_ = monotonic_clock_ms() + kTypesRetryMs;
  if (!context_.store.has_asked_types.exchange(true)) context_.store.note_change();
}

// Saves the column types in the replicated metadata. While writes are paused, they are saved only
// on this node, and reach the AOF and the replicas later.
void TypeKeeper::keep(const std::string& encoded, const Era& era) {
  Server& server = context_.server;
  Store& store = context_.store;
  const std::string name = std::string(kColumnsRecordPrefix) + store.name;
  bool is_kept =
      encoded == kept_ && !is_unlogged_ && encoded == server.replica_set_records.get(name);
  bool is_unlogged = is_unlogged_;
  const auto set_record = [&](Effects* effects) {
    is_kept = server.replication.role_epoch.load() == era[0] &&
              !server.replication.is_replica.load() &&
              server.maps.store_of(server.maps.in_force().find(store.name)) == &store;
    if (!is_kept) return;
    if (is_unlogged || encoded != server.replica_set_records.get(name)) {
      const int64_t now_ms = server.shards[0]->keyspace.clock_ms();
      is_unlogged = !server.leads(now_ms) || server.pauses_writes(now_ms);
      if (!is_unlogged) context_.remove_records_of_gone_maps(kColumnsRecordPrefix, effects);
      server.replica_set_records.set(is_unlogged ? nullptr : effects, name, encoded);
    }
    server.search->follow();
  };
  if (!is_kept) post_with_all_shards(server, set_record).wait();
  if (!is_kept) return;
  kept_ = encoded;
  era_ = era;
  is_unlogged_ = is_unlogged;
  if (!store.has_asked_types.exchange(true)) store.note_change();
}

}  // namespace cobnut::store
