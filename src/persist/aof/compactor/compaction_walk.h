// Walks over all keys for an AOF compaction, and copies each value whose record will be deleted.
// A restart replays the newer files in full, beginning at the *replay start* (`from` in the code).
// From older files, it loads only the records that the walk has marked as live.
//
//   Where is the key's last full value?          Changed since?  What the walk does
//   in the replay start or a later file          yes or no       nothing
//   in a file of the values at the replay start  yes or no       marks the record
//   in another file that stays                   no              marks the record
//   in a file to be deleted                      no              writes and marks a .kept copy
//   any other case, or the place is unknown                      appends the value to the AOF
//
// The second row means files whose keys' later changes are all replayed (Fate::kFresh).
//
//   K1  A copy is appended to the AOF while its shard is locked, so it is in order among its key's
//       changes. Only a value unchanged since the replay start may go to a .kept file instead.
//   K2  A live record is marked with the database number that its key had at the replay start,
//       since a restart repeats each later SWAPDB. So the walk tracks each SWAPDB too.
//   K3  Expired keys are kept too, as long as they are in memory. They become valid again if the
//       system's clock is set back. Keys of a map (key prefix) without persistence are not kept.
//   K4  RENAME and MOVE may log only the command, and the compaction may delete the source key's
//       record. So the target key's location (its pointer into the AOF) is cleared, and the walk
//       copies that key at the end.
//   K5  A large hash, set or sorted set is copied in parts (value_parts.h). The key points to the
//       newest part, and the walk remembers the earlier ones. A walk that is aborted within a value
//       must call drop_partial_copy(), or the key would point to an incomplete copy. A restart
//       finds the earlier parts again (fragment_tracker.h).
//   K6  Values in the disk tier that need a copy are read in batches, with no shard locked. Their
//       keys may change meanwhile, so they are looked up again. An unreadable value is evicted. If
//       that fails too, the walk stops.
//   K7  Any other large collection is copied from a copy-on-write snapshot, in slices. It goes into
//       the AOF as one frame, or as several records, called pieces (frozen_copy.h). The frame, or
//       the record that opens the pieces, is ordered among the key's changes (K1). If a change
//       invalidates the copy, the walk visits the key again. After one failed attempt for a frame,
//       or three for pieces, the walk copies the whole value without unlocking the shard.
//
// The walk works in slices, each of which locks one shard for about 50 us or 128 KB of copies.
// Owner: the thread that holds that shard. swap_databases() and begin() need all shards.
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
    kSurvey,        // only counts the live bytes in each file
    kGenerational,  // copies only the keys that need it (see the table above)
    kFull,          // appends a copy of every key to the AOF
  };
  struct Plan {
    LiveRecords* live_records = nullptr;  // nullptr if all keys are copied (kFull)
    KeptFiles* kept = nullptr;            // if nullptr, all copies go to the AOF's .log files
    // A restart treats the keys accessed since this monotonic time as recently used.
    int64_t used_since_ms = 0;
  };
  struct Counts {  // in bytes: `living` counts all live records, `kept` the copies in .kept files
    uint64_t living = 0;
    uint64_t appended = 0;  // copied into the AOF's .log files
    uint64_t kept = 0;
    uint64_t unplaced = 0;  // kSurvey: the live values that have no up-to-date AOF record
  };

  CompactionWalk(Server& server, LogStream& stream, DrainRoom& drain_room);
  ~CompactionWalk();

  // -- REQUIRES: all shards are held
  // Remembers the SWAPDBs and the multi-record values that startup has found in the AOF.
  void resume_after(const SwapHistory& swaps, const std::vector<FragmentedValue>& fragmented);
  // Starts a walk. Call it when a new AOF file is opened. `from` is the first file that a restart
  // will replay after a kGenerational compaction.
  void begin(Kind kind, uint32_t from);
  void forget_swaps_before(uint32_t serial) { swaps_.forget_before(serial); }
  // Ends the walk by copying the keys that RENAME or MOVE has created meanwhile (K4). Returns false
  // if a value cannot be read from the disk tier. Another call then retries that key.
  bool end();
  void swap_databases(uint32_t serial, int a, int b);  // notes a SWAPDB in the AOF file `serial`

  // -- REQUIRES: this shard is held
  // These two choose the keys that slice() visits next. begin_shard() chooses all keys of the
  // shard. begin_moved_keys() chooses only the targets of RENAME or MOVE during the walk (K4).
  void begin_shard(size_t index, const Plan& plan);
  bool begin_moved_keys(size_t index);  // returns false if no key has moved
  bool slice();                         // visits some keys; returns false when none is left
  void append_others(size_t index, Bytes records);  // appends non-key data, such as functions
  void note_moved_in(int db, const Key& key);
  void note_moved_out(int db, const Key& key);  // forgets a key that was renamed or moved away
  void note_changes(const Effects& effects);    // tracks writes to a value being copied (K7)
  void spoil_partial_copy();                    // restarts the copy of a half-copied value
  void drop_partial_copy();                     // abandons a half-copied value on an abort (K5)
  void drop_frozen_copy();                      // abandons a large value's snapshot on an abort

  // -- the compactor's thread calls these between two slice() calls, with no shard locked (K6, K7)
  void make_room();
  bool is_urgent() const;  // a large value's snapshot holds much memory, so do not pause
  void read_ahead();       // reads the values that the next slice() needs from the disk tier
  void drop_loads();       // frees the values that read_ahead() has read
  // Corrects the estimated AOF size of JSON documents in the disk tier. Call it after each slice.
  void read_samples() { cold_documents_.correct(home(), &counts_.living); }
  // The error if the last slice() could not read a value from the disk tier, or else empty.
  const std::string& obstacle() const { return obstacle_; }

  const Counts& counts() const { return counts_; }

 private:
  using Area = LogLocation::Area;
  using Name = std::pair<int, std::string>;  // database and key
  struct Parts {                             // the records of one large value
    std::vector<uint64_t> numbers;
    uint64_t bytes = 0;
    bool is_seen = true;  // the key still existed when this compaction scanned the shard
  };
  struct PartialCopy {  // a value that is being copied in parts
    Name name;
    uint64_t next_hash = 0;
    LogLocation location;  // where the last part was written
    Parts parts;
  };
  enum class ColdBatch : uint8_t { kGathers, kAwaitsRead, kIsRead };
  struct ShardState {
    std::set<Name> moved;              // targets of RENAME or MOVE that must be visited again (K4)
    std::map<uint64_t, Parts> parted;  // multi-record values, by the last record's sequence number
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
  // Each pop appends to the AOF, so emptying the large collections takes disk space. This object
  // estimates how much. Each compaction measures those collections again.
  DrainRoom& drain_room_;
  std::vector<ShardState> shards_;
  SwapHistory swaps_;
  // For each database, its number before the SWAPDBs that a restart will replay.
  std::vector<uint16_t> at_from_;
  // The sizes of all copied collections, in memory and in the AOF. estimate() uses their ratio.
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
  std::vector<std::optional<Position>> cursors_;  // scan position by database; nullopt at the end
  std::set<Name> waiting_;  // keys that the scan has put off, such as large values
  std::optional<PartialCopy> partial_copy_;
  std::unique_ptr<FrozenCopy> frozen_copy_;
  Name frozen_name_;
  Parts frozen_pieces_;
  int spoiled_copies_ = 0;  // how often writes have invalidated the copy of the key frozen_name_
  std::atomic<const Shard*> frozen_shard_{nullptr};  // frozen_copy_'s shard; any thread may read it
  ColdBatch cold_batch_ = ColdBatch::kGathers;
  std::set<Name> cold_;  // keys whose values are read from the disk tier in one batch
  ReadAhead gathered_, read_;
  int64_t gathers_since_ms_ = 0;  // the monotonic time when `cold_` got its first key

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
