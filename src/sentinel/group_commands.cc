#include "sentinel/group_commands.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/errors.h"
#include "base/format.h"
#include "base/text.h"
#include "base/version.h"
#include "sentinel/instances.h"

namespace cobnut::sentinel {
namespace {

// These four texts are Sentinel's.
constexpr Bytes kNoSuchMaster = "ERR No such master with that name";
constexpr Bytes kInProgress = "INPROG Failover already in progress";
constexpr Bytes kNoGoodReplica = "NOGOODSLAVE No suitable replica to promote";
constexpr Bytes kFailoverOption = "ERR Unknown failover option specified";

constexpr Bytes kFailoverNeedsPassword =
    "NOPERM SENTINEL FAILOVER needs a password, because the server restricts FAILOVER. Send "
    "FAILOVER to the member's own port, or set sentinel-requirepass";
constexpr Bytes kFailoverNeedsDefault =
    "NOPERM Only the user default may send SENTINEL FAILOVER. Send FAILOVER to the member's own "
    "port";
constexpr Bytes kWatchesNoOthers =
    "ERR This port belongs to a member of a Cobnut failover group, which watches no other server. "
    "To change the members, set failover-peers at their own ports";
constexpr Bytes kHasNoSettings =
    "ERR This port belongs to a member of a Cobnut failover group, and has no settings of its own. "
    "Use CONFIG at the member's own port";
constexpr Bytes kIsNoSentinel =
    "ERR This port belongs to a member of a Cobnut failover group, which elects its master without "
    "Sentinels. See INFO at the member's own port";

// False: the reply is an error.
bool check_name(Call& call) {
  if (call.args[2] == call.member.settings().master_name) return true;
  call.reply.error(kNoSuchMaster);
  return false;
}

// False: the reply is an error. It makes node-redis ask the next Sentinel, which s_down would not.
bool check_master(Call& call) {
  const GroupView& view = call.member.view();
  if (view.master) return true;
  call.reply.error_format("MASTERDOWN This member knows no master now (%s). %s",
                          name_of(view.state),
                          view.waits_for.empty() ? "Try again." : view.waits_for.c_str());
  return false;
}

void reply_one(Call& call, const Instance& instance) {
  reply_instance(call.reply, instance, call.member.view(), call.member.settings(),
                 call.client.has_tls);
}

void reply_all(Call& call, Role role) {
  std::vector<Instance> instances = instances_of(call.member.view(), role);
  if (role == Role::kReplica)
    std::erase_if(instances, [](const Instance& each) { return each.peer.announced.is_hidden; });
  call.reply.array(instances.size());
  for (const Instance& instance : instances) reply_one(call, instance);
}

// An exporter asks CKQUORUM only for the masters in this list. Libraries skip one that is down.
void cmd_masters(Call& call) {
  const Standing& standing = call.member.standing();
  const std::optional<PeerView>& last = standing.last_master();
  if (!standing.is_outside() || !last) return reply_all(call, Role::kMaster);
  call.reply.array(1);
  reply_one(call, {.role = Role::kMaster, .peer = as_announced(*last), .is_down = true});
}

void cmd_master(Call& call) {
  if (check_name(call) && check_master(call))
    reply_one(call, instances_of(call.member.view(), Role::kMaster)[0]);
}

// Redisson, which begins with PING, notices a closed connection only after its timeout. After an
// error it asks the next Sentinel at once.
bool refuse_pinger_if_outside(Call& call) {
  if (!call.client.has_pinged || !call.member.standing().is_outside()) return false;
  call.reply.error("IDONTKNOW This member is not in a working group");
  return true;
}

void cmd_replicas(Call& call) {
  if (check_name(call) && !refuse_pinger_if_outside(call)) reply_all(call, Role::kReplica);
}

void cmd_sentinels(Call& call) {
  if (check_name(call) && !refuse_pinger_if_outside(call)) reply_all(call, Role::kSentinel);
}

void cmd_master_address(Call& call) {
  if (call.args[2] != call.member.settings().master_name) return call.reply.null_array();
  if (refuse_pinger_if_outside(call) || turn_away_if_outside(call)) return;
  const PeerView* const master = call.member.view().master_peer();
  if (master == nullptr) return call.reply.null_array();
  const PeerView announced = as_announced(*master);
  call.reply.array(2);
  call.reply.bulk(announced.host);
  call.reply.bulk_integer(announced.port_for(call.client.has_tls));
}

// Every member votes, so it counts as a Sentinel here even if it has no sentinel-port.
void cmd_ckquorum(Call& call) {
  if (!check_name(call)) return;
  const GroupView& view = call.member.view();
  const auto usable = static_cast<size_t>(std::ranges::count_if(view.peers, [](const auto& peer) {
    return peer.is_member && (peer.is_myself || peer.is_reachable);
  }));
  const std::string count = std::to_string(usable) + " usable Sentinels. ";
  const bool works =
      view.state == GroupView::State::kOk || view.state == GroupView::State::kElecting;
  if (works && usable >= view.majority)
    return call.reply.simple("OK " + count + "Quorum and failover authorization can be reached");
  call.reply.error("NOQUORUM " + count +
                   "Not enough available Sentinels to reach the specified quorum for this master. "
                   "Not enough available Sentinels to reach the majority and authorize a failover");
}

std::string own_id(const GroupView& view) {
  constexpr size_t kIdDigits = 40;
  const PeerView* const myself = view.myself();
  return myself != nullptr && !myself->id.empty() ? myself->id : std::string(kIdDigits, '0');
}

void cmd_myid(Call& call) { call.reply.bulk(own_id(call.member.view())); }

// A connection outlives a change of the password, so being logged in is not enough here. False: the
// reply is an error.
bool check_failover_permission(Call& call) {
  if (call.client.is_own_user) {
    call.reply.error(kFailoverNeedsDefault);
    return false;
  }
  const acl::User& user = call.member.settings().user;
  const std::string& hash = call.client.password_hash;
  if (user.needs_password() ? !hash.empty() && user.accepts(hash) : call.member.is_failover_open())
    return true;
  call.reply.error(user.needs_password() ? err::kNoAuth : kFailoverNeedsPassword);
  return false;
}

// Every handover is what Valkey calls COORDINATED.
void cmd_failover(Call& call) {
  if (!check_failover_permission(call) || !check_name(call)) return;
  if (call.args.size() > 4 ||
      (call.args.size() == 4 && !equal_ignore_case(call.args[3], "coordinated")))
    return call.reply.error(kFailoverOption);
  if (!check_master(call)) return;
  const GroupView& view = call.member.view();
  if (std::ranges::all_of(instances_of(view, Role::kReplica), &Instance::is_down))
    return call.reply.error(kNoGoodReplica);
  if (view.is_failing_over || !call.member.begin_handover(call.client.id))
    return call.reply.error(kInProgress);
  call.client.awaits_handover = true;
}

void cmd_help(Call& call) { reply_help(call, sentinel_subcommands()); }
void refuse_watching(Call& call) { call.reply.error(kWatchesNoOthers); }
void refuse_settings(Call& call) { call.reply.error(kHasNoSettings); }
void refuse_internals(Call& call) { call.reply.error(kIsNoSentinel); }

// ---- INFO

std::string line(Bytes name, Bytes value) {
  return std::string(name).append(":").append(value).append("\r\n");
}

// StackExchange.Redis knows a Sentinel by redis_mode.
std::string server_section(const Call& call) {
  constexpr int64_t kDaySeconds = 86'400;
  const int64_t uptime_seconds = call.member.uptime_seconds();
  return "# Server\r\n" + line("redis_version", redis_version()) +
         line("cobnut_version", kCobnutVersion) + line("redis_mode", "sentinel") +
         line("process_id", std::to_string(getpid())) + line("run_id", own_id(call.member.view())) +
         line("tcp_port", std::to_string(call.member.settings().port)) +
         line("uptime_in_seconds", std::to_string(uptime_seconds)) +
         line("uptime_in_days", std::to_string(uptime_seconds / kDaySeconds));
}

std::string clients_section(const Call& call) {
  return "# Clients\r\n" +
         line("connected_clients", std::to_string(call.member.connected_clients()));
}

std::string sentinel_section(const Call& call) {
  const GroupView& view = call.member.view();
  std::string status = "status=odown,address=?:0";
  for (const Instance& master : instances_of(view, Role::kMaster)) {
    status = formatted("{},address={}:{}", master.is_down ? "status=sdown" : "status=ok",
                       master.peer.host, master.port(call.client.has_tls));
  }
  return "# Sentinel\r\n"
         "sentinel_masters:1\r\n"
         "sentinel_tilt:0\r\n"
         "sentinel_tilt_since_seconds:-1\r\n"
         "sentinel_total_tilt:0\r\n"
         "sentinel_running_scripts:0\r\n"
         "sentinel_scripts_queue_length:0\r\n"
         "sentinel_simulate_failure_flags:0\r\n" +
         line("master0",
              formatted("name={},{},slaves={},sentinels={}", call.member.settings().master_name,
                        status, instances_of(view, Role::kReplica).size(),
                        instances_of(view, Role::kSentinel).size() + 1));
}

constexpr std::pair<Bytes, std::string (*)(const Call&)> kSections[] = {
    {"server", server_section}, {"clients", clients_section}, {"sentinel", sentinel_section}};

constexpr Bytes kName = "<master-name>";

// The rows without a summary are Valkey's and older names, and what only a real Sentinel does.
constexpr Command kSubcommands[] = {
    {"sentinel|ckquorum", 3, cmd_ckquorum, "Check whether a majority of the members answers.",
     kName},
    {"sentinel|failover", -3, cmd_failover, "Hand over to a replica, without losing a write.",
     kName},
    {"sentinel|get-master-addr-by-name", 3, cmd_master_address,
     "Return the host and port of the master, or nil during an election.", kName},
    {"sentinel|master", 3, cmd_master, "Show the state of the master.", kName},
    {"sentinel|masters", 2, cmd_masters, "Show a list with the master, if there is one."},
    {"sentinel|myid", 2, cmd_myid, "Return the id of this member."},
    {"sentinel|replicas", 3, cmd_replicas, "Show the replicas and their state.", kName},
    {"sentinel|sentinels", 3, cmd_sentinels, "Show the other members that have a sentinel-port.",
     kName},
    {"sentinel|help", 2, cmd_help, "Print this help."},
    {"sentinel|get-primary-addr-by-name", 3, cmd_master_address},
    {"sentinel|primary", 3, cmd_master},
    {"sentinel|primaries", 2, cmd_masters},
    {"sentinel|slaves", 3, cmd_replicas},
    {"sentinel|monitor", -2, refuse_watching},
    {"sentinel|remove", -2, refuse_watching},
    {"sentinel|reset", -2, refuse_watching},
    {"sentinel|set", -2, refuse_settings},
    {"sentinel|config", -2, refuse_settings},
    {"sentinel|flushconfig", -2, refuse_settings},
    {"sentinel|debug", -2, refuse_settings},
    {"sentinel|is-master-down-by-addr", -2, refuse_internals},
    {"sentinel|is-primary-down-by-addr", -2, refuse_internals},
    {"sentinel|info-cache", -2, refuse_internals},
    {"sentinel|pending-scripts", -2, refuse_internals},
    {"sentinel|simulate-failure", -2, refuse_internals},
};

}  // namespace

std::span<const Command> sentinel_subcommands() { return kSubcommands; }

void cmd_role(Call& call) {
  call.reply.array(2);
  call.reply.bulk("sentinel");
  call.reply.array(1);
  call.reply.bulk(call.member.settings().master_name);
}

void cmd_info(Call& call) {
  const auto asks_for = [&](Bytes name) {
    return std::ranges::any_of(call.args.subspan(1),
                               [&](Bytes arg) { return equal_ignore_case(arg, name); });
  };
  const bool wants_all =
      call.args.size() == 1 || asks_for("all") || asks_for("default") || asks_for("everything");
  std::string text;
  for (const auto& [name, section] : kSections) {
    if (wants_all || asks_for(name)) text += (text.empty() ? "" : "\r\n") + section(call);
  }
  call.reply.verbatim(text, "txt");
}

}  // namespace cobnut::sentinel
