// Decides whether a history of concurrent operations on registers could have happened one at a
// time, each at some moment between its call and its return (linearizability, Herlihy and Wing
// 1990). Keys are independent, so each key is searched alone. The search is that of Wing and Gong
// with Lowe's memory of the configurations already seen (set of operations done, value):
// exponential in the number of operations that overlap, linear in the length of the history.
// Bounded by Limits; any thread.
//
// check_together() decides the same for transactions over several keys, without a search.
// check_database() does so for transactions that count or draw the keys of a database.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace cobnut::linearizability {

// A register holds an integer or nothing; every key starts with nothing.
using Value = std::optional<int64_t>;

enum class Kind : uint8_t {
  kRead,           // result: the value (GET)
  kWrite,          // to `argument`; nothing deletes (SET, DEL). The result is not looked at.
  kIncrement,      // by `argument`, nothing counts as 0; result: the new value (INCRBY)
  kCompareAndSet,  // to `argument` if the value is `expected`; result: 1 done, 0 not (WATCH, a
                   // script)
};

// The call or the return of an operation that never returned: it may have taken effect at any time
// after its call, or never, and its result is unknown (a connection that broke).
inline constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

struct Operation {
  int client = 0;  // for the report only
  std::string key;
  Kind kind = Kind::kRead;
  Value argument;
  Value expected;
  Value result;
  // Any clock that all clients share. Equal times count as overlapping.
  int64_t called = 0;
  int64_t returned = kNever;
};

struct Limits {
  size_t configurations = 5'000'000;  // per key; ~100 bytes each
};

enum class Answer : uint8_t {
  kYes,
  kNo,
  kUnknown,  // Limits reached
};

struct Verdict {
  Answer answer = Answer::kYes;
  std::string key;  // kNo, kUnknown: the key it fails at
  std::string
      explain;  // the longest order that was found, and the operations that fit nowhere after it
};

Verdict check(std::span<const Operation> history, const Limits& limits = {});

std::string to_string(const Operation& operation);

// ---- several keys at once

// Every key starts at version 0, and each write gives it a higher version. A counter tells its
// version in the reply to INCR. A key that only one client writes can hold it as its value.
struct Access {
  enum class How : uint8_t {
    kReads,
    kWrites,
    kMisses,  // this version had expired or was evicted
  };
  How how = How::kReads;
  std::string key;
  int64_t version = 0;
};

// What must seem to happen at one moment: a command, an EXEC or a script.
struct Transaction {
  std::vector<Access> accesses;  // in the order in which it made them
  int64_t called = 0, returned = 0;
  std::string name;  // for the report only
};

// Whether the transactions could have run one at a time, each between its call and its return, and
// those of each client in their order, also within a pipeline. A version that was missed never
// comes back, and none vanishes inside a transaction. The answer is kYes or kNo, without a key.
Verdict check_together(std::span<const std::vector<Transaction>> clients);

// ---- all keys of a database

// The database starts empty. One client creates a key, once, and only that client removes it.
struct DatabaseStep {
  enum class How : uint8_t { kCreates, kRemoves, kFinds, kCounts };
  How how = How::kCounts;
  std::string key;
  size_t count = 0;  // kCounts: the number of all keys
};

struct DatabaseTransaction {
  std::vector<DatabaseStep> steps;
  int64_t called = 0, returned = 0;
};

// It asks the same as check_together(). A count does not tell which writes it has seen, so this is
// a search.
Verdict check_database(std::span<const std::vector<DatabaseTransaction>> clients);

}  // namespace cobnut::linearizability
