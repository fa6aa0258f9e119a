#include "http/scrape.h"

#include "commands/cluster/view_commands.h"
#include "commands/server/server_stats.h"
#include "metrics/prometheus.h"

namespace cobnut::http {
namespace {

ScrapeFacts gather_scrape_facts(Server& server) {
  ScrapeFacts facts;
  if (server.cluster.enabled()) facts.cluster_info = cluster_info_text(server);
  for (const BackupStats::Copy& copy : server.backups.facts().copies)
    facts.copies_behind[copy.id] = copy.behind_bytes;
  facts.slow_commands = server.command_logs.slow.size();
  for (LoggedCommand& last : server.command_logs.slow.latest(1))
    facts.last_slow_command = std::move(last);
  facts.latency_events = server.latency.events();
  for (const CommandSpec* spec : used_commands(server)) {
    DurationCounts counts;
    if (gather_durations(server, *spec, counts))
      facts.durations.emplace(spec->name, DurationSteps(counts));
  }
  return facts;
}

}  // namespace

HttpAnswer answer_metrics(Server& server) {
  const MetricFacts facts = gather_metric_facts(server, info_section::kAll);
  return {.body = prometheus_text(facts, gather_scrape_facts(server)),
          .type = "text/plain; version=0.0.4; charset=utf-8"};
}

}  // namespace cobnut::http
