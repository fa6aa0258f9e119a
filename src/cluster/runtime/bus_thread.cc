#include "cluster/runtime/bus_thread.h"

#include <unistd.h>

#include <chrono>
#include <future>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "cluster/key_migration/key_migrator.h"
#include "cluster/key_migration/slot_control.h"
#include "executor/locks/shard_guard.h"
#include "replication/replicator.h"
#include "server_state/stores.h"

namespace cobnut::cluster {
namespace {

constexpr std::chrono::milliseconds kPoll{1};
// hand_over() waits this much longer than the bus. So the bus gives up first, unless a script
// delays it.
constexpr int64_t kHandoverSlackMs = 1000;
constexpr int64_t kSavePatienceMsMin = 500;

Status check_mode(const ClusterView& saved, const Options& options) {
  if (saved.failover.empty() != options.has_failover_group()) return Ok{};
  return Error{options.cluster_config_file +
               (saved.failover.empty()
                    ? " belongs to a node of a cluster, but failover-peers is set"
                    : " belongs to a member of a failover group, but cluster-enabled is yes") +
               ". To start a new node with these keys, move that file away"};
}

// Ends the process at once. The data have not changed, so no orderly shutdown is needed.
[[noreturn]] void end_process(const std::string& reason) {
  log::warning("cluster", "this server stops: {}", reason);
  _exit(1);
}

}  // namespace

// ---- the main thread

Result<std::unique_ptr<BusThread>> BusThread::open(Server& server,
                                                   replication::Replicator& replicator,
                                                   const Options& options) {
  auto file = std::make_unique<NodesFile>(options.cluster_config_file);
  Result<std::optional<ClusterView>> read = file->open();
  RETURN_IF_ERROR(read);
  const std::optional<ClusterView>& saved = *read;
  RETURN_IF_ERROR(saved ? check_mode(*saved, options) : Ok{});
  std::unique_ptr<BusThread> bus(
      new BusThread(server, replicator, options, std::move(file), saved ? &*saved : nullptr));
  RETURN_IF_ERROR(bus->secret_.follow(options));
  if (const Status listens = bus->sockets_.listen(options); !listens.ok()) {
    log::warning("cluster", "Failed listening on port {} (cluster), aborting.", bus->bus_port_);
    return Error{listens.error()};
  }
  if (options.has_failover_group()) {
    server.cluster.group = &bus->group_;
    bus->file_->keep_reserve();
  }
  enable_cluster(server, *bus);
  bus->local_.take_role(saved ? &*saved : nullptr, options);
  return bus;
}

BusThread::BusThread(Server& server, replication::Replicator& replicator, const Options& options,
                     std::unique_ptr<NodesFile> file, const ClusterView* saved)
    : server_(server),
      replicator_(replicator),
      bus_port_(bus_port_of(options)),
      state_(settings_of(options, bus_port_), saved),
      local_(server),
      copy_(server, replicator, saved != nullptr && !saved->copy.replica_set_id.empty()),
      slot_migrator_(
          server, *this,
          [this](AdminRequest request, Effects* effects) {
            begin_request(
                std::move(request), [](const Answer&) {}, effects);
          },
          options),
      file_(std::move(file)),
      loop_(*this),
      sockets_(loop_, *this, state_, server.channels, server.tls, server.users, server.cluster) {
  sockets_.set_rules(link_rules_of(options));
  copy_.follow_options(options);
}

BusThread::~BusThread() { discard_all(); }

// This thread performs the first actions itself, so a nodes.conf that cannot be written stops the
// start.
Status BusThread::run_thread() {
  RETURN_IF_ERROR(perform(state_.take_work()));
  sockets_.start();
  Result<Thread> started = start_thread("cluster bus", [this] { loop_.run(); });
  RETURN_IF_ERROR(started);
  thread_ = std::move(*started);
  return Ok{};
}

Status BusThread::start_early() {
  if (server_.cluster.group == nullptr) return Ok{};
  is_loading_.store(true);
  state_.load();
  return run_thread();
}

Status BusThread::start(bool is_snapshot) {
  Status looked = Ok{};
  post_job([&](Effects* effects) {
    Result<input::Start> start = local_.scan_keys();
    if (!start.ok()) {
      looked = Error{start.error()};
      return;
    }
    start->copy = copy_.info(monotonic_clock_ms());
    start->is_snapshot = is_snapshot;
    slot_migrator_.prepare(*start, effects);
    state_.start(std::move(*start));
    is_loading_.store(false);
    tell_shards(effects);
  });
  await_jobs();
  RETURN_IF_ERROR(looked);
  if (!thread_.joinable()) {
    const Status runs = run_thread();
    return runs.ok() ? slot_migrator_.start_thread() : runs;
  }
  while (!has_set_serving_.load()) std::this_thread::sleep_for(kPoll);
  return Ok{};
}

bool BusThread::hand_over(bool fails_over) {
  int64_t until_ms = monotonic_clock_ms() + kHandoverSlackMs;
  {
    const OptionsReadGuard reads(server_.options);
    const Options& options = server_.options.current();
    if (!fails_over && options.cluster_seeds.empty() && options.backup_count == 0 &&
        !options.has_failover_group())
      return false;
    const BusSettings settings = settings_of(options, bus_port_);
    until_ms += settings.shutdown_timeout_ms + settings.manual_failover_timeout_ms;
  }
  may_stop_.store(false);
  state_.step(input::Stop{fails_over});
  nudge();
  while (!may_stop_.load() && server_.lifecycle.shutdown_may_wait() &&
         monotonic_clock_ms() < until_ms)
    std::this_thread::sleep_for(kPoll);
  return may_stop_.load() && is_last_copy_.load();
}

void BusThread::stop(bool is_stored) {
  slot_migrator_.stop();
  copy_.close_gate();
  if (thread_.joinable()) {
    post_call([this] { ends_ = true; });
    thread_.join();
    if (is_stored && !state_.view()->copy.replica_set_id.empty()) {
      state_.step(input::End{});
      const Status saved = file_->save(*state_.newest_view());
      if (!saved.ok()) log::warning("cluster", "{}", saved.error());
    }
  } else {  // the start has failed, but it may have opened links
    sockets_.stop();
    loop_.stop();
    loop_.run();
  }
  state_.stop();
}

void BusThread::await_jobs() const {
  while (jobs_.load() > 0) std::this_thread::sleep_for(kPoll);
}

// ---- any thread

// Makes the bus thread look at the state. Unlike wake(), it may be called while shards are held,
// when system calls are not allowed (I2).
void BusThread::nudge() {
  if (!is_nudged_.exchange(true)) post_call([this] { is_nudged_.store(false); });
}

// The job runs on a loop that holds all shards. Jobs run in the order of their posting (I3).
void BusThread::post_job(std::function<void(Effects*)> job) {
  jobs_.fetch_add(1);
  post_with_all_shards(server_, [this, job = std::move(job)](ShardGuard& guard) {
    job(guard.effects());
    guard.finish();
    jobs_.fetch_sub(1);
  });
}

void BusThread::follow_options(const Options& after) {
  slot_migrator_.follow_options(after);
  state_.set_settings(settings_of(after, bus_port_));
  copy_.follow_options(after);
  static_cast<void>(secret_.follow(after));  // The file was checked, and each tick tries again.
  post_call([this, rules = link_rules_of(after)] { sockets_.set_rules(rules); });
}

void BusThread::set_followed_maps(const std::vector<FollowedMap>& maps) {
  if (state_.set_followed_maps(maps)) nudge();
}

void BusThread::submit(AdminRequest request, Done done) {
  post_job([this, request = std::move(request), done = std::move(done)](Effects* effects) {
    begin_request(request, done, effects);
  });
}

// The message counts against the limit of undelivered pub/sub bytes (C3) until the links have it.
void BusThread::publish(bool is_sharded, Bytes channel, Bytes message) {
  const size_t bytes = kHeaderBytes + channel.size() + message.size();
  server_.channels.posted(bytes);
  if (!state_.publish({is_sharded, {channel, message}}, bytes)) server_.channels.delivered(bytes);
  nudge();
}

void BusThread::change_faults(const std::function<void(BusFaults&)>& change) {
  state_.change_faults(change);
  nudge();
}

void BusThread::close_links(const std::function<bool(const BusStats::Link&)>& is_chosen) {
  state_.close_links(is_chosen);
  nudge();
}

// ---- all shards are held

void BusThread::begin_request(AdminRequest request, Done done, Effects* effects) {
  local_.note_keys(request);
  if (const auto* const set = std::get_if<admin_request::SetSlot>(&request))
    server_.cluster.migrator->note_setslot(*set);
  state_.administer(std::move(request), std::move(done));
  tell_shards(effects);
}

void BusThread::tell_shards(Effects* effects) {
  ASSERT(server_.shards.are_all_held());  // slot states change only with their shard held (I22)
  LocalChange change = state_.begin_change();
  slot_migrator_.amend(change.slots);
  amend_split_slots(server_, change.slots);
  if (change.role) copy_.change_role(*change.role);
  local_.begin_change(change, effects);
  if (change.slot_record) {
    const bool needs_stream = copy_.is_ruled() || change.role || change.roster;
    copy_.write_slots(*change.slot_record, needs_stream ? std::nullopt : std::optional(effects));
    post_job([this, write = change.slot_record->number](Effects*) { copy_.await_slots(write); });
  }
  local_.end_change(change, effects);
  if (change.roster) copy_.write_roster(*change.roster);
  copy_.set_id(state_.view()->myself().id);
  state_.end_change();
  nudge();
}

// Runs an admin request from a transaction or a script, on the calling thread, which holds all
// shards. While it waits for the answer, a bus message may change slots. Applying that change needs
// the shards, and the answer waits for it. To avoid a deadlock, the caller applies such changes
// itself.
Cluster::Answer BusThread::carry_out(AdminRequest request, Effects* effects) {
  if (state_.begin_transaction()) {
    post_job([this](Effects*) {  // this job gets the shards only after the transaction has ended
      state_.end_transaction();
      nudge();
    });
  }
  const auto promise = std::make_shared<std::promise<Answer>>();
  std::future<Answer> answer = promise->get_future();
  const auto done = [promise](const Answer& given) { promise->set_value(given); };
  begin_request(std::move(request), done, effects);
  while (answer.wait_for(kPoll) != std::future_status::ready) {
    tell_shards(effects);
    wake();
  }
  return answer.get();
}

// ---- the bus thread

bool BusThread::before_poll() {
  if (ends_) {
    sockets_.stop();
    loop_.stop();
    return false;
  }
  const int64_t turn_ms = state_.next_turn_ms();
  if (turn_ms <= monotonic_clock_ms()) return false;
  loop_.set_alarm(turn_ms);
  return prepare_sleep();
}

// The tick comes after the sockets were read, so an answer that was waiting there is not missed.
void BusThread::after_poll() {
  awake();
  deliver_all();
  sockets_.begin_turn();
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms >= state_.next_tick_ms()) tick(now_ms);
  static_cast<void>(perform(state_.take_work()));  // save() reports a failure to the state
  sockets_.end_turn();
}

void BusThread::tick(int64_t now_ms) {
  if (is_loading_.load()) {
    state_.tick({.is_loading = true});
    return sockets_.tick();
  }
  input::Tick info = local_.info(now_ms);
  info.migrations_active = slot_migrator_.active();
  info.copy = copy_.info(now_ms);
  if (server_.cluster.group != nullptr) look_at_member(info, now_ms);
  state_.tick(std::move(info));
  if (copy_.has_new_tokens()) post_job([this](Effects*) { copy_.write_tokens(); });
  sockets_.tick();
  for (input::LookedUp& found : lookups_.take_results()) state_.step(std::move(found));
  if (paused_until_ms_ != 0 && now_ms >= paused_until_ms_) pause_writes(0);
  if (std::exchange(unreported_pause_, std::nullopt) == pauses_)
    post_job([this, pause = pauses_](Effects*) { report_final_offset(pause); });
}

void BusThread::look_at_member(input::Tick& info, int64_t now_ms) {
  info.fitness = fitness_.look(info.copy, now_ms);
  info.save_would_fail = save_probe_.fails(file_, now_ms);
  const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kBus);
  const Options& options = server_.options.current();
  info.silent_ports = port_probes_.look(*group_.view(), options, now_ms);
  save_patience_ms_ =
      info.fitness == Fitness::kDiskHangs
          ? kSavePatienceMsMin
          : std::clamp<int64_t>(options.cluster_node_timeout, kSavePatienceMsMin, INT32_MAX);
}

// Performs stages 1, 3 and 4 of the actions. Returns an error if nodes.conf could not be saved.
Status BusThread::perform(const BusWork& work) {
  // Changes of the role and of slots are applied by a thread that holds the shards (I22).
  ASSERT(!work.actions.role && work.actions.slots.empty());
  ASSERT(!work.actions.saves || work.to_save != nullptr);  // epochs and votes reach the disk (I26)
  ASSERT_EQ(LockCount::of_this_thread(), 0u);              // the bus thread holds no shard (I27)
  perform_at_once(work.actions);
  if (work.needs_shards) post_job([this](Effects* effects) { tell_shards(effects); });
  Status saved = work.to_save != nullptr ? save(*work.to_save) : Ok{};
  tell_others(work.actions, saved);
  if (work.published_bytes > 0) server_.channels.delivered(work.published_bytes);
  return saved;
}

void BusThread::perform_at_once(const Actions& actions) {
  for (const action::Log& line : actions.logs)
    log::at_level(line.level, "cluster", "{}", line.text);
  if (!actions.refusal.empty()) end_process(actions.refusal);
  if (actions.group) {
    group_.publish(actions.group);
    sockets_.follow_names(*actions.group);
    copy_.set_fitness(actions.fitness, actions.has_equal_replicas, monotonic_clock_ms());
  }
  if (actions.backups) server_.backups.set_stats(*actions.backups);
  if (actions.readiness) server_.cluster.readiness.store(*actions.readiness);
  if (actions.master_answer) replicator_.master_answered(*actions.master_answer);
  for (const action::Connect& to : actions.connects) sockets_.connect(to);
  for (const LinkId link : actions.closes) sockets_.close(link);
  for (const Seed& seed : actions.look_ups) lookups_.begin(seed);
  for (const action::Deliver& each : actions.deliveries) {
    const ChannelKind kind = each.is_sharded ? ChannelKind::kShardChannel : ChannelKind::kChannel;
    server_.channels.publish(kind, each.channel, each.message);
  }
}

Status BusThread::save(const ClusterView& view) {
  const int64_t began_ms = monotonic_clock_ms();
  Status saved = save_patience_ms_ == 0 ? file_->save(view) : save_with_patience(view);
  if (!saved.ok() && !save_failed_) log::warning("cluster", "{}", saved.error());
  save_failed_ = !saved.ok();
  state_.step(input::Saved{saved.ok(), monotonic_clock_ms() - began_ms});
  return saved;
}

// While the disk hangs, this thread publishes no view. The last one must not go on attracting
// clients, so another thread waits for the disk, and this one first says that it is cut off.
Status BusThread::save_with_patience(const ClusterView& view) {
  std::promise<Status> saved;
  std::future<Status> result = saved.get_future();
  Result<Thread> saver = start_thread("nodes.conf", [&] { saved.set_value(file_->save(view)); });
  if (!saver.ok()) return file_->save(view);
  if (result.wait_for(std::chrono::milliseconds(save_patience_ms_)) != std::future_status::ready) {
    GroupView cut_off = *group_.view();
    cut_off.state = GroupView::State::kNoMajority;
    cut_off.master.reset();
    cut_off.can_lose_one = false;
    cut_off.risk = cut_off.waits_for =
        "The disk of this member hangs in a save of its cluster-config-file";
    log::warning("cluster", "{}", cut_off.waits_for);
    group_.publish(std::make_shared<const GroupView>(std::move(cut_off)));
  }
  saver->join();
  return result.get();
}

void BusThread::tell_others(const Actions& actions, const Status& saved) {
  if (actions.gate && saved.ok()) copy_.set_gate(*actions.gate);
  if (actions.serve) {
    refuses_replicas_.store(actions.serve->refuses_replicas);
    may_be_replaced_.store(actions.serve->may_be_replaced);
    server_.cluster.set_doubt(ClusterState::kLacksMaps, actions.serve->lacks_maps);
    set_serving(server_, actions.serve->is_down, actions.serve->until_ms);
    has_set_serving_.store(true);
  }
  if (actions.pause_writes_until_ms) pause_writes(*actions.pause_writes_until_ms);
  if (const Status begun =
          actions.slot_export ? slot_migrator_.start({*actions.slot_export}) : Ok{};
      !begun.ok())
    log::warning("cluster", "cannot start the slot migration: {}", begun.error());
  if (actions.may_stop) {
    is_last_copy_.store(actions.is_last_copy);
    may_stop_.store(true);
  }
  if (saved.ok()) {
    sockets_.send(actions.sends);
  } else {
    for (const action::Send& send : actions.sends) sockets_.fail(send.link, "a save has failed");
  }
  for (const action::Answer& answer : actions.answers) {
    state_.answer(answer.ticket,
                  saved.ok() || answer.is_error
                      ? Answer{answer.is_error, answer.text}
                      : Answer{true, "ERR error saving the cluster node config: " + saved.error()});
  }
}

// Pauses writes, or ends the pause if `until_ms` is 0. The offset is reported as final when no
// write runs any more, and the replication thread has read the last one.
void BusThread::pause_writes(int64_t until_ms) {
  if (std::exchange(paused_until_ms_, until_ms) == 0 && until_ms == 0) return;
  post_job([this, pause = ++pauses_, pauses = until_ms != 0](Effects*) {
    local_.pause_writes(pauses);
    if (pauses) report_final_offset(pause);
  });
}

// The outcome of a store's batch still advances the offset (O26), so the next tick may have to try
// again. REQUIRES: all shards are held.
void BusThread::report_final_offset(uint64_t pause) {
  if (server_.stores.batches.are_awaited(monotonic_clock_ms()))
    return post_call([this, pause] { unreported_pause_ = pause; });
  replicator_.with_final_offset([this, pause](int64_t offset) {
    post_call([this, pause, offset] {
      if (pause == pauses_) state_.step(input::WritesPaused{static_cast<uint64_t>(offset)});
    });
  });
}

}  // namespace cobnut::cluster
