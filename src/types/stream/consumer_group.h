// A consumer group of a stream. It holds its last delivered id, its consumers, and the pending
// entries, which were delivered but not acknowledged. The group stores each pending entry once,
// with its consumer. That one consumer also stores the entry's id. A pending entry takes about 12
// bytes. XNACK releases an entry, which then stays pending without a consumer, in a queue of
// released entries.
//
// All memory is accounted to the stream, so every call that allocates or frees takes the stream as
// `memory`. Owner: the thread that holds the stream's shard.
#pragma once

#include <optional>

#include "types/stream/named.h"
#include "types/stream/ordered_tree.h"
#include "types/stream/pending_table.h"

namespace cobnut {

class Consumer {
 public:
  Bytes name() const { return {reinterpret_cast<const char*>(this + 1), name_bytes_}; }
  // Returns this consumer's pending entries. Only their ids are set.
  const PendingTable& pending() const { return pending_; }
  int64_t seen_ms = 0;  // time of the consumer's last command, in Unix ms; never negative
  static constexpr int64_t kNever = -1;
  int64_t active_ms = kNever;  // time at which the consumer last read or claimed an entry

 private:
  friend class ConsumerGroup;
  PendingTable pending_;
  uint32_t name_bytes_ = 0;
};

inline Bytes owner_name(const PendingEntry& entry) {
  return entry.is_released() ? Bytes("") : entry.consumer->name();
}

// The key of a pending entry in an index that is ordered by PendingEntry::delivered_ms.
struct PendingRank {
  int64_t delivered_ms;
  StreamId id;
  auto operator<=>(const PendingRank&) const = default;
};

class ConsumerGroup {
 public:
  using Consumers = OrderedTree<Consumer*, NameOrder<Consumer>>;
  using Ranks = OrderedSet<PendingRank>;
  static constexpr int64_t kUnknown = -1;  // value of entries_read when the count is unknown

  static ConsumerGroup* create(AccountedCollection& memory, Bytes name);
  // Frees the group with all its consumers and pending entries.
  static void destroy(AccountedCollection& memory, ConsumerGroup* group);

  Bytes name() const { return {reinterpret_cast<const char*>(this + 1), name_bytes_}; }
  StreamId last_id;
  // The group's read position, counted in entries since the stream was created.
  int64_t entries_read = kUnknown;

  const Consumers& consumers() const { return consumers_; }
  Consumer* find_consumer(Bytes name) const { return object_named(consumers_, name); }
  // REQUIRES: the group has no consumer with this name.
  Consumer* create_consumer(AccountedCollection& memory, Bytes name, int64_t seen_ms);
  // Removes the consumer and its pending entries. Returns the number of those entries.
  size_t remove_consumer(AccountedCollection& memory, Consumer* consumer);

  const PendingTable& pending() const { return pending_; }
  std::optional<PendingEntry> find_pending(StreamId id) const;
  // Makes the entry pending for this consumer, and takes it from any other. A negative time is
  // stored as 0.
  void assign(AccountedCollection& memory, StreamId id, Consumer* consumer, int64_t delivered_ms,
              uint64_t deliveries);
  // Removes a pending entry. Returns false if the id was not pending.
  bool acknowledge(AccountedCollection& memory, StreamId id);
  // Makes the entry pending without a consumer, and appends it to released().
  void release(AccountedCollection& memory, StreamId id, uint64_t deliveries);
  const Ranks& released() const { return released_; }

  // Builds by_age(), the index of the entries that consumers own, with the longest idle first. Only
  // XREADGROUP CLAIM needs it, so it is empty until this call. Returns false if it was built
  // already.
  bool index_by_age(AccountedCollection& memory);
  const Ranks& by_age() const { return by_age_; }

  ConsumerGroup* copy(AccountedCollection& to) const;
  // Frees about `records` records, as one step of destroying the group. Returns true if more
  // remain.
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
