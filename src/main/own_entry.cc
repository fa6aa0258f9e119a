#include "main/own_entry.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/format.h"
#include "base/text.h"
#include "config/failover_options.h"
#include "config/implied.h"
#include "config/option_checks.h"
#include "config/seeds.h"
#include "io/connect.h"
#include "io/sockets.h"

namespace cobnut {
namespace {

struct LocalEntry {
  Seed entry;
  std::vector<std::string> addresses;  // This server can listen at these of its host.
};

struct EntrySearch {
  std::vector<LocalEntry> local;
  bool has_other_machine = false;
  std::string failures;  // A sentence for each name that could not be looked up.
};

Bytes bound_host(Bytes bound) { return bound.substr(bound.starts_with('-') ? 1 : 0); }

bool is_loopback_bind(Bytes bound) {
  return bound_host(bound).starts_with("127.") || bound_host(bound) == "::1";
}

bool bind_covers(const std::vector<std::string>& bind, const std::string& address) {
  const bool is_ip6 = address.contains(':');
  return std::ranges::any_of(bind, [&](Bytes bound) {
    const Bytes host = bound_host(bound);
    return host == address || host == (is_ip6 ? "::*" : "*") || host == (is_ip6 ? "::" : "0.0.0.0");
  });
}

bool is_address_of_machine(const std::string& address) {
  Result<std::optional<int>> fd = listen_tcp("-" + address, 0, 1);  // The kernel picks a port.
  if (!fd.ok() || !*fd) return false;
  close(**fd);
  return true;
}

std::string describe_entry(const LocalEntry& local) {
  const std::string& host = local.entry.host;
  return formatted("{}:{}", host.contains(':') ? "[" + host + "]" : host, local.entry.port);
}

// The port that the own entry must have, or 0 if the entry decides it.
int64_t given_entry_port(const Options& options) {
  if (options.tls_cluster || lists_tls_port(options)) return options.tls_port;
  return options.is_written("port") ? options.port : 0;
}

bool fits_given_port(const Seed& entry, const Options& options) {
  const int64_t port = given_entry_port(options);
  return port == 0 || port == entry.port;
}

// Whether this entry would change a port, if it were the own one.
bool would_move_ports(const Seed& entry, const Options& options) {
  if (!fits_given_port(entry, options)) return false;
  return (given_entry_port(options) == 0 && entry.port != options.port) ||
         (!options.is_written("cluster-port") &&
          entry.bus_port != options.port_for_nodes() + kBusPortOffset);
}

EntrySearch search_entries(const std::vector<Seed>& entries, const Options& options) {
  EntrySearch search;
  for (const Seed& entry : entries) {
    Result<std::vector<std::string>> addresses = addresses_of(entry.host);
    if (!addresses.ok()) {
      search.failures += " This server " + addresses.error() + ".";
      continue;
    }
    LocalEntry local = {entry};
    for (const std::string& address : *addresses) {
      if (is_address_of_machine(address) && !std::ranges::contains(local.addresses, address))
        local.addresses.push_back(address);
    }
    search.has_other_machine |= local.addresses.empty();
    std::erase_if(local.addresses, [&](const std::string& address) {
      return options.is_written("bind") && !bind_covers(options.bind, address);
    });
    if (!local.addresses.empty() && fits_given_port(entry, options))
      search.local.push_back(std::move(local));
  }
  return search;
}

// Among several entries, one wins only if the options lead there already, by their defaults.
Result<LocalEntry> choose_entry(const std::vector<LocalEntry>& entries, const Options& options) {
  if (entries.size() == 1) return entries[0];
  const int64_t port = given_entry_port(options) != 0 ? given_entry_port(options) : options.port;
  for (const LocalEntry& local : entries) {
    const auto is_bound = [&](const std::string& each) { return bind_covers(options.bind, each); };
    if (local.entry.port == port && std::ranges::any_of(local.addresses, is_bound)) return local;
  }
  const LocalEntry& first = entries[0];
  const auto has_its_port = [&](const auto& each) { return each.entry.port == first.entry.port; };
  const std::string flag = std::ranges::count_if(entries, has_its_port) == 1
                               ? formatted("--port {}", first.entry.port)
                               : "--bind " + first.addresses[0];
  return Error{formatted(
      "failover-peers: {} are all on this machine. Say which one this server is, as with {}, and "
      "give each its own --dir",
      join(entries, ", ", describe_entry), flag)};
}

// Behind NAT no entry leads to an address of this machine. Then the options must say it all.
Status check_without_entry(const std::vector<Seed>& entries, const EntrySearch& search,
                           const Options& options) {
  const int64_t port = given_entry_port(options);
  if (options.is_written("bind") &&
      (port != 0 || std::ranges::contains(entries, options.port, &Seed::port)))
    return Ok{};
  return Error{formatted(
      "failover-peers: no entry has an address of this machine{}{}.{} Correct the list. If the "
      "others reach this server through NAT or a proxy, set both bind and port",
      options.is_written("bind") ? " that bind names" : "",
      port != 0 ? formatted(" and the port {}", port) : "", search.failures)};
}

// Debian's /etc/hosts gives a machine's own name the address 127.0.1.1.
Status check_implied_bind(const LocalEntry& own, const EntrySearch& search, bool has_password) {
  const bool is_loopback = std::ranges::all_of(own.addresses, is_loopback_bind);
  if (is_loopback && search.has_other_machine) {
    return Error{formatted(
        "failover-peers: the own entry {} leads to {}, which the other machines cannot reach. "
        "Correct the list or /etc/hosts, or set bind *",
        describe_entry(own), own.addresses[0])};
  }
  if (is_loopback || has_password) return Ok{};
  return Error{formatted(
      "failover-peers: the own entry {} would open this server to the network without a password. "
      "Set requirepass, or name the addresses in bind",
      describe_entry(own))};
}

std::string bind_with_loopback(const LocalEntry& own) {
  static const std::vector<std::string> loopback = Options().bind;
  std::vector<std::string> bind = own.addresses;
  std::erase_if(bind, [](const std::string& address) { return bind_covers(loopback, address); });
  bind.append_range(loopback);
  return join(bind, " ");
}

Status take_own_entry(const Options& options, bool has_password, FoundMember& member) {
  const std::vector<Seed> entries = *read_seeds(options.failover_peers);  // checked when it was set
  const auto moves_ports = [&](const Seed& entry) { return would_move_ports(entry, options); };
  if (options.is_written("bind") && std::ranges::none_of(entries, moves_ports)) return Ok{};
  const EntrySearch search = search_entries(entries, options);
  if (search.local.empty()) return check_without_entry(entries, search, options);
  Result<LocalEntry> own = choose_entry(search.local, options);
  RETURN_IF_ERROR(own);
  if (!options.is_written("bind")) RETURN_IF_ERROR(check_implied_bind(*own, search, has_password));
  member.bind = bind_with_loopback(*own);
  if (given_entry_port(options) == 0) member.port = own->entry.port;
  const int64_t port = member.port != 0 ? member.port : options.port_for_nodes();
  if (own->entry.bus_port != port + kBusPortOffset) member.bus_port = own->entry.bus_port;
  return Ok{};
}

}  // namespace

Status find_own_entry(Options& options, const acl::UserList& users) {
  if (!options.has_failover_group()) return Ok{};
  const bool has_password = users.find(acl::kDefaultUser)->second->needs_password();
  FoundMember member = {.lists_tls_port = lists_tls_port(options)};
  RETURN_IF_ERROR(take_own_entry(options, has_password, member));
  options.found.member = member;
  imply_options(options);
  // A firewall may be all that protects such a server, and it does not know of a further port.
  const bool is_open = !has_password && !options.protected_mode &&
                       !std::ranges::all_of(options.bind, is_loopback_bind);
  if (!is_open) options.found.member->master_port = master_port_to_imply(options);
  imply_options(options);
  const std::vector<FailoverProblem> problems = failover_problems(options);
  if (problems.empty()) return Ok{};
  return Error{formatted("{}: {}", problems[0].option, problems[0].why)};
}

}  // namespace cobnut
