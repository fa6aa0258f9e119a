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
#include "server_state/stores.h"
#include "store/store_context.h"
#include "store/writer_session.h"

namespace cobnut::store {

// What the writer knows of the SQL table cobnut_writers, as one map's session sees it. Each batch
// stores its id there, so if its reply is lost, the table shows whether it has committed.
struct WritersTableState {
  enum State : uint8_t { kUnknown, kUsable, kUnusable };
  State state = kUnknown;
  uint64_t session_number = 0;  // the database session in which cobnut_writers was last checked
  int64_t looked_ms = 0;
  // whether the last write to cobnut_writers has shown a flaw, such as a column of the wrong type
  bool has_refused_rows = false;
  // whether a batch has failed to write its id to cobnut_writers since the last stored batch
  bool has_failed_mark = false;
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
  // Sets oldest_ms when the outbox gets its first unsent key, and clears it when all are sent.
  void update_oldest_ms(int64_t now_ms) {
    oldest_ms.store(unsent_keys() == 0 ? INT64_MAX : std::min(oldest_ms.load(), now_ms));
  }

  StoreContext& context;
  Store& store = context.store;
  WriterSession session;

  // -- Any thread may use the next four fields.
  // The writer's thread sleeps on this event. It is a shared_ptr, because a request may keep the
  // map's Store alive, and signal the event, after the writer is destroyed.
  const std::shared_ptr<WakeEvent> writer_wakes;
  std::atomic<bool> retries{false};           // MAP.STORE RETRY sets it, and the writer clears it.
  std::atomic<int64_t> oldest_ms{INT64_MAX};  // when the map's oldest unsent change was made
  WakeEvent left;  // The writer's thread closes this event when it no longer uses `context`.

  MapNumber number = kNoMap;  // It is kNoMap until the map is in the server's map table.
  // the table's foreign keys and triggers, as they were when MapRelations::of() last ran
  std::shared_ptr<const TableCatalog> catalog;
  std::string logged_relations;  // the map names that log_relations() last logged for this map
  WritersTableState table;
  uint64_t known_session = 0;  // the WriterSession::number() that StepScheduler last saw
  // Whether the shards' lists of pending writes (the outbox) may still hold finished writes. Those
  // cannot be removed while writes are paused, for example by CLIENT PAUSE.
  bool has_answered_entries = false;
  int64_t due_ms = 0;           // when the last write-delay ended; 0 makes all writes due now
  uint64_t period = 0;          // counts the write-delay periods that have ended
  uint64_t passed_period = 0;   // the value of `period` when the store last accepted a write
  uint32_t failed_keys = 0;     // how many keys have begun to fail since the last stored write
  uint32_t failed_batches = 0;  // failed batches in a row that may be the store's fault
  int64_t paused_until_ms = 0;  // After a failed batch, the map sends nothing until then.
};

}  // namespace cobnut::store
