// What commands need of the stores behind maps. store/ implements Store, and src/store/README.md
// has the rules.
#pragma once

#include <array>
#include <atomic>
#include <bitset>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "base/result.h"
#include "config/options.h"
#include "keyspace/maps/map_table.h"
#include "keyspace/values/value_types.h"
#include "metrics/store_stats.h"
#include "server_state/batches_under_way.h"
#include "server_state/freshness.h"
#include "server_state/store_figures.h"
#include "shard/fetches.h"
#include "shard/outbox.h"

namespace cobnut {

class Mirror;
struct Server;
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
  virtual void stop() = 0;
  virtual bool has_stopped() const = 0;  // join() would not wait
  virtual void join() = 0;               // It waits for the threads, and ends the store's program.

 private:
  mutable Mutex mutex_;
  SignalPointer next_change_ GUARDED_BY(mutex_);
  std::shared_ptr<const TableCatalog> catalog_ GUARDED_BY(mutex_);
};
using StorePointer = std::shared_ptr<Store>;

// Which changes of its predecessor a new master is sure to have.
enum class Succession : uint8_t {
  kSome,
  kBacked,  // all that waited for backups
  kAll,     // the predecessor has paused, and handed over
};

struct Promotion {
  Succession succession = Succession::kSome;
  std::string history;  // the replication id that the node had as a replica
};

class Stores {
 public:
  explicit Stores(Server& server) : server_(server) {}
  ~Stores() { join(); }
  Stores(const Stores&) = delete;
  Stores& operator=(const Stores&) = delete;

  // Fixed before the first map is put into force. They start no thread. nullptr: tests without
  // stores, or without writers.
  std::function<StorePointer(const MapDefinition&)> make_store;
  std::function<std::unique_ptr<OutboxWriter>()> make_writer;
  // These keep store/tenure.h up to date: before a new replica gets any data, and now and then.
  std::function<void()> before_new_replica = [] {}, save_tenure = [] {};
  // It runs before a replica becomes a master, with all shards held.
  std::function<void()> before_promotion = [] {};
  // These three are fixed before clients are served.
  bool has_read_log = false;      // The start has read a log that is no backup.
  bool has_all_changes = false;   // That log ends with a graceful stop.
  uint64_t first_role_epoch = 0;  // the role epoch at that start
  // Counts the writes that have succeeded after a failure. Each may unblock another failed write.
  std::atomic<uint64_t> recovered_writes{0};
  std::atomic<uint64_t> outbox_clears{0};  // how often all outboxes were emptied at once
  // A random number that outlasts restarts (store/tenure.h). It changes when the data become those
  // of another master, so a record with this number is the last word on them (O23).
  std::atomic<uint64_t> lineage{secure_random()};
  void end_lineage() { lineage.store(secure_random()); }
  BatchesUnderWay batches;

  // -- REQUIRES: all shards are held, or no loop runs
  // Opens the stores that these options add. An error: one cannot be opened, or a store with
  // entries in the outbox would change. Then nothing has changed.
  Status prepare(const Options& options, const MapTable& after);
  // Puts them into force, after the maps. Stores that have gone are closed by tick().
  void follow(const Options& options);
  // Call it before a replica becomes a master, if it has more than an asynchronous copy (O9).
  void note_promotion(Succession succession);
  void note_moving_slots() const;  // Mirrors may now lack rows.

  // -- REQUIRES: a shard is held
  Store* of(MapNumber map) const { return in_force_[map].get(); }  // nullptr: it has none
  Store* of_key(int db, Bytes key) const;
  bool follow_some() const { return follow_some_; }
  bool is_followed(int db, Bytes key) const;

  // -- any thread
  StorePointer find(Bytes map_name) const;
  std::vector<StorePointer> all() const;
  const OutboxUsage& outbox_of(MapNumber map) const { return outboxes_.loads[map]; }
  const FilledOutboxes& filled_outboxes() const { return outboxes_.filled; }
  int64_t outbox_keys() const;  // It also counts the keys that are in no map.
  int64_t unsent_keys() const;  // those that are not set aside, and have a store
  void wake_all() const;
  void resume_waiting() const;  // It calls note_change() on each store.
  // Empties near caches when the bound of a followed map passes (F4). A loop calls it before it
  // delivers its messages, so it answers no PING first, however late the follower is.
  void guard_near_caches(int64_t now_ms);
  Promotion promotion_in(uint64_t role_epoch) const;
  // Returns whether some writer has not got its name in its store since the role last changed.
  bool lacks_a_name() const;
  // This node was promoted, and a batch of its predecessor may still land. No slot may leave it.
  bool awaits_fence() const;
  StoreStats stats(const Store& store, MapNumber map) const;

  // The numbers of changes, which give the order of sending.
  uint64_t next_number() { return last_number_.fetch_add(1) + 1; }
  uint64_t last_number() const { return last_number_.load(); }
  void note_number(uint64_t number);  // A replayed record has used this number.

  // Scripts, by a hash of their name or text, that have filled an outbox with undeclared keys.
  void note_filled_by(uint64_t script, const Store& store);
  std::vector<StorePointer> filled_by(uint64_t script) const;

  // While slots are drained, entries are sent without delay. Writes that would add one for these
  // slots wait. Each begin_drain() needs an end_drain() with the same slots.
  void begin_drain(const std::bitset<kSlots>& slots);
  void end_drain(const std::bitset<kSlots>& slots);
  bool drains() const { return drains_.load() > 0; }
  bool drains(uint32_t slot) const;

  // -- the main thread
  void tick();
  void stop();  // It tells all stores to stop. No store starts afterwards.
  // Stops all stores and writers, and waits for their threads (O22). It may be called again.
  // REQUIRES: the shards are free.
  void join();

 private:
  struct OwnedWriter {
    std::unique_ptr<OutboxWriter> writer;
    std::vector<const Store*> stores;  // those that are not joined yet; never empty
  };

  Status open(const MapDefinition& map);
  Result<OutboxWriter*> assign_writer(const Store& store);
  void close(const StorePointer& store);
  void assign_entries();
  std::vector<StorePointer> owned_stores() const;

  Server& server_;
  std::array<StorePointer, kMapNumbers> in_force_;
  bool listens_ = false, follow_some_ = false;
  AllOutboxes outboxes_;
  alignas(64) std::atomic<uint64_t> last_number_{0};
  alignas(64) std::atomic<bool> has_filling_scripts_{false};
  std::atomic<int> drains_{0};
  std::atomic<int64_t> guarded_ms_{0};  // the last time for which near caches were told
  mutable Mutex mutex_;
  // A store that has started is in exactly one of these three, until it is joined.
  std::vector<StorePointer> prepared_ GUARDED_BY(mutex_), all_ GUARDED_BY(mutex_),
      retired_ GUARDED_BY(mutex_);
  std::vector<OwnedWriter> writers_ GUARDED_BY(mutex_);
  bool is_stopping_ GUARDED_BY(mutex_) = false;
  std::vector<std::bitset<kSlots>> drained_ GUARDED_BY(mutex_);
  std::set<std::pair<uint64_t, std::string>> filling_scripts_ GUARDED_BY(mutex_);  // with the map
  std::pair<uint64_t, Promotion> promotion_ GUARDED_BY(mutex_){};  // with its role epoch
};

}  // namespace cobnut
