#include "store/check/all_stores.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/store_report.h"
#include "base/table_catalog.h"
#include "base/text.h"
#include "store/check/database_limits.h"
#include "store/check/store_check.h"
#include "store/follow/change_stream.h"

namespace cobnut::store {
namespace {

std::string map_in_words(const MapDefinition& map) { return "map '" + printable(map.name) + "'"; }

// Each map lists all that it lacks in a good order, so a repeated statement keeps its first place.
std::string scripts_of(std::span<const CheckedMap> maps) {
  struct Script {
    std::string text;
    std::set<std::string> statements;
  };
  std::map<std::pair<std::string, std::string>, Script> scripts;  // by place and server
  for (const auto& [map, check] : maps) {
    std::string place = check.first(report_tag::kPlace);
    if (place.empty()) place = "the database of " + map_in_words(map);
    for (const std::string& statement : check.all(report_tag::kSql)) {
      Script& script = scripts[{place, check.first(report_tag::kServer)}];
      if (script.statements.insert(statement).second) script.text += statement + "\n";
    }
  }
  std::string all;
  for (const auto& [where, script] : scripts) {
    all += "-- Run this as a superuser in " + where.first + "\n";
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
    const auto deleter = std::ranges::find_if(
        maps, [&](const CheckedMap& each) { return delete_may_reach(each.check, writer.check); });
    if (writer.map.store.write != StoreWrite::kBehind || deleter == maps.end()) continue;
    warnings.push_back(
        map_in_words(writer.map) + " writes behind, and a delete in " + map_in_words(deleter->map) +
        " may reach its rows by a cascade, a trigger or SQL of your own. In a cluster, that delete "
        "can overtake the writes of another node; set write = \"through\"");
  }
}

// Without a `save` of the user's own, MySQL's catalog stays unknown only for lack of this grant.
void warn_of_hidden_triggers(std::span<const CheckedMap> maps, std::vector<std::string>& warnings) {
  for (const CheckedMap& deleter : maps) {
    const auto is_awaited = [&](const CheckedMap& each) {
      return each.map.store.write == StoreWrite::kBehind &&
             delete_may_reach(deleter.check, each.check);
    };
    if (deleter.map.store.kind != "mysql" || !deleter.map.store.save_sql.empty() ||
        deleter.check.first(report_tag::kTable) != kAnyTable ||
        std::ranges::none_of(maps, is_awaited))
      continue;
    warnings.push_back(
        map_in_words(deleter.map) +
        ": its user cannot see triggers, so a delete waits for the earlier writes of all maps,"
        " and is set aside or refused with any of them; GRANT TRIGGER on the whole database");
  }
}

}  // namespace

StoresVerdict check_all_stores(std::span<const MapDefinition> maps, bool is_cluster) {
  StoresVerdict verdict;
  std::vector<CheckedMap> checked;
  for (const MapDefinition& map : maps) {
    if (map.store.kind.empty()) continue;
    StoreCheck check = check_store(map);
    if (check.outcome == StoreCheck::Outcome::kGood && map.store.follows && !map.store.is_sql())
      check = check_stream(map);
    const std::string about = "the store of " + map_in_words(map);
    if (check.outcome == StoreCheck::Outcome::kWrong)
      verdict.problems.push_back(about + " cannot work: " + check.cause);
    if (check.outcome == StoreCheck::Outcome::kUnavailable)
      verdict.absences.push_back(about + " is away, so it is not checked: " + check.cause);
    for (const std::string& warning : check.all(report_tag::kWarning))
      verdict.warnings.push_back(map_in_words(map) + ": " + warning);
    checked.push_back({map, std::move(check)});
  }
  warn_of_limits(checked, is_cluster, verdict.warnings);
  warn_of_hidden_triggers(checked, verdict.warnings);
  if (is_cluster) warn_of_cascades(checked, verdict.warnings);
  verdict.scripts = scripts_of(checked);
  return verdict;
}

}  // namespace cobnut::store
