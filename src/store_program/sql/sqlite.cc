// SQLite as a Database. A statement that takes keys runs once for each of them.
#ifdef COBNUT_HAS_SQLITE

#include <sqlite3.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <unordered_map>

#include "base/clock.h"
#include "base/numbers.h"
#include "store_program/sql/database.h"
#include "store_program/sql/sqlite_fence.h"
#include "store_program/sql/sqlite_file.h"
#include "store_program/sql/value_types.h"

namespace cobnut::store_program {
namespace {

constexpr int kStepsBetweenClockReads = 10'000;

// name, default, whether it is generated, its position in the primary key
constexpr char kColumnTraitsSql[] =
    "SELECT name, dflt_value, hidden > 1, pk FROM pragma_table_xinfo($1)";
// An INTEGER PRIMARY KEY has no index.
constexpr char kSqliteIndexesSql[] =
    "SELECT -1, name FROM pragma_table_xinfo($1) WHERE pk > 0 UNION ALL"
    " SELECT i.seq, k.name FROM pragma_index_list($1) i, pragma_index_info(i.name) k"
    " WHERE i.\"unique\" AND NOT i.partial";

// These are SQLite's rules for a column's affinity, and one for times. `type` is in upper case.
Column::Type type_of_declaration(Bytes type) {
  const auto has = [&](Bytes part) { return type.find(part) != Bytes::npos; };
  if (has("INT")) return Column::kInteger;
  if (has("CHAR") || has("CLOB") || has("TEXT")) return Column::kText;
  if (has("BLOB")) return Column::kBytes;
  if (has("TIME") || has("DATE")) return Column::kTimestamp;
  return type.empty() || type == "ANY" ? Column::kUntyped : Column::kOther;
}

KeyForm::Kind form_of_declaration(Bytes type) {
  const Column::Type affinity = type_of_declaration(type);
  if (affinity == Column::kTimestamp)
    return type == "DATE" ? KeyForm::kDate : type == "TIME" ? KeyForm::kTime : KeyForm::kDateTime;
  const bool is_decimal = type.starts_with("NUMERIC") || type.starts_with("DECIMAL");
  return affinity == Column::kOther && is_decimal ? KeyForm::kDecimal : KeyForm::kNone;
}

// UPDATE has no keyword for a default. In a declaration, a name stands for its own text.
std::string default_expression(Bytes declared) {
  const std::string word = to_upper(declared);
  const bool is_keyword =
      word == "NULL" || word == "TRUE" || word == "FALSE" || word.starts_with("CURRENT_");
  const bool is_name =
      !is_keyword && word.find_first_of("0123456789") != 0 &&
      word.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789") == Bytes::npos;
  const bool is_quoted = declared.find_first_of("\"[`") == 0;
  if (!is_name && !is_quoted) return "(" + std::string(declared) + "\n)";
  const Bytes name = is_quoted ? declared.substr(1, declared.size() - 2) : declared;
  std::string text = "'";
  for (size_t i = 0; i < name.size(); i++) {
    text.append(name[i] == '\'' ? 2 : 1, name[i]);
    if (is_quoted && name[i] == declared.back()) i++;  // two stand for one
  }
  return text + "'";
}

// SQLite numbers $2 and $1 in the order in which they appear. We go by their names. 0: no number.
size_t parameter_number(sqlite3_stmt* statement, int index) {
  const char* name = sqlite3_bind_parameter_name(statement, index);
  return name ? parse_uint(name + 1).value_or(0) : index;
}

int bind_cell(sqlite3_stmt* statement, int index, const std::string* cell, Column::Type type) {
  if (!cell) return sqlite3_bind_null(statement, index);
  if (const auto number = type == Column::kInteger ? parse_int(*cell) : std::nullopt) {
    return sqlite3_bind_int64(statement, index, *number);
  }
  // SQLite's own conversion may miss the last digit.
  const bool is_real = type == Column::kOther && cell->find_first_of(".eE") != Bytes::npos &&
                       cell->find_first_not_of("0123456789+-.eE") == Bytes::npos;
  if (const auto number = is_real ? parse_double(*cell) : std::nullopt) {
    return sqlite3_bind_double(statement, index, *number);
  }
  if (type == Column::kBytes || (type == Column::kUntyped && !is_sql_text(*cell))) {
    return sqlite3_bind_blob(statement, index, cell->data(), cell->size(), SQLITE_STATIC);
  }
  return sqlite3_bind_text(statement, index, cell->data(), cell->size(), SQLITE_STATIC);
}

std::optional<std::string> cell_of_statement(sqlite3_stmt* statement, int column) {
  const int type = sqlite3_column_type(statement, column);
  if (type == SQLITE_NULL) return std::nullopt;
  const double real = type == SQLITE_FLOAT ? sqlite3_column_double(statement, column) : 0;
  const void* data = type == SQLITE_BLOB ? sqlite3_column_blob(statement, column)
                                         : sqlite3_column_text(statement, column);
  if (data == nullptr) return "";
  std::string text(static_cast<const char*>(data), sqlite3_column_bytes(statement, column));
  // SQLite prints only 15 digits.
  const bool is_rounded = type == SQLITE_FLOAT && std::isfinite(real) && parse_double(text) != real;
  return is_rounded ? format_double(real) : text;
}

struct Prepared {
  struct Finalize {
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
  };
  std::unique_ptr<sqlite3_stmt, Finalize> statement;
  std::vector<size_t> numbers;  // the n of each parameter $n, in SQLite's order
};

struct SharedSqlite : SharedSession {
  std::unique_ptr<sqlite3, decltype(&sqlite3_close_v2)> database{nullptr, sqlite3_close_v2};
  std::unordered_map<std::string, Prepared> prepared;  // by SQL
  bool has_noted_wal = false;
};

class Sqlite final : public Database {
 public:
  Sqlite(const Settings& settings, const std::shared_ptr<SharedSqlite>& shared)
      : Database(settings, *shared), shared_(shared) {}

  std::unique_ptr<Database> share_session(const Settings& settings) override {
    return std::make_unique<Sqlite>(settings, shared_);
  }

  MaybeFailure open() override {
    const std::string path = sqlite_path(settings_);
    if (access(path.c_str(), F_OK) != 0 && errno == ENOENT) {
      return misconfigured("the SQLite file " + settings_.address + " does not exist");
    }
    sqlite3* opened = nullptr;
    const int flags = settings_.is_read_only ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE;
    const int code = sqlite3_open_v2(path.c_str(), &opened, flags, nullptr);
    shared_->database.reset(opened);
    if (code != SQLITE_OK) return last_failure();
    if (auto failure = set_aside_old_wal(opened)) return failure;
    if (settings_.is_check && !settings_.is_read_only && sqlite3_db_readonly(opened, "main")) {
      return misconfigured("the SQLite file " + settings_.address + " is not writable");
    }
    sqlite3_progress_handler(opened, kStepsBetweenClockReads, is_overdue, &session_.deadline_ms);
    // Otherwise the quoted name of a column that has been dropped would be read as a string.
    sqlite3_db_config(opened, SQLITE_DBCONFIG_DQS_DML, 0, nullptr);
    start_clock();
    // EXTRA syncs the directory too. A journal that came back after a crash would undo its commit.
    return execute("PRAGMA foreign_keys = ON; PRAGMA synchronous = EXTRA");
  }

  bool is_open() override { return shared_->database && !is_replaced(handle(), settings_); }

  void close() override {
    shared_->prepared.clear();
    shared_->database.reset();
    shared_->has_noted_wal = session_.has_savepoint = false;
    fence_.release();
    is_outdated_ = true;
  }

  MaybeFailure describe(std::vector<Column>& columns) override {
    is_outdated_ = true;
    shared_->prepared.clear();
    MaybeFailure failure = begin("BEGIN");
    // Only a statement that reads a table makes SQLite read a changed schema.
    if (!failure) failure = execute("SELECT 1 FROM sqlite_master LIMIT 1");
    Prepared all;
    if (!failure) failure = compile(all_columns_sql(settings_), all);
    for (int i = 0; !failure && i < sqlite3_column_count(all.statement.get()); i++) {
      const char* const declared = sqlite3_column_decltype(all.statement.get(), i);
      const std::string type = to_upper(declared ? declared : "");
      columns.push_back({.name = sqlite3_column_name(all.statement.get(), i),
                         .type = type_of_declaration(type),
                         .is_loose = true,
                         .form = {.kind = form_of_declaration(type), .is_sqlite = true},
                         .value_type = {kind_of_sqlite_declaration(type)}});
    }
    if (!failure && !settings_.table.empty()) failure = add_traits(columns);
    is_outdated_ = failure.has_value();
    return failure ? failure : commit();
  }

  MaybeFailure list_unique_indexes(std::vector<Cells>& rows) override {
    return read_catalog(kSqliteIndexesSql, settings_.table.back(), rows);
  }

  MaybeFailure check(const Sql& sql) override {
    if (auto failure = begin("BEGIN")) return abort(*failure);
    Prepared prepared;
    MaybeFailure failure = compile(sql.text, prepared);
    if (!failure && std::ranges::count(prepared.numbers, 0) > 0) {
      failure = misconfigured("parameters must be called $1, $2 and so on");
    }
    if (!failure) {
      failure =
          check_parameters(sql, prepared.numbers.empty() ? 0 : std::ranges::max(prepared.numbers));
    }
    return failure ? abort(*failure) : commit();
  }

  MaybeFailure read(SqlCall& call) override {
    MaybeFailure failure = begin("BEGIN");
    if (!failure) failure = run(call);
    return failure ? abort(*failure) : commit();
  }

  MaybeFailure enter() override {
    session_.failed_map = this;
    const MaybeFailure failure = begin(is_in_transaction() ? "" : "BEGIN IMMEDIATE");
    return failure ? abort(*failure) : failure;
  }

  MaybeFailure change(std::span<SqlCall> calls) override {
    session_.failed_map = this;
    MaybeFailure failure;
    for (size_t i = 0; !failure && i < calls.size(); i++) {
      failure = time_left_ms() > 0 ? run(calls[i]) : out_of_time();
    }
    return failure ? abort(*failure) : failure;
  }

  MaybeFailure set_savepoint() override {
    const bool has_one = std::exchange(session_.has_savepoint, true);
    const MaybeFailure failure =
        execute(has_one ? "RELEASE cobnut; SAVEPOINT cobnut" : "SAVEPOINT cobnut");
    return failure ? abort(*failure) : failure;
  }

  MaybeFailure commit() override {
    session_.has_savepoint = false;
    const MaybeFailure failure = execute("COMMIT");
    return failure ? abort(*failure) : failure;
  }

  MaybeFailure roll_back() override {
    session_.has_savepoint = false;
    const MaybeFailure failure = is_in_transaction() ? execute("ROLLBACK") : MaybeFailure();
    return failure ? as_store_wide(*failure) : failure;
  }

  MaybeFailure take_name(const FenceRequest& request, Claim& claim) override {
    MaybeFailure failure = execute("BEGIN IMMEDIATE");
    if (!failure) failure = fence_.take(sqlite3_db_filename(handle(), "main"), request, claim);
    return failure ? failure : roll_back();
  }

  MaybeFailure release_name() override {
    MaybeFailure failure = roll_back();
    fence_.release();
    return failure;
  }

  bool has_successor() override { return fence_.has_successor(); }

 private:
  sqlite3* handle() const { return shared_->database.get(); }
  bool is_in_transaction() const { return !sqlite3_get_autocommit(handle()); }

  // A conflict clause or a trigger may have ended the transaction, and its savepoint.
  MaybeFailure abort(const Failure& failure) {
    if (failure.is_violation && session_.has_savepoint && !execute("ROLLBACK TO cobnut"))
      return failure;
    return roll_back().value_or(failure);
  }

  MaybeFailure begin(const char* sql) {
    static const Sql version_sql{.text = "PRAGMA schema_version"};
    SqlCall version{&version_sql};
    MaybeFailure failure = execute(sql);
    if (!failure) failure = run(version);
    shared_->has_noted_wal = shared_->has_noted_wal || note_wal(handle());
    if (!failure) failure = fence_.check();
    if (failure) return as_store_wide(*failure);
    if (is_outdated_) version_ = version.rows;  // describe() asks
    return version.rows == version_ ? MaybeFailure() : outdated();
  }

  MaybeFailure add_traits(std::vector<Column>& columns) {
    const Sql sql{.text = kColumnTraitsSql, .parameters = {Column::kText}};
    SqlCall traits{&sql, {&settings_.table.back()}};
    if (auto failure = run(traits)) return failure;
    for (const Cells& row : traits.rows) {
      const auto column = std::ranges::find(columns, row[0], &Column::name);
      if (column == columns.end()) continue;
      column->default_sql = default_expression(row[1].value_or("NULL"));
      column->is_generated = row[2] == "1";
      column->key_rank = parse_uint(row[3].value_or("")).value_or(0);
    }
    return {};
  }

  // Q4: what fails here would fail without a row too.
  MaybeFailure compile(const std::string& sql, Prepared& prepared) {
    sqlite3_stmt* statement = nullptr;
    const char* rest = nullptr;
    const int code = sqlite3_prepare_v2(handle(), sql.c_str(), -1, &statement, &rest);
    prepared.statement.reset(statement);
    if (code != SQLITE_OK) {
      Failure failure = as_store_wide(last_failure());
      if (failure.text.starts_with("ON CONFLICT clause does not match")) {
        failure.text = "no unique key: " + failure.text;
      } else if (equal_ignore_case(failure.text, "no such function: ANY")) {
        failure.text += "; with SQLite, $1 is one key, so write '= $1'";
      }
      return failure;
    }
    if (!statement || Bytes(rest).find_first_not_of("; \t\r\n") != Bytes::npos) {
      return misconfigured("the SQL must be one statement");
    }
    for (int index = 1; index <= sqlite3_bind_parameter_count(statement); index++) {
      prepared.numbers.push_back(parameter_number(statement, index));
    }
    return {};
  }

  MaybeFailure run(SqlCall& call) {
    auto entry = shared_->prepared.find(call.sql->text);
    if (entry == shared_->prepared.end()) {
      Prepared prepared;
      if (auto failure = compile(call.sql->text, prepared)) return failure;
      if (shared_->prepared.size() == kPreparedStatementsMax) shared_->prepared.clear();
      entry = shared_->prepared.emplace(call.sql->text, std::move(prepared)).first;
    }
    // The user's statement may be on a view. Only the total includes what its triggers change.
    const int changes = sqlite3_total_changes(handle());
    MaybeFailure failure;
    if (!call.sql->takes_keys) failure = step(entry->second, call.parameters, call);
    const size_t width = call.sql->parameters.size();
    for (size_t i = 0; call.sql->takes_keys && !failure && i < call.keys(); i++) {
      failure = step(entry->second, {&call.parameters[i * width], width}, call);
    }
    call.has_changed = call.sql->is_own ? sqlite3_total_changes(handle()) != changes
                                        : sqlite3_changes(handle()) > 0;
    return failure;
  }

  MaybeFailure step(const Prepared& prepared, std::span<const std::string* const> parameters,
                    SqlCall& call) {
    sqlite3_stmt* statement = prepared.statement.get();
    for (size_t index = 0; index < prepared.numbers.size(); index++) {
      const size_t i = prepared.numbers[index] - 1;
      Column::Type type = call.sql->parameters[i];
      if (call.sql->is_own && type == Column::kOther) type = Column::kText;  // it may need the text
      if (bind_cell(statement, index + 1, parameters[i], type) != SQLITE_OK) return last_failure();
    }
    int code = 0;
    while ((code = sqlite3_step(statement)) == SQLITE_ROW) {
      Cells& cells = call.rows.emplace_back(sqlite3_column_count(statement));
      for (size_t i = 0; i < cells.size(); i++) cells[i] = cell_of_statement(statement, i);
    }
    MaybeFailure failure = code == SQLITE_DONE ? MaybeFailure() : last_failure();
    sqlite3_reset(statement);
    return failure;
  }

  MaybeFailure execute(const char* sql) {
    sqlite3_busy_timeout(handle(), std::max<int64_t>(time_left_ms(), 1));
    if (sqlite3_exec(handle(), sql, nullptr, nullptr, nullptr) == SQLITE_OK) return {};
    return last_failure();
  }

  Failure last_failure() const {
    const std::string text = sqlite3_errmsg(handle());
    switch (sqlite3_errcode(handle())) {
      case SQLITE_CONSTRAINT:
        return {.cause = Failure::kRefused, .text = text, .is_violation = true};
      case SQLITE_INTERRUPT:
        return out_of_time();
      case SQLITE_FULL:
      case SQLITE_NOMEM:
        return {Failure::kTryAgain, text};
      case SQLITE_CANTOPEN:
      case SQLITE_NOTADB:
        return misconfigured(text);
      case SQLITE_BUSY:  // a lock is one of the whole file
      case SQLITE_LOCKED:
      case SQLITE_READONLY:
      case SQLITE_IOERR:
      case SQLITE_PROTOCOL:
      case SQLITE_PERM:
        return unavailable(text);
      case SQLITE_ERROR:  // such as malformed JSON, or an integer that overflows
      case SQLITE_MISMATCH:
      case SQLITE_TOOBIG:
        return {.cause = Failure::kFailed, .text = text, .may_be_content = true};
      default:
        return {Failure::kFailed, text};
    }
  }

  static int is_overdue(void* deadline_ms) {
    return monotonic_clock_ms() > *static_cast<int64_t*>(deadline_ms);
  }

  const std::shared_ptr<SharedSqlite> shared_;
  std::vector<Cells> version_;  // the schema version at the time of describe()
  SqliteFence fence_;
};

}  // namespace

std::unique_ptr<Driver> make_sqlite_driver(const Settings& settings) {
  return make_sql_driver(settings,
                         std::make_unique<Sqlite>(settings, std::make_shared<SharedSqlite>()));
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_SQLITE
