// What a consumer gets from one stream in one XREADGROUP, if that includes pending entries or
// has a budget. The entries change hands first and are replied afterwards, because a reply begins
// with their number.
#pragma once

#include "commands/stream/read_budget.h"
#include "commands/stream/stream_parts.h"

namespace cobnut {

// Whether XREADGROUP CLAIM would take a pending entry. REQUIRES: the group has its index by age.
bool has_idle_entry(const StreamValue& stream, const ConsumerGroup& group, int64_t idle_ms,
                    int64_t now_ms);

class StreamDelivery {
 public:
  // `limit`: of all entries together; 0: none.
  StreamDelivery(Context& cx, StreamValue& stream, ConsumerGroup& group, Bytes consumer,
                 size_t limit, ReadBudget& budget)
      : cx_(cx),
        stream_(stream),
        group_(group),
        consumer_(group.find_consumer(consumer)),
        limit_(limit != 0 ? limit : SIZE_MAX),
        budget_(budget) {}

  void take_history(StreamId after);  // what the consumer has got before and not acknowledged
  void take_idle(int64_t idle_ms);    // REQUIRES: as for has_idle_entry(); nothing is taken yet
  void take_new(bool acknowledges);

  bool has_reply() const { return is_history_ || !items_.empty(); }
  void commit(const Key& key) const;
  void reply() const;

 private:
  // The two numbers are those before this delivery.
  struct Item {
    StreamId id;
    int64_t idle_ms = 0;
    uint64_t deliveries = 0;
  };
  bool has_room() const { return items_.size() < limit_ && !budget_.is_spent(); }
  void assign(StreamId id, uint64_t deliveries);

  Context& cx_;
  StreamValue& stream_;
  ConsumerGroup& group_;
  Consumer* const consumer_;
  const size_t limit_;
  ReadBudget& budget_;  // shared by the streams of the request
  std::vector<Item> items_;
  std::vector<StreamId> assigned_;
  bool is_history_ = false, claims_ = false, has_read_on_ = false;
};

}  // namespace cobnut
