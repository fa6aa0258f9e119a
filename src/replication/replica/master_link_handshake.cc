// The part of MasterLink that sends the requests of the handshake, up to PSYNC, and takes their
// replies.
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/option_table.h"
#include "peer/login.h"
#include "rdb/origin.h"
#include "replication/master/replica_peer.h"
#include "replication/replica/master_link.h"
#include "resp/request_encoder.h"
#include "server_state/failover_group.h"

namespace cobnut::replication {

void MasterLink::send(std::initializer_list<Bytes> argv) {
  socket_->send(encode_request({argv.begin(), argv.size()}));
}

// Sends this request, or the next one that is needed.
void MasterLink::ask(Stage stage) {
  stage_ = stage;
  switch (stage) {
    case Stage::kPing:
      return send({"PING"});
    case Stage::kAuth: {
      const Login login = login_at_master(options_);
      return login.empty() ? ask(Stage::kPort) : socket_->send(encode_request(login.request()));
    }
    case Stage::kPort: {
      const bool names_tls = options_.tls_replication && options_.tls_port != 0;
      const int64_t own_port = names_tls ? options_.tls_port : options_.port;
      const int64_t port =
          options_.replica_announce_port != 0 ? options_.replica_announce_port : own_port;
      return send({"REPLCONF", "listening-port", std::to_string(port)});
    }
    case Stage::kAddress:
      if (options_.replica_announce_ip.empty()) return ask(Stage::kCapabilities);
      return send({"REPLCONF", "ip-address", options_.replica_announce_ip});
    case Stage::kCapabilities:  // A master of 0.7.0 needs the last four.
      return send({"REPLCONF", "capa", "eof", "capa", "psync2", "capa", "cobnut", "capa",
                   "cobnut-modules", "capa", "cobnut-streams", "capa", "cobnut-suggestions", "capa",
                   "cobnut-synonyms"});
    case Stage::kVersion:  // else Valkey 9 sends no hash whose fields have deadlines
      return send({"REPLCONF", "version", "9.1.0"});
    case Stage::kNodeId:
      if (master_.id.empty()) return ask(Stage::kPsync);
      return send({"REPLCONF", kNodeIdOption, "?"});
    case Stage::kMyId:
      return send({"CLUSTER", "MYID"});
    case Stage::kLogBytes:
      return send({"REPLCONF", kLogBytesOption, "?"});
    case Stage::kOwnId:  // Valkey 9 needs it to name its successor
      return send({"REPLCONF", "set-cluster-node-id", node_id()});
    case Stage::kPsync:
      return send_psync();
    case Stage::kSync:
      return socket_->send("SYNC\r\n");
    default:
      ASSERT_EQ(static_cast<int>(stage), -1);
  }
}

void MasterLink::send_psync() {
  const bool replaces_log = has_left_stream_ && keys_fit_ == true && room_.is_short();
  const std::string id = needs_full_sync_ || replaces_log ? "" : home_.history();
  const int64_t offset = parts_.applier.offset();
  if (id.empty()) return send({"PSYNC", "?", "-1"});
  const std::string next = std::to_string(offset + 1);
  log::info("replication", "Trying a partial resynchronization (request {}:{}).", id, next);
  master_.takes_over ? send({"PSYNC", id, next, "FAILOVER"}) : send({"PSYNC", id, next});
}

// An error reply closes the link only if the handshake cannot succeed without that step.
void MasterLink::answered(const std::string& line) {
  const auto is = [&](Bytes begin) { return Bytes(line).starts_with(begin); };
  switch (stage_) {
    case Stage::kChallenge:
      return challenge_answered(line);
    case Stage::kProof:
      return proof_answered(line);
    case Stage::kPing:
      // The old master of a forming group may have no password, and would refuse `requirepass`.
      if (is("+") && options_.masterauth.empty() && options_.masteruser.empty())
        return ask(Stage::kPort);
      if (is("+") || is("-NOAUTH") || is("-NOPERM") || is("-ERR operation not permitted"))
        return ask(Stage::kAuth);
      return fail("it answered PING with " + line,
                  is("-LOADING") ? log::Level::kNotice : log::Level::kWarning);
    case Stage::kAuth:
      if (is("+")) return ask(Stage::kPort);
      return fail("Unable to AUTH to MASTER: " + line);
    case Stage::kVersion:
      takes_version_ = is("+");
      return ask(Stage::kNodeId);
    case Stage::kPort:
    case Stage::kAddress:
    case Stage::kCapabilities:
    case Stage::kOwnId:
      return ask(static_cast<Stage>(static_cast<uint8_t>(stage_) + 1));
    case Stage::kNodeId:
    case Stage::kMyId:
      return id_answered(line);
    case Stage::kLogBytes:
      return log_bytes_answered(line);
    case Stage::kAwaitsBus:
    case Stage::kAwaitsRoom:
      return fail("it sent " + line + " without a request");
    case Stage::kPsync:
      return psync_answered(line);
    case Stage::kSync:
      return begin_snapshot(line);
    default:
      ASSERT_EQ(static_cast<int>(stage_), -1);
  }
}

void MasterLink::id_answered(const std::string& line) {
  if (stage_ == Stage::kNodeId) {
    const bool is_id = line.starts_with('+') && rdb::Origin::is_id(Bytes(line).substr(1));
    return is_id ? check_id(Bytes(line).substr(1)) : ask(Stage::kMyId);
  }
  if (line.starts_with('$')) return;  // the id is in the next line
  if (!line.starts_with('-')) return check_id(line);
  log::info("replication",
            "{}:{} does not report its node id, so the sync waits until node {} answers there on "
            "the cluster bus: {}",
            master_.host, master_.port, master_.id, printable(line, 128));
  stage_ = Stage::kAwaitsBus;
  refused_ms_ = monotonic_clock_ms();
  home_.link_changed();
}

void MasterLink::check_id(Bytes reached_id) {
  const bool is_cobnut = stage_ == Stage::kNodeId;
  if (!may_sync_from(master_.id, reached_id)) {
    return fail("node " + std::string(reached_id) +
                " listens there, but this replica follows node " + master_.id +
                " and keeps its keys");
  }
  may_tell_log_bytes_ = is_cobnut;
  if (!is_cobnut) return ask(Stage::kOwnId);
  ask(room_.is_log_large() || has_left_stream_ ? Stage::kLogBytes : Stage::kPsync);
}

// If the master answers with an error, this replica waits in its stream.
void MasterLink::log_bytes_answered(const std::string& line) {
  const auto bytes = line.starts_with(':') ? parse_uint(Bytes(line).substr(1)) : std::nullopt;
  may_tell_log_bytes_ = bytes.has_value();
  keys_fit_ = bytes ? std::optional(room_.fits(*bytes)) : std::nullopt;
  if (!has_left_stream_ || !lacks_room_for_keys()) return ask(Stage::kPsync);
  stage_ = Stage::kAwaitsRoom;
}

bool MasterLink::lacks_room_for_keys() const { return keys_fit_ == false && room_.is_short(); }

void MasterLink::psync_answered(const std::string& line) {
  std::vector<std::string> argv = split_words(line);
  if (argv.empty()) return fail("it answered PSYNC with a blank line");
  if (line.starts_with('+')) {
    const bool names_make = argv.back() == kRedisMake || argv.back() == kValkeyMake;
    parts_.applier.set_speaks_valkey(names_make ? argv.back() == kValkeyMake : takes_version_);
    if (names_make) argv.pop_back();
  }
  if (master_.takes_over && !line.starts_with('+'))
    return fail("Failover target rejected psync request: " + line);
  if (argv[0] == "+FULLRESYNC" && argv.size() == 3) {
    const auto offset = parse_int(argv[2]);
    if (!rdb::Origin::is_id(argv[1]) || !offset || *offset < 0) return fail("it answered " + line);
    if (lacks_room_for_keys()) return leave_stream();
    log::info("replication", "Full resync from master: {}:{}", argv[1], argv[2]);
    sync_id_ = argv[1];
    sync_offset_ = *offset;
    stage_ = Stage::kSync;
    // After FAILOVER FORCE, the new master may have taken over without the last changes.
    if (std::exchange(master_.takes_over, false)) home_.handed_over(true);
  } else if (argv[0] == "+CONTINUE") {
    log::info("replication", "Successful partial resynchronization with master.");
    if (argv.size() > 1 && rdb::Origin::is_id(argv[1])) home_.rename_history(argv[1]);
    if (std::exchange(master_.takes_over, false)) home_.handed_over(true);
    begin_stream(parts_.applier.offset());
  } else if (line.starts_with("-NOMASTERLINK") || line.starts_with("-LOADING")) {
    fail("it can't sync now: " + line, log::Level::kNotice);
  } else if (line.starts_with('-')) {
    sync_id_.clear();
    sync_offset_ = 0;
    ask(Stage::kSync);
  } else {
    fail("it answered PSYNC with " + line);
  }
}

// ---- the login of a node (server_state/node_login.h)

// A plain replica follows a server outside of its group, which takes only AUTH. A member greets
// even without a password, because that admits it beyond maxclients (net/spare_connections.h).
void MasterLink::begin_handshake() {
  const bool greets = options_.has_failover_group() || !options_.cluster_secret_file.empty();
  if (master_.id.empty() || !greets) return ask(Stage::kPing);
  stage_ = Stage::kChallenge;
  socket_->send(kNodeGreeting);
}

void MasterLink::challenge_answered(const std::string& line) {
  if (line.starts_with("-DENIED") || line.starts_with("-ERR max number"))
    return fail("it answered AUTH with " + line);
  const ClusterSecret& secret = cluster_secret();
  const std::vector<std::string> keys = secret.keys();
  std::optional<NodeChallenge> challenge = NodeChallenge::of(line);
  if (challenge && !rdb::Origin::is_id(challenge->node_id())) challenge.reset();
  const bool uses_secret = challenge && challenge->has_secret && !keys.empty();
  if (!uses_secret && secret.is_required()) return fail(std::string(kPeerLacksSecret));
  if (!uses_secret && may_send_password()) return ask(Stage::kPing);
  if (!challenge)
    return fail("it does not ask for a proof of the password, so it is not the master");
  if (!may_sync_from(master_.id, challenge->node_id())) return check_id(challenge->node_id());

  stage_ = Stage::kProof;
  proofs_ = uses_secret ? NodeProofs(keys, challenge->text)
                        : NodeProofs(login_at_master(options_), challenge->text);
  socket_->send(encode_request(proofs_->request));
}

// The master of a cluster may be Redis or Valkey. In a group only the bus decides, because any
// listener could answer as an old version does.
bool MasterLink::may_send_password() const {
  const FailoverGroup* const group = parts_.server.cluster.group;
  if (group == nullptr || login_at_master(options_).empty()) return true;
  const FailoverGroup::View view = group->view();
  const PeerView* const master = view->peer_with(master_.id);
  return master != nullptr && master->needs_plain_password;
}

void MasterLink::proof_answered(const std::string& line) {
  if (proofs_->accept(line)) return ask(Stage::kPort);
  cluster_secret().logins_failed++;
  fail(line.starts_with('-')
           ? "Unable to AUTH to MASTER: " + line
           : "it does not know the secret or the password, so it is not the master");
}

}  // namespace cobnut::replication
