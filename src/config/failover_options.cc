#include "config/failover_options.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "config/option_checks.h"
#include "config/seeds.h"

namespace cobnut {
namespace {

std::vector<Seed> listed_members(const Options& options) {
  Result<std::vector<Seed>> peers = read_seeds(options.failover_peers);
  return peers.ok() ? std::move(*peers) : std::vector<Seed>();
}

int64_t members_of(const Options& options) { return std::ssize(listed_members(options)); }

int64_t member_bus_port(const Options& options) {
  return options.cluster_port != 0 ? options.cluster_port
                                   : options.port_for_nodes() + kBusPortOffset;
}

std::vector<FailoverProblem> problems_outside_group(const Options& options) {
  const std::pair<Bytes, bool> uses[] = {
      {"failover-vote-only", options.failover_vote_only},
      {"failover-on-fault", !options.failover_on_fault},
      {"failover-on-busy", options.failover_on_busy != Options().failover_on_busy},
      {"failover-plain-clients", options.failover_plain_clients},
      {"master-port", options.master_port != 0},
      {"sentinel-port", options.sentinel_port != 0},
      {"sentinel-master-name", options.sentinel_master_name != Options().sentinel_master_name},
      {"sentinel-requirepass", !options.sentinel_requirepass.empty()}};
  std::vector<FailoverProblem> problems;
  for (const auto& [option, is_set] : uses) {
    if (is_set) problems.push_back({option, "only a failover group has it: set failover-peers"});
  }
  return problems;
}

// main/preflight.cc compares the other ports with each other.
void add_port_problems(const Options& options, std::vector<FailoverProblem>& problems) {
  std::vector<std::pair<Bytes, int64_t>> taken = {{"port", options.port},
                                                  {"tls-port", options.tls_port},
                                                  {"http-port", options.http_port},
                                                  {"the cluster bus", member_bus_port(options)}};
  const std::pair<Bytes, int64_t> own[] = {{"master-port", options.master_port},
                                           {"sentinel-port", options.sentinel_port}};
  for (const auto& [option, port] : own) {
    const auto other = std::ranges::find(taken, port, &std::pair<Bytes, int64_t>::second);
    if (port != 0 && other != taken.end())
      problems.push_back({option, std::string(other->first) + " has the same port: set another"});
    taken.emplace_back(option, port);
  }
}

}  // namespace

int64_t backup_count_of(const Options& options) {
  if (options.backup_count > 0 || !options.has_failover_group()) return options.backup_count;
  return (members_of(options) - 1) / 2;
}

bool lists_tls_port(const Options& options) {
  if (options.found.member) return options.found.member->lists_tls_port;
  const std::vector<Seed> peers = listed_members(options);
  return std::ranges::contains(peers, options.tls_port, &Seed::port) &&
         !std::ranges::contains(peers, options.port, &Seed::port);
}

int64_t master_port_to_imply(const Options& options) {
  const std::vector<Seed> peers = listed_members(options);
  const auto is_listed = [&](int64_t port) {
    return std::ranges::contains(peers, port, &Seed::port) ||
           std::ranges::contains(peers, port, &Seed::bus_port);
  };
  const bool lists_same_kind = options.port == 0 || !lists_tls_port(options);
  const auto lacks_it = [&](const Seed& peer) { return is_listed(peer.port + 1); };
  if (lists_same_kind && std::ranges::any_of(peers, lacks_it)) return 0;
  const int64_t port = (options.port != 0 ? options.port : options.tls_port) + 1;
  const int64_t configured[] = {options.tls_port, options.http_port, options.sentinel_port,
                                member_bus_port(options)};
  return port > UINT16_MAX || is_listed(port) || std::ranges::contains(configured, port) ? 0 : port;
}

bool has_written_master_port(const Options& options) {
  return options.master_port != 0 && options.is_written("master-port");
}

std::vector<FailoverProblem> failover_problems(const Options& options) {
  if (!options.has_failover_group()) return problems_outside_group(options);
  std::vector<FailoverProblem> problems;
  const auto refuse_if = [&](bool is_wrong, Bytes option, Bytes why) {
    if (is_wrong) problems.push_back({option, std::string(why)});
  };
  refuse_if(options.cluster_enabled, "failover-peers",
            "a node of a cluster cannot be in a failover group: set cluster-enabled no");
  refuse_if(!options.replica_read_only, "replica-read-only",
            "a replica in a failover group takes no writes, since it may become the master");
  refuse_if(options.backup_count >= members_of(options), "backup-count",
            "it must be less than the number of failover-peers");
  refuse_if(options.async_backup_count > 0, "async-backup-count",
            "each member of a failover group is a copy: add one to failover-peers instead");
  refuse_if(options.failover_vote_only && !options.replicaof.empty(), "replicaof",
            "a member with failover-vote-only holds no keys, so it follows no master");
  add_port_problems(options, problems);
  return problems;
}

std::vector<FailoverProblem> failover_problems(const Options& before, const Options& after) {
  if (before.has_failover_group() != after.has_failover_group())
    return {{"failover-peers", "a server begins or ends being a member only at a restart"}};
  std::vector<FailoverProblem> problems = failover_problems(after);
  // Replication keeps `replicaof` up to date, also at a member that follows no address.
  std::erase_if(problems, [](const FailoverProblem& each) { return each.option == "replicaof"; });
  return problems;
}

}  // namespace cobnut
