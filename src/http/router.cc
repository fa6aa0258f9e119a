#include "http/router.h"

#include <algorithm>

#include "base/clock.h"
#include "base/numbers.h"
#include "commands/cluster/view_commands.h"
#include "commands/server/server_stats.h"
#include "http/cluster/cluster_data.h"
#include "http/console_data.h"
#include "http/console_files.h"
#include "http/details.h"
#include "http/permission.h"
#include "metrics/prometheus.h"
#include "server_state/memory_curves.h"

namespace cobnut::http {
namespace {

constexpr Bytes kConsoleDirectory = "/console/";
constexpr int64_t kSamplePeriodMs = 1000;

HttpResponse not_found() {
  return {HttpStatus::kNotFound, "This port has /, /metrics, /health/live and /health/ready.\n"};
}

const char* type_of_file(Bytes name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  return "text/javascript; charset=utf-8";
}

HttpResponse answer_file(Bytes name) {
  for (const ConsoleFile& file : console_files()) {
    if (file.name == name) return {.body = std::string(file.content), .type = type_of_file(name)};
  }
  return not_found();
}

bool may_see_console(Users& users, const acl::UserPointer& user) {
  return user != nullptr && users.may_run(*user, {"info", "slowlog|get", "client|list", "scan"});
}

// Sets `user` to `default`, and later to the user whom it admits.
ConsoleUsers console_users(Users& users, acl::UserPointer& user) {
  user = users.find(acl::kDefaultUser);
  const bool needs_login =
      !may_see_console(users, user) || !user->is_on() || user->needs_password();
  return {needs_login, [&users, &user, needs_login](const Credentials& given) {
            // A proxy may pass on a login of its own, which must not fill ACL LOG.
            if (!needs_login && users.find(given.user) == nullptr) return false;
            acl::UserPointer verified = users.verify(given.user, given.password, "the console");
            if (!may_see_console(users, verified)) return false;
            user = std::move(verified);
            return true;
          }};
}

ScrapeStats gather_scrape_stats(Server& server) {
  ScrapeStats stats;
  if (server.cluster.shows_slots()) stats.cluster_info = cluster_info_text(server);
  for (const BackupStats::Copy& copy : server.backups.stats().copies)
    stats.copies_behind[copy.id] = copy.behind_bytes;
  stats.curves = server.curves.stats();
  stats.slow_commands = server.command_logs.slow.size();
  for (LoggedCommand& last : server.command_logs.slow.latest(1))
    stats.last_slow_command = std::move(last);
  stats.latency_events = server.latency.events();
  for (const CommandSpec* spec : used_commands(server)) {
    DurationCounts counts;
    if (gather_durations(server, *spec, counts))
      stats.durations.emplace(spec->name, DurationSteps(counts));
  }
  return stats;
}

// It locks no shard.
HttpResponse answer_metrics(Server& server) {
  const ServerStats stats = gather_server_stats(server, info_section::kAll);
  return {.body = prometheus_text(stats, gather_scrape_stats(server)),
          .type = "text/plain; version=0.0.4; charset=utf-8"};
}

}  // namespace

int64_t HttpRouter::work() {
  const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kHttp);
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms >= sample_due_ms_) {
    watch_.look(server_.counters, server_.lifecycle, now_ms);
    clients_.look(server_.counters, now_ms);
    sampler_.sample(now_ms, clients_.latest());
    short_clients_.add(server_.clients.take_short_connections(), now_ms);
    server_.hot_keys.set_reading(HotKeyState::kSamples,
                                 server_.options.current().http_console != AllowFrom::kNo);
    hottest_.add_second(server_.hot_keys.samples->take());
    survey_.expire(now_ms);
    // The beat stays the same, unless the thread has missed one.
    sample_due_ms_ += kSamplePeriodMs;
    if (sample_due_ms_ < now_ms + kSamplePeriodMs / 2) sample_due_ms_ = now_ms + kSamplePeriodMs;
  }
  return std::min(sample_due_ms_, keys_.work(now_ms));
}

HttpResponse HttpRouter::answer(const HttpRequest& request) {
  if (!only_reads(request.method))
    return {HttpStatus::kMethodNotAllowed, "This port answers only GET and HEAD.\n"};
  const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kHttp);
  const Options& options = server_.options.current();
  if (request.path == "/health/live") return answer_live(watch_);
  if (request.path == "/health/ready")
    return answer_ready(server_, request.query.contains("strict"), request.query.contains("reads"));
  if (request.path == "/metrics") {
    const std::optional<HttpResponse> refusal = refuse_metrics(request, options);
    return refusal ? *refusal : answer_metrics(server_);
  }
  if (request.path != "/" && !request.path.starts_with(kConsoleDirectory)) return not_found();
  acl::UserPointer user;
  const std::optional<HttpResponse> refusal =
      refuse_console(request, options, console_users(server_.users, user));
  return refusal ? *refusal : answer_console(request, user);
}

HttpResponse HttpRouter::answer_console(const HttpRequest& request, const acl::UserPointer& user) {
  if (request.path == "/") return answer_file("index.html");
  const Bytes name = Bytes(request.path).substr(kConsoleDirectory.size());
  if (name == "now.json") {
    const Diagnosis diagnosis =
        diagnose_server(server_, sampler_.stats(), history_, watch_, clients_,
                        survey_.find_difference(sampler_.stats(), monotonic_clock_ms()));
    const Json now = now_json(server_, sampler_.stats(), history_, diagnosis, client_loads_,
                              short_clients_, request.parameter("view"));
    return {.body = now.text(), .type = kJson};
  }
  if (name == "cluster.json")
    return {.body = cluster_view_json(server_, sampler_.stats(), survey_).text(), .type = kJson};
  if (name == "seconds.json" || name == "minutes.json") {
    const uint64_t serial = parse_uint(request.parameter("after")).value_or(0);
    const auto& samples = name == "seconds.json" ? history_.seconds() : history_.minutes();
    const Bytes map = request.parameter("map");
    const Json json = map.empty() ? samples_json(samples, serial)
                                  : map_samples_json(samples, serial, parse_uint(map).value_or(0));
    return {.body = json.text(), .type = kJson};
  }
  if (name == "settings.json") return {.body = settings_json(server_, *user).text(), .type = kJson};
  if (name == "archive.json") return {.body = archive_json(server_, *user).text(), .type = kJson};
  if (name == "map.json" || name == "index.json") {
    const auto details = name == "map.json" ? map_details_json : index_details_json;
    return {.body = details(server_, sampler_, *user, request.parameter("name")).text(),
            .type = kJson};
  }
  if (std::optional<HttpResponse> found = keys_.answer(name, request, user))
    return std::move(*found);
  return answer_file(name);
}

}  // namespace cobnut::http
