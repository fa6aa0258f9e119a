// The commands of replication. The thread of replication does the work (replication/replicator.h).
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "clients/session.h"
#include "command_api/arguments.h"
#include "commands/cluster/admin_commands.h"
#include "commands/families.h"
#include "commands/server/current_offset.h"
#include "executor/admission/memory_claim.h"
#include "executor/home_loop.h"
#include "replication/master/replica_peer.h"
#include "replication/replica/log_room.h"
#include "replication/replica/master_identity.h"
#include "server_state/cluster.h"
#include "server_state/cluster_errors.h"
#include "server_state/failover_errors.h"
#include "server_state/server.h"
#include "server_state/stores.h"
#include "settings/requests.h"

namespace cobnut {
namespace {

// In the order of LinkState.
constexpr Bytes kLinkStates[] = {"none", "connect", "connecting", "handshake", "sync", "connected"};

void reply_role(const Server& server, Reply& reply) {
  const Replication* const replication = server.replication.replication;
  const ReplicationStats stats = replication == nullptr ? ReplicationStats() : replication->stats();
  if (stats.link != LinkState::kNone) {
    reply.array(5);
    reply.bulk("slave");
    reply.bulk(stats.master_host);
    reply.integer(stats.master_port);
    reply.bulk(kLinkStates[static_cast<size_t>(stats.link)]);
    return reply.integer(stats.link == LinkState::kConnected ? stats.offset : -1);
  }
  reply.array(3);
  reply.bulk("master");
  reply.integer(stats.offset);
  std::vector<ReplicaStats> online = stats.replicas;
  std::erase_if(online, [](const auto& each) { return each.state != ReplicaState::kOnline; });
  reply.array(online.size());
  for (const ReplicaStats& replica : online) {
    reply.array(3);
    reply.bulk(replica.address);
    reply.bulk(std::to_string(replica.port));
    reply.bulk(std::to_string(std::max<int64_t>(replica.offset, 0)));
  }
}

void cmd_role(Context& cx, Args args) {
  reply_with_current_offset(cx, args,
                            [&server = cx.server](Reply& reply) { reply_role(server, reply); });
}

// -- WAIT and WAITAOF

size_t replicas_with(const Server& server, uint64_t position, bool on_disk) {
  const Replication* const replication = server.replication.replication;
  return replication == nullptr ? 0 : replication->count_with(position, on_disk);
}

// A position in the stream of changes that covers the writes of this client. Commands do not note
// their own positions, so it is the end of the stream if the client has written at all.
uint64_t position_to_wait_for(const Context& cx) {
  const Replication* const replication = cx.server.replication.replication;
  if (replication == nullptr) return 0;
  // EXEC and scripts may run on another thread than the session's.
  const bool has_written = cx.client.never_waits || cx.session->has_written;
  // An operator who has paused all writes wants to know whether the replicas have them.
  const bool is_paused =
      cx.server.client_pause.state(monotonic_clock_ms()).kind != ClientPause::Kind::kNone;
  return has_written || is_paused ? replication->position() : 0;
}

void reply_replicas(Session& session, Reply& reply) {
  const Server& server = session.info().home->server;
  reply.integer(static_cast<int64_t>(replicas_with(server, session.blocked->position, false)));
}

void await_replicas(const Context& cx, uint64_t position, size_t replicas, bool on_disk) {
  Replication* const replication = cx.server.replication.replication;
  if (replication == nullptr || cx.client.never_waits || replicas == 0) return;
  replication->await({cx.session->info().shared_from_this(), position, replicas, on_disk});
}

void cmd_wait(Context& cx, Args args) {
  if (cx.server.replication.is_replica.load()) return cx.reply.error(err::kWaitOnReplica);
  const std::optional<int64_t> replicas = integer_argument(cx, args[1]);
  if (!replicas) return;
  const std::optional<int64_t> timeout_ms = timeout_argument(cx, args[2]);
  if (!timeout_ms) return;
  const uint64_t position = position_to_wait_for(cx);
  const auto count = static_cast<int64_t>(replicas_with(cx.server, position, false));
  if (count >= *replicas) return cx.reply.integer(count);
  const auto wanted = static_cast<size_t>(*replicas);
  wait_for_event(cx, {.until_ms = wait_until(*timeout_ms),
                      .timed_out = reply_replicas,
                      .position = position,
                      .replicas = wanted});
  await_replicas(cx, position, wanted, false);
}

// Whether this server has the writes on disk, and how many replicas have them.
void reply_acknowledged(Reply& reply, bool on_disk, size_t replicas) {
  reply.array(2);
  reply.integer(on_disk);
  reply.integer(static_cast<int64_t>(replicas));
}
void reply_waitaof(Session& session, Reply& reply) {
  const Server& server = session.info().home->server;
  reply_acknowledged(reply, session.blocked->log_position == 0,
                     replicas_with(server, session.blocked->position, true));
}

void cmd_waitaof(Context& cx, Args args) {
  if (cx.server.replication.is_replica.load()) return cx.reply.error(err::kWaitOnReplica);
  const std::optional<int64_t> local = integer_argument(cx, args[1]);
  if (!local) return;
  if (*local < 0 || *local > 1) return cx.reply.error(err::kZeroOrOne);
  const std::optional<int64_t> replicas = integer_argument(cx, args[2]);
  if (!replicas) return;
  if (*replicas < 0) return cx.reply.error(err::kNotPositive);
  const std::optional<int64_t> timeout_ms = timeout_argument(cx, args[3]);
  if (!timeout_ms) return;
  const AppendOnlyLogState& aof = cx.server.aof;
  const bool has_log = aof.on.load();
  if (*local > 0 && !has_log) return cx.reply.error(err::kNoLocalToWaitFor);
  const uint64_t log_position = has_log ? aof.log->appended() : UINT64_MAX;
  const uint64_t position = position_to_wait_for(cx);
  const bool on_disk = aof.durable.load() >= log_position && aof.log->is_whole();
  const auto wanted = static_cast<size_t>(*replicas);
  const size_t count = replicas_with(cx.server, position, true);
  if (count >= wanted && on_disk >= (*local > 0))
    return reply_acknowledged(cx.reply, on_disk, count);
  wait_for_event(cx, {.until_ms = wait_until(*timeout_ms),
                      .timed_out = reply_waitaof,
                      .log_position = on_disk ? uint64_t{0} : log_position,
                      .needs_log = *local > 0,
                      .position = position,
                      .replicas = wanted});
  HomeLoop* const home = cx.client.never_waits ? nullptr : cx.session->info().home;
  if (home != nullptr) home->blocked.await_fsync(*cx.session);
  await_replicas(cx, position, wanted, true);
  if (has_log && !on_disk) aof.log->sync_soon();
}

// -- what a replica says to its master

// A replica with a bus asks whom it has reached. Its user may lack the permission for CLUSTER MYID.
void replconf_node_id(Context& cx) {
  Cluster* const cluster = cx.server.cluster.cluster;
  if (cluster == nullptr) return cx.reply.error(err::kClusterDisabled);
  cx.reply.simple(cluster->view()->myself().id);
}

// A replica with a full disk asks whether the keys would fit there
// (replication/replica/log_room.h).
void replconf_log_bytes(Context& cx) {
  const Sums::Logged logged = cx.server.sums.logged(*cx.server.maps.table());
  cx.reply.integer(static_cast<int64_t>(logged.bytes_in_new_log()));
}

// A replica that is connected has a link of its own (replication/master/replica_link.h). So from a
// client an ACK means nothing, and gets no reply.
void cmd_replconf(Context& cx, Args args) {
  constexpr size_t kArgsMax = 64;  // that are kept of one client
  if (args.size() % 2 == 0) return cx.reply.error(err::kSyntax);
  if (args.size() == 1) return cx.reply.ok();
  if (equal_ignore_case(args[1], "ack") || equal_ignore_case(args[1], "getack")) return;
  if (args.size() == 3 && equal_ignore_case(args[1], replication::kNodeIdOption))
    return replconf_node_id(cx);
  if (args.size() == 3 && equal_ignore_case(args[1], replication::kLogBytesOption))
    return replconf_log_bytes(cx);
  if (args.size() == 3 && args[1].starts_with(kSettingsRequest)) return answer_member(cx, args);
  const std::span<const Bytes> argv = args.argv().subspan(1);
  const std::string wrong = replication::ReplicaPeer().say(argv);
  if (!wrong.empty()) return cx.reply.error(wrong);
  auto& said = cx.session->info().replconf;
  if (said == nullptr) said = std::make_unique<std::vector<std::string>>();
  if (said->size() + argv.size() > kArgsMax) return cx.reply.error("ERR too many options");
  size_t bytes = 0;
  for (const Bytes arg : argv) bytes += arg.size();
  const MemoryClaim claim(cx, bytes);
  if (!claim) return;
  cx.session->info().held.add(bytes);
  said->insert(said->end(), argv.begin(), argv.end());
  cx.reply.ok();
}

bool replconf_arg_secret(Args args, size_t arg_index) {
  return arg_index > 1 && args[1].starts_with(kSettingsRequest);
}

// A master that hands over its role asks so (FAILOVER).
bool takes_over(Args args) { return args.size() == 4 && equal_ignore_case(args[3], "failover"); }

void psync_shards(const Server&, Args args, ShardSet& wanted) {
  if (takes_over(args)) wanted.add_all();
}

// PSYNC and SYNC. The connection goes to the replication thread when the replies to earlier
// requests have left.
void cmd_psync(Context& cx, Args args) {
  if (const Cluster* const cluster = cx.server.cluster.cluster) {
    if (cx.server.options.current().failover_vote_only) return cx.reply.error(err::kOnlyVotes);
    if (takes_over(args)) {
      return cx.reply.error(cx.server.cluster.shows_slots() ? err::kFailoverInCluster
                                                            : err::kPsyncFailoverInGroup);
    }
    if (cluster->refuses_replicas()) return cx.reply.error(err::kNoMasterLink);
  }
  Replication* const replication = cx.server.replication.replication;
  if (replication == nullptr) return cx.reply.error("ERR this process has no replication");
  if (args.size() >= 3 && !integer_argument(cx, args[2])) {
    return log::warning("replication",
                        "Replica {} asks for synchronization but with a wrong offset",
                        cx.session->info().address);
  }
  const ReplicationStats stats = replication->stats();
  const bool is_replica = cx.server.replication.is_replica.load();
  if (takes_over(args)) {
    if (!is_replica) return cx.reply.error(err::kPsyncToMaster);
    if (args[1] != stats.id) return cx.reply.error(err::kPsyncOtherId);
    if (cx.server.replication.refuses_promotion()) return cx.reply.error(err::kDiverged);
    // With FORCE the old master has not waited for this server.
    if (parse_int(args[2]) == stats.offset + 1) cx.server.stores.note_promotion(Succession::kAll);
    replication->lead();
  } else if (is_replica && stats.link != LinkState::kConnected) {
    return cx.reply.error(err::kNoMasterLink);
  }
  ClientInfo& client = cx.session->info();
  std::vector<std::string> said;
  if (client.replconf != nullptr) said = std::move(*client.replconf);
  said.emplace_back(client.user != nullptr ? client.user->login_name() : acl::kDefaultUser);
  std::vector<std::string> request(args.argv().begin(), args.argv().end());
  client.heir = std::make_unique<std::function<void(ConnectedSocket)>>(
      [=](ConnectedSocket socket) { replication->adopt(std::move(socket), said, request); });
  cx.session->close_after_reply();
}

// -- roles

// In a failover group the bus changes the role, and locks the shards by itself.
void role_shards(const Server& server, Args, ShardSet& wanted) {
  if (server.cluster.group == nullptr) wanted.add_all();
}

// REPLICAOF and SLAVEOF. Operators and Sentinels send NO ONE to make sure of a master.
void cmd_replicaof(Context& cx, Args args) {
  constexpr int64_t kPortMax = 65535;
  constexpr size_t kHostMax = 255;  // bytes, of a name in DNS
  const bool promotes = equal_ignore_case(args[1], "no") && equal_ignore_case(args[2], "one");
  const bool is_forced = promotes && args.size() == 4 && equal_ignore_case(args[3], "force");
  if (args.size() > 3 && !is_forced) return reply_wrong_arity(cx);
  if (cx.server.cluster.shows_slots()) return cx.reply.error(err::kReplicaofInCluster);
  Replication* const replication = cx.server.replication.replication;
  if (replication != nullptr && Bytes(replication->stats().handover) != "no-failover")
    return cx.reply.error("ERR REPLICAOF not allowed while failing over.");
  const bool is_member = cx.server.cluster.group != nullptr;
  if (promotes) {
    if (!is_forced && cx.server.replication.refuses_promotion())
      return cx.reply.error(err::kDiverged);
    if (is_member) return submit_to_bus(cx, args, admin_request::ReplicaOf{});
    if (replication != nullptr) replication->lead();
    return cx.reply.ok();
  }
  const std::optional<int64_t> port =
      bounded_argument(cx, args[2], err::kInvalidMasterPort, 0, kPortMax);
  if (!port) return;
  if (args[1].empty() || args[1].size() > kHostMax || printable(args[1]) != args[1] ||
      args[1].find(' ') != Bytes::npos)
    return cx.reply.error("ERR Invalid master host");
  if (is_member) {
    if (cx.server.options.current().failover_vote_only) return cx.reply.error(err::kOnlyVotes);
    return submit_to_bus(cx, args, admin_request::ReplicaOf{std::string(args[1]), *port});
  }
  if (replication == nullptr) return cx.reply.error("ERR this process has no replication");
  if (!replication->follow(std::string(args[1]), *port))
    return cx.reply.simple("OK Already connected to specified master");
  cx.reply.ok();
}

// TIMEOUT bounds the time for which writes wait. A failover group has its own bound, which both
// sides of the handover know. So it can keep only a TIMEOUT that is at least as long.
void hand_over_in_group(Context& cx, Args args, const FailoverRequest& order) {
  if (order.force) return cx.reply.error(err::kForceInGroup);
  const int64_t bound_ms = cx.server.options.current().cluster_manual_failover_timeout;
  if (order.timeout_ms != 0 && order.timeout_ms < bound_ms)
    return cx.reply.error_format(err::kFailoverTimeoutInGroup, static_cast<long long>(bound_ms));
  submit_to_bus(cx, args, admin_request::HandOver{.host = order.host, .port = order.port});
}

void take_over_group(Context& cx, Args args) {
  const bool is_forced = args.size() == 3 && equal_ignore_case(args[2], "force");
  if (args.size() > 2 && !is_forced) return cx.reply.error(err::kSyntax);
  if (cx.server.cluster.group == nullptr) return cx.reply.error(err::kTakeoverNeedsGroup);
  if (cx.server.options.current().failover_vote_only) return cx.reply.error(err::kOnlyVotes);
  if (!is_forced && cx.server.replication.refuses_promotion())
    return cx.reply.error(err::kDiverged);
  submit_to_bus(cx, args, admin_request::FoundGroup{is_forced});
}

// FAILOVER [TO host port [FORCE]] [ABORT] [TIMEOUT milliseconds] [TAKEOVER [FORCE]]
void cmd_failover(Context& cx, Args args) {
  if (cx.server.cluster.shows_slots()) return cx.reply.error(err::kFailoverInCluster);
  Replication* const replication = cx.server.replication.replication;
  if (replication == nullptr) return cx.reply.error("ERR this process has no replication");
  if (args.size() >= 2 && equal_ignore_case(args[1], "takeover")) return take_over_group(cx, args);
  const bool is_member = cx.server.cluster.group != nullptr;
  if (args.size() == 2 && equal_ignore_case(args[1], "abort")) {
    if (is_member) return submit_to_bus(cx, args, admin_request::HandOver{.is_called_off = true});
    const Bytes refused = replication->abort_failover();
    return refused.empty() ? cx.reply.ok() : cx.reply.error(refused);
  }
  FailoverRequest order;
  for (size_t i = 1; i < args.size(); i++) {
    const size_t more = args.size() - i - 1;
    if (equal_ignore_case(args[i], "timeout") && more >= 1 && order.timeout_ms == 0) {
      const std::optional<int64_t> timeout_ms = integer_argument(cx, args[++i]);
      if (!timeout_ms) return;
      if (*timeout_ms <= 0) return cx.reply.error(err::kFailoverTimeout);
      order.timeout_ms = *timeout_ms;
    } else if (equal_ignore_case(args[i], "to") && more >= 2 && order.host.empty()) {
      order.host = args[i + 1];
      const std::optional<int64_t> port = integer_argument(cx, args[i + 2]);
      if (!port) return;
      order.port = *port;
      i += 2;
    } else if (equal_ignore_case(args[i], "force") && !order.force) {
      order.force = true;
    } else {
      return cx.reply.error(err::kSyntax);
    }
  }
  if (is_member) return hand_over_in_group(cx, args, order);
  const Bytes refused = replication->hand_over(order);
  refused.empty() ? cx.reply.ok() : cx.reply.error(refused);
}

constexpr uint64_t kChangesRole = kAdmin | kNoscript | kStale | kSolo | kAtHome | kClusterAdmin;
constexpr uint64_t kReplicaofFlags = kChangesRole | kNoAsyncLoading;
constexpr Bytes kReplicaofSyntax = "args{host-port{host port:integer} | no-one{NO ONE [FORCE]}}";

constexpr CommandSpec kReplicationRows[] = {
    {.name = "failover",
     .run = cmd_failover,
     .arity = -1,
     .flags = kChangesRole,
     .route = Route::kCustom,
     .shards = role_shards,
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Gives the role of the master to a replica that has everything.",
     .syntax = "[target{TO host port:integer [FORCE]}] [ABORT] [TIMEOUT milliseconds:integer]"},
    {.name = "psync",
     .run = cmd_psync,
     .arity = -3,
     .flags = kAdmin | kNoscript | kNoAsyncLoading | kNoMulti | kAtHome,
     .route = Route::kCustom,
     .shards = psync_shards,
     .since = "2.8.0",
     .complexity = "O(1)",
     .summary = "Of replicas: asks for the changes from an offset on, or for all keys.",
     .syntax = "replicationid offset:integer"},
    {
        .name = "replconf",
        .run = cmd_replconf,
        .arity = -1,
        .flags = kAdmin | kNoscript | kLoading | kStale | kAllowBusy | kSolo,
        .since = "3.0.0",
        .complexity = "O(1)",
        .summary = "Of replicas: tells the master what the replica can do.",
        .secret = replconf_arg_secret,
    },
    {.name = "replicaof",
     .run = cmd_replicaof,
     .arity = -3,
     .flags = kReplicaofFlags,
     .route = Route::kCustom,
     .shards = role_shards,
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Makes the server a replica of another one, or a master.",
     .syntax = kReplicaofSyntax},
    {.name = "role",
     .run = cmd_role,
     .arity = 1,
     .flags = kNoscript | kLoading | kStale | kFast | kSolo,
     .acl = "@admin @dangerous",
     .since = "2.8.12",
     .complexity = "O(1)",
     .summary = "Tells whether the server is a master or a replica, and of whom."},
    {.name = "slaveof",
     .run = cmd_replicaof,
     .arity = -3,
     .flags = kReplicaofFlags,
     .route = Route::kCustom,
     .shards = role_shards,
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "The old name of REPLICAOF.",
     .syntax = kReplicaofSyntax,
     .deprecated_since = "5.0.0",
     .replaced_by = "`REPLICAOF`"},
    {.name = "sync",
     .run = cmd_psync,
     .arity = 1,
     .flags = kAdmin | kNoscript | kNoAsyncLoading | kNoMulti | kSolo,
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Of replicas: asks for all keys, and the changes after them."},
    {.name = "wait",
     .run = cmd_wait,
     .arity = 3,
     .flags = kBlocking | kSolo,
     .acl = "@connection",
     .group = "generic",
     .since = "3.0.0",
     .complexity = "O(1)",
     .summary = "Waits until replicas have the connection's writes.",
     .syntax = "numreplicas:integer timeout:integer",
     .tips = "request_policy:all_shards response_policy:agg_min"},
    {.name = "waitaof",
     .run = cmd_waitaof,
     .arity = 4,
     .flags = kBlocking | kSolo,
     .acl = "@connection",
     .group = "generic",
     .since = "7.2.0",
     .complexity = "O(1)",
     .summary = "Waits until the server and replicas have the connection's writes on disk.",
     .syntax = "numlocal:integer numreplicas:integer timeout:integer",
     .tips = "request_policy:all_shards response_policy:agg_min"},
};

}  // namespace

constinit const std::span<const CommandSpec> kReplicationCommands =
    command_rows<kReplicationRows, kServerGroup>();

}  // namespace cobnut
