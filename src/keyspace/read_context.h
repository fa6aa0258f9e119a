// The private state of a reader. A reader runs a command with kShares, and other threads may run
// such commands in the same shards at the same time. They all hold shared locks.
//
// Before a command runs, prepare() looks up each of its keys. If that fails, the command has to run
// under exclusive locks, and nothing has happened yet. Otherwise read() and look() give the
// command its keys, and cannot fail.
//
// A reader writes only these things in a shard, each by an atomic operation and only on a change:
//
//   the header of an entry     when or how often the key was used. In a map, a time only rises
//   the key's eviction byte    its age and uses. One of two hits at the same time may be lost
//   Keyspace::clock_ms()       rises to the reader's second, so that no use lies in its future
//
// Hits and misses go to the counters of the loop. Owner: the loop's thread.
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

  // -- for a batch. REQUIRES: `now` is not before the time of any of its shards.
  void begin(const Timestamp& now) {
    now_ = now;
    clock_s_ = static_cast<uint32_t>(now.clock_ms / 1000);
  }
  void end() { prepared_count_ = next_ = 0; }  // before the shards are unlocked (I14)
  int64_t clock_ms() const { return now_.clock_ms; }

  // -- for Call. It forgets the keys of the command before, since the batch may have changed them.
  // `touches`: whether read() counts as a use of the key (CLIENT NO-TOUCH).
  void begin_command(bool touches) {
    prepared_count_ = next_ = 0;
    touches_ = touches;
  }
  enum class Lookup : uint8_t {
    kFound,
    kAbsent,
    kExpired,  // the key, or perhaps one of its members. Only a holder of the shard may act on that
  };
  Lookup prepare(const Keyspace& keyspace, int db, const Key& key);
  // REQUIRES: prepare() has just found the key.
  bool has_found_stub(const Keyspace& keyspace, int db, const Key& key) const;

  // -- for Keys, in place of Keyspace::find() and peek(). nullptr: there is no such key.
  // REQUIRES: prepare() has looked the key up for this command, and it had not expired.
  const Entry* read(Keyspace& keyspace, int db, const Key& key);
  const Entry* look(const Keyspace& keyspace, int db, const Key& key);

  // -- for a search, which knows only the positions of its keys
  // Visits the keys there that have not expired. It counts no hit and no miss.
  void visit_position(Keyspace& keyspace, int db, Position position,
                      const std::function<void(const Entry&)>& visit) const;

 private:
  // Later keys of a command are looked up twice.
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
  uint32_t clock_s_ = 0;  // monotonic
  bool touches_ = true;
  size_t prepared_count_ = 0;
  size_t next_ = 0;  // commands ask for their keys in the order of the request
  std::array<Prepared, kPreparedMax> prepared_;
};

}  // namespace cobnut
