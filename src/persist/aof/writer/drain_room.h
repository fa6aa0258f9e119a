// Estimates the room on the disk with which workers can empty all large collections by pops.
//
// A pop adds a record to the AOF, and frees nothing until a compaction has copied all that is left
// of its collection. So the disk needs room either for all pops, or for one copy. After that copy
// it has more room than before. disk_space.h keeps the smaller of the two free.
//
// The large collections are the lists, sets, sorted sets, hashes and streams that take more than
// 256 KB without compression. Each has an entry here. A write to a string costs one comparison, and
// any other write a lookup of its key.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "base/bytes.h"

namespace cobnut {
class Effects;
class Entry;
struct Server;
}  // namespace cobnut

namespace cobnut::aof {

struct DrainNeed {       // in bytes of the AOF
  uint64_t copy = 0;     // one copy of all large collections
  uint64_t pops = 0;     // the records that remove all their elements one by one
  uint64_t copied = 0;   // what the running compaction has written, and will free again
  uint64_t to_copy = 0;  // what it still plans to write

  // A compaction begins only with an eighth more room than its copies take.
  uint64_t bytes() const { return std::min(pops, copy + copy / 8 + copy / 16); }
};

class DrainRoom {
 public:
  explicit DrainRoom(Server& server);

  // -- any thread
  DrainNeed need() const;
  void begin_copies(uint64_t planned);  // a compaction begins
  void note_deleted(uint64_t bytes);    // it has copied all, and deletes a file of this size
  void end_copies();

  // -- REQUIRES: the shard is held, or those of `effects`
  void follow(const Effects& effects);
  void add_if_large(size_t shard, int db, const Entry& entry);
  void recount(size_t shard);  // looks at each known collection again

  // -- REQUIRES: all shards are held
  void add_all();  // visits the keys of the shards that may have a large collection
  void clear();

 private:
  static constexpr uint64_t kNoCopies = 1ULL << 60;
  struct Cost {
    uint64_t copy = 0, pops = 0;
    uint64_t elements = 0;  // times the number of consumer groups
  };
  using Known = std::map<std::tuple<int, std::string>, Cost, std::less<>>;  // by database and key

  void follow_swap(const Effects& effects);
  void count(size_t shard, int db, Bytes key, const Entry* entry);
  void look_up(size_t shard, int db, Bytes key);
  void replace(Cost& cost, const Cost& newer);

  Server& server_;
  std::vector<Known> shards_;
  std::atomic<uint64_t> copy_{0}, pops_{0};  // the sums of all shards
  // The running compaction has begun and will end at these values of AppendOnlyLogState::copied.
  std::atomic<uint64_t> copies_from_{kNoCopies}, copies_until_{0};
};

}  // namespace cobnut::aof
