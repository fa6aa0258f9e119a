// What a writer (store_writer.h) keeps for each of its maps. Owner: the writer's thread, except as
// noted. Times are monotonic.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/worker.h"
#include "store/store_context.h"
#include "store/writer_session.h"

namespace cobnut::store {

struct MapWriter {
  MapWriter(StoreContext& its_context, WriterConnections& connections, uint64_t id,
            std::function<void()> wake_loader, std::shared_ptr<WakeEvent> wakes)
      : context(its_context),
        session(its_context, connections, id, std::move(wake_loader)),
        writer_wakes(std::move(wakes)) {}

  bool is_through() const { return store.source.write == StoreWrite::kThrough; }
  const OutboxUsage& usage() const { return context.server.stores.outbox_of(number); }
  int64_t unsent_keys() const { return usage().keys.load() - usage().set_aside.load(); }
  void update_oldest_ms(int64_t now_ms) {
    oldest_ms.store(unsent_keys() == 0 ? INT64_MAX : std::min(oldest_ms.load(), now_ms));
  }

  StoreContext& context;
  Store& store = context.store;
  WriterSession session;

  // -- any thread
  // The writer sleeps on it. It is shared, because a request may keep a store after its writer.
  const std::shared_ptr<WakeEvent> writer_wakes;
  std::atomic<bool> retries{false};           // MAP.STORE RETRY
  std::atomic<int64_t> oldest_ms{INT64_MAX};  // when its oldest unsent change was made
  WakeEvent left;                             // closed when the writer uses `context` no more

  MapNumber number = kNoMap;                    // kNoMap: it is not in force yet
  std::shared_ptr<const TableCatalog> catalog;  // the one that the writer goes by
  std::string logged_relations;
  uint64_t known_session = 0;
  bool has_answered_entries = false;  // which could not leave yet
  int64_t due_ms = 0;                 // when its steps last became due
  uint64_t period = 0;                // how often they have
  uint64_t passed_period = 0;         // the last one in which the store has taken a write
  uint32_t failed_keys = 0;           // this many have failed for the first time since then
  uint32_t failed_batches = 0;        // in a row, for which the store may be to blame
  int64_t paused_until_ms = 0;
};

}  // namespace cobnut::store
