// The background walk that recompresses the values of one shard (Z3 to Z6 in compressor.h). It
// compresses the values that were stored before their map had its dictionary, and rewrites the
// values whose dictionary has to go. It also gives lists and streams their plain depth, and
// compresses or expands their blocks.
//
// Owner: the thread that holds the shard.
#pragma once

#include <string>
#include <vector>

#include "keyspace/sliced_walk.h"

namespace cobnut {
namespace compression {
class Recompressor;
}

class Repacker {
 public:
  explicit Repacker(Keyspace& keyspace) : keyspace_(keyspace) {}

  // Whether there is memory for a map's values to grow. kSoon means after eviction has made room.
  enum class Room : uint8_t { kYes, kSoon, kNo };
  using RoomOf = std::function<Room(MapNumber map)>;
  // Works for about `budget_us`, and returns true if more work is due.
  bool run(int64_t budget_us, const RoomOf& room_of);
  bool is_running() const { return runs_.get() != 0; }  // any thread may call it
  // Whether it has skipped values, for lack of memory or beside a snapshot, and will try again.
  bool waits_for_room() const { return postponed_ != 0 || has_met_observer_; }

  // A loader calls this between two keys. It trains a dictionary as soon as a sample is full, and
  // runs the walk to its end, so that uncompressed values do not pile up. This is the only function
  // here that blocks, as an exception to I2.
  void compress_loaded();
  // Compresses an already compressed value again with more effort, and keeps the result if it is
  // smaller.
  void recompress(int db, Found found, compression::Recompressor& recompressor);

 private:
  bool begin(const RoomOf& room_of);
  enum class Progress : uint8_t { kDone, kSome, kWaitsForEviction };
  bool has_work(int db, const Entry& entry) const;
  Progress repack(int db, const Key& key, const RoomOf& room_of);
  Progress repack_string(int db, Found found, const RoomOf& room_of);
  Progress repack_blocks(int db, const Key& key, Found found, const RoomOf& room_of);

  Keyspace& keyspace_;
  uint64_t reassignments_ = 0;  // ShardMaps::reassignments when it was last checked
  bool is_wanted_ = false;      // whether a new walk from the beginning is needed
  std::optional<SlicedWalk> walk_;
  Counter runs_;                   // 1 while a walk is in progress, otherwise 0
  std::vector<std::string> keys_;  // keys from the walk's last step that are not rewritten yet
  MapSet postponed_ = 0;           // maps in which the walk skipped values for lack of memory
  bool has_met_observer_ = false;  // whether it skipped a value that a snapshot was reading
  int64_t ended_ms_ = 0;           // monotonic time at which the last walk ended
};

}  // namespace cobnut
