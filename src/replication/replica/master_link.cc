#include "replication/replica/master_link.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/machine_memory.h"
#include "base/numbers.h"
#include "base/text.h"
#include "io/sockets.h"
#include "io/tls.h"
#include "persist/log_reserve.h"
#include "resp/request_encoder.h"
#include "server_state/failover_group.h"

namespace cobnut::replication {
namespace {

constexpr int64_t kTellEveryMs = 1000;
// If the cluster bus has not heard the master for this long, packets may have been dropped. A
// working link recovers within the same time, because even during a full sync the master sends
// something every second.
constexpr int64_t kOutageMs = 2000;
// A snapshot kept in memory may use 1/kSnapshotShare of the available memory. The keys loaded from
// it need the rest.
constexpr uint64_t kSnapshotShare = 2;

LineReader handshake_line_reader() {
  constexpr size_t kLineBytesMax = (64 << 10) + 1;  // includes the LF
  return LineReader(kLineBytesMax, LineReader::Terminator::kCrLfOrLf);
}

}  // namespace

MasterLink::MasterLink(Home& home, const Parts& parts, Master master, int64_t broke_ms)
    : home_(home),
      parts_(parts),
      master_(std::move(master)),
      options_(home.options()),
      room_(parts.server.aof, options_),
      handshake_lines_(handshake_line_reader()),
      broke_ms_(broke_ms) {
  if (master_.host.empty())
    log::info("replication", "the master's address is not known: this replica waits for it id={}",
              master_.id.empty() ? "none" : master_.id);
}

MasterLink::~MasterLink() {
  if (socket_ != nullptr) socket_->close();
}

LinkState MasterLink::state() const {
  if (stage_ == Stage::kWaits) return LinkState::kConnect;
  if (stage_ == Stage::kConnecting) return LinkState::kConnecting;
  if (stage_ == Stage::kStream) return LinkState::kConnected;
  return stage_ < Stage::kSync ? LinkState::kHandshake : LinkState::kSync;
}

void MasterLink::tell(ReplicationStats& stats, int64_t now_ms) const {
  stats.link = state();
  stats.master_host = master_.host;
  stats.master_port = master_.port;
  stats.awaits_bus = stage_ == Stage::kAwaitsBus;
  stats.read_offset = follows_ ? stream_.received() : stats.offset;
  const bool is_up = stage_ == Stage::kStream;
  stats.silent_s = is_up ? (now_ms - heard_ms_) / 1000 : -1;
  stats.down_s = is_up || broke_ms_ == 0 ? -1 : (now_ms - broke_ms_) / 1000;
  if (snapshot_ != nullptr) {
    stats.sync_bytes = snapshot_->size();
    stats.sync_read_bytes = snapshot_->received();
    stats.sync_silent_s = (now_ms - heard_sync_ms_) / 1000;
  }
  stats.link_errors = errors_;
}

// ---- time

void MasterLink::tick(int64_t now_ms) {
  options_ = home_.options();
  watch_log();
  if (stage_ == Stage::kWaits) {
    if (options_.skip_unsupported_keys && unsupported_wait_ms_.pause() > 0) {
      unsupported_wait_ms_.reset();
      retry_ms_ = now_ms;
    }
    is_gated_ |= parts_.backup_hooks != nullptr && !parts_.backup_hooks->may_follow();
    const bool may_connect = !is_gated_ && !master_.host.empty() && now_ms >= retry_ms_;
    if (may_connect && is_drained() && !home_.is_log_full()) connect();
    return apply_more();
  }
  // The replica has stopped reading, so the master's silence is no timeout.
  if (stream_.is_full()) heard(now_ms);
  if (due_ms_ != 0 && now_ms >= due_ms_ && stage_ != Stage::kLoading) {
    fail("it answers on the cluster bus again, but not on this connection", log::Level::kNotice);
    retry_ms_ = now_ms;
    return;
  }
  if (stage_ <= Stage::kPing && host_to_dial() != dialed_host_) {
    disconnect();  // The attempt may hang in a look-up, or at an address that the master has left.
    retry_ms_ = now_ms;
    return;
  }
  if (stage_ == Stage::kConnecting) return;
  if (listed_->is_killed()) return fail("CLIENT KILL", log::Level::kNotice);
  listed_->show_activity(heard_ms_);
  // While all keys are loaded, the master may have nothing to say.
  if (stage_ != Stage::kLoading && now_ms - heard_ms_ > options_.repl_timeout * 1000)
    return fail("it was silent for longer than repl-timeout");
  if (stage_ == Stage::kStream && may_tell_log_bytes_ && room_.waits_in_vain(now_ms))
    return leave_stream();
  if (now_ms - told_ms_ < kTellEveryMs) return apply_more();
  told_ms_ = now_ms;
  if (stage_ == Stage::kLoading) return socket_->send("\n");
  if (stage_ == Stage::kAwaitsRoom) return ask(Stage::kLogBytes);
  if (stage_ == Stage::kStream) send_ack(parts_.applier.offset(), is_amid_change());
  apply_more();
}

// Returns whether this replica applies a change now, or has received more of an incomplete one
// since the last call. Its offset shows no progress then.
bool MasterLink::is_amid_change() {
  const bool has_received = std::exchange(last_received_, stream_.received()) != stream_.received();
  const bool waits = next_part_ || home_.is_log_full() || !home_.may_apply();
  return !parts_.applier.is_idle() ||
         (has_received && !waits && stream_.received() > parts_.applier.offset());
}

void MasterLink::leave_stream() {
  log::warning("replication",
               "the disk of the AOF lacks room for the master's data, so this replica stops "
               "replicating until they fit; delete keys at the master, or add space");
  has_left_stream_ = true;
  disconnect();
}

void MasterLink::watch_log() {
  const bool waits = home_.is_log_full() && !parts_.server.aof.write_ok.load();
  if (std::exchange(waits_for_disk_, waits) || !waits) return;
  log::warning("replication",
               "the AOF cannot be written, so this replica accepts no changes from its master "
               "until the disk works again");
}

bool MasterLink::obey_gate() {
  ASSERT(parts_.backup_hooks != nullptr);
  BackupHooks& hooks = *parts_.backup_hooks;
  const bool was_gated = std::exchange(is_gated_, !hooks.may_follow());
  if (is_gated_ && stage_ != Stage::kWaits) {
    log::info("replication", "the link to master {}:{} is closed until an election has ended",
              master_.host, master_.port);
    disconnect();
  } else if (was_gated && !is_gated_) {
    retry_ms_ = 0;
    tick(monotonic_clock_ms());
  } else if (stage_ == Stage::kStream && hooks.report() != reported_) {
    send_ack(parts_.applier.offset());
  }
  return parts_.applier.is_idle() && !parts_.loader.runs();
}

void MasterLink::heard(int64_t now_ms) {
  heard_ms_ = now_ms;
  due_ms_ = 0;
}

// TCP doubles its pause after each lost packet. So after an outage an old connection may stay
// silent for as long again, while a new one works at once.
void MasterLink::master_answered(const MasterAnswer& answer) {
  const int64_t now_ms = monotonic_clock_ms();
  if (due_ms_ == 0 && std::min(answer.waited_ms, now_ms - heard_ms_) >= kOutageMs)
    due_ms_ = now_ms + kOutageMs;
  if (stage_ != Stage::kAwaitsBus) return;
  if (const auto id = id_by_bus({master_.host, master_.port, refused_ms_}, answer)) check_id(*id);
}

// ---- connecting

// Whether all that had arrived is applied, so that PSYNC can name what is missing.
bool MasterLink::is_drained() {
  apply_more();
  return parts_.applier.is_idle() && !parts_.loader.runs();
}

// Returns the address at which the bus of a failover group has found the master, or else its host.
std::string MasterLink::host_to_dial() const {
  if (parts_.server.cluster.group == nullptr) return master_.host;
  const FailoverGroup::View view = parts_.server.cluster.group->view();
  for (const PeerView& peer : view->peers)
    if (peer.id == master_.id && peer.host == master_.host) return peer.host_to_dial();
  return master_.host;
}

void MasterLink::connect() {
  follows_ = false;
  stream_.begin(0);
  next_part_.reset();
  room_.end_wait();
  keys_fit_.reset();
  stage_ = Stage::kConnecting;
  heard(monotonic_clock_ms());
  log::info("replication", "Connecting to MASTER {}:{}", master_.host, master_.port);
  dialed_host_ = host_to_dial();
  connecting_ = Connecting::begin({.host = dialed_host_,
                                   .port = master_.port,
                                   .from = options_.bind_source_addr,
                                   .timeout_ms = options_.repl_timeout * 1000},
                                  parts_.mailbox,
                                  [this](Result<int> socket) { connected(std::move(socket)); });
  home_.link_changed();
}

void MasterLink::connected(Result<int> socket) {
  connecting_.reset();
  if (!socket.ok()) return fail(socket.error(), log::Level::kNotice);
  tune_tcp(*socket, options_.tcp_keepalive);
  const std::shared_ptr<const TlsContext> tls = parts_.server.tls.get().replication;
  socket_ = PeerSocket::open(parts_.loop, with_tls_to(master_.host, *socket, tls), *this, {});
  if (socket_ == nullptr) return fail("its socket cannot be polled");
  listed_ = std::make_unique<ListedPeer>(parts_.server.clients, ClientInfo::Peer::kMaster, *socket);
  told_ms_ = monotonic_clock_ms();
  heard(told_ms_);
  handshake_input_.clear();
  handshake_lines_ = handshake_line_reader();
  begin_handshake();
  home_.link_changed();
}

void MasterLink::on_lost(const std::string& why) {
  socket_ = nullptr;
  fail(why, why.starts_with("TLS") ? log::Level::kWarning : log::Level::kNotice);
}

void MasterLink::fail(const std::string& why, log::Level level) {
  errors_++;
  log::at_level(level, "replication", "Connection with master lost: {}:{}: {}", master_.host,
                master_.port, printable(why, 1024));
  disconnect();
}

void MasterLink::disconnect() {
  connecting_.reset();
  if (socket_ != nullptr) std::exchange(socket_, nullptr)->close();
  listed_.reset();
  const int64_t now_ms = monotonic_clock_ms();
  const bool was_up = stage_ == Stage::kStream;
  if (was_up) broke_ms_ = now_ms;
  const bool at_once = was_up && wait_ms_.pause() == 0;
  retry_ms_ = at_once ? now_ms : now_ms + std::max(wait_ms_.pause(), kRetryLeastMs);
  stage_ = Stage::kWaits;
  snapshot_.reset();
  asked_at_ = -1;
  home_.link_changed();
  if (std::exchange(master_.takes_over, false)) home_.handed_over(false);
}

// ---- what arrives

void MasterLink::on_bytes(Bytes bytes) {
  heard(monotonic_clock_ms());
  parts_.server.replication.counts.input_bytes.fetch_add(bytes.size());
  if (stage_ < Stage::kSnapshot) bytes = read_lines(bytes);
  if (stage_ == Stage::kSnapshot && !bytes.empty()) bytes = read_snapshot(bytes);
  if (stage_ != Stage::kLoading && stage_ != Stage::kStream) return;
  stream_.add(bytes);
  apply_more();
}

// The answers of the handshake. A master that needs time sends empty lines. Returns what follows
// the last answer.
Bytes MasterLink::read_lines(Bytes bytes) {
  Bytes unread = handshake_input_.append(bytes), line;
  while (socket_ != nullptr && stage_ < Stage::kSnapshot) {
    const ParseStatus status = handshake_lines_.next(&unread, &line);
    if (status == ParseStatus::kIncomplete) {
      handshake_input_.erase(0, handshake_input_.size() - unread.size());
      return {};
    }
    if (status == ParseStatus::kMalformed) {
      fail("it sent a line that is too long");
      return {};
    }
    if (!line.empty()) answered(std::string(line));
  }
  std::string().swap(handshake_input_);
  return bytes.substr(bytes.size() - unread.size());
}

void MasterLink::begin_snapshot(const std::string& line) {
  if (line.starts_with('-')) return fail("it can't send its snapshot: " + line);
  snapshot_ = std::make_unique<IncomingSnapshot>(snapshot_reserve(options_, parts_.server.aof));
  const uint64_t memory_max = available_memory() / kSnapshotShare;
  // A disk that can hold the keys may still lack room for their snapshot. Its file needs a larger
  // reserve, and the old AOF can only go when the snapshot has replaced its keys (W11). A replica
  // with a bus gives up a large AOF only for keys that are known to fit (W12).
  const bool may_replace_log =
      parts_.backup_hooks == nullptr || keys_fit_.value_or(!room_.is_log_large());
  if (parts_.server.aof.on.load() && may_replace_log) {
    const uint64_t log_bytes_max =
        std::max(parts_.server.aof.bytes.load(), room_.room_for_new_log());
    snapshot_->allow_memory(std::min(memory_max, log_bytes_max));
  }
  const Status begun = snapshot_->begin(line, options_.dir, memory_max);
  if (!begun.ok()) return fail(begun.error());
  heard_sync_ms_ = monotonic_clock_ms();
  stage_ = Stage::kSnapshot;
}

Bytes MasterLink::read_snapshot(Bytes bytes) {
  heard_sync_ms_ = heard_ms_;
  auto taken = snapshot_->add(bytes);
  if (!taken.ok()) {
    wait_ms_.grow();
    fail(taken.error());
    return {};
  }
  if (snapshot_->is_whole()) begin_loading();
  return bytes.substr(*taken);
}

// ---- all keys

void MasterLink::begin_loading() {
  stage_ = Stage::kLoading;
  stream_.begin(sync_offset_);
  log::info("replication", "received the master's snapshot bytes={}", snapshot_->received());
  const int file = snapshot_->release_file();
  snapshot_.reset();
  const Status begun =
      parts_.loader.begin(file, sync_id_, sync_offset_, master_.role_epoch, master_.has_consent);
  if (!begun.ok()) fail(begun.error());
}

void MasterLink::loaded(SnapshotLoader::Outcome outcome, const std::string& why) {
  if (outcome == SnapshotLoader::Outcome::kUnsupported) return refuse_unsupported(why);
  unsupported_wait_ms_.reset();
  if (outcome != SnapshotLoader::Outcome::kLoaded) {
    wait_ms_.grow();
    return fail("its snapshot can't be loaded: " + why);
  }
  wait_ms_.reset();
  follows_ = true;
  master_.has_consent = false;
  needs_full_sync_ = has_left_stream_ = false;
  log_marks_.clear();
  on_disk_ = awaited_on_disk_ = 0;
  note_log();
  begin_reports();
  if (stage_ != Stage::kLoading) return;  // the link broke meanwhile
  stage_ = Stage::kStream;
  log::info("replication", "MASTER <-> REPLICA sync: Finished with success");
  home_.link_changed();  // ROLE must show the link as up before the master gets the ACK
  send_ack(sync_offset_);
  apply_more();
}

void MasterLink::refuse_unsupported(const std::string& why) {
  const int64_t pause_ms = unsupported_wait_ms_.grow();
  fail("its snapshot can't be loaded: " + why);
  retry_ms_ = monotonic_clock_ms() + pause_ms;
  log::info("replication",
            "the next full sync begins in {} s, or as soon as skip-unsupported-keys is set",
            pause_ms / 1000);
}

// ---- the stream of changes

void MasterLink::begin_stream(int64_t offset) {
  stage_ = Stage::kStream;
  follows_ = true;
  master_.has_consent = false;
  has_left_stream_ = false;
  wait_ms_.reset();
  stream_.begin(offset);
  begin_reports();
  home_.link_changed();
  send_ack(offset);
}

void MasterLink::send_ack(int64_t offset, bool works) {
  if (socket_ == nullptr) return;
  if (BackupHooks* const hooks = parts_.backup_hooks) reported_ = hooks->report();
  if (parts_.server.aof.on.load()) parts_.server.aof.log->write_now();  // W10
  const int64_t on_disk = offset_on_disk();
  const std::string applied = to_text(offset), stored = to_text(on_disk);
  const std::string kept = to_text(reported_.kept);
  std::vector<Bytes> argv = {"REPLCONF", "ACK", applied};
  if (on_disk != 0) argv.insert(argv.end(), {"FACK", stored});
  if (!reported_.node.empty()) argv.insert(argv.end(), {"NODE", reported_.node});
  if (reported_.kept >= 0) argv.insert(argv.end(), {"KEPT", kept});
  if (reported_.kept >= 0 && works) argv.insert(argv.end(), {"WORKS", "1"});
  if (!reported_.token.empty()) argv.insert(argv.end(), {"TOKEN", reported_.token});
  socket_->send(encode_request(argv));
}

void MasterLink::tell_of_disk() {
  const int64_t told = on_disk_;
  if (stage_ == Stage::kStream && told < awaited_on_disk_ && offset_on_disk() > told)
    send_ack(parts_.applier.offset());
}

void MasterLink::begin_reports() {
  BackupHooks* const hooks = parts_.backup_hooks;
  if (hooks == nullptr) return;
  hooks->begin_stream();
  hooks->applied(parts_.applier.offset());
}

void MasterLink::note_log() {
  const AppendOnlyLogState& aof = parts_.server.aof;
  if (!aof.on.load()) return log_marks_.clear();
  // The new mark covers the dropped one.
  if (log_marks_.size() == kLogMarksMax) log_marks_.pop_back();
  log_marks_.push_back({aof.log->appended(), parts_.applier.offset()});
}

// An AOF that was started after a full sync lacks the snapshot's keys, so it does not count until
// its first compaction has ended.
int64_t MasterLink::offset_on_disk() {
  const AppendOnlyLogState& aof = parts_.server.aof;
  const uint64_t durable = aof.durable.load();  // first: a suspended AOF drops changes (W11)
  if (!aof.on.load() || !aof.log->is_whole()) return 0;
  while (!log_marks_.empty() && log_marks_.front().position <= durable) {
    on_disk_ = log_marks_.front().offset;
    log_marks_.pop_front();
  }
  return on_disk_;
}

void MasterLink::apply_more() {
  stream_.fit_into(home_.queue_bytes());
  if (socket_ != nullptr) socket_->pause_reading(stream_.is_full());
  if (!follows_ || !parts_.applier.is_idle() || !home_.may_apply() || home_.is_log_full()) return;
  const bool minds_room = parts_.backup_hooks != nullptr;
  if (!next_part_) next_part_ = stream_.take(minds_room ? room_.part_bytes() : SIZE_MAX);
  if (next_part_ && minds_room && room_.must_wait(*next_part_)) return;
  if (auto part = std::exchange(next_part_, std::nullopt)) {
    asked_at_ = part->asked_at;
    successor_ = part->successor;
    parts_.applier.apply(std::move(*part), master_.role_epoch);
  } else if (!stream_.problem().empty() && stage_ == Stage::kStream) {
    fail("its changes can't be read: " + stream_.problem());
  }
}

void MasterLink::applied() {
  if (const std::optional<Applier::Problem>& problem = parts_.applier.problem()) {
    using enum Applier::Problem::Remedy;
    follows_ = false;
    needs_full_sync_ |= problem->remedy == kFullSync;
    wait_ms_.reset(problem->remedy == kOperator ? kRetryMostMs : kRetryLeastMs);
    return fail("its changes can't be applied: " + problem->text);
  }
  note_log();
  if (BackupHooks* const hooks = parts_.backup_hooks) hooks->applied(parts_.applier.offset());
  if (stage_ == Stage::kStream && asked_at_ >= 0) {
    awaited_on_disk_ = asked_at_;
    send_ack(std::exchange(asked_at_, -1));
  }
  if (!successor_.empty() && !master_.id.empty() && std::exchange(successor_, "") == node_id())
    take_over();
  apply_more();
}

// Promotes this replica as CLUSTER FAILOVER FORCE does. The job for the shards must not outlive the
// bus, so a server that stops begins none.
void MasterLink::take_over() const {
  if (parts_.server.lifecycle.phase() != Phase::kServing) return;
  if (master_.role_epoch != parts_.server.replication.role_epoch.load())
    return;  // the role or the master has changed meanwhile
  log::info("replication", "Forced failover primary request accepted: the master is shutting down");
  using admin_request::Failover;
  parts_.server.cluster.cluster->submit(
      Failover{Failover::How::kForce}, [](const Cluster::Answer& answer) {
        if (answer.is_error)
          log::warning("replication", "this replica cannot take over: {}", answer.text);
      });
}

}  // namespace cobnut::replication
