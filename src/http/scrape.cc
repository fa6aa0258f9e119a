#include "http/scrape.h"

#include "commands/cluster/view_commands.h"
#include "commands/server/server_stats.h"
#include "metrics/prometheus.h"

namespace cobnut::http {
namespace {

ScrapeStats gather_scrape_stats(Server& server) {
  ScrapeStats stats;
  if (server.cluster.enabled()) stats.cluster_info = cluster_info_text(server);
  for (const BackupStats::Copy& copy : server.backups.stats().copies)
    stats.copies_behind[copy.id] = copy.behind_bytes;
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

}  // namespace

HttpResponse answer_metrics(Server& server) {
  const ServerStats stats = gather_server_stats(server, info_section::kAll);
  return {.body = prometheus_text(stats, gather_scrape_stats(server)),
          .type = "text/plain; version=0.0.4; charset=utf-8"};
}

}  // namespace cobnut::http
