#include "replication/replicator.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/random.h"
#include "base/text.h"
#include "config/option_table.h"
#include "io/sockets.h"
#include "server_state/stores.h"

namespace cobnut::replication {

Replicator::Replicator(Server& server, aof::ChangeFeed& feed, DumpSaver& saver)
    : server_(server),
      feed_(feed),
      loop_(*this),
      applier_(server, *this, [this](Bytes bytes, int64_t end) { applied(bytes, end); }),
      loader_(
          server, saver, *this,
          [this](const ReplicationCheckpoint& checkpoint) { begin_history(checkpoint); },
          [this](uint64_t role_epoch, SnapshotLoader::Outcome outcome, const std::string& why) {
            if (link_ != nullptr && link_->master().role_epoch == role_epoch)
              link_->loaded(outcome, why);
          }),
      sender_({server, feed, saver, applier_, loop_, *this, inline_sender_},
              [this] { acknowledged(); }) {
  stats_.id = random_hex(kIdDigits);
  stats_.second_id = std::string(kIdDigits, '0');
  tell_history();
  server.replication.replication = this;
  loop_.set_timer(kTickMs);
}

Replicator::~Replicator() {
  end();
  discard_all();
  inline_sender_.discard_all();
}

// ---- main thread

void Replicator::take_role() {
  const OptionsReadGuard reads(server_.options);
  const Options& options = server_.options.current();
  follow_options(options);
  if (options.has_failover_group()) return;  // In a group the bus obeys `replicaof`.
  const std::vector<std::string> master = split_words(options.replicaof);
  if (master.size() != 2) return;
  {
    const MutexLock lock(mutex_);
    stats_.link = LinkState::kConnect;
    stats_.master_host = master[0];
    stats_.master_port = parse_int(master[1]).value_or(0);
  }
  change_role(true);
}

Status Replicator::start(const std::optional<ReplicationCheckpoint>& checkpoint) {
  sender_.set_limits(options());  // a replica may attach before the first tick
  if (checkpoint && checkpoint->db < server_.shards[0]->keyspace.databases())
    go_on_from(*checkpoint);
  RETURN_IF_ERROR(applier_.start());
  Result<Thread> started = start_thread("replication", [this] {
    sender_.alarm().open(loop_);
    loop_.run();
  });
  RETURN_IF_ERROR(started);
  thread_ = std::move(*started);
  std::optional<MasterLink::Master> master;
  {
    const MutexLock lock(mutex_);
    master = followed();
  }
  if (master) post_role({std::move(master)});
  const OptionsReadGuard reads(server_.options);
  if (!server_.replication.is_replica.load()) release_expiry(checkpoint.has_value());
  return Ok{};
}

void Replicator::stop_syncs() {
  post_call([this] { sender_.stop_syncs(); });
}

void Replicator::end() {
  if (!thread_.joinable()) return;
  server_.replication.role_epoch.fetch_add(1);  // no further change of the master is applied
  post_call([this] {
    loader_.end();
    sender_.stop_syncs();
    link_.reset();
    next_role_.reset();
    sender_.close_replicas("this server is shutting down");
    ends_ = true;
  });
  thread_.join();
}

// ---- the replication thread

bool Replicator::before_poll() {
  sender_.publish_counts();
  if (ends_ && applier_.is_idle() && sender_.has_ended()) {
    sender_.alarm().close();
    loop_.stop();
    return false;
  }
  const bool lends =
      link_ == nullptr && !next_role_ && !with_final_offset_ && !ends_ && sender_.may_lend();
  if (!prepare_sleep()) return false;
  // With appendfsync always, each sync of the disk wakes this thread anyway.
  const bool awaits_acks =
      server_.backups.gates_replies.load() || sender_.ack_requests().are_frequent();
  if (lends && awaits_acks && !server_.aof.gates_replies.load()) sender_.acks().begin_if_due();
  return inline_sender_.sleep(lends);
}

void Replicator::after_poll() {
  inline_sender_.begin_turn();
  sender_.acks().end();
  awake();
  deliver_all();
  run_all();
  if (link_ == nullptr && !next_role_) {
    sender_.read_changes();
    publish_offset();
  }
  if (updates_in_each_turn()) update_copy();
  if (link_ != nullptr) link_->tell_of_disk();
}

// What a master's turn does for new changes, on the thread that has made them
// (master/inline_sender.h).
bool Replicator::borrowed_turn() {
  if (!sender_.is_traffic_light()) return false;
  const bool looks = updates_in_each_turn();
  const uint64_t gate = looks ? backup_hooks_->begin_update() : 0;
  if (server_.replication.is_replica.load() || !sender_.try_read_changes()) return false;
  publish_offset();
  sender_.publish_counts();
  if (looks) report_copies(gate);
  return true;
}

void Replicator::on_timer() {
  const int64_t now_ms = monotonic_clock_ms();
  if (link_ != nullptr) link_->tick(now_ms);
  const bool counted = sender_.counts();
  const Options now = options();
  if (link_ == nullptr) advance_failover(now_ms);
  sender_.tick(now, now_ms);
  if (counted && !sender_.counts()) {  // from here on changes are not counted
    {
      const MutexLock lock(mutex_);
      set_history("");
    }
    tell_history();
  }
  {
    const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kReplication);
    local_expiry_.expire();
  }
  acknowledged();
  if (backup_hooks_ != nullptr) update_copy();
  if (now_ms - checkpointed_ms_ < 1000) return;
  checkpointed_ms_ = now_ms;
  checkpoint();
}

Options Replicator::options() {
  const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kReplication);
  return server_.options.current();
}

bool Replicator::is_log_full() {
  // A compaction alone keeps up to 8 MB waiting, and must not stop the master's changes.
  constexpr uint64_t kLogWaitingMin = 12 << 20;
  return feed_.is_full() || feed_.stream().waiting() > std::max(queue_bytes(), kLogWaitingMin);
}

bool Replicator::may_apply() {
  if (backup_hooks_ != nullptr && !backup_hooks_->may_follow()) return false;
  if (server_.pauses.has(PauseReason::kIndexBehind)) return false;
  return !server_.pauses.any() || !server_.pauses_writes(monotonic_clock_ms());
}

void Replicator::applied(Bytes bytes, int64_t end) {
  sender_.pass_on(bytes, end);
  settle_role();
  if (link_ != nullptr) link_->applied();
}

void Replicator::publish_stats() {
  const MutexLock lock(mutex_);
  stats_.offset = applier_.offset();
  // Otherwise the role has changed, and the message is on its way.
  if (link_ != nullptr && link_->master().role_epoch == server_.replication.role_epoch.load())
    link_->tell(stats_, monotonic_clock_ms());
  sender_.tell(stats_);
  server_.replication.has_replicas.store(!stats_.replicas.empty());
  judge();
}

void Replicator::publish_offset() {
  offset_.store(sender_.offset(), std::memory_order_release);
  counted_.store(sender_.position(), std::memory_order_release);
}

void Replicator::adopt_now(const ConnectedSocket& socket, const std::vector<std::string>& said,
                           const std::vector<std::string>& request) {
  ReplicaPeer peer;
  static_cast<void>(peer.say(std::vector<Bytes>(said.begin(), said.end() - 1)));
  peer.user = said.back();
  peer.make_of_stream = applier_.speaks_valkey() ? kValkeyMake : kRedisMake;
  const Options now = options();
  if (now.repl_disable_tcp_nodelay) delay_small_packets(socket.fd);
  if (ends_) {
    close(socket.fd);
    return;
  }
  if (peer.port != 0) server_.stores.before_new_replica();
  sender_.adopt(socket, peer, request);
}

void Replicator::acknowledged() {
  publish_stats();
  wake_waiting();
}

// ---- any thread

ReplicationStats Replicator::stats() const {
  const MutexLock lock(mutex_);
  ReplicationStats stats = stats_;
  stats.offset = server_.replication.is_replica.load() ? applier_.offset() : offset_.load();
  stats.failed_commands = applier_.failures();  // after the offset, so it covers all up to there
  stats.doubtful_commands = applier_.doubts();
  stats.has_diverged = applier_.has_diverged();
  std::erase_if(stats.replicas, [](const auto& replica) { return replica.client->is_killed(); });
  if (const int64_t at_ms = stops_at_ms_.load(); at_ms != 0)
    stats.stop_left_ms = std::max<int64_t>(at_ms - monotonic_clock_ms(), 0);
  stats.read_offset = std::max(stats.read_offset, stats.offset);
  constexpr const char* kHandovers[] = {"no-failover", "waiting-for-sync", "failover-in-progress"};
  stats.handover = kHandovers[static_cast<size_t>(failover_.state())];
  return stats;
}

// A replica counts what it applies, and a master without replicas counts nothing.
bool Replicator::offset_covers(uint64_t position) const {
  return server_.replication.is_replica.load() || !sender_.is_on() || counted_.load() >= position;
}

void Replicator::adopt(ConnectedSocket socket, std::vector<std::string> said,
                       std::vector<std::string> request) {
  post_call([this, socket = std::move(socket), said = std::move(said),
             request = std::move(request)] { adopt_now(socket, said, request); });
}

void Replicator::disk_moved() {
  const bool sends = server_.aof.gates_replies.load() && server_.replication.has_replicas.load();
  const bool is_ruled = backup_hooks_ != nullptr && backup_hooks_->is_ruled();
  if (sends || is_ruled || server_.replication.is_replica.load()) update_soon();
}

class Replicator::ReplicatedPublish final : public Message {
 public:
  ReplicatedPublish(Replicator& to, ChannelKind kind, Bytes channel, Bytes message)
      : to_(to), kind_(kind), channel_(channel), message_(message) {
    to.server_.channels.posted(bytes());
  }
  void deliver() override {
    to_.server_.channels.delivered(bytes());
    const Bytes name = kind_ == ChannelKind::kShardChannel ? "SPUBLISH" : "PUBLISH";
    const Bytes argv[] = {name, channel_, message_};
    to_.sender_.send(argv);
    delete this;
  }

 private:
  size_t bytes() const { return channel_.size() + message_.size(); }

  Replicator& to_;
  const ChannelKind kind_;
  const std::string channel_, message_;
};

void Replicator::publish(Effects* effects, ChannelKind kind, Bytes channel, Bytes message) {
  auto* const forwarded = new ReplicatedPublish(*this, kind, channel, message);
  effects == nullptr ? post(forwarded) : effects->post_later(*this, forwarded);
}

void Replicator::send(std::vector<std::string> argv) {
  post_call([this, argv = std::move(argv)] {
    sender_.send(std::vector<Bytes>(argv.begin(), argv.end()));
  });
}

}  // namespace cobnut::replication
