// The walk of Z3 to Z6 (compressor.h) over one shard. It compresses the values that are older than
// their map's dictionary, and takes values away from dictionaries that have to go.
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

  // Whether the values of a map may grow. kSoon: once eviction has made room.
  enum class Room : uint8_t { kYes, kSoon, kNo };
  using RoomOf = std::function<Room(MapNumber map)>;
  bool run(int64_t budget_us, const RoomOf& room_of);   // true: more is due
  bool is_running() const { return runs_.get() != 0; }  // any thread
  bool waits_for_room() const { return postponed_ != 0; }

  // A loader calls this between two keys. It trains as soon as a sample is full, and finishes the
  // walk, so that plain values do not pile up. Only this function waits, despite I2.
  void compress_loaded();
  void recompress(int db, Found found,
                  compression::Recompressor& recompressor);  // compresses it harder

 private:
  bool begin(const RoomOf& room_of);
  bool repack(int db, const Key& key, const RoomOf& room_of);

  Keyspace& keyspace_;
  uint64_t reassignments_ = 0;  // ShardMaps::reassignments at the last look
  bool is_wanted_ = false;      // another walk, from the beginning
  std::optional<SlicedWalk> walk_;
  Counter runs_;                   // 1 while there is a walk
  std::vector<std::string> keys_;  // of its last step, which are still to be done
  MapSet postponed_ = 0;           // maps in which it has passed over values for lack of memory
  int64_t ended_ms_ = 0;           // monotonic
};

}  // namespace cobnut
