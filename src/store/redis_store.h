// Handles what differs if the store on a unix socket is Redis or Valkey. Their keys have types,
// their fields have TTLs, and other clients write to them too. Owner: the thread of its StoreLink.
//
// Redis and Valkey are recognized by how they reject Cobnut's own commands FENCE and COLUMNS. Other
// stores never get commands such as HPEXPIRETIME, which a user's program need not implement.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "resp/reply_parser.h"
#include "shard/row_change.h"
#include "store/store_failure.h"

namespace cobnut::store {

// The row that a load has found for one key, or why the load of that key has failed.
struct LoadResult {
  StoreRow row;
  MaybeStoreFailure failed;
  bool is_of_key = true;  // whether `failed` concerns only this key, and not the whole query
};

class RedisStore {
 public:
  // `add` queues a request. `talk` sends the queued requests and returns their replies. `talk` does
  // not count an error reply as a failure.
  struct Link {
    std::function<void(std::span<const Bytes>)> add;
    std::function<MaybeStoreFailure(std::span<const ParsedReply>*)> talk;
  };
  explicit RedisStore(Link link) : link_(std::move(link)) {}

  // Learns from the answer to FENCE whether the store is Redis or Valkey.
  void note_fence(const MaybeStoreFailure& failed);
  // Queues a write of only the changed parts of the key. Returns false if the caller must write the
  // whole row instead.
  bool add_write(Bytes key, const RowChange& change, int64_t expiry_ms) const;

  // A loaded key that needs a second query. A hash needs one for its field TTLs. An existing key
  // for which MGET returned nil needs one for its type, because MGET returns nil for a non-string.
  struct Loaded {
    Bytes key;
    LoadResult* result;
  };
  // With `has_hashes`, adds the field TTLs to each hash in `loaded`. Otherwise, asks for each key's
  // type, and marks the load as failed with WRONGTYPE if the key exists and is not a string.
  MaybeStoreFailure complete(std::span<const Loaded> loaded, bool has_hashes);

 private:
  void add(std::initializer_list<Bytes> argv) const { link_.add({argv.begin(), argv.size()}); }
  void add_fields(Bytes key, const RowChange& change) const;

  const Link link_;
  bool takes_parts_ = false;          // whether the store is Redis, and so takes partial writes
  std::optional<bool> may_be_redis_;  // It is empty until complete() has probed the store.
  // After the store has rejected a command as unknown or forbidden, complete() sends nothing until
  // this monotonic time.
  int64_t next_question_ms_ = 0;
};

}  // namespace cobnut::store
