// Applies the map definitions of the options, and sums up what the shards count for each map.
//
// A map keeps its number for as long as it exists. The number of a deleted map is free again when
// every shard has taken it out of its entries (M1 of keyspace/maps/shard_maps.h).
//
// A master publishes a digest of its definitions as a replica set record. So a replica can tell
// that a failover would change how keys behave.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "config/options.h"
#include "keyspace/maps/map_table.h"
#include "metrics/map_stats.h"

namespace cobnut {

struct Server;
class Store;

class Maps {
 public:
  static constexpr Bytes kDigestRecord = "maps";
  using StoreByMap = std::array<Store*, kMapNumbers>;

  explicit Maps(Server& server) : server_(server) {}

  // -- REQUIRES: all shards are held, or no loop runs
  // Opens new stores. An error: a new map finds no free number, or Stores::prepare() has failed.
  Status prepare(const Options& options);
  // Tells every shard what the options say of eviction and of maps. REQUIRES: prepare(), if the
  // maps have changed.
  void follow(const Options& options);
  // A compaction has written all keys whose persistence was turned on (MapTable::refilled()).
  void end_refill();
  void set_stores(const StoreByMap& stores);  // Stores calls it, and owns them.

  // -- REQUIRES: a shard is held
  const MapTable& in_force() const { return *in_force_; }
  Store* store_of(MapNumber map) const { return stores_[map]; }  // nullptr: it has none
  Store* store_of_key(int db, Bytes key) const;
  bool any_followed() const { return any_followed_; }  // Some map follows its store.
  bool is_followed(int db, Bytes key) const;
  // A client has given this key of database 0 a TTL, which its store cannot keep. The log gets one
  // warning for each map.
  void warn_of_unstored_ttl(Bytes key);

  // -- any thread
  MapTablePointer table() const;
  // The order of the server's policy, and whether it evicts only keys with a TTL.
  EvictionSettings eviction() const { return {order_of_server_.load(), only_expiring_.load()}; }
  bool any_limit() const { return any_limit_.load(std::memory_order_relaxed); }
  // Whether some map evicts at maxmemory, whatever the server's policy is.
  bool any_evicts() const { return any_evicts_.load(std::memory_order_relaxed); }
  MapSet tiered() const { return tiered_.load(std::memory_order_relaxed); }
  // The result has the order of the definitions. `only` selects one map by its name.
  std::vector<MapStats> stats(std::optional<Bytes> only = std::nullopt) const;
  std::string digest() const;       // empty: there is no map
  bool differ_from_master() const;  // false on a master
  void count_refusal(MapNumber map) { refusals_[map].fetch_add(1, std::memory_order_relaxed); }
  void reset_stats();

 private:
  MapSet free_numbers() const;
  MapPolicies policies_of(const Options& options) const;
  void install(const MapTablePointer& after);

  Server& server_;
  MapTablePointer in_force_ = std::make_shared<const MapTable>();
  StoreByMap stores_{};
  bool any_followed_ = false;
  std::atomic<bool> any_limit_{false}, any_evicts_{false}, only_expiring_{false};
  std::atomic<EvictionOrder> order_of_server_{EvictionOrder::kNone};
  std::array<std::atomic<uint64_t>, kMapNumbers> refusals_{};
  std::atomic<MapSet> warned_of_ttl_{0}, tiered_{0};
  mutable Mutex mutex_;
  MapTablePointer table_ GUARDED_BY(mutex_) = in_force_;
  std::vector<MapNumber> definition_order_ GUARDED_BY(mutex_);
  std::string digest_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
