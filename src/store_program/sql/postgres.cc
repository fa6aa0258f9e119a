// The driver of PostgreSQL. A load is one prepared statement with an array of keys. A batch is a
// pipeline of prepared statements, and takes two round trips.
#include <poll.h>

#include "base/clock.h"
#include "base/numbers.h"
#include "store_program/hex.h"
#include "store_program/sql/postgres_connection.h"
#include "store_program/sql/sql_driver.h"

namespace cobnut::store_program {
namespace {

// From the catalog pg_type, where they never change.
constexpr Oid kByteaOid = 17, kBigintOid = 20, kSmallintOid = 21, kIntegerOid = 23, kTextOid = 25,
              kVarcharOid = 1043, kTimestampOid = 1114, kTimestamptzOid = 1184, kUuidOid = 2950;
constexpr int kVarcharHeaderBytes = 4;  // which the type modifier includes
constexpr int kLockPauseMs = 5;

// The rows of other sessions for the advisory lock ($1, $2).
constexpr char kOtherHolders[] =
    " FROM pg_locks WHERE locktype = 'advisory' AND classid = $1 AND objid = $2 AND pid <> $3"
    " AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";

Column column_of_result(const PGresult* result, int index) {
  const std::string name = PQfname(result, index);
  const int modifier = PQfmod(result, index);
  switch (PQftype(result, index)) {
    case kSmallintOid:
      return {name, Column::kInteger, INT16_MAX};
    case kIntegerOid:
      return {name, Column::kInteger, INT32_MAX};
    case kBigintOid:
      return {name, Column::kInteger};
    case kTextOid:
    case kVarcharOid:
      return {name, Column::kText, modifier < 0 ? INT64_MAX : modifier - kVarcharHeaderBytes};
    case kByteaOid:
      return {name, Column::kBytes};
    case kUuidOid:
      return {name, Column::kUuid};
    case kTimestampOid:
    case kTimestamptzOid:
      return {name, Column::kTimestamp};
    default:
      return {name, Column::kOther};
  }
}

std::optional<std::string> cell_of_result(const PGresult* result, int row, int column) {
  if (PQgetisnull(result, row, column)) return std::nullopt;
  const Bytes text(PQgetvalue(result, row, column), PQgetlength(result, row, column));
  if (PQftype(result, column) != kByteaOid) return std::string(text);
  return from_hex(text.substr(2));  // after \x
}

std::string array_literal(std::span<const std::optional<std::string>> keys, bool are_bytes) {
  std::string text;
  for (const auto& key : keys) {
    if (!key) continue;
    text += text.empty() ? "\"" : ",\"";
    for (const char c : are_bytes ? "\\x" + to_hex(*key) : *key) {
      if (c == '"' || c == '\\') text += '\\';
      text += c;
    }
    text += '"';
  }
  return "{" + text + "}";
}

class PostgresDriver final : public SqlDriver {
 public:
  explicit PostgresDriver(const Settings& settings) : SqlDriver(settings), connection_(settings) {}

 private:
  MaybeFailure open() override { return connection_.open(); }
  bool is_open() override { return connection_.is_open(); }
  void close() override { connection_.close(); }

  MaybeFailure describe(const std::string& query, std::vector<Column>& columns) override {
    if (auto failure = prepare_as("", query)) return failure;
    std::vector<std::vector<std::string>> origins;
    for (int i = 0; i < PQnfields(last_reply()); i++) {
      columns.push_back(column_of_result(last_reply(), i));
      origins.push_back(
          {to_text(PQftable(last_reply(), i)), to_text(PQftablecol(last_reply(), i))});
    }
    for (const auto& origin : origins) {
      connection_.send(
          "SELECT attgenerated <> '' OR attidentity = 'a', collisdeterministic IS FALSE"
          " FROM pg_attribute LEFT JOIN pg_collation ON pg_collation.oid = attcollation"
          " WHERE attrelid = $1 AND attnum = $2",
          origin);
    }
    if (auto failure = connection_.finish()) return failure;
    for (size_t i = 0; i < columns.size(); i++) {
      const PGresult* traits = connection_.replies()[i].get();
      if (PQntuples(traits) == 0) continue;  // an expression
      columns[i].is_generated = cell_of_result(traits, 0, 0) == "t";
      if (cell_of_result(traits, 0, 1) == "t") columns[i].type = Column::kOther;
    }
    return {};
  }

  MaybeFailure prepare() override {
    if (auto failure = connection_.run("DEALLOCATE ALL")) return failure;
    for (size_t i = 0; i < Table::kStatements; i++) {
      const Table::Sql& sql = table_.statements[i];
      if (sql.text.empty()) continue;
      MaybeFailure failure = prepare_as(name_of(i), sql.text);
      if (!failure) failure = check_parameters(sql, PQnparams(last_reply()));
      if (!failure) failure = explain(i);
      if (failure) return Failure{failure->cause, sql.purpose + (": " + failure->text)};
    }
    return {};
  }

  // Planning finds a missing unique key or grant, and runs nothing.
  MaybeFailure explain(size_t statement) {
    std::string nulls = "NULL";
    for (size_t i = 1; i < table_.statements[statement].parameters.size(); i++) nulls += ", NULL";
    auto failure = connection_.run("EXPLAIN EXECUTE " + name_of(statement) + "(" + nulls + ")");
    if (!failure || failure->cause == Failure::kRefused) return {};  // a domain may refuse NULL
    if (connection_.sqlstate() == "42P10") return misconfigured("no unique key: " + failure->text);
    // Loads go on while the right to write is revoked.
    if (connection_.sqlstate() == "42501" && !settings_.is_check) return {};
    return failure;
  }

  MaybeFailure select(Table::Statement statement, const Cells& parameters,
                      std::vector<Cells>& result) override {
    const bool is_load = statement == Table::kLoad;
    send(statement, is_load ? Cells{array_literal(parameters, table_.key.type == Column::kBytes)}
                            : parameters);
    if (auto failure = connection_.finish()) {
      if (!is_load || connection_.sqlstate() != "22P05") return failure;
      // The database's encoding lacks a character of some key, which is therefore absent.
      for (size_t i = 0; parameters.size() > 1 && i < parameters.size(); i++) {
        if (auto again = select(statement, {parameters[i]}, result)) return again;
      }
      return {};
    }
    for (int row = 0; row < PQntuples(last_reply()); row++) {
      Cells& cells = result.emplace_back();
      for (int column = 0; column < PQnfields(last_reply()); column++) {
        cells.push_back(cell_of_result(last_reply(), row, column));
      }
    }
    return {};
  }

  // COMMIT is not part of the pipeline. Otherwise a batch that we have given up could commit later.
  MaybeFailure commit(std::span<const Change> changes) override {
    connection_.send("BEGIN");
    for (const Change& change : changes) send(change.statement, change.parameters);
    if (auto failure = connection_.finish()) {
      if (failure->cause != Failure::kRefused) return failure;
      return connection_.run("ROLLBACK").value_or(*failure);
    }
    for (size_t i = 0; i < changes.size(); i++) {
      *changes[i].found = Bytes(PQcmdTuples(connection_.replies()[1 + i].get())) != "0";
    }
    return connection_.run("COMMIT");
  }

  // The exclusive lock has one 64-bit key. Before that, the session takes a shared lock with the
  // same bits as two keys. So the terminated holder sees a successor even before that has the lock.
  MaybeFailure take_lock() override {
    locking_pid_ = PQbackendPID(connection_.get());
    const std::vector<std::string> lock = lock_parameters();
    connection_.send("SELECT pg_advisory_lock_shared($1, $2)", {lock[0], lock[1]});
    const int64_t deadline = monotonic_clock_ms() + settings_.timeout_ms;
    do {
      connection_.send(
          std::string("SELECT pg_terminate_backend(pid)") + kOtherHolders + " AND objsubid = 1",
          lock);
      connection_.send("SELECT pg_try_advisory_lock($1::bigint << 32 | $2)", {lock[0], lock[1]});
      if (auto failure = connection_.finish()) return failure;
      if (cell_of_result(last_reply(), 0, 0) == "t") return {};
      poll(nullptr, 0, kLockPauseMs);
    } while (monotonic_clock_ms() < deadline);
    return away("the session that holds the name does not end");
  }

  bool is_lock_lost() override {
    PostgresConnection probe(settings_);
    return !probe.open() && !probe.run(std::string("SELECT") + kOtherHolders, lock_parameters()) &&
           PQntuples(probe.replies()[0].get()) > 0;
  }

  // The halves of the lock have 31 bits, so that they read the same as `integer` and as `oid`.
  std::vector<std::string> lock_parameters() const {
    return {to_text(*lock_ >> 33), to_text(*lock_ & INT32_MAX), to_text(locking_pid_)};
  }

  static std::string name_of(size_t statement) { return "cobnut_" + to_text(statement); }
  const PGresult* last_reply() const { return connection_.replies().back().get(); }

  // Afterwards last_reply() describes the statement.
  MaybeFailure prepare_as(const std::string& name, const std::string& sql) {
    if (!PQsendPrepare(connection_.get(), name.c_str(), sql.c_str(), 0, nullptr) ||
        !PQsendDescribePrepared(connection_.get(), name.c_str())) {
      close();
    }
    return connection_.finish();
  }

  // Bytes travel in the binary format. The server parses all else from text.
  void send(Table::Statement statement, const Cells& parameters) {
    std::vector<const char*> values;
    std::vector<int> lengths, formats;
    for (size_t i = 0; i < parameters.size(); i++) {
      values.push_back(parameters[i] ? parameters[i]->c_str() : nullptr);
      lengths.push_back(parameters[i] ? parameters[i]->size() : 0);
      formats.push_back(statement != Table::kLoad &&
                        table_.statements[statement].parameters[i] == Column::kBytes);
    }
    if (!PQsendQueryPrepared(connection_.get(), name_of(statement).c_str(), values.size(),
                             values.data(), lengths.data(), formats.data(), 0)) {
      close();
    }
  }

  PostgresConnection connection_;
  int locking_pid_ = 0;  // of the session that took the lock
};

}  // namespace

std::unique_ptr<Driver> make_postgres_driver(const Settings& settings) {
  return std::make_unique<PostgresDriver>(settings);
}

}  // namespace cobnut::store_program
