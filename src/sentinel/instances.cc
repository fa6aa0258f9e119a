#include "sentinel/instances.h"

#include <algorithm>
#include <utility>

#include "base/format.h"

namespace cobnut::sentinel {
namespace {

using Fields = std::vector<std::pair<const char*, std::string>>;

bool has_role(const GroupView& view, const PeerView& peer, Role role) {
  const bool is_master = &peer == view.master_peer();
  if (role == Role::kSentinel) return !peer.is_myself && peer.sentinel_port != 0;
  return role == Role::kMaster ? is_master : !is_master && !peer.only_votes;
}

// A member outside of a working group recommends no replica, so that clients ask another member.
bool is_down(const GroupView& view, const PeerView& peer, Role role) {
  using enum GroupView::State;
  if (role == Role::kReplica && view.state != kOk && view.state != kElecting) return true;
  return !peer.is_myself && !peer.is_reachable;
}

std::string flags_of(const Instance& instance) {
  const std::string role = name_of(instance.role);
  return instance.is_down ? "s_down," + role + ",disconnected" : role;
}

void add_common_fields(Fields& fields, const Instance& instance, const Settings& settings,
                       bool tls) {
  const int64_t silent_ms = instance.peer.silent_ms;
  fields = {{"name", instance.name(settings, tls)},
            {"ip", instance.peer.host},
            {"port", std::to_string(instance.port(tls))},
            {"runid", instance.peer.id},
            {"flags", flags_of(instance)},
            {"link-pending-commands", "0"},
            {"link-refcount", "1"},
            {"last-ping-sent", std::to_string(instance.is_down ? silent_ms : 0)},
            {"last-ok-ping-reply", std::to_string(silent_ms)},
            {"last-ping-reply", std::to_string(silent_ms)}};
  if (instance.is_down) {  // For rueidis, the presence of this field means that it is down.
    const int64_t down_ms = std::max<int64_t>(silent_ms - settings.node_timeout_ms, 0);
    fields.emplace_back("s-down-time", std::to_string(down_ms));
  }
  fields.emplace_back("down-after-milliseconds", std::to_string(settings.node_timeout_ms));
  if (instance.role == Role::kSentinel) return;
  fields.insert(fields.end(), {{"info-refresh", std::to_string(silent_ms)},
                               {"role-reported", name_of(instance.role)},
                               {"role-reported-time", std::to_string(silent_ms)}});
}

void add_master_fields(Fields& fields, const GroupView& view, const Settings& settings) {
  const auto count = [&](Role role) { return std::to_string(instances_of(view, role).size()); };
  fields.insert(fields.end(), {{"config-epoch", std::to_string(view.epoch)},
                               {"num-slaves", count(Role::kReplica)},
                               {"num-other-sentinels", count(Role::kSentinel)},
                               {"quorum", std::to_string(view.majority)},
                               {"failover-timeout", std::to_string(settings.handover_timeout_ms)},
                               {"parallel-syncs", count(Role::kReplica)}});
}

// "?" and 0 are what Sentinel says while it does not know a replica's master.
void add_replica_fields(Fields& fields, const Instance& replica, const GroupView& view, bool tls) {
  const std::vector<Instance> masters = instances_of(view, Role::kMaster);
  const PeerView* const master = masters.empty() ? nullptr : &masters[0].peer;
  const bool has_link = master != nullptr && replica.peer.has_link && !replica.is_down;
  fields.insert(fields.end(),
                {{"master-link-down-time", "0"},
                 {"master-link-status", has_link ? "ok" : "err"},
                 {"master-host", master != nullptr ? master->host : "?"},
                 {"master-port", std::to_string(master != nullptr ? master->port_for(tls) : 0)},
                 {"slave-priority", "100"},
                 {"slave-repl-offset", std::to_string(replica.peer.offset)},
                 {"replica-announced", "1"}});
}

void add_sentinel_fields(Fields& fields, const PeerView& peer) {
  fields.insert(fields.end(), {{"last-hello-message", std::to_string(peer.silent_ms)},
                               {"voted-leader", "?"},
                               {"voted-leader-epoch", "0"}});
}

}  // namespace

const char* name_of(Role role) {
  if (role == Role::kMaster) return "master";
  return role == Role::kReplica ? "slave" : "sentinel";
}

std::string Instance::name(const Settings& settings, bool tls) const {
  if (role == Role::kMaster) return settings.master_name;
  if (role == Role::kSentinel) return peer.id;
  const bool is_ipv6 = peer.host.find(':') != std::string::npos;
  return formatted("{}:{}", is_ipv6 ? "[" + peer.host + "]" : peer.host, port(tls));
}

PeerView as_announced(PeerView peer) {
  if (!peer.announced.host.empty()) peer.host = peer.announced.host;
  if (peer.announced.port != 0) peer.port = peer.announced.port;
  if (peer.announced.tls_port != 0) peer.tls_port = peer.announced.tls_port;
  return peer;
}

std::vector<Instance> instances_of(const GroupView& view, Role role) {
  std::vector<Instance> instances;
  for (const PeerView& peer : view.peers) {
    if (has_role(view, peer, role))
      instances.push_back({role, as_announced(peer), is_down(view, peer, role)});
  }
  return instances;
}

void reply_instance(Reply& reply, const Instance& instance, const GroupView& view,
                    const Settings& settings, bool tls) {
  Fields fields;
  add_common_fields(fields, instance, settings, tls);
  if (instance.role == Role::kMaster) add_master_fields(fields, view, settings);
  if (instance.role == Role::kReplica) add_replica_fields(fields, instance, view, tls);
  if (instance.role == Role::kSentinel) add_sentinel_fields(fields, instance.peer);
  reply.map(fields.size());
  for (const auto& [name, value] : fields) {
    reply.bulk(name);
    reply.bulk(value);
  }
}

}  // namespace cobnut::sentinel
