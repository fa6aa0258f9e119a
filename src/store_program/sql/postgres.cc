// PostgreSQL as a Database. A read takes one round trip, and so does each change() and the commit.
// The statements that begin a transaction are sent in the same pipeline as its first calls.
#ifdef COBNUT_HAS_POSTGRES

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "store_program/sql/database.h"
#include "store_program/sql/postgres_connection.h"
#include "store_program/sql/postgres_fence.h"
#include "store_program/sql/postgres_slots.h"
#include "store_program/sql/value_types.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kClockReadsMax = 32;  // in one pipeline
// A plan that reads a small table from end to end must not last while that table grows.
constexpr size_t kCallsOfPlansMax = 20'000;

// They last for one transaction.
constexpr char kSetUpSql[] =
    "SELECT current_setting('transaction_read_only'), pg_is_in_recovery(),"
    " set_config('statement_timeout', $1, true),"
    " set_config('idle_in_transaction_session_timeout', $2, true)";
// Only our queries get these formats. Defaults and triggers see those of any other client.
constexpr char kOurFormatsSql[] =
    ", set_config('bytea_output', 'hex', true), set_config('DateStyle', 'ISO', true),"
    " set_config('extra_float_digits', '3', true)";
constexpr char kDefaultFormatsSql[] =
    ", set_config('bytea_output', NULL, true), set_config('DateStyle', NULL, true),"
    " set_config('extra_float_digits', NULL, true)";
// $2 and $3 are the limits of TransactionTimeouts. No statement may use more than what is left of
// the $1 ms that the transaction had at its beginning.
constexpr char kLimitWaitsSql[] =
    "SELECT set_config('lock_timeout', $2, true), set_config('statement_timeout', greatest(1,"
    " least(nullif($3::integer, 0), $1::integer -"
    " (1000 * date_part('epoch', clock_timestamp() - now()))::integer))::text, true)";
constexpr char kLimitTableWaitSql[] = "SELECT set_config('lock_timeout', $1, true)";
// The planner ignores an outer LIMIT inside a view that groups, so it would sort all rows for each
// page. A sort that it cannot avoid then looks so costly that it would compile the query.
constexpr char kAvoidSortingSql[] =
    "SELECT set_config('enable_sort', 'off', true), set_config('jit', 'off', true)";
// A description does not show these.
constexpr char kGeneratedSql[] =
    "SELECT array_agg(attnum ORDER BY attnum) FROM pg_attribute"
    " WHERE attrelid = ANY($1) AND (attgenerated <> '' OR attidentity = 'a')";
constexpr char kTraitsSql[] =
    "SELECT format_type(t.oid, -1), typname = 'citext', collisdeterministic IS FALSE,"
    " attgenerated <> '' OR attidentity = 'a', format_type(t.oid, $4), t.typoutput::text,"
    " (SELECT e.typoutput::text FROM pg_type e WHERE e.oid = t.typelem AND e.typdelim = ',')"
    " FROM pg_type t LEFT JOIN pg_attribute ON attrelid = $1 AND attnum = $2"
    " LEFT JOIN pg_collation c ON c.oid = attcollation WHERE t.oid = $3";
constexpr char kMoneyDecimalsSql[] = "SELECT scale(0::money::numeric)";
constexpr char kKeyRankSql[] =
    "SELECT max(array_position(conkey, $2::smallint)) FROM pg_constraint"
    " WHERE conrelid = $1 AND contype = 'p'";
constexpr char kPostgresIndexesSql[] =
    "SELECT indexrelid, attname FROM pg_index CROSS JOIN generate_series(0, indnkeyatts - 1) n"
    " LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[n]"
    " WHERE indrelid = $1::regclass AND indisunique AND indpred IS NULL";
constexpr char kChangedRowsSql[] =
    "SELECT sum(n_tup_ins + n_tup_upd + n_tup_del), current_setting('track_counts')"
    " FROM pg_stat_xact_user_tables";
// A COMMIT waits for the synchronous standbys only if its transaction has written to the WAL. One
// that changes nothing may repeat an earlier one, which the standbys still lack.
constexpr char kAwaitStandbysSql[] =
    "SELECT pg_logical_emit_message(true, 'cobnut-commit', ''::text)"
    " WHERE current_setting('synchronous_standby_names') <> ''"
    " AND txid_current_if_assigned() IS NULL";
// PostgreSQL 17 has added a parameter. Some databases hide pg_proc.
constexpr char kMayAwaitStandbysSql[] =
    "SELECT WHERE has_function_privilege(coalesce("
    " to_regprocedure('pg_logical_emit_message(boolean, text, text)'),"
    " to_regprocedure('pg_logical_emit_message(boolean, text, text, boolean)')), 'EXECUTE')";

std::string fingerprint_of(const PGresult* description) {
  std::string text;
  for (int i = 0; i < PQnfields(description); i++) {
    const int64_t numbers[] = {PQftable(description, i), PQftablecol(description, i),
                               PQftype(description, i), PQfmod(description, i)};
    text.append(PQfname(description, i)).push_back('\0');
    for (const int64_t number : numbers) text.append(to_text(number)).push_back(' ');
  }
  return text;
}

class Postgres;

// The replies to the statements with which a map enters a transaction.
struct Opening {
  Postgres* map;
  size_t fence = 0;  // 0: the map holds no name
  size_t description = 0;
  size_t last = 0;  // about generated columns, unless it is the description
};

struct SharedPostgres : SharedSession {
  explicit SharedPostgres(const Settings& settings) : connection(settings) {}

  PostgresConnection connection;

  // The current transaction.
  bool has_our_formats = false;
  std::string time_at_begin_ms;
  size_t set_up = 0;              // the reply to kSetUpSql
  std::vector<Opening> openings;  // until their replies are judged
  MaybeFailure failure;           // these three outlast the rollback that follows it
  std::string sqlstate;
  size_t failed_reply = 0;
};

class Postgres final : public Database {
 public:
  Postgres(const Settings& settings, const std::shared_ptr<SharedPostgres>& shared)
      : Database(settings, *shared),
        all_columns_sql_(all_columns_sql(settings)),
        shared_(shared),
        connection_(shared->connection),
        fence_(settings, connection_) {}

  std::unique_ptr<Database> share_session(const Settings& settings) override {
    return std::make_unique<Postgres>(settings, shared_);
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
    holds_name_ = refuses_upserts_ = session_.is_changing = session_.has_savepoint = false;
    is_outdated_ = true;
    shared_->openings.clear();
  }

  // The description locks the table, so the later queries see the same columns.
  MaybeFailure describe(std::vector<Column>& columns) override {
    is_outdated_ = true;
    const Opening opening = begin_read();
    if (auto failure = finish()) return failure;
    if (settings_.is_check && !settings_.is_read_only &&
        connection_.cell(shared_->set_up) == "on") {
      return read_only();
    }
    const PGresult* description = connection_.reply(opening.description);
    fingerprint_ = fingerprint_of(description);
    std::vector<size_t> traits, ranks;
    tables_ = "{0";
    for (int i = 0; i < PQnfields(description); i++) {
      columns.push_back(column_of_result(description, i));
      const std::string table = to_text(PQftable(description, i));
      if (!tables_.ends_with("," + table)) tables_ += "," + table;
      const std::string number = to_text(PQftablecol(description, i));
      if (settings_.columns.key.empty())
        ranks.push_back(connection_.send_once(kKeyRankSql, {table, number}));
      traits.push_back(connection_.send_once(
          kTraitsSql,
          {table, number, to_text(PQftype(description, i)), to_text(PQfmod(description, i))}));
    }
    tables_ += "}";
    const size_t generated = connection_.send_once(kGeneratedSql, {tables_});
    const size_t money = connection_.send_once(kMoneyDecimalsSql);
    const size_t may_await = connection_.send_once(kMayAwaitStandbysSql);
    connection_.send_commit();
    if (auto failure = finish()) return failure;
    generated_ = connection_.cell(generated);
    may_await_standbys_ = connection_.rows(may_await) > 0;
    for (size_t i = 0; i < columns.size(); i++) {
      add_traits(traits[i], columns[i]);
      add_value_type(traits[i], money, columns[i]);
    }
    for (size_t i = 0; i < ranks.size(); i++)
      columns[i].key_rank = parse_uint(connection_.text(ranks[i])).value_or(0);
    is_outdated_ = counts_no_rows_ = false;
    return {};
  }

  MaybeFailure list_unique_indexes(std::vector<Cells>& rows) override {
    return read_catalog(kPostgresIndexesSql, table_name(settings_), rows);
  }

  MaybeFailure check(const Sql& sql) override {
    MaybeFailure failure = check_signature(sql);
    if (failure) return failure;
    failure = plan({&sql, Parameters(sql.parameters.size())});
    if (!failure || failure->cause == Failure::kRefused) return {};  // a domain may refuse NULL
    if (failure->cause != Failure::kFailed) return failure;
    // Loads go on while the right to write is revoked.
    if (shared_->sqlstate == "42501" && !settings_.is_check) return {};
    return misconfigured((shared_->sqlstate == "42P10" ? "no unique key: " : "") + failure->text);
  }

  MaybeFailure read(SqlCall& call) override {
    if (time_left_ms() <= 0) return out_of_time();
    if (auto failure = check_slots(settings_, connection_, give_up_ms())) return failure;
    send_set_up(Access::kRead);
    if (call.sql->needs_table) send_opening();
    if (call.sql->avoids_sorting) connection_.send(kAvoidSortingSql);
    const size_t reply = connection_.send(call);
    connection_.send_commit();
    const MaybeFailure failure = finish();
    if (auto moved = failure ? MaybeFailure() : refuse_standby()) return moved;
    if (!failure) take_result(reply, call);
    // The database's encoding lacks a character of the key, which is therefore absent.
    const bool is_unknown_key =
        shared_->sqlstate == "22P05" && call.sql->takes_keys && call.keys() == 1;
    return !failure || is_unknown_key ? MaybeFailure() : blame(*failure, call);
  }

  MaybeFailure enter() override {
    if (!session_.is_changing) send_set_up(Access::kWrite);
    send_opening();
    return {};
  }

  MaybeFailure change(std::span<SqlCall> calls) override {
    if (time_left_ms() <= 0) {
      if (auto failure = finish()) return failure;
      return roll_back().value_or(out_of_time());
    }
    session_.failed_map = this;
    std::vector<size_t> replies(calls.size());
    for (size_t i = 0; i < calls.size(); i++) {
      const bool is_query = calls[i].sql->takes_keys;
      if (i % (1 + calls.size() / kClockReadsMax) == 0 || is_query != shared_->has_our_formats)
        send_limits(is_query);
      replies[i] = connection_.send(calls[i]);
    }
    calls_of_plans_ += calls.size();
    if (auto failure = receive()) {
      return failure->ends_session() ? *failure : undo(*failure);
    }
    size_t done = 0;
    for (; done < calls.size() && replies[done] < shared_->failed_reply; done++)
      take_result(replies[done], calls[done]);
    if (!shared_->failure) return {};
    Failure failure = undo(*shared_->failure);
    if (done == calls.size()) return failure;
    return static_cast<Postgres*>(calls[done].map ? calls[done].map : this)
        ->explain(failure, calls[done]);
  }

  bool refuses_upserts() const override { return refuses_upserts_; }
  bool has_met_duplicate() const override { return shared_->sqlstate == "23505"; }

  // A trigger that returns NULL hides its work from the count. A rehearsal's statistics show it.
  MaybeFailure find_uncounted_change(SqlCall& call) override {
    if (!counts_no_rows_) {
      send_limits(false);
      connection_.send_once("SAVEPOINT rehearsal");
      const size_t before = connection_.send_once(kChangedRowsSql);
      const size_t again = connection_.send(call);
      const size_t after = connection_.send_once(kChangedRowsSql);
      connection_.send_once("ROLLBACK TO rehearsal");
      connection_.send_once("RELEASE rehearsal");
      if (auto failure = finish()) return failure;
      // If it counts a row now, another session has made the difference.
      counts_no_rows_ =
          !has_counted_row(again) && (connection_.cell(before) != connection_.cell(after) ||
                                      connection_.cell(after, 0, 1) != "on");
    }
    call.has_changed = counts_no_rows_;
    return {};
  }

  // A rollback to it restores the formats too.
  MaybeFailure set_savepoint() override {
    if (shared_->has_our_formats) send_limits(false);
    if (session_.has_savepoint) connection_.send_once("RELEASE cobnut");
    connection_.send_once("SAVEPOINT cobnut");
    session_.has_savepoint = true;
    return {};
  }

  // The calls share the pipeline of the COMMIT. A division by zero keeps that from running if one
  // of them changes no row.
  MaybeFailure change_one_row_each(std::span<SqlCall> calls) override {
    for (const SqlCall& call : calls) {
      const Sql counted{.text = "WITH changed AS (" + call.sql->text +
                                " RETURNING 1) SELECT 1 / count(*) FROM changed",
                        .parameters = call.sql->parameters};
      last_counted_ = connection_.send(SqlCall{&counted, call.parameters});
    }
    return {};
  }

  // COMMIT has a pipeline of its own. Otherwise a batch that we have given up could commit later.
  MaybeFailure commit() override {
    const std::optional<size_t> last_counted = std::exchange(last_counted_, std::nullopt);
    if (shared_->has_our_formats) send_limits(false);  // for deferred triggers
    if (may_await_standbys_ && !last_counted) connection_.send(kAwaitStandbysSql);
    // A COMMIT that fails would give a pinned session back to the pooler.
    if (connection_.is_pinned()) connection_.send_once("SET CONSTRAINTS ALL IMMEDIATE");
    const size_t committed = connection_.send_commit();
    session_.is_changing = session_.has_savepoint = false;
    const MaybeFailure failure = finish();
    if (failure && last_counted && shared_->failed_reply <= *last_counted &&
        lies_in_statement(*failure)) {
      return Failure{Failure::kUnmarked, shared_->sqlstate == "22012" ? kNoOwnRow : failure->text};
    }
    // A foreign table's server may have committed before its connection broke.
    const bool is_unknown = shared_->sqlstate.starts_with("08") ||
                            shared_->sqlstate.starts_with("57P") || shared_->sqlstate == "40003" ||
                            shared_->failed_reply > committed;
    return failure && is_unknown ? unavailable(failure->text) : failure;
  }

  MaybeFailure roll_back() override {
    session_.is_changing = session_.has_savepoint = false;
    connection_.send_rollback();
    const MaybeFailure failure = connection_.finish(give_up_ms());
    return failure ? unavailable(failure->text) : failure;
  }

  MaybeFailure take_name(const FenceRequest& request, Claim& claim) override {
    may_have_locks_ = true;
    session_.table_wait_ms = 0;  // a predecessor may take longer to end
    send_set_up(Access::kRead);
    if (auto failure = fence_.take(request, claim, give_up_ms())) return failure;
    holds_name_ = true;
    connection_.send_commit();
    return finish();
  }

  MaybeFailure release_name() override {
    holds_name_ = false;
    if (auto failure = roll_back()) return failure;
    if (!std::exchange(may_have_locks_, false)) return {};
    send_set_up(Access::kRead);
    fence_.send_release();
    connection_.send_commit();
    return finish();
  }

  bool has_successor() override { return fence_.has_successor(); }

 private:
  enum class Access : uint8_t { kRead, kWrite };

  // A read needs a snapshot from after its wait for the table, which may have been rewritten.
  void send_set_up(Access access) {
    connection_.send_begin(access == Access::kRead ? "BEGIN ISOLATION LEVEL READ COMMITTED"
                                                   : "BEGIN");
    connection_.renew_old_plans();
    session_.is_changing = access == Access::kWrite;
    shared_->time_at_begin_ms = to_text(std::max<int64_t>(time_left_ms(), 1));
    shared_->has_our_formats = access == Access::kRead;
    shared_->set_up =
        connection_.send(std::string(kSetUpSql) + (shared_->has_our_formats ? kOurFormatsSql : ""),
                         {shared_->time_at_begin_ms, to_text(settings_.timeout_ms + kGraceMs)});
    if (session_.table_wait_ms > 0)
      connection_.send(kLimitTableWaitSql, {to_text(session_.table_wait_ms)});
  }

  // A pooler may give any transaction to another server, while the connection stays.
  MaybeFailure refuse_standby() {
    if (!settings_.follows || connection_.cell(shared_->set_up, 0, 1) != "t") return {};
    connection_.close();
    return follows_standby();
  }

  void send_limits(bool with_our_formats) {
    std::string sql = kLimitWaitsSql;
    if (std::exchange(shared_->has_our_formats, with_our_formats) != with_our_formats)
      sql += with_our_formats ? kOurFormatsSql : kDefaultFormatsSql;
    connection_.send(sql, {shared_->time_at_begin_ms, to_text(settings_.timeouts.lock_ms),
                           to_text(settings_.timeouts.statement_ms)});
  }

  Opening begin_read() {
    send_set_up(Access::kRead);
    return send_opening();
  }

  Opening send_opening() {
    Opening opening{.map = this, .fence = holds_name_ ? fence_.send_check() : 0};
    if (is_outdated_ || calls_of_plans_ > kCallsOfPlansMax) {
      connection_.forget_plans();
      calls_of_plans_ = 0;
    }
    if (!is_outdated_) connection_.keep_plans_for(all_columns_sql_, fingerprint_);
    // Parsing takes the table's lock for writes. So the short lock timeout is left to the rows.
    if (session_.is_changing && settings_.delete_sql.empty()) {
      connection_.send_description("DELETE FROM " + table_name(settings_));
    }
    opening.last = opening.description = connection_.send_description(all_columns_sql_);
    if (!is_outdated_ && settings_.has_hashes() && !settings_.is_read_only) {
      opening.last = connection_.send(kGeneratedSql, {tables_});
    }
    return shared_->openings.emplace_back(opening);
  }

  // Waits for all that has been sent, and keeps Q1 to Q3.
  MaybeFailure finish() {
    MaybeFailure failure = receive();
    if (!failure) failure = shared_->failure;
    return !failure || failure->ends_session() ? failure : undo(*failure);
  }

  // Fails if no reply may be used. Otherwise `shared_->failure` is that of a later statement.
  MaybeFailure receive() {
    MaybeFailure& failure = shared_->failure = connection_.finish(give_up_ms());
    shared_->sqlstate = connection_.sqlstate();
    shared_->failed_reply = connection_.failed_reply();
    const std::vector<Opening> openings = std::exchange(shared_->openings, {});
    if (failure && failure->ends_session()) return failure;
    if (failure && shared_->sqlstate == "55P03" && session_.table_wait_ms > 0)
      failure->extent = Failure::kRequest;
    for (const Opening& opening : openings) {
      MaybeFailure verdict = opening.map->judge(opening, failure);
      if (!verdict) continue;
      session_.failed_map = opening.map;
      return verdict;
    }
    return {};
  }

  Failure undo(const Failure& failure) {
    if (!failure.is_violation || !session_.has_savepoint) return roll_back().value_or(failure);
    connection_.send_once("ROLLBACK TO cobnut");
    shared_->has_our_formats = false;
    const MaybeFailure worse = connection_.finish(give_up_ms());
    return worse ? unavailable(worse->text) : failure;
  }

  MaybeFailure judge(const Opening& opening, const MaybeFailure& failure) {
    if (failure && shared_->failed_reply <= opening.fence && opening.fence > 0) {
      return name_is_lost();
    }
    if (failure && shared_->failed_reply <= opening.last) {
      return shared_->sqlstate.starts_with("40") ? *failure : as_store_wide(*failure);
    }
    const bool is_read_only = connection_.cell(shared_->set_up) == "on";
    if (auto moved = connection_.check_host(is_read_only)) return moved;
    if (session_.is_changing && is_read_only) return read_only();
    if (is_outdated_) return {};  // describe() asks
    const bool is_same =
        fingerprint_of(connection_.reply(opening.description)) == fingerprint_ &&
        (opening.last == opening.description || connection_.cell(opening.last) == generated_);
    if (is_same) return {};
    shared_->sqlstate.clear();
    return outdated();
  }

  // Only running ON CONFLICT shows a DEFERRABLE key, which may also be behind a view.
  MaybeFailure explain(const Failure& failure, const SqlCall& call) {
    session_.failed_map = this;
    if (shared_->sqlstate == "55000" && failure.cause == Failure::kFailed && !call.sql->is_own &&
        !std::exchange(refuses_upserts_, true))
      return outdated();
    return blame(failure, call);
  }

  // Q4. NULLs keep the values out of it. If a domain refuses them, only the values are left.
  MaybeFailure blame(const Failure& failure, const SqlCall& call) {
    if (failure.cause != Failure::kFailed) return failure;
    MaybeFailure general = plan({call.sql, Parameters(call.parameters.size())});
    if (general && general->cause == Failure::kRefused) general = plan(call);
    if (!general || general->cause == Failure::kRefused) return failure;
    return general->cause == Failure::kFailed ? misconfigured(general->text) : general;
  }

  // Planning finds a missing unique key or grant, and runs nothing. CALL has no plan.
  MaybeFailure plan(const SqlCall& call) {
    begin_read();
    const size_t parsed = connection_.send_description(call.sql->text);
    connection_.send_once("EXPLAIN (COSTS OFF) " + call.sql->text, call);
    connection_.send_commit();
    const MaybeFailure failure = finish();
    const bool has_no_plan = failure && !failure->ends_session() && shared_->sqlstate == "42601" &&
                             shared_->failed_reply > parsed;
    return has_no_plan ? MaybeFailure() : failure;
  }

  MaybeFailure check_signature(const Sql& sql) {
    if (!sql.is_own) return {};
    begin_read();
    const size_t parsed = connection_.send_description(sql.text);
    connection_.send_commit();
    if (auto failure = finish())
      return failure->cause == Failure::kTryAgain ? *failure : as_store_wide(*failure);
    if (auto failure = check_parameters(sql, PQnparams(connection_.reply(parsed)))) return failure;
    // A statement may also take the array as text, and take it apart.
    if (!sql.takes_keys || sql.text.find('[') != Bytes::npos ||
        to_lower(sql.text).find("array") != Bytes::npos) {
      return {};
    }
    std::vector<size_t> categories(sql.parameters.size());
    begin_read();
    for (size_t i = 0; i < categories.size(); i++) {
      categories[i] = connection_.send_once("SELECT typcategory FROM pg_type WHERE oid = $1",
                                            {to_text(PQparamtype(connection_.reply(parsed), i))});
    }
    connection_.send_commit();
    if (auto failure = finish()) return failure;
    const auto is_array = [&](size_t reply) { return connection_.cell(reply) == "A"; };
    if (std::ranges::all_of(categories, is_array)) return {};
    return misconfigured(categories.size() == 1
                             ? "$1 is an array of keys, so write '= ANY($1)' in place of '= $1'"
                             : "each parameter is an array, so write '(a, b) IN (SELECT * FROM "
                               "unnest($1::text[], $2::bigint[]))' with your columns and types");
  }

  void add_traits(size_t reply, Column& column) const {
    const auto has = [&](int trait) { return connection_.cell(reply, 0, trait) == "t"; };
    column.type_sql = connection_.cell(reply).value_or("text");
    column.is_loose = has(1);
    if (column.is_loose) column.type = Column::kText;
    if (has(2)) column.type = Column::kOther;
    column.is_generated = has(3);
    column.sized_type_sql = connection_.text(reply, 0, 4);
  }

  void add_value_type(size_t reply, size_t money, Column& column) const {
    ColumnType& type = column.value_type;
    type.is_array = connection_.cell(reply, 0, 5) == "array_out" && connection_.cell(reply, 0, 6);
    type.kind = kind_of_postgres_output(connection_.text(reply, 0, type.is_array ? 6 : 5));
    Bytes size = column.sized_type_sql;
    size = size.ends_with(')') ? size.substr(size.rfind('(') + 1) : ")";
    if (type.kind == ColumnType::kVector || type.kind == ColumnType::kHalfVector)
      type.size = parse_uint(size.substr(0, size.size() - 1)).value_or(0);
    if (type.kind == ColumnType::kMoney)
      type.size = parse_uint(connection_.text(money)).value_or(2);
  }

  bool has_counted_row(size_t reply) const {
    return Bytes(PQcmdTuples(connection_.reply(reply))) != "0";
  }

  void take_result(size_t reply, SqlCall& call) const {
    const PGresult* result = connection_.reply(reply);
    call.has_run = true;
    call.has_changed = has_counted_row(reply);
    for (int row = 0; row < PQntuples(result); row++) {
      Cells& cells = call.rows.emplace_back(PQnfields(result));
      for (size_t i = 0; i < cells.size(); i++) cells[i] = connection_.cell(reply, row, i);
    }
  }

  const std::string all_columns_sql_;
  const std::shared_ptr<SharedPostgres> shared_;
  PostgresConnection& connection_;
  PostgresFence fence_;
  bool holds_name_ = false;
  bool may_have_locks_ = false;  // take_name() has run, and nothing has released them
  bool refuses_upserts_ = false;
  size_t calls_of_plans_ = 0;
  std::optional<size_t> last_counted_;  // the last reply to change_one_row_each(), until commit()

  // What describe() has seen.
  std::string fingerprint_;
  std::string tables_;  // an array of the tables from which the columns come
  std::optional<std::string> generated_;
  bool may_await_standbys_ = false;
  bool counts_no_rows_ = false;  // the user's `save` has changed rows without counting them
};

}  // namespace

std::unique_ptr<Driver> make_postgres_driver(const Settings& settings) {
  return make_sql_driver(
      settings, std::make_unique<Postgres>(settings, std::make_shared<SharedPostgres>(settings)));
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
