// Applies files of the AOF to shards that the calling thread holds, each record at the time at
// which it was written. Nothing expires by itself between begin() and end(): a key that has expired
// by now may have a later record that prolongs its life.
//
// At a start it also counts the whole records of each shard, and gives the keys their locations
// (A1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "executor/replay.h"
#include "persist/aof/files/swap_history.h"
#include "persist/aof/reader/log_reader.h"
#include "persist/aof/replay/fragment_tracker.h"
#include "persist/aof/replay/part_merger.h"
#include "persist/aof/replay/piece_merger.h"
#include "persist/aof/replay/sorted_file.h"
#include "server_state/server.h"

namespace cobnut::aof {

class Rendezvous;

class LogApplier {
 public:
  // It serves `count` shards from `first` on, and skips the records of other keys.
  // `skips`: records that cannot be applied are counted, instead of being an error.
  // `rendezvous` is shared with the appliers of the other shards; nullptr: this one has all shards.
  LogApplier(Server& server, const LogReader& reader, bool skips, size_t first, size_t count,
             Rendezvous* rendezvous = nullptr);

  std::span<Shard* const> shards() const { return shards_; }

  // -- REQUIRES: the shards are held
  void begin();
  Status apply(const SortedFile& sorted);
  void end();  // sets the shards' clocks to the present, so keys can expire

  uint64_t failures() const { return failures_; }  // records that were skipped
  const SwapHistory& swaps() const { return swaps_; }
  const std::vector<FragmentedValue>& fragmented() const { return fragments_.complete(); }
  // Records that delete the keys which end() has dropped, because the log has only some of their
  // parts. The log needs them before any other change, or the next start would find those parts.
  const std::string& removals() const { return removals_; }

 private:
  // Records whose keys are fetched into the cache together, as the executor does it with a batch.
  static constexpr size_t kBatch = 16;
  struct Item {
    Record record;
    std::vector<Bytes> argv;
    const FileFrame* frame = nullptr;
    Key key{Bytes(), 0};
    Keyspace* home = nullptr;  // nullptr: the record concerns whole databases
    int64_t used_ms = 0;       // the last use of the key; 0: the record says it
    LogLocation location;      // only for a whole record
  };

  Status apply_keyed(const CheckedFile& file, std::span<const SortedFile::Keyed> records);
  void take(const CheckedFile& file, const SortedFile::Keyed& keyed);
  Item& add_to_batch(const FileFrame& frame, const char* record);
  Status end_section(const CheckedFile& file, const SortedFile::Section& section);
  void note_swap(const CheckedFile& file, const Record& record);
  void note_use(const Item& item) const;
  LogLocation count(const CheckedFile& file, Keyspace& home) const;
  void give_location(const Item& item);
  Status apply_other(const Item& item, uint64_t hash_seed);
  bool needs_copies(const CheckedFile& file) const;
  void note_for_pieces(const CheckedFile& file, const Item& item);
  Status apply_piece(const CheckedFile& file, const Item& item);
  Status apply_rename(const Record& record);
  Status apply_batch(const CheckedFile& file);
  Status apply_with_tier(const CheckedFile& file, std::span<const Item> batch);
  const Entry* stub_needed_by(const Item& item);
  Status apply(const CheckedFile& file, const Item& item);
  Status judge(const CheckedFile& file, const FileFrame& frame, Bytes why);
  void drop_unfinished();
  void end_file(const CheckedFile& file);

  Server& server_;
  const LogReader& reader_;
  const bool skips_;
  const std::span<Shard* const> shards_;
  Rendezvous* const rendezvous_;
  Replay replay_;
  PartMerger parts_;
  PieceMerger pieces_;
  FragmentTracker fragments_;
  const Options& options_;
  const size_t first_;          // the number of its first shard
  const bool gives_locations_;  // not for DEBUG LOADAOF: its files are counted already
  bool has_store_ = false;      // it has seen a record of a store
  bool whole_;                  // the shards have all keys of the log
  bool expires_ = true;         // what DEBUG SET-ACTIVE-EXPIRE said before
  int64_t began_ms_ = 0;  // Unix time of begin(), at which the clocks of the shards stand still
  uint64_t failures_ = 0;
  SwapHistory swaps_;
  std::string removals_;
  Item batch_[kBatch];
  size_t batch_size_ = 0;
};

}  // namespace cobnut::aof
