// Opens and closes the stores behind maps, and has the state that they share. src/store/README.md
// has the rules.
#pragma once

#include <atomic>
#include <bitset>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "base/result.h"
#include "config/options.h"
#include "keyspace/maps/map_table.h"
#include "metrics/store_stats.h"
#include "server_state/batches_under_way.h"
#include "server_state/store.h"
#include "shard/outbox.h"

namespace cobnut {

struct Server;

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
  bool listens_ = false;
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
