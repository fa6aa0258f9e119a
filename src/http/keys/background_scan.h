// Scans all keys to find the largest ones, or the streams. It holds a shard for one segment
// at a time, and counts no key as used. It belongs to one user, and keeps only what that user may
// read: the sums of prefixes could not be filtered afterwards.
// Owner: the thread of the HTTP port. All times are monotonic.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "http/keys/key_permissions.h"
#include "http/keys/key_sizes.h"
#include "http/keys/shard_reads.h"
#include "keyspace/sliced_walk.h"

namespace cobnut::http {

class BackgroundScan {
 public:
  static constexpr int64_t kUnwatchedMaxMs = 5000;  // then the scan is given up
  static constexpr size_t kStreamsMax = 50;         // those with the highest ranks are kept
  enum class Goal : uint8_t { kSizes, kStreams };
  enum class State : uint8_t { kNone, kRuns, kDone, kGivenUp };
  struct FoundStream {
    std::string name;
    int db;
    uint64_t rank;   // StreamGroups::rank_of()
    uint64_t round;  // the last scan that has met it
  };

  BackgroundScan(Server& server, KeyPermissions permissions, Goal goal)
      : server_(server), permissions_(std::move(permissions)), goal_(goal) {}

  void start();  // unless it runs
  // Continues a scan that was given up, and repeats one that has been done for a while.
  void keep_current(int64_t now_ms);
  void note_look(int64_t now_ms) { looked_ms_ = now_ms; }
  void give_up_if_unwatched(int64_t now_ms);
  bool step();  // False: the shard is busy, or the scan is done. REQUIRES: it runs.

  bool is_for(const acl::UserPointer& user, Goal goal) const {
    return user == permissions_.user() && goal == goal_;
  }
  State state() const { return state_; }
  int64_t looked_ms() const { return looked_ms_; }
  uint64_t round() const { return round_; }  // how often it has started
  uint64_t keys_at_start() const { return keys_at_start_; }
  uint64_t keys_scanned() const { return keys_scanned_; }
  const KeySizes& sizes() const { return sizes_; }
  // The streams of the last round stay until this one is done.
  const std::vector<FoundStream>& streams() const { return streams_; }

 private:
  struct Seen {
    size_t at, size;  // where the key's name lies in names_
    int db;
    Type type;
    uint64_t amount;  // the key's size in bytes, or its rank as a stream
  };

  bool read_segment(Keyspace& keyspace, const HiddenSlots& hidden);
  void count(const Seen& key);
  void add_stream(Bytes name, int db, uint64_t rank);
  void finish();

  Server& server_;
  const KeyPermissions permissions_;
  const Goal goal_;
  State state_ = State::kNone;
  int64_t looked_ms_ = 0, done_ms_ = 0;
  uint64_t round_ = 0, keys_at_start_ = 0, keys_scanned_ = 0;
  KeySizes sizes_;
  std::vector<FoundStream> streams_;

  // The position at which the scan continues.
  size_t shard_ = 0;
  std::optional<SlicedWalk> walk_;  // the walk over shard_; set once that shard was locked

  // The keys of a segment. They are checked and counted after the shard is unlocked.
  std::string names_;
  std::vector<Seen> seen_;
};

}  // namespace cobnut::http
