#ifdef COBNUT_HAS_POSTGRES

#include "store_program/follow/followed_tables.h"

#include "base/format.h"
#include "store_program/follow/catalog_sql.h"
#include "store_program/follow/foreign_keys.h"
#include "store_program/follow/prerequisites.h"
#include "store_program/sql/table.h"

namespace cobnut::store_program {
namespace {

constexpr int kCatalogLockWaitMs = 5;  // the other maps of the stream wait too (P7)

// name, columns -> its kind and OID, if the relation exists and has the columns.
std::string relation_kind_sql() {
  return "SELECT relkind, oid FROM pg_class c WHERE c.oid = " + relation_sql("$1") +
         " AND $2::text[] <@ ARRAY(SELECT attname::text FROM pg_attribute"
         " WHERE attrelid = c.oid AND attnum > 0)";
}

constexpr char kPrimaryKeySql[] =
    "SELECT attname FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid"
    " WHERE attnum = ANY(conkey) AND contype = 'p' AND conrelid = ";

// A domain has the output function of its base type.
constexpr char kKeyColumnSql[] =
    "SELECT proname, attgenerated <> '', format_type(atttypid, -1)"
    " FROM pg_attribute JOIN pg_type t ON t.oid = atttypid"
    " JOIN pg_proc p ON p.oid = typoutput WHERE attrelid = to_regclass($1) AND attname = $2";

// The OIDs of PostgreSQL's own relations are below 16384.
constexpr char kLockedRelationsSql[] =
    "SELECT c.oid, c.oid::regclass, relkind FROM pg_locks JOIN pg_class c ON c.oid = relation"
    " WHERE pid = pg_backend_pid() AND c.oid >= 16384 AND relkind IN ('r', 'p', 'f', 'm', 'v')";

// Counts the tables that have no page in their first file. That takes no grant.
constexpr char kUnusedTablesSql[] =
    "SELECT count(*) FILTER (WHERE relfilenode IN (0, oid) AND pg_relation_size(oid) = 0)"
    " FROM pg_class WHERE oid = ANY($1::oid[])";

constexpr char kTreeMembersSql[] =
    "SELECT id, true, (SELECT relkind = 'r' FROM pg_class WHERE oid = id) FROM tree"
    " UNION SELECT id, false, false FROM ancestors";

std::optional<PublishedColumn::Spelling> spelling_of(Bytes output_function) {
  if (output_function == "bpcharout") return PublishedColumn::kPadded;
  if (output_function == "byteaout") return PublishedColumn::kHex;
  if (output_function == "numeric_out") return PublishedColumn::kDecimal;
  if (output_function == "timestamptz_out") return PublishedColumn::kZonedTime;
  if (output_function == "time_out" || output_function == "timestamp_out")
    return PublishedColumn::kTime;
  for (const Bytes same : {"int2out", "int4out", "int8out", "uuid_out", "textout", "varcharout",
                           "citextout", "date_out", "enum_out"}) {
    if (output_function == same) return PublishedColumn::kSame;
  }
  return std::nullopt;
}

}  // namespace

// The fingerprint is taken before the properties that it guards are read.
MaybeFailure FollowedTables::inspect(int64_t deadline_ms, std::vector<std::string>& missing_sql) {
  call_deadline_ms_ = deadline_ms;
  Result<std::vector<TableListItem>> items = parse_table_list(settings_.follow_tables);
  if (!items) return misconfigured(items.error());
  begin();
  if (auto failure = check_server(connection_, deadline_ms, missing_sql)) return failure;
  if (auto failure = add_table_of_map()) return failure;
  for (const TableListItem& item : *items) {
    if (auto failure = item.target ? add_path(item) : add_listed_table(item)) return failure;
  }
  if (wrong_path_) return find_read_tables() ? wrong_path_ : with_advice(*wrong_path_);
  // The next steps fail while grants are missing, but one script should have all statements.
  MaybeFailure obstacle;
  if (settings_.is_check) obstacle = check_needs(missing_sql);
  if (auto failure = find_read_tables()) return obstacle ? obstacle : failure;
  if (auto failure = take_fingerprint()) return failure;
  if (auto failure = add_all_relations()) return failure;
  std::string names;
  for (const auto& [oid, name] : unfollowed_) names += (names.empty() ? "" : ", ") + name;
  if (!names.empty())
    return with_advice(misconfigured("loads read tables that follow-tables must name: " + names));
  if (list_.tables.empty()) return misconfigured("follow needs follow-tables, or a table");
  if (!settings_.is_check) obstacle = check_needs(missing_sql);
  if (obstacle) return obstacle;
  if (auto failure = plan_paths(missing_sql.empty())) return failure;
  if (auto failure = settings_.is_check ? warn() : find_read_columns()) return failure;
  connection_.send_commit();
  return finish();
}

std::set<uint32_t> FollowedTables::named_oids() const {
  std::set<uint32_t> oids = {oid_of_map_};
  for (const TableAndKey& each : list_.tables) oids.insert(each.oid);
  return oids;
}

MaybeFailure FollowedTables::check_needs(std::vector<std::string>& missing_sql) {
  if (auto failure = check_tables(connection_, call_deadline_ms_, list_.tables, missing_sql))
    return failure;
  return check_lookup_tables(connection_, call_deadline_ms_, list_, settings_.is_check,
                             missing_sql);
}

MaybeFailure FollowedTables::with_advice(Failure mistake) {
  std::set<uint32_t> others = wrong_path_oids_;
  for (const auto& [oid, name] : unfollowed_) others.insert(oid);
  ForeignKeys foreign_keys;
  if (!foreign_keys.read(connection_, call_deadline_ms_, list_, others))
    mistake.text += foreign_keys.advice();
  return mistake;
}

MaybeFailure FollowedTables::warn() {
  ForeignKeys foreign_keys;
  if (auto failure = foreign_keys.read(connection_, call_deadline_ms_, list_, {})) return failure;
  foreign_keys.warn();
  return warn_of_tables(connection_, call_deadline_ms_, list_.tables);
}

void FollowedTables::begin() {
  connection_.send_begin("BEGIN ISOLATION LEVEL READ COMMITTED");
  connection_.send_once(
      "SELECT set_config('statement_timeout', $1, true), set_config('lock_timeout', $2, true),"
      " set_config('jit', 'off', true)",
      {to_text(settings_.timeout_ms), to_text(settings_.is_check ? 0 : kCatalogLockWaitMs)});
}

// The user's SQL and a view may make their keys from any column, so only follow-tables can tell.
MaybeFailure FollowedTables::add_table_of_map() {
  const bool is_own = !settings_.load_sql.empty();
  key_columns_ = settings_.columns.key;
  if (settings_.table.empty() || (is_own && !key_columns_.empty())) return {};
  const std::string name = qualified_name(settings_.table);
  const size_t kind = connection_.send_once(relation_kind_sql(), {name, "{}"});
  const size_t primary = connection_.send_once(
      kPrimaryKeySql + relation_sql("$1") + " ORDER BY array_position(conkey, attnum)", {name});
  if (auto failure = finish()) return failure;
  if (connection_.rows(kind) == 0) return misconfigured("there is no table " + name);
  oid_of_map_ = parse_uint(connection_.text(kind, 0, 1)).value_or(0);
  if (key_columns_.empty()) {
    for (int row = 0; row < connection_.rows(primary); row++)
      key_columns_.push_back(connection_.text(primary, row));
    if (const auto settled = settle_key(settings_, key_columns_); !settled)
      return misconfigured(settled.error());
  }
  if (!is_own && (connection_.cell(kind) != "v" || !settings_.loads))
    list_.tables.push_back({settings_.table, key_columns_, oid_of_map_});
  return {};
}

MaybeFailure FollowedTables::add_listed_table(const TableListItem& item) {
  const std::string subject = in_quotes(item.text) + " in follow-tables";
  std::vector<TableAndKey> found;
  for (const TableAndKey& reading : item.readings) {
    const size_t kind = connection_.send_once(
        relation_kind_sql(), {qualified_name(reading.table), text_array(reading.key)});
    if (auto failure = finish()) return failure;
    if (connection_.rows(kind) == 0) continue;
    found.emplace_back(reading).oid = parse_uint(connection_.text(kind, 0, 1)).value_or(0);
  }
  if (found.empty()) return misconfigured(subject + " names a table or column that does not exist");
  if (found.size() > 1) {
    return misconfigured(subject +
                         " is both a column and a table; write TABLE.(COLUMN) or SCHEMA.TABLE.()");
  }
  const size_t parts = found[0].key.size(), wanted = key_columns_.size();
  if (parts > 0 && wanted > 0 && parts != wanted) {
    return misconfigured(
        formatted("{} must name as many columns as the key has, which is {}", subject, wanted));
  }
  list_.tables.push_back(found[0]);
  return {};
}

// A wrong path is only noted, because the advice needs the rest of the list.
MaybeFailure FollowedTables::add_path(const TableListItem& item) {
  TableAndKey ends[] = {item.readings[0], *item.target};
  std::string mistake;
  for (TableAndKey& end : ends) {
    const std::string name = qualified_name(end.table);
    const size_t table = connection_.send_once(relation_kind_sql(), {name, "{}"});
    const size_t columns = connection_.send_once(relation_kind_sql(), {name, text_array(end.key)});
    if (auto failure = finish()) return failure;
    if (connection_.rows(table) > 0)
      end.oid = parse_uint(connection_.text(table, 0, 1)).value_or(0);
    if (connection_.rows(columns) > 0 || !mistake.empty()) continue;
    mistake =
        end.oid == 0 ? "table " + as_list_text({end.table, {}}) : "column " + as_list_text(end);
  }
  if (mistake.empty()) {
    list_.targets[list_.tables.size()] = ends[1];
    list_.tables.push_back(ends[0]);
    return {};
  }
  wrong_path_oids_.insert({ends[0].oid, ends[1].oid});
  if (!wrong_path_) {
    wrong_path_ = misconfigured(in_quotes(item.text) + " in follow-tables names the " + mistake +
                                ", which does not exist");
  }
  return {};
}

// PostgreSQL parses each lookup, and so finds columns that cannot be compared.
MaybeFailure FollowedTables::plan_paths(bool has_grants) {
  Result<LookupPlan> plan = plan_lookups(list_, keys_);
  if (!plan) return with_advice(misconfigured(plan.error()));
  lookup_plan_ = std::move(*plan);
  if (!has_grants || lookup_plan_.queries.empty()) return {};
  for (const auto& [path, queries] : lookup_plan_.queries) {
    for (const LookupPlan::Query& query : queries) connection_.send_description(query.sql);
  }
  MaybeFailure failure = finish();
  if (!failure || failure->cause != Failure::kFailed) return failure;
  return misconfigured("a path in follow-tables cannot be looked up: " + failure->text);
}

// Parsing locks each relation that a statement reads, also through views and policies. Planning
// adds those of inlined functions. The plan itself would hide the views, and all that it prunes.
MaybeFailure FollowedTables::find_read_tables() {
  if (!settings_.loads) return {};
  const std::string& own = settings_.load_sql;
  const size_t parsed =
      connection_.send_description(own.empty() ? "TABLE " + qualified_name(settings_.table) : own);
  if (auto failure = finish()) return failure;
  if (!own.empty())
    connection_.send_with_nulls("EXPLAIN (COSTS OFF) " + own, PQnparams(connection_.reply(parsed)));
  const size_t locked = connection_.send_once(kLockedRelationsSql);
  if (auto failure = finish()) return failure;
  for (int row = 0; row < connection_.rows(locked); row++) {
    const std::string name = connection_.text(locked, row, 1);
    watched_.push_back(name);
    const std::string kind = connection_.text(locked, row, 2);
    // A mirror finds the changes of materialized views and foreign tables by comparing.
    if (kind == "v" || (settings_.mirrors && (kind == "m" || kind == "f"))) continue;
    unfollowed_[parse_uint(connection_.text(locked, row)).value_or(0)] = name;
  }
  return {};
}

MaybeFailure FollowedTables::add_all_relations() {
  relations_.clear();
  keys_.clear();
  for (size_t i = 0; i < list_.tables.size(); i++) {
    const PathId path = list_.targets.contains(i) ? path_id_of(i) : kNoPath;
    if (auto failure = add_relations(list_.tables[i], path)) return failure;
  }
  return {};
}

// With publish_via_partition_root, the rows of a partition arrive as those of an ancestor.
MaybeFailure FollowedTables::add_relations(const TableAndKey& followed, PathId path) {
  const std::string table = qualified_name(followed.table);
  PublishedKey& key = keys_.emplace_back(PublishedKey{{}, path});
  for (const std::string& name : followed.key) {
    const size_t type = connection_.send_once(kKeyColumnSql, {table, name});
    if (auto failure = finish()) return failure;
    const std::string subject = "the key column " + in_quotes(name) + " of " + table;
    if (connection_.rows(type) == 0) return misconfigured(subject + " does not exist");
    const auto spelling = spelling_of(connection_.text(type));
    if (!spelling)
      return misconfigured(
          subject + " must hold integers, decimals, dates, times, UUIDs, enums, bytes or text");
    if (connection_.text(type, 0, 1) == "t") {
      return misconfigured(subject + " is generated, so PostgreSQL does not publish it");
    }
    key.columns.push_back({name, *spelling, connection_.text(type, 0, 2)});
  }
  const size_t members =
      connection_.send_once(std::string(kWithTreeSql) + kTreeMembersSql, {text_array({&table, 1})});
  if (auto failure = finish()) return failure;
  for (int row = 0; row < connection_.rows(members); row++) {
    const uint32_t oid = parse_uint(connection_.text(members, row)).value_or(0);
    relations_[oid].keys.push_back(key);
    relations_[oid].has_rows = connection_.text(members, row, 2) == "t";
    if (connection_.text(members, row, 1) == "t") unfollowed_.erase(oid);
  }
  return {};
}

// ---- The fingerprint

MaybeFailure FollowedTables::take_fingerprint() {
  for (const TableAndKey& each : list_.tables) watched_.push_back(qualified_name(each.table));
  const size_t standbys = connection_.send(kStandbyNamesSql);
  if (auto failure = finish()) return failure;
  if (auto failure = check_standby_names(connection_.text(standbys))) return failure;
  return fingerprint_.take(watched_, !settings_.load_sql.empty(), call_deadline_ms_);
}

// The user's SQL may read any column, and so may an application that sets the values itself.
MaybeFailure FollowedTables::find_read_columns() {
  if (!settings_.loads || !settings_.load_sql.empty()) return {};
  Fingerprint::UsedColumns used;
  const auto add = [&](uint32_t oid, const std::vector<std::string>& names) {
    for (const std::string& name : names) used.emplace(oid, name);
  };
  for (const TableAndKey& each : list_.tables) add(each.oid, each.key);
  for (const auto& [path, target] : list_.targets) add(target.oid, target.key);
  const ColumnNames& columns = settings_.columns;
  add(oid_of_map_, columns.fields.empty() ? std::vector{columns.value} : columns.fields);
  if (!columns.expiry.empty()) add(oid_of_map_, {columns.expiry});
  return fingerprint_.find_read_columns(used, call_deadline_ms_);
}

MaybeFailure FollowedTables::review(int64_t deadline_ms, const PgoutputReader& reader) {
  call_deadline_ms_ = deadline_ms;
  std::set<uint32_t> new_tables;
  if (auto failure = fingerprint_.renew(deadline_ms, new_tables)) return failure;
  for (const uint32_t oid : new_tables) {
    if (reader.has_seen(oid)) return altered_table();  // it has skipped those rows
  }
  return new_tables.empty() ? MaybeFailure() : add_empty_tables(new_tables);
}

MaybeFailure FollowedTables::add_empty_tables(const std::set<uint32_t>& oids) {
  std::vector<std::string> missing_sql;
  begin();
  const size_t unused = connection_.send_once(kUnusedTablesSql, {number_array(oids)});
  if (auto failure = finish()) return failure;
  if (connection_.text(unused) != to_text(oids.size())) return altered_table();
  if (auto failure = check_tables(connection_, call_deadline_ms_, list_.tables, missing_sql))
    return failure->cause == Failure::kMisconfigured ? altered_table() : *failure;
  if (!missing_sql.empty()) return altered_table();
  if (auto failure = add_all_relations()) return failure;
  connection_.send_commit();
  return finish();
}

MaybeFailure check_standby_names(Bytes names) {
  if (names.find('*') == Bytes::npos) return {};
  return misconfigured(
      "synchronous_standby_names has a *, so the stream would count as a synchronous standby; "
      "list the standbys by name");
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
