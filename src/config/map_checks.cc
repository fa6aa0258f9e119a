// Whether maps fit the other options of the server.
#include <algorithm>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/failover_options.h"
#include "config/map_fields.h"
#include "config/tier_checks.h"
#include "store_protocol/header_lines.h"

namespace cobnut {
namespace {

std::string about_map(const MapDefinition& map, const std::string& text) {
  return "map '" + printable(map.name) + "': " + text;
}

int strength_of(AppendFsync policy) {
  return policy == AppendFsync::kAlways ? 2 : policy == AppendFsync::kEverysec ? 1 : 0;
}

std::string follow_problem(const StoreSource& store) {
  if (!store.follows) {
    if (!store.follow_tables.empty()) return "follow-tables needs follow = true";
    return store.loads() ? "" : "load = \"none\" needs follow = true";
  }
  if (store.kind == "http" || (store.kind == "mysql" && !store.mirrors)) {
    return "only postgres, sqlite, stores on a unix socket and mirrors of mysql can be followed: "
           "give the map a ttl";
  }
  if (store.kind != "postgres" && !store.follow_tables.empty())
    return "follow-tables is only for postgres";
  if (!store.loads() && store.write != StoreWrite::kNone)
    return "a map with load = \"none\" cannot write to its store";
  if (store.kind != "postgres" || !store.follow_tables.empty()) return {};
  if (store.loads() && !store.load_sql.empty())
    return "a load of your own needs follow-tables, such as \"users.id, addresses.user_id\"";
  if (store.table.empty()) return "follow needs a table, or follow-tables";
  return {};
}

std::string mirror_problem(const MapDefinition& map) {
  const StoreSource& store = map.store;
  if (!store.mirrors) return {};
  if (store.kind.empty() || !store.follows) return "mirror needs a store, and follow = true";
  if (!store.loads()) return "a map with load = \"none\" cannot be a mirror";
  if (store.is_sql() && (store.table.empty() || !store.load_sql.empty()))
    return "mirror needs a table or a view, and takes no load of your own";
  if (map.ttl_ms > 0 || map.max_idle_s > 0)
    return "a mirror keeps all rows, so it takes neither ttl nor max-idle";
  if (map.eviction.value_or(MapEviction::kNone) != MapEviction::kNone)
    return "a mirror keeps all rows, so its eviction can only be none";
  return {};
}

std::string store_problem(const MapDefinition& map) {
  const StoreSource& store = map.store;
  if (store.kind.empty()) return {};
  if (database_of_map(map.name)) return "the map of a database cannot have a store";
  const bool is_sql = store.is_sql();
  const bool is_socket = !store.socket_path().empty();
  if (is_socket != store.address.empty())
    return is_socket ? "a store on a unix socket takes no store-address"
                     : "its store needs a store-address";
  if (is_sql && store.loads() && store.table.empty() &&
      (store.columns.empty() || store.load_sql.empty()))
    return "its store needs a table, or a load of your own and its columns";
  const std::string load_sql = store.loads() ? store.load_sql : "";
  if (!is_sql && !(store.table + load_sql + store.save_sql + store.delete_sql).empty())
    return "table, load, save and delete are only for postgres, mysql and sqlite";
  if (!store.inserts && (!is_sql || !store.save_sql.empty()))
    return "insert = false is only for postgres, mysql and sqlite, without a save of your own";
  if (store.triggers != StoreTriggers::kAny && (!is_sql || !store.save_sql.empty()))
    return "triggers is only for postgres, mysql and sqlite, without a save of your own";
  if (store.kind == "http" && !store.columns.empty()) return "an HTTP store has no columns";
  if (store.kind != "http" && store.kind != "mysql" && !store.ca_file.empty())
    return "store-ca-file is only for http and mysql";
  if (store.kind != "mysql" && store.sql_time_zone != SqlTimeZone::kUtc)
    return "sql-time-zone is only for mysql";
  if (store.kind != "http" && !store.headers.empty()) return "store-headers is only for http";
  if (!store.password_file.empty() && has_authorization(parse_header_lines(store.headers).value()))
    return "store-password-file sets the header Authorization, so store-headers must not have it";
  if (store.kind == "sqlite" && !store.password_file.empty()) return "SQLite takes no password";
  if (store.value_type == StoreValueType::kJson && store.has_hashes())
    return "value-type json needs one column as the value, such as columns = \"id, body\"";
  return follow_problem(store);
}

std::string map_problem(const MapDefinition& map, const Options& options) {
  if (const std::optional<int> db = database_of_map(map.name); db && *db >= options.databases)
    return "the server has no such database: raise the server's option databases";
  if (map.max_size.unit == MapSize::Unit::kPercent && options.maxmemory == 0)
    return "max-size is a share of maxmemory, but the server has no maxmemory";
  if (map.tier && options.tier_dir.empty())
    return "the server has no tier: start it with tier-dir and tier-size";
  if (map.appendfsync && strength_of(*map.appendfsync) > strength_of(options.appendfsync))
    return "its appendfsync is stronger than the server's: raise the server's option appendfsync";
  if (map.backup_count > backup_count_of(options))
    return "its backup-count is above the server's: raise the server's option backup-count";
  if (!is_logged(map, options) && backup_count_of(options) > 0) {
    return "persistence must be on while the server's backup-count is above 0, since a backup "
           "must restart with all keys";
  }
  const std::string problem = store_problem(map);
  return problem.empty() ? mirror_problem(map) : problem;
}

// The map with a store from which this one takes its keys; nullptr: there is none.
const MapDefinition* store_around(const MapDefinition& map, std::span<const MapDefinition> maps) {
  const MapDefinition* around = nullptr;
  const Bytes prefix = prefix_of_map(map.name);
  for (const MapDefinition& other : maps) {
    const Bytes shorter = prefix_of_map(other.name);
    if (database_of_map(other.name) || shorter == prefix || !prefix.starts_with(shorter)) continue;
    if (around == nullptr || other.name.size() > around->name.size()) around = &other;
  }
  return around != nullptr && !around->store.kind.empty() ? around : nullptr;
}

std::string taken_from(const MapDefinition& around) {
  return "its keys are neither loaded from nor written to the store of map '" +
         printable(around.name) + "', since the longer prefix wins";
}

void add_warnings(const MapDefinition& map, const Options& options,
                  std::vector<std::string>& warnings) {
  const auto warning = [&](const std::string& text) { warnings.push_back(about_map(map, text)); };
  if (map.ttl_on == TtlOn::kWrite && map.ttl_ms == 0) warning("ttl-on has no effect without a ttl");
  if (map.max_size.amount > 0 && !map.eviction && !map.store.mirrors &&
      options.maxmemory_policy == "noeviction")
    warning(
        "it refuses writes when it is full, since maxmemory-policy is noeviction: set eviction");
  if (!options.appendonly && (!map.persistence || map.appendfsync))
    warning("persistence and appendfsync have no effect while appendonly is no");
  if (options.appendonly && !map.persistence && is_logged(map, options))
    warning(
        "its keys are written to the AOF although persistence is off, since a member of a "
        "failover group must restart with all keys");
  if (map.backup_count > 0 && map.backup_count < backup_count_of(options))
    warning(
        "its replies wait for as many synchronous replicas as the server's: only backup-count 0 "
        "waits less");
  if (map.store.kind.empty() && (map.store != StoreSource{} || map.store_tuning != StoreTuning{}))
    warning("the fields of a store have no effect, since it has no store");
  if (!map.store.kind.empty() && !map.store.follows &&
      map.store_tuning.max_stale_ms != StoreTuning{}.max_stale_ms)
    warning("max-stale has no effect without follow = true");
  if (!map.store.kind.empty() && map.store.write == StoreWrite::kBehind && !options.appendonly &&
      backup_count_of(options) == 0)
    warning(
        "a crash loses the writes that its store lacks, unless a replica has them: set appendonly "
        "yes");
  if (const MapDefinition* const around = store_around(map, options.maps);
      around != nullptr && map.store.kind.empty())
    warning(taken_from(*around) + ": give it a store of its own if they need one");
  if (database_of_map(map.name) > 0 && options.cluster_enabled)
    warning("it gets no keys, since a cluster has only database 0");
}

}  // namespace

// A copy whose AOF lacks keys would count as empty after a restart.
bool is_logged(const MapDefinition& map, const Options& options) {
  return map.persistence || options.has_failover_group();
}

Status check_map(const MapDefinition& map, const Options& options) {
  const std::string problem = map_problem(map, options);
  return problem.empty() ? Status(Ok{}) : Error{about_map(map, problem)};
}

Status check_maps(const Options& options) {
  if (options.maps.size() > kMapsMax)
    return Error{formatted("a server has at most {} maps", kMapsMax)};
  for (const MapDefinition& map : options.maps) {
    RETURN_IF_ERROR(check_map(map, options));
  }
  return Ok{};
}

std::vector<std::string> map_warnings(const Options& options) {
  std::vector<std::string> warnings = tier_warnings(options);
  if (options.has_failover_group() && options.maxmemory > 0 &&
      options.maxmemory_policy.starts_with("allkeys-")) {
    warnings.push_back("maxmemory-policy " + options.maxmemory_policy +
                       " lets this failover group evict keys without a TTL, such as jobs: set "
                       "noeviction, and give the keys of caches a map with an eviction of its own");
  }
  uint64_t limits = 0;  // their sum, up to maxmemory
  for (const MapDefinition& map : options.maps) {
    add_warnings(map, options, warnings);
    limits += std::min(map_bytes_max(map, options), options.maxmemory - limits);
  }
  // Shares are rounded down, and those that sum to 100 % must count too.
  if (limits > 0 && limits >= options.maxmemory / 100 * 100) {
    warnings.emplace_back(
        "the limits of the maps sum to maxmemory or more, so one map can evict the keys of "
        "another: lower their max-size, or raise maxmemory");
  }
  return warnings;
}

std::vector<std::string> map_change_warnings(std::span<const MapDefinition> before,
                                             std::span<const MapDefinition> after) {
  std::vector<std::string> warnings;
  for (const MapDefinition& map : before) {
    const auto now = std::ranges::find(after, map.name, &MapDefinition::name);
    if (!map.store.kind.empty() && (now == after.end() || now->store.kind.empty())) {
      warnings.push_back(
          about_map(map, "its keys are no longer loaded from or written to the store that it had"));
    }
  }
  for (const MapDefinition& map : after) {
    const bool is_new = std::ranges::count(before, map.name, &MapDefinition::name) == 0;
    const MapDefinition* const around = store_around(map, after);
    if (is_new && around != nullptr && !map.store.kind.empty())
      warnings.push_back(about_map(map, taken_from(*around)));
  }
  return warnings;
}

std::string map_field_warning(Bytes map_name, Bytes field, Bytes text) {
  const MapField* const row = find_map_field(field);
  if (row == nullptr || !row->is_short_time || parse_uint(text).value_or(0) == 0) return {};
  const std::string number(text);
  return about_map({.name = std::string(map_name)}, std::string(row->name) + " " + number +
                                                        " means " + number + " seconds: write " +
                                                        number + "ms or " + number + "s");
}

}  // namespace cobnut
