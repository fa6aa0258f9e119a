#include "replication/replicator.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/random.h"
#include "config/option_table.h"
#include "io/sockets.h"

namespace cobnut::replication {
namespace {

std::optional<MasterLink::Master> master_of(const Options& options) {
  const std::vector<std::string> words = split_words(options.replicaof);
  if (words.size() != 2) return std::nullopt;
  return MasterLink::Master{words[0], parse_int(words[1]).value_or(0), 0};
}

}  // namespace

Replicator::Replicator(Server& server, data_log::ChangeFeed& feed, DumpSaver& saver)
    : server_(server),
      feed_(feed),
      loop_(*this),
      applier_(server, *this, [this](Bytes bytes, int64_t end) { applied(bytes, end); }),
      loader_(
          server, saver, *this, [this](const Bookmark& bookmark) { begin_history(bookmark); },
          [this](uint64_t epoch, SnapshotLoader::Outcome outcome, const std::string& why) {
            if (link_ != nullptr && link_->master().epoch == epoch) link_->loaded(outcome, why);
          }),
      sender_({server, feed, saver, applier_, loop_, *this, short_way_},
              [this] { acknowledged(); }) {
  facts_.id = random_hex(kIdDigits);
  facts_.second_id = std::string(kIdDigits, '0');
  tell_history();
  server.replication.replication = this;
  loop_.set_timer(kTickMs);
}

Replicator::~Replicator() {
  end();
  discard_all();
}

// ---- main thread

void Replicator::take_role() {
  const ReadsOptions reads(server_.options);
  const Options& options = server_.options.current();
  follow_options(options);
  const auto master = master_of(options);
  if (!master) return;
  {
    const MutexLock lock(mutex_);
    facts_.link = LinkState::kConnect;
    facts_.master_host = master->host;
    facts_.master_port = master->port;
  }
  change_role(true);
}

Status Replicator::start(const std::optional<Bookmark>& bookmark) {
  sender_.set_limits(options());  // a replica may attach before the first tick
  if (bookmark && bookmark->db < server_.shards[0]->keyspace.databases()) go_on_from(*bookmark);
  if (Status ready = applier_.start(); !ready.ok()) return ready;
  Result<Thread> started = start_thread("replication", [this] { loop_.run(); });
  if (!started.ok()) return Error{started.error()};
  thread_ = std::move(*started);
  std::optional<MasterLink::Master> master;
  {
    const MutexLock lock(mutex_);
    master = followed();
  }
  if (master) post_role({std::move(master)});
  const ReadsOptions reads(server_.options);
  if (!server_.replication.is_replica.load()) release_expiry(bookmark.has_value());
  return Ok{};
}

void Replicator::stop_syncs() {
  post_call([this] { sender_.stop_syncs(); });
}

void Replicator::end() {
  if (!thread_.joinable()) return;
  server_.replication.epoch.fetch_add(1);  // no further change of the master is applied
  post_call([this] {
    loader_.end();
    sender_.stop_syncs();
    link_.reset();
    next_role_.reset();
    sender_.close_replicas("this server stops");
    ends_ = true;
  });
  thread_.join();
}

// ---- the replication thread

bool Replicator::before_poll() {
  sender_.publish_counts();
  if (ends_ && applier_.is_idle() && sender_.has_ended()) {
    loop_.stop();
    return false;
  }
  const bool lends =
      link_ == nullptr && !next_role_ && !with_final_offset_ && !ends_ && sender_.may_lend();
  if (!prepare_sleep()) return false;
  // With appendfsync always, each sync of the disk wakes this thread anyway.
  if (lends && server_.backups.holds.load() && !server_.data_log.holds.load())
    sender_.acks().begin_if_due();
  return short_way_.sleep(lends);
}

void Replicator::after_poll() {
  short_way_.begin_turn();
  sender_.acks().end();
  awake();
  deliver_all();
  run_all();
  if (link_ == nullptr && !next_role_) {
    sender_.read_changes();
    offset_.store(sender_.offset());
  }
  if (looks_in_each_turn()) look_at_copy();
}

// What a master's turn does for new changes, on the thread that has made them
// (master/inline_sender.h).
bool Replicator::borrowed_turn() {
  if (!sender_.is_traffic_light()) return false;
  const bool looks = looks_in_each_turn();
  const uint64_t gate = looks ? copy_keeper_->begin_look() : 0;
  if (server_.replication.is_replica.load() || !sender_.try_read_changes()) return false;
  offset_.store(sender_.offset());
  sender_.publish_counts();
  if (looks) report_copies(gate);
  return true;
}

void Replicator::on_timer() {
  const int64_t now_ms = monotonic_clock_ms();
  if (link_ != nullptr) link_->tick(now_ms);
  const bool counted = sender_.counts();
  const Options now = options();
  if (link_ == nullptr) tend_handover(now_ms);
  sender_.tick(now, now_ms);
  if (counted && !sender_.counts()) {  // from here on changes are not counted
    {
      const MutexLock lock(mutex_);
      set_history("");
    }
    tell_history();
  }
  {
    const ReadsOptions reads(server_.options, PublishedOptions::Other::kReplication);
    own_keys_.expire();
  }
  acknowledged();
  if (copy_keeper_ != nullptr) look_at_copy();
  if (now_ms - bookmarked_ms_ < 1000) return;
  bookmarked_ms_ = now_ms;
  bookmark();
}

Options Replicator::options() {
  const ReadsOptions reads(server_.options, PublishedOptions::Other::kReplication);
  return server_.options.current();
}

bool Replicator::may_apply() {
  if (copy_keeper_ != nullptr && !copy_keeper_->may_follow()) return false;
  if (server_.holds.has(Hold::kIndexBehind)) return false;
  return !server_.holds.any() || !server_.holds_writes(monotonic_clock_ms());
}

void Replicator::applied(Bytes bytes, int64_t end) {
  sender_.pass_on(bytes, end);
  settle_role();
  if (link_ != nullptr) link_->applied();
}

void Replicator::link_changed() { publish_facts(); }

void Replicator::publish_facts() {
  const MutexLock lock(mutex_);
  facts_.offset = applier_.offset();
  // Otherwise the role has changed, and the message is on its way.
  if (link_ != nullptr && link_->master().epoch == server_.replication.epoch.load())
    link_->tell(facts_, monotonic_clock_ms());
  sender_.tell(facts_);
  server_.replication.has_replicas.store(!facts_.replicas.empty());
  judge();
}

void Replicator::adopt_now(const ConnectedSocket& socket, const std::vector<std::string>& said,
                           const std::vector<std::string>& request) {
  ReplicaPeer peer;
  static_cast<void>(peer.say(std::vector<Bytes>(said.begin(), said.end() - 1)));
  peer.user = said.back();
  peer.make_of_stream = applier_.speaks_valkey() ? kValkeyMake : kRedisMake;
  peer.module_keys = &server_.module_keys;
  peer.extended_streams = &server_.extended_streams;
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
  publish_facts();
  wake_waiting();
}

// ---- any thread

ReplicationStats Replicator::facts() const {
  const MutexLock lock(mutex_);
  ReplicationStats facts = facts_;
  facts.offset = server_.replication.is_replica.load() ? applier_.offset() : offset_.load();
  facts.failed_commands = applier_.failures();  // after the offset, so it covers all up to there
  std::erase_if(facts.replicas, [](const auto& replica) { return replica.client->is_killed(); });
  if (const int64_t at_ms = stops_at_ms_.load(); at_ms != 0)
    facts.stop_left_ms = std::max<int64_t>(at_ms - monotonic_clock_ms(), 0);
  facts.read_offset = std::max(facts.read_offset, facts.offset);
  constexpr const char* kHandovers[] = {"no-failover", "waiting-for-sync", "failover-in-progress"};
  facts.handover = kHandovers[static_cast<size_t>(handover_.state())];
  return facts;
}

void Replicator::adopt(ConnectedSocket socket, std::vector<std::string> said,
                       std::vector<std::string> request) {
  post_call([this, socket = std::move(socket), said = std::move(said),
             request = std::move(request)] { adopt_now(socket, said, request); });
}

void Replicator::disk_moved() {
  const bool sends = server_.data_log.holds.load() && server_.replication.has_replicas.load();
  if (sends || (copy_keeper_ != nullptr && copy_keeper_->is_ruled())) look_soon();
}

class Replicator::MessageLetter final : public Message {
 public:
  MessageLetter(Replicator& to, ChannelKind kind, Bytes channel, Bytes message)
      : to_(to), kind_(kind), channel_(channel), message_(message) {
    to.server_.channels.posted(bytes());
  }
  void deliver() override {
    to_.server_.channels.delivered(bytes());
    const Bytes name = kind_ == ChannelKind::kShardChannel ? "SPUBLISH" : "PUBLISH";
    const Bytes words[] = {name, channel_, message_};
    to_.sender_.send(words);
    delete this;
  }

 private:
  size_t bytes() const { return channel_.size() + message_.size(); }

  Replicator& to_;
  const ChannelKind kind_;
  const std::string channel_, message_;
};

void Replicator::publish(Effects* effects, ChannelKind kind, Bytes channel, Bytes message) {
  auto* const letter = new MessageLetter(*this, kind, channel, message);
  effects == nullptr ? post(letter) : effects->post_later(*this, letter);
}

void Replicator::send(std::vector<std::string> words) {
  post_call([this, words = std::move(words)] {
    sender_.send(std::vector<Bytes>(words.begin(), words.end()));
  });
}

}  // namespace cobnut::replication
