// The private state of a "reader", which is a thread that runs a command with the flag kShares
// under shared locks. Other threads may run such commands in the same shards at the same time.
//
// Before a command runs, prepare() looks up each of its keys. If that fails, the command has to run
// under exclusive locks, and nothing has happened yet. Otherwise read() and look() give the command
// its keys, and cannot fail.
//
// A reader writes only the following in a shard, each atomically and only if the value changes:
//
//   the entry's header       the access time or LFU counter. In a map, the time only rises
//   the key's eviction byte  its age and uses. One of two concurrent hits may be lost
//   Keyspace::clock_ms()     rises to the reader's second, so that no access time is in the future
//
// Hits and misses are counted in the event loop's counters. Owner: the loop's thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/hash.h"
#include "keyspace/values/entry.h"
#include "metrics/counters.h"

namespace cobnut {

class Keyspace;

class ReadContext {
 public:
  explicit ReadContext(LoopCounters& counters) : counters_(counters.readers) {}

  // -- calls for each batch
  // REQUIRES: `now` is not earlier than the time of any shard of the batch.
  void begin(const Timestamp& now) {
    now_ = now;
    clock_s_ = static_cast<uint32_t>(now.clock_ms / 1000);
  }
  void end() { prepared_count_ = next_ = 0; }  // call it before the shards are unlocked (I14)
  int64_t clock_ms() const { return now_.clock_ms; }

  // -- calls that the executor's Call makes for each command
  // Forgets the keys of the previous command, since the batch may have changed them. `touches` says
  // whether read() counts as a use of the key, and is false under CLIENT NO-TOUCH.
  void begin_command(bool touches) {
    prepared_count_ = next_ = 0;
    touches_ = touches;
  }
  enum class Lookup : uint8_t {
    kFound,
    kAbsent,
    // The key has expired, or one of its members may have. Only an exclusive holder of the shard
    // may handle that.
    kExpired,
  };
  Lookup prepare(const Keyspace& keyspace, int db, const Key& key);
  // Whether the key's value is on the SSD. REQUIRES: prepare() has just found the key.
  bool has_found_stub(const Keyspace& keyspace, int db, const Key& key) const;

  // -- calls that the class Keys makes instead of Keyspace::find() and peek()
  // Both return nullptr if the key does not exist.
  // REQUIRES: prepare() has looked the key up for this command, and it had not expired.
  const Entry* read(Keyspace& keyspace, int db, const Key& key);
  const Entry* look(const Keyspace& keyspace, int db, const Key& key);

  // -- calls for a search, which knows only the positions of its keys
  // Visits the unexpired keys that have this position. It counts no hit and no miss.
  void visit_position(Keyspace& keyspace, int db, Position position,
                      const std::function<void(const Entry&)>& visit) const;

 private:
  // How many results of prepare() are kept. Any further keys of a command are looked up twice.
  static constexpr size_t kPreparedMax = 128;
  struct Prepared {
    Bytes name;
    Found found;
  };

  bool is_expired(const Keyspace& keyspace, int db, const Entry& entry) const;
  bool has_idled_out(const Keyspace& keyspace, int db, const Entry& entry) const;
  Found take(const Keyspace& keyspace, int db, const Key& key);
  void count_miss(const Keyspace& keyspace, int db, const Key& key);
  void note_use(Keyspace& keyspace, Found found, Position position) const;
  void note_sampled_use(Keyspace& keyspace, int db, const Key& key, Found found) const;

  ReaderCounters& counters_;
  Timestamp now_{};
  uint32_t clock_s_ = 0;  // monotonic time of the batch, in seconds
  bool touches_ = true;
  size_t prepared_count_ = 0;
  // Index of the key in prepared_ that is expected next. Commands ask for their keys in the
  // order of the request.
  size_t next_ = 0;
  std::array<Prepared, kPreparedMax> prepared_;
};

}  // namespace cobnut
