#include "store/check/all_stores.h"

#include <algorithm>
#include <map>
#include <set>
#include <sstream>
#include <tuple>

#include "base/format.h"
#include "base/table_size.h"
#include "base/text.h"
#include "config/durations.h"
#include "config/map_fields.h"
#include "metrics/metric_table.h"
#include "store/check/side_effects.h"
#include "store/check/store_check.h"
#include "store/follow/change_stream.h"
#include "store_protocol/column_types.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store {
namespace {

// This many of PostgreSQL's WAL senders and replication slots should stay free. pg_basebackup takes
// two senders and a slot, and a standby that reconnects takes one of each.
constexpr size_t kSpareSenders = 3, kSpareSlots = 2;
// A cluster is assumed to have three masters, because the configuration does not give their number.
constexpr size_t kMastersOfCluster = 3;

struct DatabaseLimit {
  std::string resource, place;
  size_t most = 0, others = 0, ours = 0;
  // the stores of all maps that use up this limit, such as max_connections, of one database server
  std::vector<const StoreSource*> stores;
};

size_t demand_of_master(const DatabaseLimit& limit) {
  struct Demand {
    size_t loading_maps = 0, streams = 0;
    // Maps with the same store-writer share their write connections.
    std::set<Bytes> writers;
  };
  std::map<std::tuple<Bytes, Bytes, Bytes>, Demand> by_program;
  for (const StoreSource* store : limit.stores) {
    Demand& demand = by_program[{store->address, store->password_file, store->ca_file}];
    if (store->loads()) demand.loading_maps++;
    if (store->write != StoreWrite::kNone) demand.writers.insert(store->writer);
    if (store->follows && store->kind != "mysql") demand.streams = 1;
  }
  size_t sum = 0;
  for (const auto& [program, demand] : by_program) {
    sum += demand.streams;
    if (limit.resource == "connections")
      sum += load_sessions_of(demand.loading_maps) + kWriterSessions * demand.writers.size();
  }
  return sum;
}

// Returns a warning if Cobnut would exceed a database limit such as max_connections, or else "".
// Other Cobnut servers may be connected already, so this server's demand is added to what they use.
std::string shortage_of(const std::string& name, const DatabaseLimit& limit, bool is_cluster) {
  const size_t each = demand_of_master(limit);
  const size_t ours = std::max(each * (is_cluster ? kMastersOfCluster : 1), limit.ours + each);
  const size_t spare = limit.resource == "senders" ? kSpareSenders
                       : limit.resource == "slots" ? kSpareSlots
                                                   : 0;
  const size_t lacking = beyond(ours + limit.others + spare, limit.most);
  if (each == 0 || lacking == 0) return {};
  std::string text = formatted("{} allows {} {} in {}. The maps need up to {}", name, limit.most,
                               limit.resource, limit.place, each);
  if (is_cluster) text += formatted(" on each of {} or more masters", kMastersOfCluster);
  text += formatted(", other programs hold {}, and Cobnut holds {} now.", limit.others, limit.ours);
  if (spare > 0) text += formatted(" Standbys and backups need {} more.", spare);
  return formatted("{} Raise it by {}{}", text, lacking,
                   name.starts_with("max_") ? ", first on any standby" : "");
}

// Warns if the maps need more connections, WAL senders or replication slots than their databases
// allow. The generated SQL scripts never raise such a limit. Raising it on a PostgreSQL primary
// would stop each standby that still has the lower limit.
void warn_of_limits(std::span<const CheckedMap> maps, bool is_cluster,
                    std::vector<std::string>& warnings) {
  // The key is the database server and the name of its limit, such as max_connections.
  std::map<std::pair<std::string, std::string>, DatabaseLimit> limits;
  for (const auto& [map, check] : maps) {
    for (const std::string& line : check.all(report_tag::kLimit)) {
      DatabaseLimit limit{.place = check.first(report_tag::kPlace)};
      std::string name;
      std::istringstream words(line);
      words >> limit.resource >> limit.most >> limit.others >> limit.ours >> std::ws;
      if (!std::getline(words, name)) continue;
      const auto entry = limits.try_emplace({check.first(report_tag::kServer), name}, limit).first;
      entry->second.stores.push_back(&map.store);
    }
  }
  for (const auto& [key, limit] : limits) {
    std::string shortage = shortage_of(key.second, limit, is_cluster);
    if (!shortage.empty()) warnings.push_back(std::move(shortage));
  }
}

std::string map_in_words(const MapDefinition& map) { return "map '" + printable(map.name) + "'"; }

std::string place_of_script(const MapDefinition& map, const StoreCheck& check) {
  if (map.store.kind == "sqlite") return "in the SQLite file " + printable(map.store.address);
  const std::string place = check.first(report_tag::kPlace);
  return "as a superuser in " + (place.empty() ? "the database of " + map_in_words(map) : place);
}

// Joins the setup statements of all maps into one SQL script for each database. A repeated
// statement is kept only where it first appears, so it still precedes those that depend on it.
std::string scripts_of(std::span<const CheckedMap> maps, std::initializer_list<Bytes> tags) {
  struct Script {
    std::string text;
    std::set<std::string> statements;
  };
  // The key is where to run the script ("as a superuser in ..."), and the database server.
  std::map<std::pair<std::string, std::string>, Script> scripts;
  for (const auto& [map, check] : maps) {
    for (const Bytes tag : tags) {
      for (const std::string& statement : check.all(tag)) {
        Script& script = scripts[{place_of_script(map, check), check.first(report_tag::kServer)}];
        if (script.statements.insert(statement).second) script.text += statement + "\n";
      }
    }
  }
  std::string all;
  for (const auto& [where, script] : scripts) {
    all += "-- Run this " + where.first + "\n";
    if (std::ranges::any_of(script.text, [](uint8_t c) { return c >= 0x80; }))
      all += "SET NAMES 'utf8';\n";
    all += script.text;
  }
  return all;
}

bool delete_may_reach(const StoreCheck& deleter, const StoreCheck& writer) {
  const auto meet = [](const std::string& a, const std::string& b) {
    return a == b || a == kAnyTable || b == kAnyTable;
  };
  const auto reached = deleter.all(report_tag::kReached);
  return deleter.first(report_tag::kDatabase) == writer.first(report_tag::kDatabase) &&
         std::ranges::find_first_of(reached, writer.all(report_tag::kTable), meet) != reached.end();
}

void warn_of_cascades(std::span<const CheckedMap> maps, std::vector<std::string>& warnings) {
  for (const CheckedMap& writer : maps) {
    const auto deleter = std::ranges::find_if(maps, [&](const CheckedMap& each) {
      return each.map.store.write != StoreWrite::kNone &&
             delete_may_reach(each.check, writer.check);
    });
    if (writer.map.store.write != StoreWrite::kBehind || deleter == maps.end()) continue;
    warnings.push_back(
        map_in_words(writer.map) + " writes behind, and a delete in " + map_in_words(deleter->map) +
        " may reach its rows by a cascade, a trigger or SQL of your own. In a cluster, that delete "
        "can overtake the writes of another node; set write = \"through\"");
  }
}

// Warns of MySQL maps whose database user lacks the TRIGGER privilege, and so cannot see triggers.
// Such a map is recognized by the wildcard kAnyTable in place of its table's name. A map with a
// custom `save` statement has that wildcard for another reason, so it gets no warning.
void warn_of_hidden_triggers(std::span<const CheckedMap> maps, std::vector<std::string>& warnings) {
  for (const auto& [map, check] : maps) {
    const std::string database = check.first(report_tag::kDatabase);
    const auto writes_behind = [&](const CheckedMap& each) {
      return each.map.store.write == StoreWrite::kBehind &&
             each.check.first(report_tag::kDatabase) == database;
    };
    if (map.store.kind != "mysql" || map.store.write == StoreWrite::kNone ||
        !map.store.save_sql.empty() || check.first(report_tag::kTable) != kAnyTable ||
        std::ranges::none_of(maps, writes_behind))
      continue;
    warnings.push_back(
        map_in_words(map) +
        ": its user cannot see triggers, so all changes for that server are sent in "
        "strict order, and fewer of them merge; GRANT TRIGGER on the whole database");
  }
}

void warn_of_side_effects(std::span<const CheckedMap> maps, std::vector<std::string>& warnings) {
  std::vector<MapAndCatalog> all;
  for (const auto& [map, check] : maps) {
    const auto tables = check.all(report_tag::kTable), reached = check.all(report_tag::kReached);
    const TableCatalog catalog{.database = check.first(report_tag::kDatabase),
                               .tables = {tables.begin(), tables.end()},
                               .reached = {reached.begin(), reached.end()},
                               .has_code = !check.all(report_tag::kCode).empty()};
    all.push_back({map, tables.empty() ? nullptr : std::make_shared<TableCatalog>(catalog)});
  }
  for (const auto& [name, warning] : side_effect_warnings(all)) warnings.push_back(warning);
}

// Warns once per database and user if Cobnut's bookkeeping table cobnut_writers is unusable. That
// table is optional, so the warning goes to `notes`, which are not printed to stderr.
void warn_of_writers_table(std::span<const CheckedMap> maps, std::vector<std::string>& notes) {
  std::set<std::pair<std::string, std::string>> told;
  for (const auto& [map, check] : maps) {
    const std::span<const std::string> statements = check.all(report_tag::kWritersSql);
    const WritersFlaw flaw{check.first(report_tag::kWritersFlaw),
                           {statements.begin(), statements.end()}};
    if (!flaw.cause.empty() && told.emplace(place_of_script(map, check), flaw.text()).second)
      notes.push_back("warning: " + map_in_words(map) + ": " + flaw.text());
  }
}

// Proposes an FT.CREATE command for each map that has a schema. The index is named after the map's
// prefix.
void propose_indexes(std::span<const CheckedMap> maps, std::vector<std::string>& notes) {
  for (const auto& [map, check] : maps) {
    const std::string schema = check.first(report_tag::kSchema);
    if (schema.empty()) continue;
    const Bytes prefix = prefix_of_map(map.name);
    const Bytes name = prefix.substr(0, prefix.find_last_not_of(':') + 1);
    notes.push_back(map_in_words(map) + ": this command indexes its columns: FT.CREATE " +
                    quoted_for_cli(name.empty() ? "rows" : name) + " PREFIX 1 " +
                    quoted_for_cli(prefix) + " SCHEMA " + schema);
  }
}

// ---- Mirrors

// Estimates the memory that a table's rows take as Redis hashes. Field names are shared between
// hashes, so they are not counted. For 300,000 narrow rows, the estimate is 28.6 MiB and the
// measured used_memory is 27.4 MiB. For 3,000 rows of embeddings, they are 20.7 and 21.2 MiB.
uint64_t memory_of_rows(const MapDefinition& map, uint64_t rows, uint64_t text_bytes) {
  constexpr uint64_t kKeyOverheadBytes = 24;  // per key: its headers, and its hash table entry
  constexpr uint64_t kRoundingPercent = 6;    // The allocator rounds each block up to a fixed size.
  const size_t prefix_bytes = map.store.strips_prefix ? prefix_of_map(map.name).size() : 0;
  return (text_bytes + rows * (kKeyOverheadBytes + prefix_bytes)) * (100 + kRoundingPercent) / 100;
}

// Returns true if the table is too large for the map's max-size. A map with a disk tier moves
// values to disk, so it can exceed only a max-size that counts keys, not one in bytes.
bool exceeds_max_size(const MapDefinition& map, const Options& options, uint64_t rows,
                      uint64_t bytes) {
  if (map.max_size.amount == 0) return false;
  if (map.max_size.unit == MapSize::Unit::kKeys) return rows > map.max_size.amount;
  return !map.tier && bytes > map_bytes_max(map, options);
}

// Estimates how much memory the mirrors (maps that keep their whole table) need, and warns if that
// exceeds max-size or maxmemory.
void estimate_mirrors(std::span<const CheckedMap> maps, const Options& options,
                      StoresVerdict& verdict) {
  // In a cluster the rows are split among the masters, whose number is unknown here.
  const char* const outcome = options.cluster_enabled
                                  ? ", so queries will fail unless enough masters share the rows"
                                  : ", so queries will fail";
  uint64_t resident_bytes = 0;
  for (const auto& [map, check] : maps) {
    uint64_t rows = 0, text_bytes = 0;
    std::istringstream words(check.first(report_tag::kTableSize));
    if (!(words >> rows >> text_bytes)) continue;
    const uint64_t bytes = memory_of_rows(map, rows, text_bytes);
    const std::string about = map_in_words(map) + ": ";
    verdict.notes.push_back(formatted("{}about {} rows need {} of memory, and indexes come on top",
                                      about, rows, human_bytes(bytes)));
    if (exceeds_max_size(map, options, rows, bytes))
      verdict.warnings.push_back(about + "its table exceeds max-size" + outcome);
    if (!map.tier) resident_bytes += bytes;
  }
  if (options.maxmemory == 0 || resident_bytes <= options.maxmemory / 10 * 9) return;
  verdict.warnings.push_back("mirrors need " + human_bytes(resident_bytes) +
                             ", but may take only nine tenths of maxmemory" + outcome +
                             ": raise maxmemory, or set tier = true");
}

// A map that polls re-reads its whole table (a pass), and then pauses for as long as the pass took.
// A row may be read at the start of one pass, and again only at the end of the next. So max-stale
// must be at least three times the duration of a pass.
constexpr int64_t kPassesInMaxStale = 3;
// The server's time to insert one row, which is added to the measured time of reading a table.
// Reading a narrow row takes about 4 us, but reading and inserting it takes about 19 us.
constexpr int64_t kServerUsPerRow = 15;

int64_t in_whole_seconds(int64_t ms) { return (ms + 999) / 1000 * 1000; }

std::string way_in_words(Bytes method, const std::string& reason) {
  if (method == "follow") return "the change stream keeps the mirror right (follow)";
  if (method == "compare")
    return "the mirror is followed, and also compared again and again (compare), since " + reason;
  return "the mirror is read again and again (poll), since " + reason;
}

Bytes outcome_of_long_pass(Bytes method) {
  if (method == "follow") return "queries may fail after a reset";
  return method == "compare" ? "answers may be older than that" : "queries will fail";
}

// For a mirror (a map that keeps a whole table in memory), reports how it is kept up to date. Warns
// if reading the whole table takes too long for the map's max-stale.
void judge_mirror_passes(const CheckedMap& checked, StoresVerdict& verdict) {
  const auto& [map, check] = checked;
  std::string method, reason;
  std::istringstream way(check.first(report_tag::kMirrorMethod));
  if (!(way >> method)) return;
  std::getline(way >> std::ws, reason);
  const std::string about = map_in_words(map) + ": ";
  verdict.notes.push_back(about + way_in_words(method, reason));

  int64_t pass_ms = 0, rows = 0;
  std::istringstream figures(check.first(report_tag::kMirrorPass) + " " +
                             check.first(report_tag::kTableSize));
  if (!(figures >> pass_ms >> rows)) return;
  pass_ms = std::max<int64_t>(pass_ms + rows * kServerUsPerRow / 1000, 1);
  const bool repeats = method != "follow";
  const int64_t needed_ms = pass_ms * (repeats ? kPassesInMaxStale : 1);
  const std::string pass = "a pass over its table takes about " +
                           duration_text(pass_ms < 10'000 ? pass_ms : in_whole_seconds(pass_ms));
  const std::string enough = duration_text(in_whole_seconds(needed_ms));
  verdict.notes.push_back(about + pass +
                          (repeats ? ", so a max-stale of " + enough + " or more holds" : ""));
  if (needed_ms <= map.store_tuning.max_stale_ms) return;
  verdict.warnings.push_back(about + pass + ", which is too long for its max-stale of " +
                             duration_text(map.store_tuning.max_stale_ms) + ", so " +
                             std::string(outcome_of_long_pass(method)) +
                             ": raise max-stale to at least " + enough);
}

}  // namespace

StoresSetup find_stores_setup(const Options& options) {
  StoresSetup setup;
  std::vector<CheckedMap> checked;
  for (const MapDefinition& map : options.maps) {
    if (!map.store.is_sql()) continue;
    const StoreCheck& check = checked.emplace_back(CheckedMap{map, check_store(map)}).check;
    if (check.outcome != StoreCheck::Outcome::kGood && check.all(report_tag::kSql).empty())
      setup.problems.push_back("the store of " + map_in_words(map) +
                               " cannot work: " + check.cause);
  }
  setup.scripts = scripts_of(checked, {report_tag::kSql, report_tag::kWritersSql});
  return setup;
}

StoresVerdict check_all_stores(const Options& options) {
  StoresVerdict verdict;
  std::vector<CheckedMap> checked;
  for (const MapDefinition& map : options.maps) {
    if (map.store.kind.empty()) continue;
    StoreCheck check = check_store(map);
    if (check.outcome == StoreCheck::Outcome::kGood && map.store.follows && !map.store.is_sql())
      check = check_stream(map);
    const std::string about = "the store of " + map_in_words(map);
    if (check.outcome == StoreCheck::Outcome::kWrong)
      verdict.problems.push_back(about + " cannot work: " + check.cause);
    if (check.outcome == StoreCheck::Outcome::kUnavailable)
      verdict.notes.push_back(about + " is unreachable, so it is not checked: " + check.cause);
    for (const std::string& warning : check.all(report_tag::kWarning))
      verdict.warnings.push_back(map_in_words(map) + ": " + warning);
    checked.push_back({map, std::move(check)});
  }
  warn_of_limits(checked, options.cluster_enabled, verdict.warnings);
  warn_of_writers_table(checked, verdict.notes);
  warn_of_hidden_triggers(checked, verdict.warnings);
  warn_of_side_effects(checked, verdict.warnings);
  if (options.cluster_enabled) warn_of_cascades(checked, verdict.warnings);
  estimate_mirrors(checked, options, verdict);
  for (const CheckedMap& each : checked) judge_mirror_passes(each, verdict);
  propose_indexes(checked, verdict.notes);
  verdict.scripts = scripts_of(checked, {report_tag::kSql});
  return verdict;
}

}  // namespace cobnut::store
