// A consumer group of a stream: how far it has read, its consumers, and the entries that were
// delivered but not acknowledged. Each pending entry stands once in the group, with its consumer,
// and its id once more with that consumer: pending in exactly one. About 12 bytes a pending entry.
// XNACK releases an entry: it stays pending without a consumer, in a queue of released entries.
//
// The memory is the stream's, which is an argument of every call that takes or frees some. Owner:
// the thread that holds the stream's shard.
#pragma once

#include <optional>

#include "types/stream/named.h"
#include "types/stream/ordered_tree.h"
#include "types/stream/pending_table.h"

namespace cobnut {

class Consumer {
 public:
  Bytes name() const { return {reinterpret_cast<const char*>(this + 1), name_bytes_}; }
  const PendingTable& pending() const { return pending_; }  // their ids, nothing else
  int64_t seen_ms = 0;  // Unix ms of its last command, not negative
  static constexpr int64_t kNever = -1;
  int64_t active_ms = kNever;  // when it last got or claimed an entry

 private:
  friend class ConsumerGroup;
  PendingTable pending_;
  uint32_t name_bytes_ = 0;
};

inline Bytes owner_name(const PendingEntry& entry) {
  return entry.is_released() ? Bytes("") : entry.consumer->name();
}

// A pending entry in an index by PendingEntry::delivered_ms.
struct PendingRank {
  int64_t delivered_ms;
  StreamId id;
  auto operator<=>(const PendingRank&) const = default;
};

class ConsumerGroup {
 public:
  using Consumers = OrderedTree<Consumer*, NameOrder<Consumer>>;
  using Ranks = OrderedSet<PendingRank>;
  static constexpr int64_t kUnknown = -1;  // entries_read

  static ConsumerGroup* create(AccountedCollection& memory, Bytes name);
  // Everything in it, then itself.
  static void destroy(AccountedCollection& memory, ConsumerGroup* group);

  Bytes name() const { return {reinterpret_cast<const char*>(this + 1), name_bytes_}; }
  StreamId last_id;
  int64_t entries_read = kUnknown;  // of all that were ever added

  const Consumers& consumers() const { return consumers_; }
  Consumer* find_consumer(Bytes name) const;
  Consumer* create_consumer(AccountedCollection& memory, Bytes name,
                            int64_t seen_ms);  // REQUIRES: no such
  // With its pending entries; returns how many those were.
  size_t remove_consumer(AccountedCollection& memory, Consumer* consumer);

  const PendingTable& pending() const { return pending_; }
  std::optional<PendingEntry> find_pending(StreamId id) const;
  // The entry is pending for this consumer from now on, and for no other. Negative times are 0.
  void assign(AccountedCollection& memory, StreamId id, Consumer* consumer, int64_t delivered_ms,
              uint64_t deliveries);
  bool acknowledge(AccountedCollection& memory, StreamId id);  // false: not pending
  // The entry is pending for nobody from now on, and is the last of released().
  void release(AccountedCollection& memory, StreamId id, uint64_t deliveries);
  const Ranks& released() const { return released_; }

  // The entries that consumers have, the longest idle first. Only XREADGROUP CLAIM needs this
  // index, so it is empty until index_by_age() builds it. False: it was there already.
  bool index_by_age(AccountedCollection& memory);
  const Ranks& by_age() const { return by_age_; }

  ConsumerGroup* copy(AccountedCollection& to) const;
  // A slice of destroy(), about `records`. True: more is left.
  bool free_some(AccountedCollection& memory, size_t records);

 private:
  static void free_consumer(AccountedCollection& memory, Consumer* consumer);
  void put(AccountedCollection& memory, const PendingEntry& entry);
  void rank(AccountedCollection& memory, const PendingEntry& entry);
  void unrank(AccountedCollection& memory, const PendingEntry& entry);

  PendingTable pending_;
  Consumers consumers_;
  Ranks released_, by_age_;
  uint32_t name_bytes_ = 0;
  bool has_age_index_ = false;
};

}  // namespace cobnut
