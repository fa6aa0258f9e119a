// What is different if the store on a unix socket is Redis or Valkey. Their keys have types, their
// fields have TTLs, and other clients write to them too. Owner: the thread of its StoreLink.
//
// Such a server shows itself by the words with which it refuses FENCE and COLUMNS. So a user's
// program gets no command that the manual does not list.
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

struct LoadResult {
  StoreRow row;
  MaybeStoreFailure failed;
};

class RedisStore {
 public:
  // `add` queues a request. `talk` sends the queue, and leaves errors in the replies.
  struct Link {
    std::function<void(std::span<const Bytes>)> add;
    std::function<MaybeStoreFailure(std::span<const ParsedReply>*)> talk;
  };
  explicit RedisStore(Link link) : link_(std::move(link)) {}

  void note_fence(const MaybeStoreFailure& failed);  // with the answer to FENCE
  // Queues a write that leaves the rest of its key alone. False: the whole row must be written.
  bool add_write(Bytes key, const RowChange& change, int64_t expiry_ms) const;

  // A loaded hash, or a key that exists although MGET has no value for it.
  struct Loaded {
    Bytes key;
    LoadResult* result;
  };
  // Adds the TTLs of fields, and fails the keys of another type.
  MaybeStoreFailure complete(std::span<const Loaded> loaded, bool has_hashes);

 private:
  void add(std::initializer_list<Bytes> argv) const { link_.add({argv.begin(), argv.size()}); }
  void add_fields(Bytes key, const RowChange& change) const;

  const Link link_;
  bool takes_parts_ = false;
  std::optional<bool> may_be_redis_;  // nothing: no load has needed to know
  int64_t next_question_ms_ = 0;      // monotonic; until then the server lacks the command
};

}  // namespace cobnut::store
