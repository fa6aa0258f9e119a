// The walk of the compactor over all keys, shard by shard. For each key it ensures that a start
// finds the value without the files that the compaction deletes.
//
//   the key's whole record is                     the walk
//   in the stream, in `from` or later             does nothing
//   in a file that stays, and nothing changed     marks the record
//   in a file that has the values as of `from`    marks it, changed or not
//   in a chosen file, and nothing changed         copies the value to a kept file, and marks that
//   unknown, or older than a change               copies the value into the stream
//
//   K1  A copy is appended to the stream while its shard is held. So it stands in the right order
//       among the changes of its key. Only a value that was the same at `from` may go elsewhere.
//   K2  A mark names the database that the key's table had at `from`, since a start repeats each
//       SWAPDB from there on. The walk follows tables in the same way.
//   K3  Expired keys are kept too, as long as they are in memory. They are there again if the
//       system's clock is set back. Keys of a map without persistence are not kept.
//   K4  A key that RENAME or MOVE has made without a whole record has no location, since a start
//       may lack its source. The walk comes back to it before the compaction ends.
//   K5  A large value goes into the stream in parts (value_parts.h). The key has the location of
//       the last one so far, and the walk remembers the others. So a walk that is aborted within a
//       value must call drop_partial_copy(). A start finds the others again (fragment_tracker.h).
//   K6  Cold values that need a copy are read in batches, between two slices. Their keys are judged
//       again afterwards. The walk does not pass a key whose value it can neither read nor evict.
//   K7  Any other large collection is frozen, and serialized in slices (frozen_copy.h). It may be
//       appended in one frame with the changes since its first slice, and K1 holds for that frame.
//       Or it is appended in pieces, K1 holds for their opening, and the walk remembers them like
//       parts. If the copy is spoiled, the key is judged again. It is copied at once after one
//       attempt for a frame, or three for pieces.
//
// A slice holds its shard for about 50 us, or for 128 KB of copies. Owner: the thread that holds
// the shard of the slice; swap_databases() and begin() hold all.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "executor/tier/read_ahead.h"
#include "keyspace/keyspace.h"
#include "persist/aof/compactor/cold_documents.h"
#include "persist/aof/compactor/kept_files.h"
#include "persist/aof/compactor/live_records.h"
#include "persist/aof/compactor/value_parts.h"
#include "persist/aof/files/swap_history.h"
#include "persist/aof/writer/drain_room.h"
#include "persist/aof/writer/log_stream.h"
#include "server_state/server.h"

namespace cobnut::aof {

class FrozenCopy;

class CompactionWalk {
 public:
  enum class Kind : uint8_t {
    kSurvey,        // only counts
    kGenerational,  // as above
    kFull,          // copies every key into the stream
  };
  struct Plan {
    LiveRecords* live_records = nullptr;  // nullptr in a full walk
    KeptFiles* kept = nullptr;            // nullptr: survivors go into the stream
    int64_t used_since_ms = 0;            // monotonic: later uses of a key are noted in its mark
  };
  struct Counts {  // bytes of records
    uint64_t living = 0;
    uint64_t appended = 0;  // to the stream
    uint64_t kept = 0;
    uint64_t unplaced = 0;  // a survey: the part of `living` that the compaction after it must copy
  };

  CompactionWalk(Server& server, LogStream& stream, DrainRoom& drain_room);
  ~CompactionWalk();

  // -- REQUIRES: all shards are held
  // Takes over what the start has seen.
  void resume_after(const SwapHistory& swaps, const std::vector<FragmentedValue>& fragmented);
  // Call it where a new file begins. `from` is a serial, and counts only for kGenerational.
  void begin(Kind kind, uint32_t from);
  void forget_swaps_before(uint32_t serial) { swaps_.forget_before(serial); }
  // Copies the keys of K4 that are left, each at once. From here on the stream is complete.
  // False: a cold value cannot be read, so its key is still left.
  bool end();
  void swap_databases(uint32_t serial, int a, int b);  // `serial`: the file that has the SWAPDB

  // -- REQUIRES: this shard is held
  // These two choose what slice() visits next: all keys of the shard, or those of K4.
  void begin_shard(size_t index, const Plan& plan);
  bool begin_moved_keys(size_t index);              // false: there are none
  bool slice();                                     // false: it has reached the end
  void append_others(size_t index, Bytes records);  // copies of side data
  void note_moved_in(int db, const Key& key);
  void note_moved_out(int db, const Key& key);  // so that the list of K4 stays short
  void note_changes(const Effects& effects);    // K7
  void spoil_partial_copy();                    // the value is copied again from its first part
  void drop_partial_copy();                     // a walk that is aborted must call it (K5)
  void drop_frozen_copy();                      // a walk that is aborted must call it

  // -- the compactor's thread, between two slices (K6, K7)
  void make_room();
  bool is_urgent() const;  // a pause would make the memory of a frozen copy grow
  void read_ahead();       // waits for the disk, if the next slice needs that
  void drop_loads();       // frees the values that were read
  void read_samples() { cold_documents_.correct(home(), &counts_.living); }  // after each slice
  // Why the last slice has stopped at a key. The next one tries it again. Empty: it has not.
  const std::string& obstacle() const { return obstacle_; }

  const Counts& counts() const { return counts_; }

 private:
  using Area = LogLocation::Area;
  using Name = std::pair<int, std::string>;  // database and key
  struct Parts {                             // the records of one large value
    std::vector<uint64_t> numbers;
    uint64_t bytes = 0;
    bool is_seen = true;  // by this walk
  };
  struct PartialCopy {  // a value that is being copied in parts
    Name name;
    uint64_t next_hash = 0;
    LogLocation location;  // where the last part was written
    Parts parts;
  };
  enum class ColdBatch : uint8_t { kGathers, kAwaitsRead, kIsRead };
  struct ShardState {
    std::set<Name> moved;              // K4. Each has a large value, or had one
    std::map<uint64_t, Parts> parted;  // by the number of the last part
  };

  Keyspace& home() const { return server_.shards[shard_]->keyspace; }
  bool step();
  bool has_room() const;
  void visit_segment(int db);
  void visit(const Name& name, int spoiled_copies = 0);
  void visit_cold();
  bool is_logged(int db, const Entry& entry) const;
  Area judge(int db, Entry& entry);
  Area judge_parts(int db, const Entry& entry, const Parts& parts);
  void keep(int db, const Entry& entry, const LiveRecords::RecordRef& spot, uint64_t bytes,
            uint64_t cost);
  uint64_t estimate(const Entry& entry);
  void copy(int db, Found found, Area to);
  void leave_out(int db, const Entry& stub, tier::Fault fault);
  void copy_part();
  bool freeze(const Name& name, const Entry& entry, int spoiled_copies);
  void copy_frozen();
  void copy_into_frame(Found found);
  void copy_pieces(Found found);
  LogLocation count_pieces(size_t bytes);
  void count_copy(const Entry& entry, uint64_t record_bytes);
  void flush();
  void append(size_t index, Bytes records);
  void note_appended(size_t index, uint32_t serial, size_t bytes);

  Server& server_;
  LogStream& stream_;
  DrainRoom& drain_room_;  // Each walk renews it, since some keys come and go without records.
  std::vector<ShardState> shards_;
  SwapHistory swaps_;
  std::vector<uint16_t> at_from_;  // By today's database: the one that its table had at `from`.
  // Their ratio estimates the size of a collection's record. They sum up all copies.
  uint64_t collection_bytes_ = 1, collection_record_bytes_ = 1;

  // -- the current walk
  Kind kind_ = Kind::kFull;
  bool follows_moves_ = false;
  Plan plan_;
  Counts counts_;
  ColdDocuments cold_documents_;

  // -- the current shard
  size_t shard_ = 0;
  bool is_at_moved_keys_ = false;
  std::vector<std::optional<Position>> cursors_;  // by database; nothing: that one is done
  std::set<Name> waiting_;                        // for a later slice: of one segment, or moved
  std::optional<PartialCopy> partial_copy_;
  std::unique_ptr<FrozenCopy> frozen_copy_;
  Name frozen_name_;
  Parts frozen_pieces_;
  int spoiled_copies_ = 0;                           // earlier attempts for that key
  std::atomic<const Shard*> frozen_shard_{nullptr};  // the holders of all shards read it
  ColdBatch cold_batch_ = ColdBatch::kGathers;
  std::set<Name> cold_;  // the keys of that batch
  ReadAhead gathered_, read_;
  int64_t gathers_since_ms_ = 0;  // monotonic

  // -- the current slice
  int64_t now_ms_ = 0;       // Unix
  int64_t deadline_us_ = 0;  // monotonic
  const MapTable* maps_ = nullptr;
  bool trusts_locations_ = false;
  uint64_t kept_before_ = 0;
  std::string records_;
  std::string obstacle_;
  std::vector<std::pair<Found, Area>> to_copy_;
};

}  // namespace cobnut::aof
