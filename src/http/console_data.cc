#include "http/console_data.h"

#include <algorithm>
#include <functional>

#include "base/clock.h"
#include "base/version.h"
#include "command_api/table.h"
#include "config/options.h"
#include "http/json.h"
#include "http/sampler.h"
#include "metrics/map_metrics.h"
#include "metrics/metric_table.h"
#include "server_state/memory_curves.h"

namespace cobnut::http {
namespace {

constexpr size_t kSlowCommandsShown = 20;

// One mark stands for each run of arguments that are no keys.
std::vector<std::string> words_without_values(const LoggedCommand& command) {
  std::vector<std::string> words;
  for (size_t i = 0; i < command.argv.size(); i++) {
    if (command.names >> i & 1) {
      words.push_back(command.argv[i]);
    } else if (i == 0 || command.names >> (i - 1) & 1) {
      words.emplace_back("(hidden)");
    }
  }
  return words;
}

Json slow_commands_json(const Server& server) {
  const bool shows_values = server.options.current().http_console_values;
  const auto convert = [shows_values](const LoggedCommand& command) {
    const std::vector<std::string> words =
        shows_values ? command.argv : words_without_values(command);
    return Json::object({{"time", command.time_s * 1000},
                         {"us", command.amount},
                         {"words", Json::array(words, std::identity())},
                         {"address", command.address},
                         {"name", command.client_name}});
  };
  return Json::array(server.command_logs.slow.latest(kSlowCommandsShown), convert);
}

// A member of a failover group is a master only while the group says so.
Bytes role_in_header(const ServerStats& stats) {
  if (!stats.failover) return stats.replica ? "replica" : "master";
  const auto myself = std::ranges::find_if(stats.failover->peers, &PeerStats::is_myself);
  const bool has_role = myself != stats.failover->peers.end() && myself->role != PeerRole::kNone;
  return has_role ? myself->role_name() : "peer";
}

Json server_json(const ServerStats& stats, const Options& options) {
  uint64_t keys = 0;
  for (const ServerStats::Database& database : stats.databases) keys += database.keys;
  return Json::object({{"run", stats.run_id},
                       {"version", kCobnutVersion},
                       {"port", stats.tcp_port},
                       {"role", role_in_header(stats)},
                       {"threads", stats.loops},
                       {"uptime", stats.uptime_s},
                       {"keys", keys},
                       {"memory", stats.keyspace_bytes},
                       {"maxmemory", stats.maxmemory},
                       {"policy", stats.maxmemory_policy},
                       {"slowUs", options.slowlog_log_slower_than},
                       {"tracksLatency", options.latency_tracking}});
}

Json map_json(const MapStats& map) {
  Json::Members members = {{"name", map.name}};
  for (const MapMetric& metric : map_metrics()) {
    if (const std::optional<uint64_t> value = metric.get(map))
      members.emplace_back(metric.name, *value);
  }
  // The store's own errors may name hosts and users, so only MAP.STORE shows them.
  if (map.store && map.store->follow)
    members.emplace_back("last_reset", map.store->follow->reset_cause);
  if (map.store && map.store->mirror)
    members.emplace_back("mirror",
                         kMirrorStateNames[static_cast<size_t>(map.store->mirror->state)]);
  return Json::object(members);
}

Json curve_json(const CurveStats& curve) {
  const auto convert = [](const CurvePoint& point) {
    const Json ratio = point.hit_ratio ? Json(static_cast<float>(*point.hit_ratio)) : Json();
    return Json::object({{"bytes", point.bytes}, {"keys", point.keys}, {"hitRatio", ratio}});
  };
  return Json::object({{"map", curve.map},
                       {"limitsKeys", curve.limits_keys},
                       {"points", Json::array(curve.points, convert)}});
}

Json index_json(const SearchIndexStats& index) {
  Json::Members members = {{"name", index.name}};
  for (const IndexMetric& metric : kIndexMetrics)
    members.emplace_back(metric.name, index.*metric.field);
  return Json::object(members);
}

Json tier_json(const TierStats& tier) {
  if (tier.state == TierState::kOff) return {};
  return Json::object({{"state", tier.state_name()},
                       {"size", tier.size_bytes},
                       {"live", tier.live_bytes},
                       {"keys", tier.cold_keys},
                       {"errors", tier.read_errors + tier.read_timeouts + tier.write_errors}});
}

Json finding_json(const Diagnosis& diagnosis) {
  constexpr const char* kLevels[] = {"good", "warning", "bad"};
  constexpr size_t kSentenceBytesMax = 2048;  // It may name the peers of a failover group.
  return Json::object({{"level", kLevels[static_cast<size_t>(diagnosis.level)]},
                       {"finding", Json::long_text(diagnosis.finding, kSentenceBytesMax)},
                       {"advice", Json::long_text(diagnosis.advice, kSentenceBytesMax)}});
}

Json kinds_json(const Sample::Calls& kinds, std::span<const std::string_view> names) {
  return Json::array(kinds, [&](const Sample::Calls::value_type& kind) {
    return Json::array({names[kind.first], kind.second});
  });
}

Json sample_json(const Sample& sample) {
  const auto command = [](const Sample::Calls::value_type& calls) {
    return Json::array({command_table().rows()[calls.first].name, calls.second});
  };
  const auto row = [](const Sample::Calls::value_type& calls) {
    return Json::array({calls.first, calls.second});
  };
  return Json::object({{"serial", sample.serial},
                       {"time", sample.time_ms},
                       {"seconds", sample.seconds},
                       {"values", Json::array(sample.values, std::identity())},
                       {"errors", kinds_json(sample.errors, kErrorKindNames)},
                       {"waiting", kinds_json(sample.waiting, kWaitKindNames)},
                       {"commands", Json::array(sample.commands, command)},
                       {"durations", Json::array(sample.durations, row)},
                       {"requests", Json::array(sample.requests, row)},
                       {"parts", kinds_json(sample.parts, kWaitKindNames)}});
}

}  // namespace

Json now_json(Server& server, const ServerStats& stats, const SampleHistory& history,
              const Diagnosis& diagnosis, ClientLoads& loads, const ShortClients& short_clients,
              Bytes view) {
  const auto shows = [view](Bytes name) { return view.empty() || view == name; };
  const Options& options = server.options.current();
  const std::optional<uint64_t> free_disk = free_disk_bytes(options);
  const auto mark = [](const Annotation& each) {
    return Json::object({{"time", each.time_ms}, {"text", each.text}});
  };
  return Json::object(
      {{"time", wall_clock_ms()},
       {"server", server_json(stats, options)},
       {"verdict", finding_json(diagnosis)},
       {"findings", Json::array(diagnosis.others, finding_json)},
       {"marks", Json::array(history.marks(), mark)},
       {"slow", shows("clients") ? slow_commands_json(server) : Json()},
       {"clients",
        shows("clients") ? loads.heaviest_json(server.clients, monotonic_clock_ms()) : Json()},
       {"shortClients", shows("clients") ? short_clients.busiest_json() : Json()},
       {"maps", Json::array(stats.maps, map_json)},
       {"curves", Json::array(server.curves.stats(), curve_json)},
       {"indexes", shows("search") ? Json::array(stats.indexes, index_json) : Json()},
       {"tier", tier_json(stats.tier)},
       {"mapsDiffer", stats.maps_differ_from_master},
       {"compression", map_json({.name = "all keys", .compression = stats.compression})},
       {"disk", Json::object({{"hasLog", stats.log_on},
                              {"free", free_disk ? Json(*free_disk) : Json()},
                              {"saved", stats.saves > 0 ? Json(stats.last_save_s * 1000) : Json()},
                              {"unsaved", stats.changes_since_save}})}});
}

Json map_samples_json(const std::deque<Sample>& samples, uint64_t after_serial, uint64_t map_id) {
  std::vector<Json> converted;
  for (const Sample& sample : samples) {
    const MapSample* const map = sample.serial > after_serial ? sample.find_map(map_id) : nullptr;
    if (map == nullptr) continue;
    converted.push_back(Json::object({{"serial", sample.serial},
                                      {"time", sample.time_ms},
                                      {"seconds", sample.seconds},
                                      {"values", Json::array(map->values, std::identity())}}));
  }
  return Json::object(
      {{"series", Json::array(kMapSeries, std::identity())}, {"samples", Json::array(converted)}});
}

Json samples_json(const std::deque<Sample>& samples, uint64_t after_serial) {
  std::vector<Json> converted;
  for (const Sample& sample : samples) {
    if (sample.serial > after_serial) converted.push_back(sample_json(sample));
  }
  return Json::object(
      {{"series", Json::array(kSeries, std::identity())}, {"samples", Json::array(converted)}});
}

}  // namespace cobnut::http
