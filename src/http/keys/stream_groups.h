// The consumer groups of a stream. They are copied while the shard is held, and become JSON
// afterwards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "http/json.h"
#include "keyspace/values/entry.h"
#include "types/stream/stream_id.h"

namespace cobnut::http {

class StreamGroups {
 public:
  // Most groups that are read per stream, and most consumers per group. Both are read in the order
  // of their names.
  static constexpr size_t kReadMax = 100;
  struct Limits {
    size_t groups;     // those with the largest backlog
    size_t consumers;  // over all groups
  };

  // REQUIRES for both: `entry` holds a stream.
  StreamGroups(const Entry& entry, int64_t now_ms, Limits limits);
  // One more than the largest sum of a group's lag and pending entries. 0: there is no group.
  static uint64_t rank_of(const Entry& entry);

  Json to_json() const;

 private:
  struct ConsumerRow {
    std::string name;
    size_t pending;
    int64_t idle_ms;
  };
  struct GroupRow {
    std::string name;
    std::optional<int64_t> lag;
    size_t pending, consumer_count;
    StreamId last_id;
    std::vector<ConsumerRow> consumers;
  };

  size_t length_ = 0, group_count_ = 0;
  std::vector<GroupRow> groups_;
};

}  // namespace cobnut::http
