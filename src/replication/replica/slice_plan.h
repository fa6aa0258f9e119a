// Cuts a part of a master's stream into slices, and finds the shards that each one needs. So the
// cost of a slice follows its keys, and not the number of shards.
//
// A slice ends between two transactions. It always needs the first shard, so the offset and the
// role never change while another thread holds all shards.
//
// Memory: 16 bytes for each request of the part, and 8 for each key. Owner: the thread that has
// the part.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "executor/batch/prefetcher.h"
#include "replication/replica/incoming_stream.h"
#include "server_state/server.h"

namespace cobnut::replication {

// Which shards a request needs. Each value includes the one before it.
enum class ShardScope : uint8_t {
  kPlain,  // it is an ordinary command with one key, or it changes nothing, like SELECT
  kKeys,   // those of its keys
  kAll,
};

// Appends the positions of the keys of a request that another server has sent.
ShardScope add_streamed_keys(const Server& server, std::span<const Bytes> argv,
                             std::vector<Position>& keys);

class SlicePlan {
 public:
  explicit SlicePlan(const Server& server) : server_(server), prefetcher_(server.shards) {}

  // `db` and `in_transaction` hold where the part begins.
  void read(const StreamPart& part, int db, bool in_transaction);
  void clear();

  // The next slice has `count` requests from `first` on, and the rest of their last transaction.
  void choose(size_t first, size_t count);
  void choose_all();  // shards, and all requests that are left
  // From now on, a slice with this request gets all shards.
  void widen(size_t request) { needs_[request].scope = ShardScope::kAll; }

  // -- the chosen slice
  std::span<Shard* const> shards() const;  // in ascending order
  size_t end() const { return end_; }      // the request after it
  ShardScope scope() const { return scope_; }
  bool has_transaction() const { return has_transaction_; }
  // Fetches the keys of some of its requests into the cache. REQUIRES: its shards are held.
  void warm(size_t first, size_t count);

 private:
  struct Need {
    size_t keys_end;  // in keys_
    int db;
    ShardScope scope;
    bool in_transaction;  // after the request
  };
  std::span<const Position> keys_of(size_t request) const;

  const Server& server_;
  Prefetcher prefetcher_;
  std::vector<Need> needs_;  // by request
  std::vector<Position> keys_;

  std::vector<Shard*> shards_;
  size_t end_ = 0;
  ShardScope scope_ = ShardScope::kAll;
  bool has_transaction_ = false;
};

}  // namespace cobnut::replication
