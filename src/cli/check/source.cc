#include "cli/check/source.h"

#include <algorithm>
#include <cstdlib>
#include <set>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::cli::check {
namespace {

constexpr size_t kNodesMax = 1000;  // Each needs a descriptor.

// A node in CLUSTER SLOTS is its endpoint, its port and more. No endpoint means the same host.
std::optional<Address> address_in_slots(const Answer& node, const Address& asked) {
  if (node.elements.size() < 2) return std::nullopt;
  const std::string& host = node.elements[0].text;
  return Address::parse(
      formatted("{}:{}", host.empty() ? asked.host : host, node.elements[1].integer));
}

std::optional<Address> address_in_sentinel(const Answer& server) {
  return Address::parse(server.field("ip") + ":" + server.field("port"));
}

Result<const Answer*> choose_master(const Answer& masters, const std::string& name) {
  std::vector<std::string> names;
  for (const Answer& master : masters.elements) {
    names.push_back(master.field("name"));
    if (name.empty() ? masters.elements.size() == 1 : names.back() == name) return &master;
  }
  if (names.empty()) return Error{"the Sentinel monitors no master"};
  return Error{"the Sentinel monitors " + listed(names) + ": choose one with --master-name"};
}

// Finds the servers from the one that the URL names.
class Discovery {
 public:
  Discovery(const CheckFlags& flags, ServerUrl url, std::shared_ptr<const TlsContext> tls,
            Source& source, Section& section)
      : flags_(flags),
        url_(std::move(url)),
        tls_(std::move(tls)),
        source_(source),
        section_(section) {}

  Status run() {
    ServerUrl first_url = url_;
    if (const char* const password = getenv("SENTINEL_AUTH");
        password != nullptr && !flags_.master_name.empty()) {
      first_url.user.clear();
      first_url.password = password;
    }
    Node first(first_url, tls_, flags_.rate);
    RETURN_IF_ERROR(first.connect());
    if (first.is_sentinel() || !flags_.master_name.empty()) return follow_sentinel(first);
    if (first.info().empty() || first.info("cluster_enabled") == "1") return follow_slots(first);
    return take_alone();
  }

 private:
  Node& add(std::deque<Node>& nodes, const Address& address) {
    ServerUrl url = url_;
    url.address = address;
    return nodes.emplace_back(std::move(url), tls_, flags_.rate);
  }

  // A replica has no keys of its own, so the check can go on without it.
  void add_replica(const Address& address) {
    if (const Status connected = add(source_.replicas, address).connect(); !connected.ok()) {
      source_.replicas.pop_back();
      section_.not_checked("The commands of a replica: " + connected.error() + ".");
    }
  }

  // Anybody who may replicate can announce any address, so the password does not go there.
  Status take_alone() {
    Node& node = add(source_.masters, url_.address);
    RETURN_IF_ERROR(node.connect());
    if (const int64_t replicas = parse_int(node.info("connected_slaves")).value_or(0)) {
      section_.not_checked("The commands of its " + counted(replicas, "replica") +
                           ". If clients read there, check those servers too.");
    }
    section_.fine(node.product() + " runs at " + node.address().text() + ".");
    return Ok{};
  }

  Status follow_sentinel(Node& sentinel) {
    Result<Answer> masters = sentinel.ask({"SENTINEL", "MASTERS"});
    RETURN_IF_ERROR(masters);
    if (refusal_of(*masters) == Refusal::kUnknown)
      return Error{"--master-name needs the URL of a Sentinel"};
    if (masters->is_error()) return Error{"the Sentinel answers " + printable(masters->text)};
    Result<const Answer*> master = choose_master(*masters, flags_.master_name);
    RETURN_IF_ERROR(master);
    const std::optional<Address> address = address_in_sentinel(**master);
    if (!address) return Error{"the Sentinel has no address of its master"};
    source_.sentinel_name = (*master)->field("name");
    RETURN_IF_ERROR(add(source_.masters, *address).connect());
    RETURN_IF_ERROR(add_replicas_of(sentinel));
    section_.fine(source_.masters[0].product() + " at " + address->text() + " is the master " +
                  source_.sentinel_name + ", with " +
                  counted(std::ssize(source_.replicas), "replica") + ".");
    section_.note(
        "Cobnut does not monitor other servers. Keep your Sentinels, or use a failover group.");
    return Ok{};
  }

  Status add_replicas_of(Node& sentinel) {
    Result<Answer> replicas = sentinel.ask({"SENTINEL", "REPLICAS", source_.sentinel_name});
    RETURN_IF_ERROR(replicas);
    if (replicas->is_error()) section_.refused("The replicas", "SENTINEL REPLICAS", *replicas);
    if (replicas->elements.size() > kNodesMax) return too_many_nodes();
    for (const Answer& replica : replicas->elements) {
      const std::optional<Address> address = address_in_sentinel(replica);
      if (address && replica.field("flags").find("s_down") == std::string::npos) {
        add_replica(*address);
      } else {
        section_.not_checked("The commands of " + replica.field("name") + ", which is down.");
      }
    }
    return Ok{};
  }

  // Without INFO, only the reply to CLUSTER SLOTS tells whether there is a cluster.
  Status follow_slots(Node& first) {
    Result<Answer> ranges = first.ask({"CLUSTER", "SLOTS"});
    RETURN_IF_ERROR(ranges);
    if (ranges->text.find("cluster support disabled") != std::string::npos) return take_alone();
    source_.is_cluster = !ranges->is_error() || first.info("cluster_enabled") == "1";
    if (ranges->is_error()) section_.refused("Other nodes of a cluster", "CLUSTER SLOTS", *ranges);
    if (ranges->elements.empty()) return take_alone();
    if (const Status added = add_cluster_nodes(*ranges); !added.ok())
      return Error{added.error() + hint_at_plain_ports(first)};
    section_.fine(source_.masters[0].product() + " runs as a cluster of " +
                  counted(std::ssize(source_.masters), "master") + " and " +
                  counted(std::ssize(source_.replicas), "replica") + ".");
    return count_unlisted_nodes(first);
  }

  // The check does not fall back to those ports, since the password would travel without TLS.
  std::string hint_at_plain_ports(Node& first) const {
    if (tls_ == nullptr || !first.is_before("7.2.0")) return "";
    Result<Answer> setting = first.ask({"CONFIG", "GET", "tls-cluster"});
    if (!setting.ok() || setting->field("tls-cluster") == "yes") return "";
    return ". Before Redis 7.2, a cluster with tls-cluster no names only its plain ports, so the "
           "check needs redis:// and a plain port";
  }

  // A range is its first slot, its last slot, its master, and its replicas.
  Status add_cluster_nodes(const Answer& ranges) {
    constexpr size_t kMasterAt = 2;
    for (const Answer& range : ranges.elements) {
      for (size_t i = kMasterAt; i < range.elements.size(); i++) {
        const std::optional<Address> address = address_in_slots(range.elements[i], url_.address);
        if (!address) return Error{"CLUSTER SLOTS names a node without an address"};
        if (!listed_.insert(*address).second) continue;
        if (listed_.size() > kNodesMax) return too_many_nodes();
        if (i == kMasterAt) RETURN_IF_ERROR(add(source_.masters, *address).connect());
        if (i > kMasterAt) add_replica(*address);
      }
    }
    if (source_.masters.empty()) return Error{"CLUSTER SLOTS names no master"};
    return Ok{};
  }

  Status count_unlisted_nodes(Node& first) {
    Result<Answer> info = first.ask({"CLUSTER", "INFO"});
    RETURN_IF_ERROR(info);
    if (info->is_error()) section_.refused("Nodes without slots", "CLUSTER INFO", *info);
    const std::string known = fields_of(info->text, '\n', ':')["cluster_known_nodes"];
    if (const int64_t count = parse_int(known).value_or(0); count > std::ssize(listed_)) {
      section_.not_checked("The commands of " + counted(count - std::ssize(listed_), "node") +
                           " that CLUSTER SLOTS leaves out, as failed, new or without slots.");
    }
    return Ok{};
  }

  static Error too_many_nodes() {
    return Error{"the check takes at most " + counted(kNodesMax, "server")};
  }

  const CheckFlags& flags_;
  const ServerUrl url_;
  const std::shared_ptr<const TlsContext> tls_;
  Source& source_;
  Section& section_;
  std::set<Address> listed_;  // by CLUSTER SLOTS
};

}  // namespace

Status connect_source(const CommandLine& line, Source& source, Report& report) {
  Result<ServerUrl> url = url_of_flag(line.check.source, "--check-redis");
  RETURN_IF_ERROR(url);
  auto tls = tls_of(*url, line);
  RETURN_IF_ERROR(tls);
  Section& section = report.section("Servers");
  RETURN_IF_ERROR(Discovery(line.check, *url, *tls, source, section).run());
  for (const Node& node : source.masters) {
    if (node.info("role") != "slave") continue;
    section.not_checked("The commands of the master " + node.info("master_host") + ":" +
                        node.info("master_port") + ", of which " + node.address().text() +
                        " is a replica.");
  }
  return Ok{};
}

}  // namespace cobnut::cli::check
