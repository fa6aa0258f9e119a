// MySQL or MariaDB as a Database. Each statement is a round trip, so a read opens no transaction.
// It checks the columns (Q2) after its query.
#ifdef COBNUT_HAS_MYSQL

#include <mysqld_error.h>
#include <poll.h>

#include <algorithm>

#include "base/format.h"
#include "base/text.h"
#include "store_program/sql/database.h"
#include "store_program/sql/mysql/connection.h"
#include "store_program/sql/mysql/fence.h"

namespace cobnut::store_program {
namespace {

constexpr int kTableLockPauseMs = 10;

// Columns of the results of SHOW.
constexpr size_t kShownName = 0, kShownExtra = 5;
constexpr size_t kShownIsRepeatable = 1, kShownIndex = 2, kShownIndexColumn = 4;

// The ends of a probe, which selects no rows. The last one overflows if the server is read-only, so
// Q5 costs a load no round trip. The optimizer evaluates it, also for an empty table.
constexpr char kNoRows[] = " LIMIT 0", kNoRowsForUpdate[] = " LIMIT 0 FOR UPDATE";
constexpr char kNoRowsIfWritable[] =
    " WHERE EXP(1000 * (CONCAT(@@read_only) NOT IN ('0', 'OFF'))) < 0 LIMIT 1";

// A star needs a grant for every column.
std::string probe_sql(const Settings& settings) {
  const bool needs_star =
      settings.table.empty() || settings.has_all_columns() || settings.columns.key.empty();
  const std::string sql = needs_star ? all_columns_sql(settings) : named_columns_sql(settings);
  return replace_placeholders(sql, "NULL").sql;
}

struct SharedMysql : SharedSession {
  explicit SharedMysql(const Settings& settings) : connection(settings) {}

  MysqlConnection connection;
  bool has_met_duplicate = false;
};

class Mysql final : public Database {
 public:
  Mysql(const Settings& settings, const std::shared_ptr<SharedMysql>& shared)
      : Database(settings, *shared),
        probe_sql_(probe_sql(settings)),
        shared_(shared),
        connection_(shared->connection),
        fence_(settings, connection_) {}

  std::unique_ptr<Database> share_session(const Settings& settings) override {
    return std::make_unique<Mysql>(settings, shared_);
  }

  MaybeFailure open() override { return connection_.open(); }
  bool is_open() override { return connection_.is_open(); }
  const Endpoint* endpoint() const override { return &connection_.endpoint(); }
  void swap_session(std::unique_ptr<DatabaseSession>& other) override {
    connection_.swap_session(other);
  }
  void close() override {
    connection_.close();
    may_have_locks_ = false;
    holds_name_ = session_.is_changing = session_.has_savepoint = false;
    is_outdated_ = true;
  }

  // The probe comes first, so that the next one finds any change between these queries.
  MaybeFailure describe(std::vector<Column>& columns) override {
    is_outdated_ = true;
    connection_.forget_statements();
    const bool writes = !settings_.is_read_only;
    if (auto failure = check_session(writes && settings_.is_check)) return failure;
    MaybeFailure failure = probe(kNoRows);
    columns = described_ = connection_.columns();
    if (!settings_.table.empty() &&
        (!failure || connection_.error().number == ER_BAD_FIELD_ERROR)) {
      if (auto better = add_traits(columns)) return better;
      if (!failure && settings_.columns.key.empty()) failure = add_key_ranks(columns);
      if (!failure) failure = check_engine();
    }
    is_outdated_ = failure.has_value();
    return failure;
  }

  MaybeFailure list_unique_indexes(std::vector<Cells>& rows) override {
    if (auto failure = connection_.query("SHOW INDEX FROM " + table_name(settings_)))
      return failure;
    for (const Cells& row : connection_.rows()) {
      if (row[kShownIsRepeatable] == "0")
        rows.push_back({row[kShownIndex], row[kShownIndexColumn]});
    }
    return {};
  }

  MaybeFailure check(const Sql& sql) override {
    MaybeFailure failure = prepare(sql);
    // Loads go on while the right to write is revoked, or the database is read-only.
    if (!failure || (connection_.error().is_denied() && !settings_.is_check)) {
      const std::vector<size_t> numbers = replace_placeholders(sql.text, "").numbers;
      return check_parameters(sql, numbers.empty() ? 0 : std::ranges::max(numbers));
    }
    if (failure->ends_session()) return failure;
    if (sql.is_own && to_lower(sql.text).find("any($1)") != Bytes::npos) {
      failure->text += "; with MySQL, $1 is one key, so write '= $1'";
    }
    return check_columns().value_or(as_store_wide(*failure));
  }

  MaybeFailure read(SqlCall& call) override {
    if (auto failure = check_session(false)) return failure;
    if (!call.sql->needs_table) return run(call);
    if (auto failure = session_.table_wait_ms > 0 ? check_columns() : MaybeFailure())
      return failure;
    const MaybeFailure failure = run(call);
    if (!failure) return check_after_read();
    // The column's character set lacks a character of the key, which is therefore absent.
    const bool is_unknown_key = connection_.error().lacks_character() && call.sql->takes_keys &&
                                call.keys() == 1 && has_non_ascii(call.parameters);
    return is_unknown_key ? check_columns() : blame(*failure, call);
  }

  MaybeFailure enter() override {
    session_.failed_map = this;
    shared_->has_met_duplicate = false;
    const MaybeFailure failure = begin();
    return failure ? abort(*failure) : failure;
  }

  MaybeFailure change(std::span<SqlCall> calls) override {
    for (SqlCall& call : calls) {
      if (auto failure = static_cast<Mysql*>(call.map ? call.map : this)->change_one(call))
        return failure;
    }
    return {};
  }

  MaybeFailure set_savepoint() override {
    session_.has_savepoint = true;
    const MaybeFailure failure = connection_.query("SAVEPOINT cobnut");
    return failure ? unavailable(failure->text) : failure;
  }

  bool has_met_duplicate() const override { return shared_->has_met_duplicate; }

  // No constraint is deferred, so a failure does not lie in a row.
  MaybeFailure commit() override { return end_transaction("COMMIT"); }
  MaybeFailure roll_back() override { return end_transaction("ROLLBACK"); }

  MaybeFailure take_name(const FenceRequest& request, Claim& claim) override {
    may_have_locks_ = true;
    MaybeFailure failure = fence_.take(request, claim, session_.deadline_ms);
    holds_name_ = !failure;
    return failure;
  }

  MaybeFailure release_name() override {
    holds_name_ = false;
    connection_.set_deadline(give_up_ms());
    if (auto failure = roll_back()) return failure;
    return std::exchange(may_have_locks_, false) ? fence_.release() : MaybeFailure();
  }

  bool has_successor() override { return fence_.has_successor(); }

 private:
  static bool has_non_ascii(const Parameters& parameters) {
    return std::ranges::any_of(parameters, [](const std::string* text) {
      return text && std::ranges::any_of(*text, [](uint8_t c) { return c >= 0x80; });
    });
  }

  MaybeFailure change_one(SqlCall& call) {
    session_.failed_map = this;
    const MaybeFailure failure = run(call);
    shared_->has_met_duplicate = failure && connection_.error().number == ER_DUP_ENTRY;
    if (failure) return blame(abort(*failure), call);
    call.has_run = true;
    if (connection_.is_in_transaction()) return {};
    return Failure{.cause = Failure::kMisconfigured,
                   .text = call.sql->purpose + std::string(" must not end the transaction"),
                   .extent = Failure::kSession};
  }

  // Each request begins here (Q1). An administrator could write to a replica, so we ask for that.
  MaybeFailure check_session(bool writes) {
    connection_.set_deadline(give_up_ms());
    if (auto failure = connection_.limit_statements(session_.table_wait_ms)) return failure;
    const Endpoint& endpoint = connection_.endpoint();
    const bool asks_role = endpoint.must_accept_writes(settings_) &&
                           (settings_.table.empty() || endpoint.role != HostRole::kWritable);
    if (!holds_name_ && !writes && !asks_role) return {};
    const std::string is_held = holds_name_ ? fence_.is_held_sql() : "1";
    if (auto failure = connection_.query("SELECT " + is_held + ", @@read_only"))
      return as_store_wide(*failure);
    if (connection_.cell(0) != "1") return name_is_lost();
    const bool is_read_only = connection_.is_on(1) || endpoint.role == HostRole::kStandby;
    if (auto moved = connection_.check_host(is_read_only)) return moved;
    return writes && is_read_only ? read_only() : MaybeFailure();
  }

  MaybeFailure switch_for(bool is_own) {
    return connection_.environment().switch_for(connection_, settings_, is_own);
  }

  MaybeFailure prepare(const Sql& sql) {
    if (auto failure = switch_for(sql.is_own)) return failure;
    return connection_.check(sql.text);
  }

  // Without a table, the probe contains the user's `load`. The shortest wait for a table is a
  // second, but MariaDB can be told not to wait at all.
  MaybeFailure probe(const char* end) {
    if (auto failure = settings_.table.empty() ? switch_for(true) : MaybeFailure()) return failure;
    if (session_.table_wait_ms == 0 || !connection_.is_mariadb())
      return connection_.query(probe_sql_ + end);
    const int64_t end_ms =
        std::min(monotonic_clock_ms() + session_.table_wait_ms, session_.deadline_ms);
    for (;; poll(nullptr, 0, kTableLockPauseMs)) {
      MaybeFailure failure =
          connection_.query("SET STATEMENT lock_wait_timeout = 0 FOR " + probe_sql_ + end);
      if (!failure || failure->extent != Failure::kRequest || monotonic_clock_ms() >= end_ms)
        return failure;
    }
  }

  // Q2. In a transaction, the probe keeps ALTER TABLE waiting until the end.
  MaybeFailure check_columns(const char* end = kNoRows) {
    MaybeFailure failure = probe(end);
    if (failure)
      return connection_.error().number == ER_LOCK_DEADLOCK ? *failure : as_store_wide(*failure);
    return connection_.columns() == described_ ? MaybeFailure() : outdated();
  }

  // Q2 and Q5. The optimizer might skip the condition after the user's own `load`. So without a
  // table, check_session() has asked.
  MaybeFailure check_after_read() {
    if (!connection_.endpoint().must_accept_writes(settings_) || settings_.table.empty())
      return check_columns();
    const MaybeFailure failure = check_columns(kNoRowsIfWritable);
    return connection_.error().number == ER_DATA_OUT_OF_RANGE ? connection_.check_host(true)
                                                              : failure;
  }

  // A transaction that first reads a table and then writes it would deadlock with ALTER TABLE.
  MaybeFailure begin() {
    if (auto failure = check_session(true)) return failure;
    if (auto failure =
            session_.is_changing ? MaybeFailure() : connection_.query("START TRANSACTION"))
      return as_store_wide(*failure);
    session_.is_changing = true;
    const bool writes_table = settings_.save_sql.empty() || settings_.delete_sql.empty();
    return check_columns(writes_table ? kNoRowsForUpdate : kNoRows);
  }

  MaybeFailure end_transaction(const char* sql) {
    session_.is_changing = session_.has_savepoint = false;
    const MaybeFailure failure = connection_.query(sql);
    return failure ? unavailable(failure->text) : failure;
  }

  Failure abort(const Failure& failure) {
    if (failure.is_violation && session_.has_savepoint && !connection_.query("ROLLBACK TO cobnut"))
      return failure;
    return failure.ends_session() ? failure : roll_back().value_or(failure);
  }

  // Q4. Preparing finds a missing column or grant, and runs nothing.
  Failure blame(Failure failure, const SqlCall& call) {
    if (!failure.ends_session() && failure.cause != Failure::kTryAgain) {
      const MaybeFailure general = prepare(*call.sql);
      if (general && general->ends_session()) return *general;
      failure = check_columns().value_or(general ? as_store_wide(*general) : failure);
    }
    return failure;
  }

  // Only MariaDB can limit a statement that writes, or wait for a lock less than a second.
  std::string waits_sql(const Sql& sql) const {
    const TransactionTimeouts& timeouts = settings_.timeouts;
    const bool is_hasty = timeouts.lock_ms < TransactionTimeouts::kUsualLockMs;
    if (!session_.is_changing || !connection_.is_mariadb() ||
        (!is_hasty && timeouts.statement_ms == 0))
      return "";
    const std::string verb = to_upper(Bytes(sql.text).substr(
        std::min(sql.text.find_first_not_of(" \t\r\n"), sql.text.size()), 6));
    if (verb != "INSERT" && verb != "UPDATE" && verb != "DELETE") return "";
    const int ms = timeouts.statement_ms > 0 ? timeouts.statement_ms : settings_.timeout_ms;
    return formatted("SET STATEMENT max_statement_time = {}e-3{} FOR ", ms,
                     is_hasty ? ", innodb_lock_wait_timeout = 0" : "");
  }

  // Keys are sent in lists of a few sizes, so that few statements are prepared. The last key fills
  // the rest of its list.
  MaybeFailure run(SqlCall& call) {
    const Sql& sql = *call.sql;
    if (!sql.takes_keys) return execute(waits_sql(sql) + sql.text, call.parameters, call);
    const size_t width = sql.parameters.size(), keys = call.keys();
    for (size_t first = 0, size = 0; first < keys; first += size) {
      const std::string* text = &sql.text;
      size = 1;
      for (const auto& [longer, its_text] : sql.texts_by_keys) {
        if (size >= keys - first) break;
        size = longer;
        text = &its_text;
      }
      Parameters list(size * width);
      for (size_t i = 0; i < list.size(); i++)
        list[i] = call.parameters[std::min(first + i / width, keys - 1) * width + i % width];
      if (auto failure = execute(*text, std::move(list), call)) return failure;
    }
    return {};
  }

  MaybeFailure execute(const std::string& sql, Parameters parameters, SqlCall& call) {
    // MySQL passes a TIMESTAMP through a view or a subquery as a local time, which may repeat.
    const bool needs_fixed_offset =
        (call.sql->is_own ? call.sql->takes_keys : is_view_) && !connection_.is_mariadb() &&
        std::ranges::count(described_, Column::kInstant, &Column::type) > 0;
    ParameterTexts times;
    if (auto failure = connection_.environment().switch_for(connection_, settings_, *call.sql,
                                                            needs_fixed_offset, parameters, times))
      return failure;
    return time_left_ms() > 0 ? connection_.execute(sql, parameters, call) : out_of_time();
  }

  // A result does not show which columns are generated, nor how the table spells their names.
  MaybeFailure add_traits(std::vector<Column>& columns) {
    if (auto failure = connection_.query("SHOW COLUMNS FROM " + table_name(settings_)))
      return failure;
    std::vector<Column> all;
    for (const Cells& row : connection_.rows()) {
      all.push_back({row[kShownName].value_or("")});
      const auto column = std::ranges::find(columns, all.back().name, &Column::name);
      if (column != columns.end())
        column->is_generated = row[kShownExtra].value_or("").find(" GENERATED") != Bytes::npos;
    }
    const Status named = check_named_columns(settings_, all);
    return named ? MaybeFailure() : misconfigured(named.error());
  }

  MaybeFailure add_key_ranks(std::vector<Column>& columns) {
    std::vector<Cells> indexes;
    if (auto failure = list_unique_indexes(indexes)) return failure;
    size_t rank = 0;
    for (const Cells& row : indexes) {
      if (row[0] != "PRIMARY") continue;
      const auto column = std::ranges::find(columns, row[1], &Column::name);
      if (column == columns.end())
        return misconfigured("the primary key is invisible, so columns must name key and value");
      column->key_rank = ++rank;
    }
    return {};
  }

  // Another engine could keep half of a batch. A view has no engine.
  MaybeFailure check_engine() {
    static const Sql sql{.text =
                             "SELECT engine FROM information_schema.tables WHERE table_schema = $1 "
                             "AND table_name = $2",
                         .parameters = {Column::kText, Column::kText}};
    const std::vector<std::string>& names = settings_.table;
    SqlCall call{&sql,
                 {names.size() > 1 ? &names.front() : &connection_.database(), &names.back()}};
    if (auto failure = run(call)) return failure;
    is_view_ = !call.rows.empty() && !call.rows[0][0];
    if (settings_.is_read_only || call.rows.empty() || is_view_ || call.rows[0][0] == "InnoDB")
      return {};
    return misconfigured("the table has the engine " + *call.rows[0][0] +
                         ", but a map that writes needs InnoDB");
  }

  const std::string probe_sql_;
  const std::shared_ptr<SharedMysql> shared_;
  MysqlConnection& connection_;
  MysqlFence fence_;
  std::vector<Column> described_;  // without their traits
  bool is_view_ = false;
  bool holds_name_ = false;
  bool may_have_locks_ = false;  // take_name() has run, and nothing has released them
};

}  // namespace

std::unique_ptr<Driver> make_mysql_driver(const Settings& settings) {
  return make_sql_driver(
      settings, std::make_unique<Mysql>(settings, std::make_shared<SharedMysql>(settings)));
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_MYSQL
