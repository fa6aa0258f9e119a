// Cuts a part of the master's stream into slices, and finds the shards that each slice needs. A
// slice is a run of requests that are applied under one set of locks. Its cost depends on its keys,
// not on the total number of shards.
//
// A slice never ends inside a transaction. It always locks the first shard, so the offset and the
// role never change while another thread holds all shards.
//
// Memory: 16 bytes for each request of the part, and 8 for each key. Owner: the thread that is
// applying the part.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "executor/batch/prefetcher.h"
#include "replication/replica/incoming_stream.h"
#include "server_state/server.h"

namespace cobnut::replication {

// Says which shards a request needs. The values are ordered from the narrowest to the widest.
enum class ShardScope : uint8_t {
  kPlain,  // an ordinary command with one key, or one that changes no data, like SELECT
  kKeys,   // any other command that needs only the shards of its keys
  kAll,
};

// Appends to `keys` the hash positions of the keys in a request from another server. Returns which
// shards the request needs.
ShardScope add_streamed_keys(const Server& server, std::span<const Bytes> argv,
                             std::vector<Position>& keys);

class SlicePlan {
 public:
  explicit SlicePlan(const Server& server) : server_(server), prefetcher_(server.shards) {}

  // Finds the keys of all requests in `part`. `db` and `in_transaction` give the stream's state at
  // the start of the part.
  void read(const StreamPart& part, int db, bool in_transaction);
  void clear();

  // Chooses the next slice: `count` requests starting at index `first`, extended to the end of the
  // last transaction.
  void choose(size_t first, size_t count);
  void choose_all();  // chooses a slice with all remaining requests and all shards
  // Makes any later slice that contains `request` lock all shards.
  void widen(size_t request) { needs_[request].scope = ShardScope::kAll; }

  // -- Properties of the chosen slice
  std::span<Shard* const> shards() const;  // returns the slice's shards in ascending order
  size_t end() const { return end_; }      // returns the index of the first request after the slice
  ShardScope scope() const { return scope_; }
  bool has_transaction() const { return has_transaction_; }
  // Prefetches the keys of `count` requests of the slice, starting at index `first`.
  // REQUIRES: the slice's shards are held.
  void warm(size_t first, size_t count);

 private:
  struct Need {
    size_t keys_end;  // index in `keys_` after the request's last key
    int db;
    ShardScope scope;
    bool in_transaction;  // whether a transaction is open after the request
  };
  std::span<const Position> keys_of(size_t request) const;

  const Server& server_;
  Prefetcher prefetcher_;
  std::vector<Need> needs_;  // one entry for each request of the part
  std::vector<Position> keys_;

  std::vector<Shard*> shards_;
  size_t end_ = 0;
  ShardScope scope_ = ShardScope::kAll;
  bool has_transaction_ = false;
};

}  // namespace cobnut::replication
