// The deduplication state of XADD IDMP. For each producer, it maps the idempotent ids (iids) of the
// latest messages to the stream entries that those messages created.
//
// The iids of a producer form a queue, and leave only at its front. An iid leaves when the queue is
// full, or when the time in its entry's id is more than ProducerLimits::seconds ago. Lookups skip
// expired iids, so no reply depends on when their memory is freed. Their expiry therefore need not
// be logged or replicated.
//
// Find and add take O(log n). Memory is accounted to the stream.
// Owner: the thread that holds the stream's shard.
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
  int64_t seconds = 100;  // how long an iid is kept
  int64_t iids = 100;     // maximum number of iids per producer
  bool operator==(const ProducerLimits&) const = default;
};

struct MessageName {
  Bytes producer, iid;
};

// Returns the iid for IDMPAUTO, a hash of the field-value pairs that ignores their order. Redis 8.8
// computes the same hash, so duplicates are still detected after a stream moves between the two
// servers.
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
    OrderedTree<Iid*, NameOrder<Iid>> iids;  // a producer always has at least one iid
    Iid* oldest = nullptr;
    Iid* newest = nullptr;
    size_t name_bytes = 0;
    Bytes name() const { return {reinterpret_cast<const char*>(this + 1), name_bytes}; }
  };
  using ByName = OrderedTree<Producer*, NameOrder<Producer>>;
  struct Counts {
    size_t producers, iids;
  };

  ProducerLimits limits;    // may change only while no iid is stored
  uint64_t added = 0;       // number of iids ever added
  uint64_t duplicates = 0;  // number of duplicate messages detected

  // by_name() and stored_iids() include expired producers and iids that are not freed yet.
  const ByName& by_name() const { return by_name_; }
  size_t stored_iids() const { return stored_iids_; }

  Counts tracked(int64_t now_ms) const;
  std::optional<StreamId> find(MessageName message, int64_t now_ms) const;
  // Records the message's iid. If that iid is still stored, it must have expired on the server that
  // accepted the message. So it is first removed here too, together with all older iids.
  void add(AccountedCollection& memory, MessageName message, StreamId entry);

  // Returns the last millisecond in which the next iid to expire is still valid, or INT64_MAX if no
  // iid will expire.
  int64_t next_expiry_ms() const;
  // free_expired() and free_some() each free at most `limit` iids, and return how many they freed.
  size_t free_expired(AccountedCollection& memory, int64_t now_ms, size_t limit);
  size_t free_some(AccountedCollection& memory, size_t limit);
  void copy_to(AccountedCollection& memory, Producers& empty) const;

 private:
  // The key of a producer in by_expiry_. `ms` is the expiry time of its oldest iid.
  struct Expiry {
    int64_t ms;
    Producer* producer;
    auto operator<=>(const Expiry&) const = default;
  };

  int64_t expiry_ms(const Iid& iid) const;
  Expiry expiry_of(Producer* producer) const { return {expiry_ms(*producer->oldest), producer}; }
  // Frees the producer's oldest iid. Returns the producer, or nullptr if that was its last iid and
  // the producer was freed too.
  Producer* drop_oldest(AccountedCollection& memory, Producer* producer);

  ByName by_name_;
  OrderedSet<Expiry> by_expiry_;
  size_t stored_iids_ = 0;
};

}  // namespace cobnut
