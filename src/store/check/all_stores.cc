#include "store/check/all_stores.h"

#include <algorithm>
#include <map>
#include <set>
#include <sstream>
#include <tuple>

#include "base/text.h"
#include "store/check/mirror_memory.h"
#include "store/check/mirror_passes.h"
#include "store/check/side_effects.h"
#include "store/check/store_check.h"
#include "store/follow/change_stream.h"
#include "store_protocol/column_types.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::store {
namespace {

// This many WAL senders and replication slots should stay free. pg_basebackup takes two senders and
// a slot, and a standby that reconnects takes one of each.
constexpr size_t kSpareSenders = 3, kSpareSlots = 2;
// A configuration does not say how many masters its cluster has, so the usual minimum is assumed.
constexpr size_t kMastersOfCluster = 3;

struct DatabaseLimit {
  std::string resource, place;
  size_t most = 0, others = 0, ours = 0;
  // These stores count against the limit.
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
    if (store->follows) demand.streams = 1;
  }
  size_t sum = 0;
  for (const auto& [program, demand] : by_program) {
    sum += demand.streams;
    if (limit.resource == "connections")
      sum += load_sessions_of(demand.loading_maps) + kWriterSessions * demand.writers.size();
  }
  return sum;
}

// Returns a warning, or an empty string if the limit leaves room. The Cobnut servers that are
// connected now may not be those of this configuration, so there must be room for one more master
// beside them.
std::string shortage_of(const std::string& name, const DatabaseLimit& limit, bool is_cluster) {
  const size_t each = demand_of_master(limit);
  const size_t ours = std::max(each * (is_cluster ? kMastersOfCluster : 1), limit.ours + each);
  const size_t spare = limit.resource == "senders" ? kSpareSenders
                       : limit.resource == "slots" ? kSpareSlots
                                                   : 0;
  const size_t lacking = beyond(ours + limit.others + spare, limit.most);
  if (each == 0 || lacking == 0) return {};
  std::string text = name + " allows " + to_text(limit.most) + " " + limit.resource + " in " +
                     limit.place + ". The maps need up to " + to_text(each);
  if (is_cluster) text += " on each of " + to_text(kMastersOfCluster) + " or more masters";
  text += ", other programs hold " + to_text(limit.others) + ", and Cobnut holds " +
          to_text(limit.ours) + " now.";
  if (spare > 0) text += " Standbys and backups need " + to_text(spare) + " more.";
  return text + " Raise it by " + to_text(lacking) +
         (name.starts_with("max_") ? ", first on any standby" : "");
}

// Warns if the maps need more connections, WAL senders or replication slots than their databases
// allow. The generated SQL scripts never raise such a limit, because a standby with a lower limit
// would stop.
void warn_of_limits(std::span<const CheckedMap> maps, bool is_cluster,
                    std::vector<std::string>& warnings) {
  std::map<std::pair<std::string, std::string>, DatabaseLimit> limits;  // by server and name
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

// Joins the setup statements of all maps into one SQL script for each database. Each map lists its
// statements in an order that works, so a statement that several maps need stays where it first
// appears.
std::string scripts_of(std::span<const CheckedMap> maps, std::initializer_list<Bytes> tags) {
  struct Script {
    std::string text;
    std::set<std::string> statements;
  };
  std::map<std::pair<std::string, std::string>, Script> scripts;  // by place and server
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

// Warns of MySQL maps whose user lacks the TRIGGER privilege, and so cannot see which tables a
// write may touch. The check then reports kAnyTable. The only other cause of that is a custom
// `save` statement, so maps that have one are skipped.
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

// Maps that share a database and a user get one warning. It stands among the notes, so that a
// configuration without the table still leaves stderr empty.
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

// The index is named after the map's prefix.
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
