// The state that a writer (store_writer.h) keeps for each of its maps. Times are monotonic. Owner:
// the writer's thread, except as noted.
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

// What the writer knows of the table cobnut_writers, as one map's session sees it.
struct WritersTableState {
  enum State : uint8_t { kUnknown, kUsable, kUnusable };
  State state = kUnknown;
  uint64_t session_number = 0;  // the session in which it has looked
  int64_t looked_ms = 0;
  bool has_refused_rows = false;  // whether the last adoption has found a flaw
  bool has_failed_mark = false;   // whether a mark has failed since the last stored batch
};

struct MapWriter {
  MapWriter(StoreContext& its_context, WriterConnections& connections, uint64_t id,
            std::function<void()> wake_loader, std::shared_ptr<WakeEvent> wakes)
      : context(its_context),
        session(its_context, connections, id, std::move(wake_loader)),
        writer_wakes(std::move(wakes)) {}

  bool is_through() const { return store.source.write == StoreWrite::kThrough; }
  const OutboxUsage& usage() const { return context.server.stores.outbox_of(number); }
  int64_t unsent_keys() const { return usage().keys.load() - usage().set_aside.load(); }
  // Starts the age of the outbox when it gets its first key, and clears it when all keys are sent.
  void update_oldest_ms(int64_t now_ms) {
    oldest_ms.store(unsent_keys() == 0 ? INT64_MAX : std::min(oldest_ms.load(), now_ms));
  }

  StoreContext& context;
  Store& store = context.store;
  WriterSession session;

  // -- Any thread may use these four.
  // The writer sleeps on this event. It is shared, because a request may keep the store alive after
  // the writer is gone.
  const std::shared_ptr<WakeEvent> writer_wakes;
  std::atomic<bool> retries{false};           // MAP.STORE RETRY sets it, and the writer clears it.
  std::atomic<int64_t> oldest_ms{INT64_MAX};  // when the map's oldest unsent change was made
  WakeEvent left;  // The writer closes it when it no longer uses `context`.

  MapNumber number = kNoMap;                    // It is kNoMap until the map is in force.
  std::shared_ptr<const TableCatalog> catalog;  // the catalog behind the queue's relations
  std::string logged_relations;                 // what log_relations() has last said of this map
  WritersTableState table;
  uint64_t known_session = 0;  // the session number that the scheduler has last seen
  // Whether the outbox may have entries that need no more sending, but could not be removed yet.
  bool has_answered_entries = false;
  int64_t due_ms = 0;           // when its steps last became due; 0 makes them due at once
  uint64_t period = 0;          // counts how often its steps have become due
  uint64_t passed_period = 0;   // the last period in which the store has taken a write
  uint32_t failed_keys = 0;     // how many keys have newly failed since that write
  uint32_t failed_batches = 0;  // failed batches in a row that may be the store's fault
  int64_t paused_until_ms = 0;  // After a failed batch, the map sends nothing until then.
};

}  // namespace cobnut::store
