// What a stream remembers for XADD IDMP: for each producer, the idempotent ids (iids) of its latest
// messages, and the entries that these became.
//
// The iids of a producer form a queue, and leave only at its front: when the queue is full, or when
// the time in the entry's id is older than the duration. Lookups pass over what has expired, so no
// reply depends on when its memory is freed. That is why expiry needs no record.
//
// Find and add: O(log n). The memory is the stream's. Owner: the thread that holds its shard.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "types/stream/named.h"
#include "types/stream/ordered_tree.h"
#include "types/stream/stream_id.h"

namespace cobnut {

struct ProducerLimits {
  static constexpr int64_t kSecondsMax = 86'400, kIidsMax = 10'000;
  int64_t seconds = 100;  // for which an iid is kept
  int64_t iids = 100;     // of each producer
  bool operator==(const ProducerLimits&) const = default;
};

struct MessageName {
  Bytes producer, iid;
};

// The iid of IDMPAUTO, a hash of the fields and values in any order of the pairs. It equals that of
// Redis 8.8, so a message is still known after its stream has moved between the two.
std::string iid_of_content(std::span<const Bytes> pairs);

class Producers {
 public:
  struct Iid {
    StreamId entry;
    Iid* newer = nullptr;
    size_t name_bytes = 0;
    Bytes name() const { return {reinterpret_cast<const char*>(this + 1), name_bytes}; }
  };
  struct Producer {
    OrderedTree<Iid*, NameOrder<Iid>> iids;  // never empty
    Iid* oldest = nullptr;
    Iid* newest = nullptr;
    size_t name_bytes = 0;
    Bytes name() const { return {reinterpret_cast<const char*>(this + 1), name_bytes}; }
  };
  using ByName = OrderedTree<Producer*, NameOrder<Producer>>;
  struct Counts {
    size_t producers, iids;
  };

  ProducerLimits limits;    // changes only while no iid is stored
  uint64_t added = 0;       // iids, ever
  uint64_t duplicates = 0;  // messages that came again

  // These two include what has expired and is not freed yet.
  const ByName& by_name() const { return by_name_; }
  size_t stored_iids() const { return stored_iids_; }

  Counts tracked(int64_t now_ms) const;
  std::optional<StreamId> find(MessageName message, int64_t now_ms) const;
  // If the iid is stored already, it has expired where the message was first accepted. So it leaves
  // the queue here too, with all older ones.
  void add(AccountedCollection& memory, MessageName message, StreamId entry);

  // An iid is kept up to and including this time. INT64_MAX: none expires.
  int64_t next_expiry_ms() const;
  // Both free at most `limit` iids, and return how many.
  size_t free_expired(AccountedCollection& memory, int64_t now_ms, size_t limit);
  size_t free_some(AccountedCollection& memory, size_t limit);
  void copy_to(AccountedCollection& memory, Producers& empty) const;

 private:
  // A producer, by the expiry of its oldest iid.
  struct Expiry {
    int64_t ms;
    Producer* producer;
    auto operator<=>(const Expiry&) const = default;
  };

  int64_t expiry_ms(const Iid& iid) const;
  Expiry expiry_of(Producer* producer) const { return {expiry_ms(*producer->oldest), producer}; }
  Producer* find_producer(Bytes name) const;
  // Returns the producer, or nullptr if it has gone with its last iid.
  Producer* drop_oldest(AccountedCollection& memory, Producer* producer);

  ByName by_name_;
  OrderedSet<Expiry> by_expiry_;
  size_t stored_iids_ = 0;
};

}  // namespace cobnut
