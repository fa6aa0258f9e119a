// The walk over all keys that finds the largest ones. It holds a shard for one segment at a time,
// never waits for one, and takes about 1 % of a core. It counts no key as used.
// Owner: the thread of the HTTP port.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "http/key_sizes.h"
#include "keyspace/sliced_walk.h"
#include "server_state/server.h"

namespace cobnut::http {

class BigKeysScan {
 public:
  static constexpr int64_t kUnwatchedMaxMs = 5000;  // then the walk is given up
  enum class State : uint8_t { kNone, kRuns, kDone, kGivenUp };

  explicit BigKeysScan(Server& server) : server_(server) {}

  void start();  // unless one runs
  void note_look(int64_t now_ms) { looked_ms_ = now_ms; }
  // Goes on if its rest is over. Returns when it wants to be called again; INT64_MAX: never. All
  // times are monotonic.
  int64_t work(int64_t now_ms);

  State state() const { return state_; }
  uint64_t keys_at_start() const { return keys_at_start_; }
  const KeySizes& found() const { return found_; }

 private:
  struct Seen {
    size_t at, size;  // of the key in names_
    int db;
    Bytes type;
    uint64_t bytes;
  };

  bool slice();
  bool read_slice(Keyspace& keyspace);

  Server& server_;
  State state_ = State::kNone;
  int64_t looked_ms_ = 0, due_ms_ = 0;
  uint64_t keys_at_start_ = 0;
  KeySizes found_;

  // Where it goes on.
  size_t shard_ = 0;
  std::optional<SlicedWalk> walk_;  // of that shard, once it was locked

  // The keys of a slice. They are counted after the shard is unlocked.
  std::string names_;
  std::vector<Seen> seen_;
};

}  // namespace cobnut::http
