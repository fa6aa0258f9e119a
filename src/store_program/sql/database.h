// What the SQL driver needs from PostgreSQL or SQLite: one session, which runs statements in
// transactions. One thread. The comments of this folder cite these rules:
//
//   Q1  Each transaction first checks that the session still holds its name, if it has taken one.
//   Q2  Each transaction checks that the columns are those that describe() has seen. Otherwise it
//       fails, and is_outdated() is true until the next describe().
//   Q3  After a failure no transaction is open, or the failure ends the session. Then the caller
//       closes it.
//   Q4  A failure is kFailed only if the same statement works when it touches no row.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/numbers.h"
#include "store_program/driver.h"
#include "store_program/sql/table.h"

namespace cobnut::store_program {

constexpr size_t kKeptStatementsMax = 256;  // that a session keeps prepared

using Cells = std::vector<std::optional<std::string>>;  // nullopt is NULL

// One run of a statement.
struct Call {
  const Sql* sql;
  std::vector<const std::string*> parameters;  // nullptr is NULL

  std::vector<Cells> rows;
  bool has_changed = false;  // the database counts at least one changed row
};

// What a client asks for with FENCE or CLAIM.
struct Bid {
  std::string name;
  std::string owner;  // may be empty
  bool is_forced = false;
};

// FNV-1a. All versions of the program must find the same lock for a name.
inline uint64_t lock_of(Bytes name) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : name) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return hash;
}

inline Failure held_by_another() { return {Failure::kFenced, "another owner holds the name"}; }

// For the failure of something that involves no key or value of a client.
inline Failure of_whole_store(Failure failure) {
  if (failure.ends_session()) return failure;
  failure.cause = failure.cause == Failure::kLater ? Failure::kAway : Failure::kMisconfigured;
  return failure;
}

class Database {
 public:
  explicit Database(const Settings& settings) : settings_(settings) {}
  virtual ~Database() = default;

  virtual MaybeFailure open() = 0;
  virtual bool is_open() = 0;  // as far as can be seen without waiting
  virtual void close() = 0;

  // All that follows must end within the timeout, counted from now.
  void start_clock() { deadline_ms_ = monotonic_clock_ms() + settings_.timeout_ms; }
  int64_t time_left_ms() const { return deadline_ms_ - monotonic_clock_ms(); }

  virtual MaybeFailure describe(std::vector<Column>& columns) = 0;  // of all_columns_sql()
  bool is_outdated() const { return is_outdated_; }
  // Finds what is wrong with the statement, and touches no row.
  virtual MaybeFailure check(const Sql& sql) = 0;

  // A transaction of its own.
  virtual MaybeFailure read(Call& call) = 0;
  // Runs the calls in their order. It begins a transaction that may write, unless one is open.
  virtual MaybeFailure change(std::span<Call> calls) = 0;
  // Finds out whether a call of change() without `has_changed` changes rows through a trigger.
  virtual MaybeFailure find_uncounted_change(Call& /*call*/) { return {}; }
  virtual MaybeFailure commit() = 0;
  virtual MaybeFailure roll_back() = 0;

  // Makes this session the holder of the name. The previous holder commits nothing afterwards.
  virtual MaybeFailure take_name(const Bid& bid, Claim& claim) = 0;
  // Whether another session has taken the name that an earlier session of this object held.
  virtual bool has_successor() = 0;

 protected:
  Failure outdated() {
    is_outdated_ = true;
    return {Failure::kLater, "the columns of the table keep changing"};
  }
  Failure out_of_time() const {
    return {Failure::kLater,
            "the database needs more than " + to_text(settings_.timeout_ms) + " ms"};
  }
  static MaybeFailure check_parameters(const Sql& sql, size_t count) {
    if (count == sql.parameters.size()) return {};
    return misconfigured("the statement has " + to_text(count) + " parameters, and must have " +
                         to_text(sql.parameters.size()));
  }

  const Settings& settings_;
  int64_t deadline_ms_ = 0;
  bool is_outdated_ = true;
};

// The settings outlive the driver.
std::unique_ptr<Driver> make_sql_driver(const Settings& settings,
                                        std::unique_ptr<Database> database);

}  // namespace cobnut::store_program
