// What the SQL driver needs from a database: one session, which runs statements in
// transactions. Each map has a Database, and those of one client share their session. One thread.
// The comments of this directory cite these rules:
//
//   Q1  Each transaction first checks that the session still holds the name of each of its maps
//       that has taken one.
//   Q2  Each transaction checks that the columns are those that describe() has seen. Otherwise it
//       fails, and is_outdated() is true until the next describe().
//   Q3  After a failure no transaction is open, or the failure ends the session. Then the caller
//       closes it, or calls release_name(). The exception is a violation after set_savepoint().
//   Q4  A failure is kFailed only if the same statement works when it touches no row.
//   Q5  Among several hosts, each transaction checks that the primary still accepts writes.
//       Otherwise the session ends, and its rows are not used.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/format.h"
#include "base/numbers.h"
#include "store_program/driver.h"
#include "store_program/sql/hosts.h"
#include "store_program/sql/table.h"

namespace cobnut::store_program {

constexpr size_t kPreparedStatementsMax = 256;  // for each session

class Database;

// One run of a statement.
struct SqlCall {
  const Sql* sql;
  Parameters parameters;

  std::vector<Cells> rows;
  bool has_changed = false;  // the database counts at least one changed row
  bool has_run = false;      // these results are valid, also if a later call has failed
  Database* map = nullptr;   // nullptr: the one that is called. Only for remote databases

  size_t keys() const { return parameters.size() / sql->parameters.size(); }  // if it takes keys
};

// What a client asks for with FENCE, CLAIM or JOIN.
struct FenceRequest {
  std::string name;
  std::string owner;  // may be empty
  bool is_forced = false;
  bool joins = false;
};

// FNV-1a. All versions of the program must find the same lock for a name.
inline uint64_t lock_of(Bytes name) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : name) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return hash;
}

inline Failure held_by_another() { return {Failure::kFenced, "another owner holds the name"}; }

inline Failure nobody_to_join() {
  return unavailable("no session of this owner can share the name");
}

// Reclassifies the failure of an operation that involves no key or value of a client.
inline Failure as_store_wide(Failure failure) {
  if (failure.ends_session() || failure.extent == Failure::kRequest) return failure;
  failure.cause =
      failure.cause == Failure::kTryAgain ? Failure::kUnavailable : Failure::kMisconfigured;
  return failure;
}

// Returns true if the statement is at fault, or its table, while the database works.
inline bool lies_in_statement(const Failure& failure) {
  return failure.cause == Failure::kRefused || failure.cause == Failure::kFailed ||
         (failure.cause == Failure::kMisconfigured && failure.extent != Failure::kSession);
}

// The part of a connection that passes from one client to another (session_pool.h).
struct DatabaseSession {
  virtual ~DatabaseSession() = default;
};

// nullptr stands for a closed session.
template <typename Session>
void swap_sessions(Session& own, std::unique_ptr<DatabaseSession>& other) {
  if (!other) other = std::make_unique<Session>();
  std::swap(own, static_cast<Session&>(*other));
}

// What the maps of a client share. Each database adds its connection.
struct SharedSession {
  int64_t deadline_ms = 0;
  int table_wait_ms = 0;     // how long the request waits for a locked table; 0: its whole timeout
  bool is_changing = false;  // a transaction that may write is open
  bool has_savepoint = false;
  const Database* failed_map = nullptr;  // the map to which the last failure belongs
};

class Database {
 public:
  Database(const Settings& settings, SharedSession& session)
      : settings_(settings), session_(session) {}
  virtual ~Database() = default;

  virtual std::unique_ptr<Database> share_session(const Settings& settings) = 0;
  SharedSession& session() const { return session_; }

  virtual MaybeFailure open() = 0;
  virtual bool is_open() = 0;  // as far as can be seen without waiting
  virtual void close() = 0;    // the caller closes all maps of the session
  virtual const Endpoint* endpoint() const { return nullptr; }  // a file has none
  // REQUIRES: it has an endpoint, and neither session holds a name or is in a transaction.
  virtual void swap_session(std::unique_ptr<DatabaseSession>& /*other*/) {}

  // All that follows must end within the timeout, counted from now.
  void start_clock() { session_.deadline_ms = monotonic_clock_ms() + settings_.timeout_ms; }
  int64_t time_left_ms() const { return session_.deadline_ms - monotonic_clock_ms(); }

  // Lists the result columns of all_columns_sql().
  virtual MaybeFailure describe(std::vector<Column>& columns) = 0;
  bool is_outdated() const { return is_outdated_; }
  // A row for each column of each unique index that covers all rows: the index, and the column's
  // name or NULL. REQUIRES: the setting `table`.
  virtual MaybeFailure list_unique_indexes(std::vector<Cells>& rows) = 0;
  // Finds what is wrong with the statement, and touches no row.
  virtual MaybeFailure check(const Sql& sql) = 0;

  // Runs the call in a transaction of its own.
  virtual MaybeFailure read(SqlCall& call) = 0;
  // Makes this map part of a transaction that may write, which it begins unless one is open. The
  // next change() may report its failure. REQUIRES: no call has run in that transaction.
  virtual MaybeFailure enter() = 0;
  // Runs the calls in their order. REQUIRES: their maps have entered the open transaction.
  virtual MaybeFailure change(std::span<SqlCall> calls) = 0;
  // Finds out whether a call of change() without `has_changed` changes rows through a trigger.
  virtual MaybeFailure find_uncounted_change(SqlCall& /*call*/) { return {}; }
  // Whether the last change() may have failed because another session has just inserted a row.
  virtual bool has_met_duplicate() const { return false; }
  // Whether ON CONFLICT has failed on the table, as it does with a DEFERRABLE key.
  virtual bool refuses_upserts() const { return false; }
  // Runs the last calls of the open transaction. If one of them changes no row, or is at fault, the
  // failure is kUnmarked. The commit() that follows may report it.
  virtual MaybeFailure change_one_row_each(std::span<SqlCall> calls) {
    MaybeFailure failure = change(calls);
    if (failure && !lies_in_statement(*failure)) return failure;
    if (!failure && std::ranges::all_of(calls, &SqlCall::has_changed)) return {};
    return roll_back().value_or(Failure{Failure::kUnmarked, failure ? failure->text : kNoOwnRow});
  }
  // From now on, a violation undoes only what follows the last savepoint.
  virtual MaybeFailure set_savepoint() = 0;
  virtual MaybeFailure commit() = 0;
  virtual MaybeFailure roll_back() = 0;

  // Makes this session the holder of the name. The previous holder commits nothing afterwards.
  virtual MaybeFailure take_name(const FenceRequest& request, Claim& claim) = 0;
  // Rolls back, and gives up all that take_name() has taken, also in vain. Other names stay.
  virtual MaybeFailure release_name() = 0;
  // Whether another session has taken the name that an earlier session of this object held.
  virtual bool has_successor() = 0;

 protected:
  Failure outdated() {
    is_outdated_ = true;
    return {Failure::kTryAgain, "the columns of the table keep changing"};
  }
  Failure out_of_time() const {
    return {Failure::kTryAgain,
            formatted("the database needs more than {} ms", settings_.timeout_ms)};
  }
  MaybeFailure read_catalog(const char* query, const std::string& table, std::vector<Cells>& rows) {
    const Sql sql{.text = query, .parameters = {Column::kText}};
    SqlCall call{&sql, {&table}};
    MaybeFailure failure = read(call);
    rows = std::move(call.rows);
    return failure;
  }
  // The database's own timeouts should end all work before this time.
  int64_t give_up_ms() const { return session_.deadline_ms + settings_.timeout_ms / 4 + kGraceMs; }
  static Failure read_only() {
    return {
        .cause = Failure::kMisconfigured,
        .text = "the database is read-only, as a standby is; a map that writes needs the primary",
        .extent = Failure::kSession};
  }
  static Failure name_is_lost() {
    return unavailable(
        "the session no longer holds its name; a pooler or a trigger may have released the lock");
  }
  static MaybeFailure check_parameters(const Sql& sql, size_t count) {
    if (count == sql.parameters.size()) return {};
    return misconfigured(formatted("the statement has {} parameters, and must have {}", count,
                                   sql.parameters.size()));
  }

  static constexpr char kNoOwnRow[] = "the writer's row is gone, or has changed";
  static constexpr int kGraceMs = 500;  // lets the database's own timeout come first

  const Settings& settings_;
  SharedSession& session_;
  bool is_outdated_ = true;
};

// The settings outlive the driver.
std::unique_ptr<Driver> make_sql_driver(const Settings& settings,
                                        std::unique_ptr<Database> database);

}  // namespace cobnut::store_program
