// The driver of all SQL databases: rows to and from statements, and the rules for connecting,
// fencing and changes of the schema.
#include <algorithm>
#include <map>

#include "base/numbers.h"
#include "store_drivers/serving.h"
#include "store_drivers/sql/catalog_queries.h"
#include "store_drivers/sql/database.h"
#include "store_drivers/sql/dialect.h"
#include "store_drivers/sql/session_pool.h"
#include "store_drivers/sql/write_batch.h"

namespace cobnut::store_drivers {
namespace {

constexpr int kSchemaChangesMax = 20;  // during one request

// As Unix milliseconds, all of these would be times before 1974.
constexpr int64_t kSecondsMin = 1'000'000'000, kSecondsMax = 100'000'000'000;
constexpr int64_t kJulianDaysMin = 2'440'000, kJulianDaysMax = 5'400'000;

// By DriverKind. A table gives at least one row, and the first column of each index over all rows.
constexpr const char* kLeadingColumnsSql[] = {
    "SELECT attname FROM pg_class c"
    " LEFT JOIN pg_index ON indrelid = c.oid AND indisvalid AND indpred IS NULL"
    " LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum = indkey[0]"
    " WHERE c.oid = $1::regclass AND relkind IN ('r', 'p', 'm')",

    "SELECT NULL FROM sqlite_master WHERE type = 'table' AND name = $1 COLLATE NOCASE"
    " UNION ALL SELECT name FROM pragma_table_xinfo($1) WHERE pk = 1"
    " UNION ALL SELECT k.name FROM pragma_index_list($1) i, pragma_index_info(i.name) k"
    " WHERE k.seqno = 0 AND NOT i.partial",

    "SELECT column_name FROM information_schema.statistics"
    " WHERE table_name = $1 AND table_schema = coalesce($2, database()) AND seq_in_index = 1"
    " UNION ALL SELECT NULL FROM information_schema.tables"
    " WHERE table_name = $1 AND table_schema = coalesce($2, database()) AND table_type <> 'VIEW'"};

// Warns if no index serves the loads of the map.
// It is silent about a view, and if its query fails. REQUIRES: the setting `table`.
void warn_of_unindexed_key(const Settings& settings, const KeyColumns& key, Database& database) {
  const std::vector<std::string>& names = settings.table;
  const std::string name =
      settings.kind == DriverKind::kPostgres ? table_name(settings) : names.back();
  Parameters parameters = {&name};
  if (settings.kind == DriverKind::kMysql)
    parameters.push_back(names.size() > 1 ? &names.front() : nullptr);
  const Sql sql{"check", kLeadingColumnsSql[static_cast<size_t>(settings.kind)],
                std::vector(parameters.size(), Column::kText)};
  SqlCall call{&sql, parameters};
  const auto serves = [&](const Cells& row) { return key.has(row[0].value_or("")); };
  if (database.read(call) || call.rows.empty() || std::ranges::any_of(call.rows, serves)) return;
  warn_operator("no index of the table begins with the key " + key.name() +
                ", so each load may read the whole table");
}

bool may_lie_in_row(const Failure& failure) {
  return failure.cause == Failure::kRefused || failure.cause == Failure::kFailed;
}

class SqlDriver final : public Driver {
 public:
  SqlDriver(const Settings& settings, std::unique_ptr<Database> database)
      : settings_(settings), database_(std::move(database)) {}

  MaybeFailure ping() override {
    return in_session(Access::kRead, [&] {
      MaybeFailure failure = load_nothing();
      if (!failure && settings_.is_check) failure = check_rows();
      return failure;
    });
  }

  MaybeFailure load(Rows& rows) override {
    return in_session(Access::kRead, [&] {
      std::vector<const std::string*> keys;
      for (auto& [key, row] : rows) {
        row.reset();
        if (table_.key.fits(key)) keys.push_back(&key);
      }
      return load_part(keys, rows);
    });
  }

  MaybeFailure write(std::span<Write> writes) override {
    const auto run = [&] { return WriteBatch(settings_, table_, *database_).run(writes); };
    return in_session(Access::kWrite, [&] {
      // The second run finds a row that another session has inserted, and updates it.
      MaybeFailure failure = run();
      return failure && failure->cause == Failure::kRefused && database_->has_met_duplicate()
                 ? run()
                 : failure;
    });
  }

  MaybeFailure fields(std::vector<std::string>& names) override {
    if (auto failure = ping()) return failure;
    for (const Column& column : table_.values) names.push_back(column.name);
    return {};
  }

  // A catalog that cannot be read stays unknown, and the map works all the same.
  MaybeFailure catalog(TableCatalog& catalog) override {
    return in_session(Access::kRead, [&] {
      catalog = kept_catalog_.value_or(TableCatalog());
      if (kept_catalog_) return load_nothing();
      catalog.key_parts = table_.key.names_of_pieces();
      MaybeFailure failure = query_catalog(settings_, *database_, catalog);
      if (!failure && settings_.kind == DriverKind::kSqlite) kept_catalog_ = catalog;
      if (!failure || failure->cause == Failure::kUnavailable || database_->is_outdated())
        return failure;
      database_->start_clock();
      return load_nothing();
    });
  }

  MaybeFailure fence(Bytes name, Bytes owner) override {
    if (!can_fence()) return Driver::fence(name, owner);
    Claim unused = Claim::kFree;
    return take_name({std::string(name), std::string(owner), true}, unused);
  }

  MaybeFailure claim(Bytes name, Bytes owner, Claim& claim) override {
    if (!can_fence()) return Driver::claim(name, owner, claim);
    claim = Claim::kKept;
    if (fence_ == Fence::kHeld && held_ && held_->name == name && held_->owner == owner && !ping())
      return {};
    return take_name({std::string(name), std::string(owner), false}, claim);
  }

  MaybeFailure join(Bytes name, Bytes owner) override {
    if (settings_.kind == DriverKind::kSqlite) return Driver::join(name, owner);
    Claim unused = Claim::kFree;
    MaybeFailure failure =
        take_name({.name = std::string(name), .owner = std::string(owner), .joins = true}, unused);
    held_.reset();  // the first session would look like a successor
    return failure;
  }

  MaybeFailure scan(const std::optional<std::string>& after, size_t count, Page& page) override {
    if (settings_.table.empty()) return Driver::scan(after, count, page);
    const std::string limit = to_text(count);
    SqlCall call{};
    const auto read = [&](SqlTable::Statement first, SqlTable::Statement next) -> MaybeFailure {
      const auto position = after ? table_.key.parse_position(*after) : std::vector<std::string>();
      if (!position) return refused("invalid cursor");
      call = {&table_.statements[after ? next : first], {&limit}};
      for (const std::string& part : *position) call.parameters.push_back(&part);
      return database_->read(call);
    };
    MaybeFailure failure = in_session(Access::kRead, [&] {
      // One row that cannot be read must not hide the other keys of its page.
      MaybeFailure first = read(SqlTable::kFirstPage, SqlTable::kNextPage);
      return first && may_lie_in_row(*first) ? read(SqlTable::kFirstKeys, SqlTable::kNextKeys)
                                             : first;
    });
    if (failure) return failure;
    if (call.rows.size() == count) page.last = table_.key.position_of(call.rows.back());
    table_.key.join(call.rows);
    for (const Cells& cells : call.rows) {
      if (cells[0] && table_.key.fits(*cells[0]) && !has_passed(expiry_of(cells[1]))) {
        page.keys.push_back(*cells[0]);
      }
    }
    return {};
  }

 private:
  enum class Access : uint8_t { kRead, kWrite };
  enum class Fence : uint8_t { kNone, kHeld, kEnded, kLost };

  // ---- The session

  // A name belongs to a session, so a client that has asked for one shares none.
  template <typename Work>
  MaybeFailure in_session(Access access, Work work) {
    database_->start_clock();
    SessionPool* pool = fence_ == Fence::kNone ? SessionPool::of(settings_) : nullptr;
    if (auto busy = pool ? pool->lend(settings_, *database_) : MaybeFailure()) return busy;
    MaybeFailure failure = in_own_session(access, work);
    if (pool) pool->take_back(settings_, *database_);
    return failure;
  }

  template <typename Work>
  MaybeFailure in_own_session(Access access, Work work) {
    const bool was_open = database_->is_open() && !is_on_wrong_host();
    if (!was_open && fence_ != Fence::kNone) return end_session(std::nullopt);
    MaybeFailure failure = was_open ? MaybeFailure() : connect();
    if (!failure) failure = with_current_columns(work);
    // A firewall that has forgotten an idle connection resets it at its next use. Q5 ends one too.
    if (failure && was_open && access == Access::kRead && fence_ == Fence::kNone &&
        !database_->is_open() && database_->time_left_ms() > 0) {
      failure = connect();
      if (!failure) failure = with_current_columns(work);
    }
    return failure && failure->ends_session() ? end_session(failure) : failure;
  }

  bool is_on_wrong_host() const {
    const Endpoint* endpoint = database_->endpoint();
    return endpoint && (!hosts_.suits(settings_, *endpoint) ||
                        (fence_ == Fence::kNone && hosts_.is_left_by_writer(*endpoint)));
  }

  // `failure` is nullopt if the session had ended before the request.
  Failure end_session(const MaybeFailure& failure) {
    database_->close();
    if (failure) last_failure_ = failure->text;
    if (fence_ == Fence::kHeld) fence_ = Fence::kEnded;
    if (fence_ == Fence::kEnded && held_ && database_->time_left_ms() > 0 &&
        database_->has_successor()) {
      fence_ = Fence::kLost;
    }
    if (fence_ == Fence::kLost) return {Failure::kFenced, "another FENCE has taken the name"};
    return failure.value_or(unavailable(last_failure_ +
                                        "; the session has ended. Cobnut begins a new one by"
                                        " itself, and another client must send FENCE again"));
  }

  MaybeFailure connect() {
    database_->close();
    is_checked_ = false;
    const MaybeFailure failure = database_->open();
    database_->start_clock();
    return failure ? as_store_wide(*failure) : failure;
  }

  bool can_fence() const {
    return settings_.kind != DriverKind::kSqlite || !settings_.is_read_only;
  }

  // The table is inspected first, so that a client with wrong settings ends no other session.
  MaybeFailure take_name(const FenceRequest& request, Claim& claim) {
    if (held_ && held_->name != request.name) {
      held_.reset();
      fence_ = Fence::kEnded;
    }
    MaybeFailure failure = connect();
    if (!failure) failure = with_current_columns([] { return MaybeFailure(); });
    if (!failure) failure = database_->take_name(request, claim);
    if (!failure) {
      if (const Endpoint* endpoint = database_->endpoint()) hosts_.note_writer(*endpoint);
      held_ = request;
      fence_ = Fence::kHeld;
      last_failure_ = "the connection to the database has broken";
      return {};
    }
    database_->close();
    last_failure_ = failure->text;
    if (fence_ != Fence::kLost) fence_ = Fence::kEnded;
    if (failure->cause == Failure::kFenced) fence_ = Fence::kLost;
    return as_store_wide(*failure);
  }

  // ---- The columns

  template <typename Work>
  MaybeFailure with_current_columns(Work work) {
    MaybeFailure failure;
    for (int changes = 0; changes <= kSchemaChangesMax; changes++) {
      failure = database_->is_outdated() ? inspect() : MaybeFailure();
      if (!failure) failure = work();
      if (!failure || !database_->is_outdated() || !database_->is_open()) break;
      if (database_->time_left_ms() <= 0) break;
    }
    return failure;
  }

  MaybeFailure inspect() {
    kept_catalog_.reset();
    std::vector<Column> columns;
    if (auto failure = database_->describe(columns)) {
      database_->close();
      return as_store_wide(*failure);
    }
    MaybeFailure failure = adopt(columns);
    // SQL of the user's own lists its columns. It goes on without those that were added since.
    const auto is_new = [&](const Column& column) {
      return std::ranges::count(adopted_, column.name, &Column::name) == 0;
    };
    if (failure && failure->cause == Failure::kMisconfigured && !adopted_.empty() &&
        std::erase_if(columns, is_new) > 0 && (!adopt(columns) || database_->is_outdated())) {
      return database_->is_outdated() ? failure : MaybeFailure();
    }
    return failure && !database_->is_outdated() ? as_store_wide(*failure) : failure;
  }

  // Our own statements are checked once in a session. So frequent changes cannot outrun the checks.
  MaybeFailure adopt(const std::vector<Column>& columns) {
    Result<SqlTable> table = lay_out_table(settings_, columns);
    if (!table) return misconfigured(table.error());
    table_ = std::move(*table);
    for (const SqlTable::Statement each :
         {SqlTable::kLoad, SqlTable::kSave, SqlTable::kUpdate, SqlTable::kDelete}) {
      const Sql& sql = table_.statements[each];
      if (sql.text.empty() || (is_checked_ && !sql.is_own)) continue;
      if (auto failure = database_->check(sql)) {
        return Failure{failure->cause, sql.purpose + (": " + failure->text)};
      }
    }
    if (auto failure = is_checked_ ? MaybeFailure() : check_unique_key()) return failure;
    is_checked_ = true;
    adopted_ = columns;
    return {};
  }

  // With an upsert, the database makes this check.
  MaybeFailure check_unique_key() {
    if (SqlDialect::of(settings_).traits.has_upsert || settings_.is_read_only ||
        !settings_.save_sql.empty())
      return {};
    std::vector<Cells> indexes;
    if (auto failure = database_->list_unique_indexes(indexes)) return failure;
    if (is_key_unique_by(indexes)) return {};
    return misconfigured("save: no unique key: a map that writes needs one on the " +
                         table_.key.name() + ", and a view needs a save of your own");
  }

  bool is_key_unique_by(std::span<const Cells> indexes) const {
    std::map<std::optional<std::string>, bool> has_other_column;
    for (const Cells& row : indexes)
      has_other_column[row[0]] |= !table_.key.has(row[1].value_or(""));
    return std::ranges::any_of(has_other_column, [](const auto& index) { return !index.second; });
  }

  // With these mistakes a store runs, but gives wrong answers. A query that fails proves nothing.
  MaybeFailure check_rows() {
    const KeyColumns& key = table_.key;
    if (!key.fits_keys_after(settings_.key_prefix)) {
      return misconfigured("the key " + key.name() + " takes " + key.fitting_keys() +
                           ", but all keys begin with " + in_quotes(settings_.key_prefix) +
                           "; set strip-prefix");
    }
    if (!settings_.load_sql.empty()) return {};
    const auto rows_of = [&](const Sql& sql) {
      SqlCall call{&sql};
      return database_->read(call) ? std::vector<Cells>() : std::move(call.rows);
    };
    for (const Cells& row : rows_of(some_expiries_sql(settings_, table_))) {
      const int64_t time = expiry_of(row[0]).value_or(0);
      const bool is_seconds = time >= kSecondsMin && time < kSecondsMax;
      if (!is_seconds && (time < kJulianDaysMin || time >= kJulianDaysMax)) continue;
      return misconfigured("the expiry column " + in_quotes(settings_.columns.expiry) + " has " +
                           to_text(time) + ", which looks like " +
                           (is_seconds ? "Unix seconds" : "Julian days") +
                           " and not like Unix milliseconds; convert it in load and save of your"
                           " own, or leave it out of columns");
    }
    std::vector<Cells> indexes;
    if (database_->list_unique_indexes(indexes) || is_key_unique_by(indexes)) return {};
    warn_of_unindexed_key(settings_, key, *database_);
    std::vector<Cells> repeated = rows_of(repeated_key_sql(settings_, table_));
    key.join(repeated);
    if (repeated.empty()) return {};
    return misconfigured("the key " + key.name() + " is not unique: several rows have " +
                         (repeated[0][0] ? in_quotes(*repeated[0][0]) : "the same values"));
  }

  // ---- Loads

  MaybeFailure load_nothing() {
    SqlCall call{&table_.statements[SqlTable::kLoad], Parameters(table_.key.size())};
    const MaybeFailure failure = database_->read(call);
    return failure && !database_->is_outdated() ? as_store_wide(*failure) : failure;
  }

  // Halves a query that fails, until it has the keys of the bad rows.
  MaybeFailure load_part(std::span<const std::string* const> keys, Rows& rows) {
    SqlCall call{&table_.statements[SqlTable::kLoad]};
    ParameterTexts parts;
    for (const std::string* key : keys) table_.key.bind(*key, call.parameters, parts);
    MaybeFailure failure = database_->read(call);
    if (!failure) {
      table_.key.join(call.rows);
      for (Cells& cells : call.rows) add_row(cells, rows);
    } else if (may_lie_in_row(*failure) && keys.size() > 1) {
      failure = load_part(keys.first(keys.size() / 2), rows);
      if (!failure) failure = load_part(keys.subspan(keys.size() / 2), rows);
    } else if (may_lie_in_row(*failure) && keys.size() == 1 && rows.size() > 1) {
      rows[*keys[0]] = Row{.failure = std::exchange(failure, std::nullopt)};
    }
    return failure;
  }

  void add_row(Cells& cells, Rows& rows) const {
    const auto asked = cells[0] ? rows.find(*cells[0]) : rows.end();
    Row row{.expires_ms = expiry_of(cells[1])};
    if (asked == rows.end() || has_passed(row.expires_ms)) return;
    if (settings_.has_hashes()) {
      if (table_.values.empty() && table_.key.fits(asked->first))
        row.fields = table_.key.fields_of(asked->first);
      for (size_t i = 0; i < table_.values.size(); i++) {
        if (cells[2 + i]) row.fields[table_.values[i].name] = std::move(*cells[2 + i]);
      }
    } else if (cells[2]) {
      row.value = std::move(*cells[2]);
    } else {
      return;
    }
    asked->second = std::move(row);
  }

  const Settings& settings_;
  const std::unique_ptr<Database> database_;
  Hosts& hosts_ = Hosts::of(settings_);
  SqlTable table_;
  std::vector<Column> adopted_;  // the last columns with which all statements were right
  bool is_checked_ = false;
  // The cached catalog. It is kept only for SQLite, where Q2 notices any change of a table.
  std::optional<TableCatalog> kept_catalog_;

  Fence fence_ = Fence::kNone;
  std::optional<FenceRequest> held_;  // the name that this client holds, or has held
  std::string last_failure_;          // that has ended a session, or has kept one from beginning
};

}  // namespace

std::unique_ptr<Driver> make_sql_driver(const Settings& settings,
                                        std::unique_ptr<Database> database) {
  return std::make_unique<SqlDriver>(settings, std::move(database));
}

}  // namespace cobnut::store_drivers
