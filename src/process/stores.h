// What commands need of the stores behind maps. store/ implements Store, and src/store/README.md
// has the rules.
#pragma once

#include <array>
#include <atomic>
#include <bitset>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "config/options.h"
#include "keyspace/map_table.h"
#include "metrics/store_facts.h"
#include "shard/loads.h"
#include "shard/outbox.h"

namespace cobnut {

struct Server;

// Any thread. Only await_stop() waits. A thread that holds a shard does not call wake() (I2).
class Store {
 public:
  Store(std::string map_name, StoreSource its_source)
      : name(std::move(map_name)), source(std::move(its_source)) {}
  virtual ~Store() = default;  // waits for its threads. REQUIRES: the thread holds no shard

  const std::string name;
  const StoreSource source;
  bool writes() const { return source.write != StoreWrite::kNone; }

  // StoreTuning, which may change at any time
  std::atomic<int64_t> timeout_ms{0}, absent_ttl_ms{0}, write_delay_ms{0};
  std::atomic<int64_t> queue_keys{0}, queue_bytes{0};
  std::atomic<bool> misses_on_error{false};
  // The ReplicationState::epoch for which rule O6 has been carried out. Until then the keys of a
  // store that writes may be older than its rows.
  std::atomic<uint64_t> taken_over{UINT64_MAX};

  // Queues a load, which is asked after the next wake(). False: too many are queued.
  virtual bool submit(LoadPointer load) = 0;
  virtual void wake() = 0;
  // The last error, while the store has failed so often that nobody should wait for it; else empty.
  virtual std::string load_outage() const = 0;
  virtual std::string write_outage() const = 0;
  virtual bool lacks_column(Bytes field) const = 0;  // false also while that is not known
  virtual bool begin_fill() = 0;                     // MAP.LOAD. False: it runs already
  virtual void retry() = 0;                          // at once, also after it was fenced
  virtual StoreFacts facts() const = 0;              // except those of the outbox
  virtual void stop() = 0;
  virtual bool has_stopped() const = 0;
  virtual void await_stop() = 0;  // the main thread, after stop()
};
using StorePointer = std::shared_ptr<Store>;

class Stores {
 public:
  explicit Stores(Server& server) : server_(server) {}

  // Fixed before the first map is put into force. nullptr: tests without stores.
  std::function<Result<StorePointer>(const MapDefinition&)> open;
  // The start has read the log of a graceful stop (rule O6c). Fixed before clients are served.
  bool has_all_changes = false;
  uint64_t first_role = 0;  // ReplicationState::epoch of that time

  // -- REQUIRES: all shards are held, or no loop runs
  // Opens the stores that these options add. An error: one cannot be opened, or a store with
  // entries in the outbox would change. Then nothing has changed.
  Status prepare(const Options& options, const MapTable& after);
  // Puts them into force, after the maps. Stores that have gone are closed by tend().
  void follow(const Options& options);

  // -- REQUIRES: a shard is held
  Store* of(MapNumber map) const { return in_force_[map].get(); }  // nullptr: it has none
  Store* of_key(int db, Bytes key) const;

  // -- any thread
  StorePointer find(Bytes map_name) const;
  std::vector<StorePointer> all() const;
  const OutboxLoad& outbox_of(MapNumber map) const { return outbox_loads_[map]; }
  int64_t outbox_keys() const;  // of all maps, and of none
  int64_t unsent_keys() const;  // those that are not set aside, and have a store
  void wake_all() const;
  // Waiting requests look at this number, which rises when something has ended their wait.
  uint64_t generation() const { return generation_.load(); }
  void resume_waiting();
  StoreFacts facts(const Store& store, MapNumber map) const;

  // While slots are drained, entries are sent without delay. Writes that would add one for these
  // slots wait. Each begin_drain() needs an end_drain() with the same slots.
  void begin_drain(const std::bitset<kSlots>& slots);
  void end_drain(const std::bitset<kSlots>& slots);
  bool drains() const { return drains_.load() > 0; }
  bool drains(uint32_t slot) const;

  // -- the main thread
  void tend();
  void stop();
  void await_stop();  // REQUIRES: the loops still run, and the shards are free

 private:
  void assign_entries();
  std::vector<StorePointer> with_retired() const;

  Server& server_;
  std::array<StorePointer, kMapNumbers> in_force_;
  std::vector<StorePointer> prepared_;
  bool listens_ = false;
  OutboxLoads outbox_loads_;
  std::atomic<uint64_t> generation_{0};
  std::atomic<int> drains_{0};
  mutable Mutex mutex_;
  std::vector<StorePointer> all_ GUARDED_BY(mutex_), retired_ GUARDED_BY(mutex_);
  std::vector<std::bitset<kSlots>> drained_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
