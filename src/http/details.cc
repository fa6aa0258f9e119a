#include "http/details.h"

#include <algorithm>
#include <functional>

#include "base/text.h"
#include "command_api/table.h"
#include "config/map_fields.h"
#include "config/option_table.h"
#include "executor/admission/access_check.h"
#include "search/schema/create.h"
#include "search/schema/keywords.h"
#include "search_service/indexes.h"
#include "server_state/archive.h"
#include "settings/origins.h"

namespace cobnut::http {
namespace {

// The page knows a name only as Json spells it. Of names that it spells alike, the first counts.
template <typename Stats>
const Stats* find_by_shown_name(const std::vector<Stats>& all, Bytes name) {
  for (const Stats& each : all) {
    if (printable(each.name, Json::kTextMax) == name) return &each;
  }
  return nullptr;
}

Json map_settings_json(const MapDefinition& map) {
  const MapDefinition defaults{};
  return Json::array(map_fields(), [&](const MapField& field) {
    const std::string text = field.text(map);
    const bool is_hidden = !text.empty() && (field.secret || may_hold_password(text));
    return Json::object({{"name", field.name},
                         {"value", is_hidden ? Json("(hidden)") : Json(text)},
                         {"isDefault", text == field.text(defaults)},
                         {"doc", field.doc}});
  });
}

Json index_schema_json(const search::Definition& definition) {
  const auto convert = [](const search::Field& field) {
    return Json::object({{"name", field.name},
                         {"identifier", field.identifier},
                         {"type", search::name_of(field.type)},
                         {"options", join(search::canonical_options(field), " ")}});
  };
  return Json::object({{"on", search::name_of(definition.on)},
                       {"prefixes", Json::array(definition.prefixes, std::identity())},
                       {"filter", definition.filter},
                       {"language", search::name_of(definition.language)},
                       {"fields", Json::array(definition.fields, convert)}});
}

// The errors of an index quote no value (search/document/extractor.cc).
Json index_error_json(const search::IndexState& state) {
  if (state.last_error.empty()) return {};
  return Json::object({{"text", state.last_error}, {"key", state.last_error_key}});
}

// This demands the permission to read every key that the index covers.
bool may_see_index(const acl::User& user, const search::Definition& definition) {
  const auto rows = command_table().rows();
  const auto info = std::ranges::find(rows, Bytes("ft.info"), &CommandSpec::name);
  ASSERT(info != rows.end());
  const Bytes argv[] = {info->name, definition.name};
  return may_use_prefixes(user, *info, argv, definition.prefixes, acl::kReads);
}

}  // namespace

Json map_details_json(Server& server, const Sampler& sampler, const acl::User& user, Bytes name) {
  const MapStats* const stats = find_by_shown_name(sampler.stats().maps, name);
  if (stats == nullptr) return {};
  const MapDefinition* const map = find_map(server.options.current(), stats->name);
  if (map == nullptr) return {};
  const bool may_see = server.users.may_run(user, {"map.get"});
  return Json::object({{"id", sampler.id_of_map(stats->name)},
                       {"settings", may_see ? map_settings_json(*map) : Json()}});
}

Json settings_json(Server& server, const acl::User& user) {
  constexpr size_t kValueBytesMax = 2000;
  const auto convert = [](const SettingOrigin& each) {
    return Json::object({{"kind", name_of(each.name.kind)},
                         {"name", each.name.name},
                         {"value", Json::long_text(each.value, kValueBytesMax)},
                         {"origin", each.origin},
                         {"problem", each.problem}});
  };
  return Json::object({{"keeps", server.options.current().keep_settings},
                       {"settings", Json::array(origins_of_settings(server, user), convert)}});
}

Json archive_json(Server& server, const acl::User& user) {
  constexpr size_t kTextBytesMax = 4096, kFlushesMax = 1000;
  const Options& options = server.options.current();
  const ArchiveStats stats = server.archive->stats();
  ArchiveTimeline timeline = server.archive->timeline();
  if (timeline.flushes.size() > kFlushesMax)
    timeline.flushes.erase(timeline.flushes.begin(), timeline.flushes.end() - kFlushesMax);
  const auto span = [](const ArchiveTimeline::Span& each) {
    return Json::object({{"from", each.from_ms}, {"to", each.to_ms}});
  };
  const auto flush = [](const ArchiveTimeline::Flush& each) {
    return Json::object(
        {{"time", each.time_ms}, {"db", each.db ? Json(*each.db) : Json()}, {"point", each.point}});
  };
  const bool may_see_url = server.users.may_run(user, {"config|get"});
  return Json::object(
      {{"state", kArchiveStateNames[static_cast<size_t>(stats.state)]},
       {"error", Json::long_text(stats.error, kTextBytesMax)},
       {"url", Json::long_text(may_see_url ? options.archive_url : "URL", kTextBytesMax)},
       {"scheme", options.port != 0 ? "redis" : "rediss"},
       {"port", options.port != 0 ? options.port : options.tls_port},
       {"spans", Json::array(timeline.spans, span)},
       {"flushes", Json::array(timeline.flushes, flush)}});
}

Json index_details_json(Server& server, const Sampler& sampler, const acl::User& user, Bytes name) {
  const SearchIndexStats* const stats = find_by_shown_name(sampler.stats().indexes, name);
  if (stats == nullptr) return {};
  const auto named = search_service::Indexes::of(server).find(stats->name);
  if (!named) return {};
  const search::Definition& definition = named->index->definition();
  const bool may_see = may_see_index(user, definition);
  return Json::object({{"schema", may_see ? index_schema_json(definition) : Json()},
                       {"error", may_see ? index_error_json(named->index->state()) : Json()}});
}

}  // namespace cobnut::http
