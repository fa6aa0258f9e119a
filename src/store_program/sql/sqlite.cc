// The driver of SQLite. A load runs its statement once for each key, in one read transaction.
//
// FENCE writes a token into a file beside the database, while it holds the database's write lock.
// Each transaction compares that token with its own after it has begun.
#include <fcntl.h>
#include <sqlite3.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/clock.h"
#include "base/numbers.h"
#include "store_program/sql/sql_driver.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kTokenBytes = 48;  // two numbers, filled up with spaces
constexpr int kStepsBetweenClockReads = 10'000;

// These are SQLite's rules for the affinity of a column, and one for times.
Column::Type type_of_declaration(const char* declared) {
  const std::string type = to_upper(declared ? declared : "");
  const auto has = [&](Bytes part) { return type.find(part) != Bytes::npos; };
  if (has("INT")) return Column::kInteger;
  if (has("CHAR") || has("CLOB") || has("TEXT")) return Column::kText;
  if (has("BLOB")) return Column::kBytes;
  if (has("TIME") || has("DATE")) return Column::kTimestamp;
  return type.empty() || type == "ANY" ? Column::kUntyped : Column::kOther;
}

// SQLite numbers $2 and $1 in the order in which they appear. We go by their names. 0: no number.
size_t parameter_number(sqlite3_stmt* statement, int index) {
  const char* name = sqlite3_bind_parameter_name(statement, index);
  return name ? parse_uint(name + 1).value_or(0) : index;
}

int bind_cell(sqlite3_stmt* statement, int index, const std::optional<std::string>& cell,
              Column::Type type) {
  if (!cell) return sqlite3_bind_null(statement, index);
  if (const auto number = type == Column::kInteger ? parse_int(*cell) : std::nullopt) {
    return sqlite3_bind_int64(statement, index, *number);
  }
  if (type == Column::kBytes || (type == Column::kUntyped && !is_sql_text(*cell))) {
    return sqlite3_bind_blob(statement, index, cell->data(), cell->size(), SQLITE_STATIC);
  }
  return sqlite3_bind_text(statement, index, cell->data(), cell->size(), SQLITE_STATIC);
}

std::optional<std::string> cell_of_statement(sqlite3_stmt* statement, int column) {
  const int type = sqlite3_column_type(statement, column);
  if (type == SQLITE_NULL) return std::nullopt;
  const void* data = type == SQLITE_BLOB ? sqlite3_column_blob(statement, column)
                                         : sqlite3_column_text(statement, column);
  if (data == nullptr) return "";
  return std::string(static_cast<const char*>(data), sqlite3_column_bytes(statement, column));
}

class SqliteDriver final : public SqlDriver {
 public:
  using SqlDriver::SqlDriver;

 private:
  struct Finalize {
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
  };
  using Prepared = std::unique_ptr<sqlite3_stmt, Finalize>;

  MaybeFailure open() override {
    // With a directory in front, no name is special: neither :memory: nor file:name.
    const std::string path = (settings_.address.starts_with('/') ? "" : "./") + settings_.address;
    if (access(path.c_str(), F_OK) != 0 && errno == ENOENT) {
      return misconfigured("the SQLite file " + settings_.address + " does not exist");
    }
    sqlite3* opened = nullptr;
    const int flags = settings_.is_read_only ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE;
    const int code = sqlite3_open_v2(path.c_str(), &opened, flags, nullptr);
    database_.reset(opened);
    if (code != SQLITE_OK) return last_failure();
    if (settings_.is_check && !settings_.is_read_only && sqlite3_db_readonly(opened, "main")) {
      return misconfigured("the SQLite file " + settings_.address + " is not writable");
    }
    sqlite3_busy_timeout(opened, settings_.timeout_ms);
    sqlite3_progress_handler(opened, kStepsBetweenClockReads, is_overdue, &deadline_ms_);
    // Otherwise the quoted name of a column that has been dropped would be read as a string.
    sqlite3_db_config(opened, SQLITE_DBCONFIG_DQS_DML, 0, nullptr);
    return execute("PRAGMA foreign_keys = ON");
  }

  bool is_open() override {
    int has_moved = 0;
    if (database_)
      sqlite3_file_control(database_.get(), "main", SQLITE_FCNTL_HAS_MOVED, &has_moved);
    return database_ && !has_moved;
  }

  void close() override {
    prepared_ = {};
    database_.reset();
  }

  MaybeFailure describe(const std::string& query, std::vector<Column>& columns) override {
    Prepared all, generated;
    // Only a statement that runs notices that the schema has changed.
    if (auto failure = execute("SELECT 1 FROM sqlite_master LIMIT 1")) return failure;
    if (auto failure = compile(query, all)) return failure;
    std::vector<Cells> names;
    if (!settings_.table.empty()) {
      auto failure = compile("SELECT name FROM pragma_table_xinfo($1) WHERE hidden > 1", generated);
      if (!failure)
        failure = run(generated.get(), {settings_.table.back()}, {Column::kText}, names);
      if (failure) return failure;
    }
    for (int i = 0; i < sqlite3_column_count(all.get()); i++) {
      const std::string name = sqlite3_column_name(all.get(), i);
      columns.push_back({.name = name,
                         .type = type_of_declaration(sqlite3_column_decltype(all.get(), i)),
                         .is_generated = std::ranges::count(names, Cells{name}) > 0});
    }
    return {};
  }

  MaybeFailure prepare() override {
    for (size_t i = 0; i < Table::kStatements; i++) {
      const Table::Sql& sql = table_.statements[i];
      if (sql.text.empty()) continue;
      MaybeFailure failure = compile(sql.text, prepared_[i]);
      size_t highest = 0;
      for (int index = sqlite3_bind_parameter_count(prepared_[i].get()); index > 0; index--) {
        const size_t number = parameter_number(prepared_[i].get(), index);
        if (number == 0) failure = misconfigured("parameters must be called $1, $2 and so on");
        highest = std::max(highest, number);
      }
      if (!failure) failure = check_parameters(sql, highest);
      if (!failure) continue;
      const bool lacks_key = failure->text.starts_with("ON CONFLICT clause does not match");
      return Failure{failure->cause,
                     sql.purpose + ((lacks_key ? ": no unique key: " : ": ") + failure->text)};
    }
    return {};
  }

  MaybeFailure select(Table::Statement statement, const Cells& parameters,
                      std::vector<Cells>& result) override {
    return in_transaction("BEGIN", [&]() -> MaybeFailure {
      if (statement != Table::kLoad) return run(statement, parameters, result);
      for (const auto& key : parameters) {
        if (auto failure = run(statement, {key}, result)) return failure;
      }
      return {};
    });
  }

  MaybeFailure commit(std::span<const Change> changes) override {
    return in_transaction("BEGIN IMMEDIATE", [&]() -> MaybeFailure {
      for (const Change& change : changes) {
        std::vector<Cells> unused;
        if (auto failure = run(change.statement, change.parameters, unused)) return failure;
        *change.found = sqlite3_changes(database_.get()) > 0;
        if (!*change.found && change.statement == Table::kSave && settings_.save_sql.empty()) {
          return refused("the table takes the key " + in_quotes(*change.parameters[0]) +
                         " for another one");
        }
      }
      return {};
    });
  }

  MaybeFailure take_lock() override {
    token_path_ = sqlite3_db_filename(database_.get(), "main") + ("-fence-" + to_text(*lock_ >> 1));
    token_ = to_text(wall_clock_us()) + " " + to_text(gettid());
    token_.resize(kTokenBytes, ' ');
    if (auto failure = execute("BEGIN IMMEDIATE")) return failure;
    const int file = ::open(token_path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    const bool is_written = file >= 0 && ::write(file, token_.data(), kTokenBytes) == kTokenBytes;
    const int error = errno;
    if (file >= 0) ::close(file);
    if (!is_written) return away("cannot write " + token_path_ + ": " + strerror(error));
    return execute("ROLLBACK");
  }

  bool is_lock_lost() override { return read_token().value_or(token_) != token_; }

  std::optional<std::string> read_token() const {
    const int file = ::open(token_path_.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) return std::nullopt;
    std::string token(kTokenBytes, '\0');
    const bool is_read = ::read(file, token.data(), kTokenBytes) == kTokenBytes;
    ::close(file);
    return is_read ? std::optional(token) : std::nullopt;
  }

  template <typename Work>
  MaybeFailure in_transaction(const char* begin, Work work) {
    MaybeFailure failure = execute(begin);
    if (!failure && lock_ && read_token() != token_) failure = away(token_path_ + " has changed");
    if (!failure) failure = work();
    if (!failure) failure = execute("COMMIT");
    if (sqlite3_get_autocommit(database_.get())) return failure;
    return execute("ROLLBACK").value_or(*failure);
  }

  MaybeFailure compile(const std::string& sql, Prepared& prepared) {
    sqlite3_stmt* statement = nullptr;
    const char* rest = nullptr;
    const int code = sqlite3_prepare_v2(database_.get(), sql.c_str(), -1, &statement, &rest);
    prepared.reset(statement);
    if (code != SQLITE_OK) return last_failure();
    if (statement && Bytes(rest).find_first_not_of("; \t\r\n") == Bytes::npos) return {};
    return misconfigured("the SQL must be one statement");
  }

  MaybeFailure run(Table::Statement which, const Cells& parameters, std::vector<Cells>& result) {
    return run(prepared_[which].get(), parameters, table_.statements[which].parameters, result);
  }

  MaybeFailure run(sqlite3_stmt* statement, const Cells& parameters,
                   const std::vector<Column::Type>& types, std::vector<Cells>& result) {
    deadline_ms_ = monotonic_clock_ms() + settings_.timeout_ms;
    for (int index = sqlite3_bind_parameter_count(statement); index > 0; index--) {
      const size_t i = parameter_number(statement, index) - 1;
      if (bind_cell(statement, index, parameters[i], types[i]) != SQLITE_OK) return last_failure();
    }
    int code = 0;
    while ((code = sqlite3_step(statement)) == SQLITE_ROW) {
      Cells& cells = result.emplace_back();
      for (int i = 0; i < sqlite3_column_count(statement); i++) {
        cells.push_back(cell_of_statement(statement, i));
      }
    }
    MaybeFailure failure = code == SQLITE_DONE ? MaybeFailure() : last_failure();
    sqlite3_reset(statement);
    return failure;
  }

  MaybeFailure execute(const char* sql) {
    deadline_ms_ = monotonic_clock_ms() + settings_.timeout_ms;
    if (sqlite3_exec(database_.get(), sql, nullptr, nullptr, nullptr) == SQLITE_OK) return {};
    return last_failure();
  }

  Failure last_failure() const {
    const std::string text = sqlite3_errmsg(database_.get());
    switch (sqlite3_errcode(database_.get())) {
      case SQLITE_CONSTRAINT:
        return refused(text);
      case SQLITE_ERROR:
      case SQLITE_CANTOPEN:
      case SQLITE_CORRUPT:
      case SQLITE_NOTADB:
        return misconfigured(text);
      default:
        return away(text);
    }
  }

  static int is_overdue(void* deadline_ms) {
    return monotonic_clock_ms() > *static_cast<int64_t*>(deadline_ms);
  }

  std::unique_ptr<sqlite3, decltype(&sqlite3_close_v2)> database_{nullptr, sqlite3_close_v2};
  std::array<Prepared, Table::kStatements> prepared_;
  int64_t deadline_ms_ = 0;  // of the running statement
  std::string token_path_;
  std::string token_;
};

}  // namespace

std::unique_ptr<Driver> make_sqlite_driver(const Settings& settings) {
  return std::make_unique<SqliteDriver>(settings);
}

}  // namespace cobnut::store_program
