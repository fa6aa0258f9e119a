// The driver of all SQL databases: rows to and from statements, and the rules for connecting,
// fencing and changes of the schema.
#include <algorithm>
#include <map>

#include "store_program/mirror/mirror_queries.h"
#include "store_program/sql/catalog.h"
#include "store_program/sql/database.h"
#include "store_program/sql/dialect.h"
#include "store_program/sql/row_checks.h"
#include "store_program/sql/session_pool.h"
#include "store_program/sql/sql_transaction.h"
#include "store_program/sql/table_reads.h"
#include "store_program/sql/value_types.h"
#include "store_program/sql/writers_table.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kSchemaChangesMax = 20;  // during one request
constexpr int kTableWaitMs = 100;         // a longer wait would stall the writes of other maps

class SqlDriver;

// The maps of one client.
struct SessionMaps {
  std::vector<SqlDriver*> all;
  bool wants_name = false;  // one of them has asked for a name
};

class SqlDriver final : public Driver {
 public:
  SqlDriver(const Settings& settings, std::unique_ptr<Database> database,
            std::shared_ptr<SessionMaps> maps)
      : settings_(settings), database_(std::move(database)), maps_(std::move(maps)) {
    maps_->all.push_back(this);
  }
  ~SqlDriver() override { std::erase(maps_->all, this); }

  std::unique_ptr<Driver> share_session(const Settings& settings) override {
    return std::make_unique<SqlDriver>(settings, database_->share_session(settings), maps_);
  }

  void leave() override {
    end_hold();
    std::erase(maps_->all, this);
  }

  MaybeFailure ping() override {
    return in_session(Access::kRead, [&] {
      MaybeFailure failure = load_nothing();
      if (!failure && settings_.is_check) failure = check_rows(settings_, table_, *database_);
      return failure;
    });
  }

  MaybeFailure load(Rows& rows) override {
    return in_session(Access::kRead, [&] { return reads().load(rows); });
  }

  MaybeFailure write(Transaction& transaction) override {
    if (std::ranges::count(transaction.writes, Write::kDelete, &Write::action) == 0)
      transaction.kept_keys.clear();
    transaction.is_unstored = true;
    Members members;
    std::map<Driver*, SqlMap> tables;
    for (SqlDriver* map : maps_->all) {
      const bool writes =
          map == this || std::ranges::count(transaction.writes, map, &Write::map) > 0;
      if (!writes && !transaction.kept_keys.contains(map)) continue;
      if (map != this) members.push_back({map, writes});
      tables.emplace(map, SqlMap{map->settings_, map->table_, *map->database_});
    }
    MaybeFailure failure = in_session(
        Access::kWrite, [&] { return run_transaction(tables, transaction); }, members);
    transaction.failed_map = &failed_map();
    return failure;
  }

  MaybeFailure fields(std::vector<std::string>& names) override {
    if (auto failure = ping()) return failure;
    for (const Column& column : table_.values) names.push_back(column.name);
    return {};
  }

  MaybeFailure types(bool is_cached, TypedColumns& columns) override {
    if (auto failure = is_cached && !adopted_.empty() ? MaybeFailure() : ping()) return failure;
    columns = typed_columns_of(table_);
    return {};
  }

  // A catalog that cannot be read stays unknown, and the map works all the same.
  MaybeFailure catalog(TableCatalog& catalog) override {
    return in_session(Access::kRead, [&] {
      catalog = kept_catalog_.value_or(TableCatalog());
      if (kept_catalog_) return load_nothing();
      catalog.key_parts = table_.key.names_of_pieces();
      MaybeFailure failure = query_catalog(settings_, table_, *database_, catalog);
      if (!failure && settings_.kind == DriverKind::kSqlite) kept_catalog_ = catalog;
      if (!failure || failure->cause == Failure::kUnavailable ||
          failure->extent == Failure::kRequest || database_->is_outdated())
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
    if (holds(name) && held_->owner == owner) {
      MaybeFailure failure = ping();
      if (!failure || failure->extent == Failure::kRequest) return failure;
    }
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

  MaybeFailure inspect_writers(WritersFlaw& flaw) override {
    return in_session(Access::kRead,
                      [&] { return WritersTable(settings_, *database_).inspect(flaw); });
  }

  MaybeFailure adopt_writers(Adoption& adoption) override {
    if (fence_ == Fence::kNone) return refused("ADOPT must follow FENCE or CLAIM");
    return in_session(Access::kWrite,
                      [&] { return WritersTable(settings_, *database_).adopt(adoption); });
  }

  MaybeFailure scan(const std::optional<std::string>& after, size_t count, Page& page) override {
    if (settings_.table.empty()) return Driver::scan(after, count, page);
    return in_session(Access::kRead, [&] { return reads().scan(after, count, page); });
  }

  MaybeFailure read_clock(DatabaseClock& clock) override {
    return in_session(Access::kNoTable, [&] { return query_clock(settings_, *database_, clock); });
  }

  MaybeFailure find_method(MirrorMethod& method) override {
    if (settings_.table.empty()) return Driver::find_method(method);
    const auto query = [&] { return query_method(settings_, table_, *database_, method); };
    // The answer for MySQL needs no session.
    return settings_.kind == DriverKind::kMysql ? query() : in_session(Access::kRead, query);
  }

 private:
  enum class Access : uint8_t { kNoTable, kRead, kWrite };  // No lock of a table delays kNoTable.
  enum class Fence : uint8_t { kNone, kHeld, kEnded, kLost };

  // Another map of a transaction. If it has only kept keys, it needs no name.
  struct Member {
    SqlDriver* map;
    bool writes;
  };
  using Members = std::vector<Member>;

  // ---- The session

  // A name belongs to a session, so a client that has asked for one shares none.
  template <typename Work>
  MaybeFailure in_session(Access access, Work work, const Members& members = {}) {
    begin_request(access);
    SessionPool* pool = maps_->wants_name ? nullptr : SessionPool::of(settings_);
    if (auto busy = pool ? pool->lend(settings_, *database_) : MaybeFailure()) return busy;
    MaybeFailure failure = in_own_session(access, work, members);
    if (pool) pool->take_back(settings_, *database_);
    return failure;
  }

  void begin_request(Access access) {
    database_->start_clock();
    SharedSession& session = database_->session();
    session.failed_map = database_.get();
    session.table_wait_ms = !maps_->wants_name || settings_.map_name.empty() ? 0
                            : access == Access::kRead                        ? kTableWaitMs
                            : maps_->all.size() > 1 ? settings_.timeouts.lock_ms
                                                    : 0;
  }

  template <typename Work>
  MaybeFailure in_own_session(Access access, Work work, const Members& members) {
    const bool was_open = database_->is_open() && !is_on_wrong_host();
    if (!was_open) close_session();
    if (has_ended()) return report_end(std::nullopt);
    for (const auto& [map, writes] : members) {
      if (!writes || !map->has_ended()) continue;
      database_->session().failed_map = map->database_.get();
      return map->report_end(std::nullopt);
    }
    MaybeFailure failure = was_open ? MaybeFailure() : connect();
    if (!failure)
      failure = access == Access::kNoTable ? work() : with_current_columns(work, members);
    // A firewall that has forgotten an idle connection resets it at its next use. Q5 ends one too.
    if (failure && was_open && access == Access::kRead && fence_ == Fence::kNone &&
        !database_->is_open() && database_->time_left_ms() > 0) {
      failure = connect();
      if (!failure) failure = with_current_columns(work);
    }
    return failure && failure->ends_session() ? failed_map().end_after(*failure) : failure;
  }

  SqlDriver& failed_map() {
    const auto found = std::ranges::find_if(maps_->all, [&](const SqlDriver* map) {
      return map->database_.get() == database_->session().failed_map;
    });
    return found == maps_->all.end() ? *this : **found;
  }

  bool is_on_wrong_host() const {
    const Endpoint* endpoint = database_->endpoint();
    if (endpoint == nullptr) return false;
    if (!hosts_.suits(settings_, *endpoint)) return true;
    return !maps_->wants_name &&
           (hosts_.is_left_by_writer(*endpoint) || hosts_.has_been_silent(*endpoint));
  }

  bool has_ended() const { return fence_ == Fence::kEnded || fence_ == Fence::kLost; }
  bool holds(Bytes name) const { return fence_ == Fence::kHeld && held_ && held_->name == name; }
  bool has_other_holder() const {
    return std::ranges::any_of(maps_->all, [this](const SqlDriver* map) {
      return map != this && map->fence_ == Fence::kHeld;
    });
  }

  // Other maps keep the session only if the transaction is sure to be rolled back.
  Failure end_after(const Failure& failure) {
    last_failure_ = failure.text;
    const bool is_of_map =
        failure.extent == Failure::kMap ||
        (failure.extent == Failure::kUsual && failure.cause == Failure::kMisconfigured);
    for (SqlDriver* map : maps_->all) {
      if (!is_of_map && map->fence_ == Fence::kHeld) map->last_failure_ = failure.text;
    }
    is_of_map ? end_hold() : close_session();
    return report_end(failure);
  }

  // `failure` is nullopt if the hold had ended before the request.
  Failure report_end(const MaybeFailure& failure) {
    if (fence_ == Fence::kEnded && held_ && database_->time_left_ms() > 0 &&
        database_->has_successor()) {
      fence_ = Fence::kLost;
    }
    if (fence_ == Fence::kLost) return {Failure::kFenced, "another FENCE has taken the name"};
    return failure.value_or(unavailable(last_failure_ +
                                        "; the session has ended. Cobnut begins a new one by"
                                        " itself, and another client must send FENCE again"));
  }

  // Closes the session, unless it holds the name of another map.
  void end_hold() {
    if (!has_other_holder() || !database_->is_open()) return close_session();
    database_->start_clock();
    if (database_->release_name()) return close_session();
    forget_hold();
  }

  void close_session() {
    for (SqlDriver* map : maps_->all) {
      map->database_->close();
      map->forget_hold();
    }
  }

  void forget_hold() {
    is_checked_ = is_inspected_ = false;
    if (fence_ == Fence::kHeld) fence_ = Fence::kEnded;
  }

  MaybeFailure connect() {
    close_session();
    const MaybeFailure failure = database_->open();
    database_->start_clock();
    return failure ? as_store_wide(*failure) : failure;
  }

  bool can_fence() const {
    return settings_.kind != DriverKind::kSqlite || !settings_.is_read_only;
  }

  // The table is inspected first, so that a client with wrong settings ends no other session.
  MaybeFailure take_name(const FenceRequest& request, Claim& claim) {
    maps_->wants_name = true;
    end_hold();
    if (held_ && held_->name != request.name) {
      held_.reset();
      fence_ = Fence::kEnded;
    }
    begin_request(Access::kRead);
    MaybeFailure failure = database_->is_open() && !is_on_wrong_host() ? MaybeFailure() : connect();
    if (!failure) failure = with_current_columns([] { return MaybeFailure(); });
    if (!failure) failure = take_from_other_map(request);
    if (!failure) failure = database_->take_name(request, claim);
    if (!failure) {
      if (const Endpoint* endpoint = database_->endpoint()) hosts_.note_writer(*endpoint);
      held_ = request;
      fence_ = Fence::kHeld;
      last_failure_ = "the connection to the database has broken";
      return {};
    }
    end_hold();
    last_failure_ = failure->text;
    if (fence_ != Fence::kLost) fence_ = Fence::kEnded;
    if (failure->cause == Failure::kFenced) fence_ = Fence::kLost;
    return as_store_wide(*failure);
  }

  // A database lets one session take a lock twice.
  MaybeFailure take_from_other_map(const FenceRequest& request) {
    for (SqlDriver* map : maps_->all) {
      if (!map->holds(request.name)) continue;
      if (request.joins) return nobody_to_join();
      if (!request.is_forced && map->held_->owner != request.owner) return held_by_another();
      map->fence_ = Fence::kLost;
      if (auto failure = map->database_->release_name()) return failure;
    }
    return {};
  }

  // ---- The columns

  template <typename Work>
  MaybeFailure with_current_columns(Work work, const Members& members) {
    const auto is_outdated = [](const Member& each) { return each.map->database_->is_outdated(); };
    for (size_t changes = 0;; changes++) {
      for (const auto& [map, writes] : members) {
        MaybeFailure failure = map->with_current_columns([] { return MaybeFailure(); });
        if (!failure) continue;
        database_->session().failed_map = map->database_.get();
        return failure;
      }
      MaybeFailure failure = with_current_columns(work);
      if (!failure || failure->ends_session() || std::ranges::none_of(members, is_outdated) ||
          changes == kSchemaChangesMax + members.size() || database_->time_left_ms() <= 0)
        return failure;
    }
  }

  template <typename Work>
  MaybeFailure with_current_columns(Work work) {
    MaybeFailure failure;
    for (size_t changes = 0; changes <= kSchemaChangesMax; changes++) {
      failure.reset();
      if (database_->is_outdated() || !is_inspected_) {
        std::vector<Column> columns;
        if (auto undescribed = describe(columns)) return undescribed;
        failure = inspect(columns);
        is_inspected_ = !failure;
      }
      if (!failure) failure = work();
      if (!failure || !database_->is_outdated() || !database_->is_open()) break;
      if (database_->time_left_ms() <= 0) break;
    }
    return failure;
  }

  MaybeFailure describe(std::vector<Column>& columns) {
    kept_catalog_.reset();
    database_->session().failed_map = database_.get();
    MaybeFailure failure = database_->describe(columns);
    if (!failure) return {};
    if (!maps_->wants_name) close_session();  // so that a read tries a new one
    return as_store_wide(*failure);
  }

  MaybeFailure inspect(std::vector<Column>& columns) {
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
    if (auto failure = adapt_to_view(settings_, *database_, table_)) return failure;
    for (const SqlTable::Statement each :
         {SqlTable::kLoad, SqlTable::kSave, SqlTable::kUpdate, SqlTable::kDelete}) {
      const Sql& sql = table_.statements[each];
      if (sql.text.empty() || (is_checked_ && !sql.is_own)) continue;
      if (auto failure = database_->check(sql)) {
        failure->text = sql.purpose + (": " + failure->text);
        return failure;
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
    if (is_unique_by(table_.key, indexes)) return {};
    return misconfigured("save: no unique key: a map that writes needs one on the " +
                         table_.key.name() + ", and a view needs a save of your own");
  }

  // ---- Loads

  TableReads reads() { return {settings_, table_, *database_}; }
  MaybeFailure load_nothing() { return reads().load_nothing(); }

  const Settings& settings_;
  const std::unique_ptr<Database> database_;
  const std::shared_ptr<SessionMaps> maps_;
  Hosts& hosts_ = Hosts::of(settings_);
  SqlTable table_;
  std::vector<Column> adopted_;  // the last columns with which all statements were right
  bool is_checked_ = false;
  bool is_inspected_ = false;  // `table_` has the columns that the database has last described
  // The cached catalog. It is kept only for SQLite, where Q2 notices any change of a table.
  std::optional<TableCatalog> kept_catalog_;

  Fence fence_ = Fence::kNone;
  std::optional<FenceRequest> held_;  // the name that this client holds, or has held
  std::string last_failure_;          // that has ended a session, or has kept one from beginning
};

}  // namespace

std::unique_ptr<Driver> make_sql_driver(const Settings& settings,
                                        std::unique_ptr<Database> database) {
  return std::make_unique<SqlDriver>(settings, std::move(database),
                                     std::make_shared<SessionMaps>());
}

}  // namespace cobnut::store_program
