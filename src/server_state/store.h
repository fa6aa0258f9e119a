// What commands need of the store behind a map. store/ implements it, and src/store/README.md has
// the rules.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "config/options.h"
#include "keyspace/values/value_types.h"
#include "metrics/store_stats.h"
#include "server_state/freshness.h"
#include "server_state/store_figures.h"
#include "shard/fetches.h"
#include "shard/outbox.h"

namespace cobnut {

class Mirror;
struct TableCatalog;

inline void raise_to(std::atomic<uint64_t>& most, uint64_t number) {
  uint64_t last = most.load();
  while (last < number && !most.compare_exchange_weak(last, number)) {
  }
}

// The last changes of the maps that share a writer, by their numbers. They tell whether a change
// may merge into an earlier step (src/store/WRITES.md). Any thread.
struct ChangeMarks {
  std::atomic<uint64_t> any{0};
  std::atomic<uint64_t> of_code{0};     // one that may run a trigger, a rule, a view or own SQL
  std::atomic<uint64_t> of_cascade{0};  // a delete that may change other rows
};

// The thread that sends the outboxes of one or more stores (store/store_writer.h). Stores owns it.
class OutboxWriter {
 public:
  virtual ~OutboxWriter() = default;
  virtual Status start() = 0;
  virtual void join() = 0;  // REQUIRES: all its stores have stopped
};

// Any thread may use a store, and may be its last owner: Stores keeps it until its threads have
// ended (O22). A thread that holds a shard does not call wake() (I2).
class Store {
 public:
  Store(std::string map_name, StoreSource its_source)
      : name(std::move(map_name)), source(std::move(its_source)) {}
  virtual ~Store() = default;

  const std::string name;
  const StoreSource source;
  bool writes() const { return source.write != StoreWrite::kNone; }
  const bool has_hashes = source.has_hashes(), has_expiry = source.has_expiry();
  const Type type = has_hashes                                   ? Type::kHash
                    : source.value_type == StoreValueType::kJson ? Type::kJson
                                                                 : Type::kString;
  // The store can update single columns of a row (O8).
  const bool takes_parts = source.is_sql() && source.save_sql.empty();
  const bool guards_hits = writes() || source.follows;  // even a key in memory may have to wait
  bool takes_over(uint64_t role_epoch) const {
    return writes() && progress.taken_over.load() != role_epoch;
  }
  // Whether requests may use the map: it is taken over (O6), and fresh enough (F4).
  bool is_open(uint64_t role_epoch, int64_t now_ms) const {
    return !takes_over(role_epoch) && (!source.follows || freshness.is_fresh(role_epoch, now_ms));
  }

  LiveTuning tuning;
  WriteProgress progress;
  TableTraits table{source.is_sql()};
  Freshness freshness;
  Mirror* mirror = nullptr;  // It is set if source.mirrors, before the store is used.
  std::shared_ptr<ChangeMarks> marks = std::make_shared<ChangeMarks>();  // fixed before it is used

  // Whether an index covers the map, and whether a loader has since tried to learn the types of its
  // columns (store/type_keeper.h).
  std::atomic<bool> is_indexed{false}, has_asked_types{false};
  bool has_typed_columns() const { return has_hashes && source.is_sql() && source.loads(); }

  // What the writer has last read about its table; nullptr: nothing.
  std::shared_ptr<const TableCatalog> catalog() const;
  void set_catalog(TableCatalog catalog);
  // Whether both catalogs are known, and are those of one database.
  bool shares_database_with(const Store& other) const;

  bool is_full(const OutboxUsage& load) const {
    return load.bytes.load() >= tuning.queue_bytes.load() ||
           load.keys.load() >= tuning.queue_keys.load();
  }
  // Fires when a reason to wait may have ended: the outbox has shrunk, a drain, a takeover or a
  // reset has ended, or the columns are known.
  SignalPointer next_change();
  void note_change();

  // Queues a load, which is sent after the next wake(). False: too many are queued.
  virtual bool submit(FetchPointer fetch) = 0;
  virtual void wake() = 0;
  // The last error, while the store has failed so often that nobody should wait for it; else empty.
  virtual std::string load_outage() const = 0;
  virtual std::string write_outage() const = 0;
  virtual bool lacks_column(Bytes field) const = 0;  // false also while that is not known
  // It reads the columns again, and returns the number of that query.
  virtual uint64_t ask_columns() = 0;
  virtual bool has_answered_columns(uint64_t query) const = 0;  // A failure counts as an answer.
  virtual bool begin_fill() = 0;                                // MAP.LOAD. False: it runs already
  virtual void retry() = 0;  // The writer tries again at once, even if it was fenced.
  // The columns that a key with this RowOrigin::loaded_ms may lack. Nothing: it may lack any.
  virtual std::optional<std::vector<std::string>> columns_since(int64_t loaded_ms) const = 0;
  virtual size_t column_count() const = 0;  // 0: it is not known
  // The follower treats the key as if the store had reported a change (F6). REQUIRES: it follows.
  virtual void note_outdated(Bytes key) = 0;
  // MAP.SYNC. It fires when memory shows all commits from before this call. REQUIRES: it follows.
  virtual SignalPointer sync() = 0;
  // No stream may report this key, whose shard is held, as when the application has set it (F5).
  virtual void note_filled(Bytes key) = 0;
  virtual StoreStats stats() const = 0;  // Stores::stats() adds those of the outbox.

  // -- only for Stores, in this order
  // `writer` is nullptr unless writes(). It lasts until join() has returned. After an error, some
  // threads may run.
  virtual Status start(OutboxWriter* writer) = 0;
  virtual void set_in_force(bool is_in_force) = 0;  // REQUIRES: all shards are held.
  virtual void stop() = 0;
  virtual bool has_stopped() const = 0;  // join() would not wait
  virtual void join() = 0;               // It waits for the threads, and ends the store's program.

 private:
  mutable Mutex mutex_;
  SignalPointer next_change_ GUARDED_BY(mutex_);
  std::shared_ptr<const TableCatalog> catalog_ GUARDED_BY(mutex_);
};
using StorePointer = std::shared_ptr<Store>;

}  // namespace cobnut
