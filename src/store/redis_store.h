// Handles what differs if the store on a unix socket is Redis or Valkey. Their keys have types,
// their fields have TTLs, and other clients write to them too. Owner: the thread of its StoreLink.
//
// Such a server is recognized by the wording with which it refuses FENCE and COLUMNS. So a user's
// own program never gets a command that the manual does not list.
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
  bool is_of_key = true;  // Otherwise the whole query has failed.
};

class RedisStore {
 public:
  // `add` queues a request. `talk` sends the queued requests and returns their replies. An error
  // reply does not make it fail.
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

  // A loaded hash, or a key that exists although MGET has returned no value for it.
  struct Loaded {
    Bytes key;
    LoadResult* result;
  };
  // Adds the TTLs of their fields to loaded hashes. In a map of strings, it fails the load of each
  // key that has another type.
  MaybeStoreFailure complete(std::span<const Loaded> loaded, bool has_hashes);

 private:
  void add(std::initializer_list<Bytes> argv) const { link_.add({argv.begin(), argv.size()}); }
  void add_fields(Bytes key, const RowChange& change) const;

  const Link link_;
  bool takes_parts_ = false;          // whether the answer to FENCE was that of Redis or Valkey
  std::optional<bool> may_be_redis_;  // It is empty until a load needs to know.
  // After the server has lacked a command, complete() asks nothing until this monotonic time.
  int64_t next_question_ms_ = 0;
};

}  // namespace cobnut::store
