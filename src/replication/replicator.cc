#include "replication/replicator.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/random.h"
#include "config/option_table.h"
#include "executor/executor.h"
#include "executor/held_shards.h"
#include "loop/sockets.h"

namespace cobnut::replication {
namespace {

constexpr size_t kIdDigits = 40;
constexpr std::chrono::milliseconds kPoll{5};
constexpr int64_t kBlockedAfterMs = 10'000;  // a client that is not blocked by then has gone on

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
      loader_(server, *this,
              [this](uint64_t epoch, SnapshotLoader::Outcome outcome, const std::string& why) {
                if (link_ != nullptr && link_->master().epoch == epoch) link_->loaded(outcome, why);
              }),
      sender_({server, feed, saver, applier_, loop_, *this}, [this] { acknowledged(); }) {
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

// A master gets a new id, under which its own changes go on. Its replicas know the old one.
void Replicator::go_on_from(const Bookmark& bookmark) {
  const bool is_replica = server_.replication.is_replica.load();
  {
    const MutexLock lock(mutex_);
    has_history_ = true;
    (is_replica ? facts_.id : facts_.second_id) = bookmark.id;
    if (!is_replica) facts_.second_offset = bookmark.offset + 1;
  }
  applier_.begin(bookmark.offset, bookmark.db);
  sender_.restart(bookmark.offset);
  offset_.store(bookmark.offset);
  tell_history();
  if (is_replica) return;
  run_with_all_shards(server_, [this] { sender_.begin_leading(); }).wait();
  sender_.lead(true);
}

Status Replicator::start(const std::optional<Bookmark>& bookmark) {
  if (bookmark) go_on_from(*bookmark);
  Result<Thread> started = start_thread("replication", [this] { loop_.run(); });
  if (!started.ok()) return Error{started.error()};
  thread_ = std::move(*started);
  const ReadsOptions reads(server_.options);
  if (auto master = master_of(server_.options.current())) post_role({std::move(master)});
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

void Replicator::note_end() {
  if (!thread_.joinable()) return;
  std::promise<void> noted;
  post_call([this, &noted] {
    bookmark();
    noted.set_value();
  });
  noted.get_future().wait();
}

// Clients that write wait from here on, until let_clients_write(). False: it takes too long, or is
// not worth it any more.
bool Replicator::await_replicas(int64_t most_ms, const std::function<bool()>& goes_on) {
  const auto online = [this] { return count_with(0, false); };
  if (server_.replication.is_replica.load() || online() == 0 || most_ms <= 0) return true;
  const int64_t until_ms = monotonic_clock_ms() + most_ms;
  const auto may_wait = [&] { return goes_on() && monotonic_clock_ms() < until_ms; };
  awaits_replicas_.store(true);
  const std::future<void> paused = run_with_all_shards(server_, [this] {
    if (!awaits_replicas_.load()) return;
    server_.pause.begin_behind(Pause::Behind::kHandover);
    for (Shard* shard : server_.shards) shard->keyspace.hold_expiry(true);
  });
  while (paused.wait_for(kPoll) != std::future_status::ready) {
    if (!may_wait()) return false;
  }
  const uint64_t last = feed_.appended();
  post_call([this] { sender_.ask_for_acks(); });
  while (count_with(last, false) < online()) {
    if (!may_wait()) return false;
    std::this_thread::sleep_for(kPoll);
  }
  return true;
}

void Replicator::let_clients_write() {
  if (!awaits_replicas_.exchange(false)) return;
  run_with_all_shards(server_, [this] { end_handover(); });
}

// ---- roles. REQUIRES: all shards are held, or no loop runs.

void Replicator::change_role(bool is_replica) {
  ReplicationState& state = server_.replication;
  state.epoch.fetch_add(1);
  state.is_replica.store(is_replica);
  for (Shard* shard : server_.shards) shard->keyspace.hold_expiry(is_replica);
  const MutexLock lock(mutex_);
  judge();
}

void Replicator::follow_options(const Options& options) {
  const MutexLock lock(mutex_);
  rules_ = {.read_only = options.replica_read_only,
            .serves_stale = options.replica_serve_stale_data,
            .replicas_least = options.min_replicas_to_write,
            .lag_most_ms = options.min_replicas_max_lag * 1000};
  judge();
}

void Replicator::judge() {
  ReplicationState& state = server_.replication;
  const Rules rules = rules_;
  const bool is_replica = state.is_replica.load();
  state.is_read_only.store(is_replica && rules.read_only);
  const auto good = std::ranges::count_if(facts_.replicas, [&](const ReplicaFacts& replica) {
    return replica.state == ReplicaState::kOnline && replica.silent_ms <= rules.lag_most_ms;
  });
  state.lacks_replicas.store(!is_replica && rules.lag_most_ms > 0 && good < rules.replicas_least);
  server_.saving.watch_writes(Saving::kReplicationWatches,
                              state.is_read_only.load() || state.lacks_replicas.load());
  const bool is_stale = is_replica && facts_.link != LinkState::kConnected;
  state.refuses_stale.store(is_stale && !rules.serves_stale);
  server_.pause.set_stale(state.refuses_stale.load());
}

bool Replicator::follow(const std::string& host, int64_t port) { return follow(host, port, false); }

bool Replicator::follow(const std::string& host, int64_t port, bool takes_over) {
  const bool was_master = !server_.replication.is_replica.load();
  {
    const MutexLock lock(mutex_);
    if (!was_master && facts_.master_host == host && facts_.master_port == port) return false;
    facts_.link = LinkState::kConnect;
    facts_.master_host = host;
    facts_.master_port = port;
  }
  change_role(true);
  for (const auto& client : server_.clients.all()) {
    if (was_master) wake_client(*client, Wake::kRoleChanged);
  }
  static_cast<void>(server_.options.update([&](Options& options) -> Status {
    options.replicaof = host + " " + std::to_string(port);
    return Ok{};
  }));
  log::info("replication", "this server is a replica of %s:%lld from now on", host.c_str(),
            static_cast<long long>(port));
  post_role({MasterLink::Master{host, port, 0, takes_over}});
  return true;
}

void Replicator::lead() {
  if (!server_.replication.is_replica.load()) return;
  {
    const MutexLock lock(mutex_);
    facts_.link = LinkState::kNone;
    facts_.second_id = std::exchange(facts_.id, random_hex(kIdDigits));
    facts_.second_offset = applier_.offset() + 1;
    offset_.store(applier_.offset());
  }
  if (!history().empty()) sender_.begin_leading();
  change_role(false);
  static_cast<void>(server_.options.update([](Options& options) -> Status {
    options.replicaof.clear();
    return Ok{};
  }));
  log::info("replication", "MASTER MODE enabled: this server is a master from now on");
  post_role({});
}

void Replicator::post_role(Role role) {
  role.epoch = server_.replication.epoch.load();
  if (role.master) role.master->epoch = role.epoch;
  post_call([this, role = std::move(role)] {
    next_role_ = role;
    settle_role();
  });
}

// ---- roles, on the replication thread

// What the old master has sent is applied or dropped before that.
void Replicator::settle_role() {
  if (!next_role_ || !applier_.is_idle()) return;
  const Role role = *std::exchange(next_role_, std::nullopt);
  if (role.epoch != server_.replication.epoch.load()) return;  // it has changed once more
  role.master ? begin_link(*role.master) : begin_leading();
  publish_facts();
}

void Replicator::begin_link(MasterLink::Master master) {
  if (link_ == nullptr) {
    sender_.follow();
    applier_.begin(sender_.offset(), applier_.database());
    const MutexLock lock(mutex_);
    has_history_ = sender_.counts();
  }
  tell_history();
  sender_.close_replicas("this server has another master");
  MasterLink::Home& home = *this;
  link_ = std::make_unique<MasterLink>(home, std::move(master));
  link_->tick(monotonic_clock_ms());
}

void Replicator::begin_leading() {
  link_.reset();
  tell_history();
  sender_.close_replicas("this server is a master now");
  sender_.lead(!history().empty());
}

void Replicator::tell_history() {
  const MutexLock lock(mutex_);
  if (applier_.is_idle()) applier_.set_history(has_history_ ? facts_.id : "");
  const bool has_second = facts_.second_offset >= 0;
  sender_.set_history(
      {.id = facts_.id,
       .second_id = has_second ? facts_.second_id : "",
       .second_end = static_cast<uint64_t>(std::max<int64_t>(facts_.second_offset - 1, 0))});
}

std::string Replicator::history() {
  const MutexLock lock(mutex_);
  return has_history_ ? facts_.id : "";
}

void Replicator::begin_history(const std::string& id, int64_t offset) {
  {
    const MutexLock lock(mutex_);
    has_history_ = !id.empty();
    facts_.id = id.empty() ? random_hex(kIdDigits) : id;
    facts_.second_id = std::string(kIdDigits, '0');
    facts_.second_offset = -1;
  }
  tell_history();
  applier_.begin(offset, 0);
  sender_.restart(offset);
}

void Replicator::rename_history(const std::string& id) {
  {
    const MutexLock lock(mutex_);
    if (id == facts_.id) return;
    facts_.second_id = std::exchange(facts_.id, id);
    facts_.second_offset = applier_.offset() + 1;
  }
  tell_history();
  sender_.close_replicas("the history of the keys has a new id");
}

void Replicator::applied(Bytes bytes, int64_t end) {
  sender_.pass_on(bytes, end);
  settle_role();
  if (link_ != nullptr) link_->applied();
}

// ---- FAILOVER

// REQUIRES: all shards are held, as for abort_handover().
Bytes Replicator::hand_over(const HandoverOrder& order) {
  if (server_.replication.is_replica.load()) return err::kFailoverOnReplica;
  const MutexLock lock(mutex_);
  if (handover_.state() != Handover::State::kNone) return err::kFailoverRuns;
  const Bytes refused = Handover::refusal(order, facts_.replicas);
  if (!refused.empty()) return refused;
  handover_.begin(order, monotonic_clock_ms());
  server_.pause.begin_behind(Pause::Behind::kHandover);
  for (Shard* shard : server_.shards) shard->keyspace.hold_expiry(true);
  return {};
}

Bytes Replicator::abort_handover() {
  {
    const MutexLock lock(mutex_);
    if (handover_.state() == Handover::State::kNone) return err::kFailoverNone;
  }
  end_handover();
  return {};
}

// A replica that was to take over, and did not, leaves this server as it was: the master. REQUIRES:
// all shards are held.
void Replicator::end_handover() {
  bool begun = false;
  {
    const MutexLock lock(mutex_);
    begun = handover_.state() == Handover::State::kHandsOver;
    handover_.end();
  }
  if (begun) lead();
  const bool is_replica = server_.replication.is_replica.load();
  for (Shard* shard : server_.shards) shard->keyspace.hold_expiry(is_replica);
  server_.pause.end_behind(Pause::Behind::kHandover);
  server_.resume_clients();
}

void Replicator::tend_handover(int64_t now_ms) {
  std::optional<ReplicaFacts> chosen;
  {
    const MutexLock lock(mutex_);
    chosen = handover_.choose(facts_.replicas, sender_.offset(), now_ms);
    if (!chosen && !handover_.is_late(now_ms)) return;
  }
  if (chosen) {
    log::info("replication", "Failover target %s:%d is synced, failing over.",
              chosen->address.c_str(), chosen->port);
    run_with_all_shards(server_, [this, to = *chosen] { follow(to.address, to.port, true); });
  } else {
    log::info("replication", "Failover aborted: no replica had everything in time");
    run_with_all_shards(server_, [this] { abort_handover(); });
  }
}

void Replicator::handed_over(bool done) {
  log::info("replication", done ? "Failover complete" : "Failover failed: this server goes on");
  if (done) {
    const MutexLock lock(mutex_);
    handover_.end();
  }
  run_with_all_shards(server_, [this] { end_handover(); });
}

// ---- the replication thread

bool Replicator::before_poll() {
  if (ends_ && applier_.is_idle() && sender_.has_ended()) {
    loop_.stop();
    return false;
  }
  return prepare_sleep();
}

void Replicator::after_poll() {
  awake();
  deliver_all();
  run_all();
  if (link_ != nullptr || next_role_) return;
  sender_.read_changes();
  offset_.store(sender_.offset());
}

void Replicator::on_timer() {
  const int64_t now_ms = monotonic_clock_ms();
  if (link_ != nullptr) link_->tick(now_ms);
  const bool counted = sender_.counts();
  const Options now = options();
  if (link_ == nullptr) tend_handover(now_ms);
  sender_.tick(now, now_ms);
  if (counted && !sender_.counts()) {  // from here on changes are not counted
    const MutexLock lock(mutex_);
    facts_.id = random_hex(kIdDigits);
    facts_.second_id = std::string(kIdDigits, '0');
    facts_.second_offset = -1;
  }
  if (counted && !sender_.counts()) tell_history();
  acknowledged();
  if (now_ms - bookmarked_ms_ < 1000) return;
  bookmarked_ms_ = now_ms;
  bookmark();
}

// A replica notes it with each change. A master can only do that when it has sent all changes.
void Replicator::bookmark() {
  if (link_ != nullptr || next_role_ || !sender_.counts()) return;
  sender_.read_changes();
  Bookmark now{sender_.history(), sender_.offset(), 0};
  if (now == bookmarked_ || !feed_.bookmark(now, sender_.position())) return;
  bookmarked_ = std::move(now);
}

Options Replicator::options() {
  const ReadsOptions reads(server_.options, PublishedOptions::Other::kReplication);
  return server_.options.current();
}

bool Replicator::may_apply() {
  return !server_.pause.any() || !server_.pause.stops(kWrite, monotonic_clock_ms());
}

void Replicator::link_changed() { publish_facts(); }

void Replicator::publish_facts() {
  const MutexLock lock(mutex_);
  facts_.offset = applier_.offset();
  // Otherwise the role has changed, and the message is on its way.
  if (link_ != nullptr && link_->master().epoch == server_.replication.epoch.load())
    link_->tell(facts_, monotonic_clock_ms());
  facts_.failed_commands = applier_.failures();
  sender_.tell(facts_);
  server_.replication.has_replicas.store(!facts_.replicas.empty());
  judge();
}

void Replicator::adopt_now(int fd, const std::vector<std::string>& said,
                           const std::vector<std::string>& request) {
  ReplicaPeer peer;
  static_cast<void>(peer.say(std::vector<Bytes>(said.begin(), said.end())));
  const Options now = options();
  if (now.repl_disable_tcp_nodelay) delay_small_packets(fd);
  if (ends_) {
    close(fd);
    return;
  }
  sender_.adopt(fd, peer, request);
}

void Replicator::acknowledged() {
  publish_facts();
  wake_waiting();
}

// A client is in the list from before it is blocked until after it was woken.
void Replicator::wake_waiting() {
  std::vector<Wanted> wanted;
  {
    const MutexLock lock(mutex_);
    const int64_t now_ms = monotonic_clock_ms();
    std::erase_if(wanted_, [&](const Wanted& each) {
      return !each.client->blocked.blocked() && now_ms - each.since_ms > kBlockedAfterMs;
    });
    wanted = wanted_;
  }
  for (const Wanted& each : wanted) {
    if (count_with(each.position, each.on_disk) < each.replicas) continue;
    if (each.on_disk)
      each.client->executor->disk_waits().tell();  // the own disk counts too
    else
      wake_client(*each.client, Wake::kTimeout);
  }
}

// ---- any thread

ReplicationFacts Replicator::facts() const {
  const MutexLock lock(mutex_);
  ReplicationFacts facts = facts_;
  facts.offset = server_.replication.is_replica.load() ? applier_.offset() : offset_.load();
  facts.read_offset = std::max(facts.read_offset, facts.offset);
  constexpr const char* kHandovers[] = {"no-failover", "waiting-for-sync", "failover-in-progress"};
  facts.handover = kHandovers[static_cast<size_t>(handover_.state())];
  return facts;
}

void Replicator::adopt(int fd, std::vector<std::string> said, std::vector<std::string> request) {
  post_call([this, fd, said = std::move(said), request = std::move(request)] {
    adopt_now(fd, said, request);
  });
}

void Replicator::with_final_offset(std::function<void(int64_t)> then) {
  post_call([this, then = std::move(then)] {
    sender_.read_changes();
    then(sender_.offset());
  });
}

class Replicator::MessageLetter final : public Message {
 public:
  MessageLetter(Replicator& to, ChannelKind kind, Bytes channel, Bytes message)
      : to_(to), kind_(kind), channel_(channel), message_(message) {
    to.server_.channels.posted(bytes());
  }
  void deliver() override {
    to_.server_.channels.delivered(bytes());
    if (to_.link_ == nullptr) to_.sender_.publish(kind_, channel_, message_);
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

size_t Replicator::count_with(uint64_t position, bool on_disk) const {
  const MutexLock lock(mutex_);
  return static_cast<size_t>(
      std::ranges::count_if(facts_.replicas, [&](const ReplicaFacts& replica) {
        return replica.state == ReplicaState::kOnline &&
               (on_disk ? replica.position_on_disk : replica.position) >=
                   static_cast<int64_t>(position);
      }));
}

void Replicator::await(Wanted wanted) {
  {
    const MutexLock lock(mutex_);
    std::erase_if(wanted_, [&](const Wanted& other) { return other.client == wanted.client; });
    wanted.since_ms = monotonic_clock_ms();
    wanted_.push_back(std::move(wanted));
  }
  post_call([this] {
    sender_.ask_for_acks();
    acknowledged();  // it may have come before the client was in the list
  });
}

}  // namespace cobnut::replication
