#include "executor/deferred/deferred_command.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/errors.h"
#include "clients/transaction.h"
#include "command_api/changes/effects.h"
#include "executor/admission/admission_request.h"
#include "executor/admission/client_memory.h"
#include "executor/admission/request_keys.h"
#include "executor/call.h"
#include "executor/deferred/deferred_reply.h"
#include "executor/deferred/frozen_time.h"
#include "executor/key_serving.h"
#include "executor/multi.h"
#include "executor/session_steps.h"
#include "executor/tier/loop_reads.h"
#include "executor/waits/key_waits.h"
#include "executor/waits/pause_reason.h"
#include "executor/waits/reply_gate.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

bool nobody_waits(std::span<Shard* const> shards) {
  return std::ranges::all_of(shards, [](const Shard* shard) { return shard->waits.empty(); });
}

void await_reply(Server& server, const Request& request) {
  Session& session = *request.session;
  session.defer_reply();
  server.tracking.clear_fence(session);
  session.keep_pushes();
  note_command(session, request.spec);
}

bool depends_on_lease(const CommandSpec& spec) {
  return needs_lease(spec) || spec.route == Route::kQueued;
}

// A client that will get NOAUTH does not wait. At DispatchStage::kGranted only the caller can tell,
// from its copy of the client.
bool must_pause(DispatchStage stage, const Request& request, const Client& client, Server& server,
                int64_t now_ms) {
  return pause_reason(stage, request, server, now_ms).has_value() &&
         AdmissionRequest{request, client, server}.is_authenticated();
}

// A script goes on writing when the cluster goes down (I36). If the lease ends before the script, a
// replica may have taken over. The bus counts that as a loss only if the lease ends first (I24).
void count_lease_loss(ClusterState& cluster) {
  if (cluster.is_down.load() && monotonic_clock_ms() >= cluster.serves_until_ms.load())
    cluster.lease_losses.fetch_add(1);
}

// A proof follows from the text of a script and the arguments of its call. So it also holds if the
// script is removed and loaded again before it runs.
ScriptProof proof_of_scripts(const Request& request, const Options& options) {
  ScriptProof weakest = ScriptProof::kKeys;
  if (options.script_keys == ScriptKeys::kDeclared) return weakest;
  for_each_command(request, [&](const CommandSpec& spec, const Args& args) {
    if (weakest == ScriptProof::kNone || !(spec.flags & kMayYield)) return;
    weakest =
        spec.proof == nullptr ? ScriptProof::kNone : std::min(weakest, spec.proof(args.argv()));
  });
  return weakest;
}

// An unproven script sets this before it reads the clock. A proven one looks at it after it has
// read the clock. So the proven one has the earlier time, or it sees the flag (I51).
alignas(64) std::atomic<bool> unproven_script_runs{false};
// The first proven script that calls TIME sets this, before it reads the clock.
alignas(64) std::atomic<bool> proven_scripts_read_time{false};

// A proven script may have begun in this very microsecond, and scripts use their times as ids.
void begin_unproven_script() {
  unproven_script_runs.store(true);
  if (!proven_scripts_read_time.load()) return;
  constexpr int kReadsMax = 1000;  // A coarse clock may stand still for long.
  const int64_t began_us = wall_clock_us();
  for (int i = 0; i < kReadsMax && wall_clock_us() == began_us; i++) {
  }
}

bool needs_script_lock(ScriptProof proof) {
  return proof == ScriptProof::kNone ||
         (proof == ScriptProof::kKeysAndTime && unproven_script_runs.load());
}

}  // namespace

// The batch may still hold other shards. It unlocks them soon, without waiting for anything, so
// this cannot be a deadlock.
void DeferredCommands::send(const Request& request, RequestWait wait) {
  home_.requests.begin_wait(*request.session, WaitKind::kStripe);
  if (may_yield(request)) {
    queue_script(request, std::move(wait));
    return scripts_.run_soon();
  }
  const std::span<Shard* const> shards = wanted_.of(request);
  await_reply(home_.server, request);
  if (shards.size() == 1 && !(request.spec->flags & kAtHome)) {
    home_.counters.commands_queued.add();
    shards[0]->lock.push(new SingleShardCommand(*this, request, *shards[0], std::move(wait)),
                         home_.mailbox);
  } else {
    home_.counters.transactions_queued.add();
    submit(new MultiShardCommand(*this, request, shards, std::move(wait)), home_.mailbox);
  }
}

void DeferredCommands::queue_script(const Request& request, RequestWait wait) {
  await_reply(home_.server, request);
  scripts_.add(new MultiShardCommand(*this, request, wanted_.of(request), std::move(wait)));
}

void DeferredCommands::park(const Request& request, RequestWait wait) {
  await_reply(home_.server, request);
  Signal& signal = *wait.signals.back();
  (new DeferredCommand(*this, request, std::move(wait)))->park(signal);
}

void DeferredCommands::refuse_queued() {
  const Server& server = home_.server;
  const bool loads = !server.lifecycle.has_data();
  if (!loads && !server.slow_scripts.any()) return;  // the load or the slow script has ended
  // Clients that wait for eviction are refused too: the script may hold the keys that may go.
  if (server.pauses.now().has_any_of(kMemoryPauses)) home_.postponed.resume();
  const Bytes error = loads ? err::kLoadingData : busy_error(server);
  const uint32_t runs_now = loads ? kLoading : kAllowBusy;
  for (DeferredCommand* const command : all_) {
    const Request request = command->request();
    if ((request.spec->flags & runs_now) || !command->withdraw()) continue;
    Output reply;
    reply.open(nullptr);
    refuse_request(request, error, reply, home_);
    reply.close();
    home_.complete(*request.session, reply);
  }
}

void DeferredCommands::drop_queued() {
  for (DeferredCommand* const command : all_) {
    if (!command->withdraw()) continue;
    Output nothing;
    home_.complete(*command->request().session, nothing);
  }
  home_.postponed.resume();
}

void DeferredCommands::count_long_waits(WaitCounts& counts) {
  for (DeferredCommand* const command : all_) command->count_long_wait(counts);
}

// ---- one command

DeferredCommand::DeferredCommand(DeferredCommands& owner, const Request& request, RequestWait wait)
    : owner_(owner),
      home_(owner.home_),
      session_(*request.session),
      spec_(request.spec),
      stage_(may_yield(request) ? DispatchStage::kSlice : DispatchStage::kGranted),
      owned_args_(request.args),
      place_(owner.all_.insert(owner.all_.end(), this)),
      request_wait_(std::move(wait)) {
  output_.set_limit(reply_bytes_max(session_, home_.server.options.current()));
}

bool DeferredCommand::withdraw() {
  if (taken_.exchange(true)) return false;
  awaited_ = Awaited::kUncounted;
  return true;
}

void DeferredCommand::park(Signal& signal) {
  const bool asks_store = request_wait_.cold.empty() || !request_wait_.fetches.empty();
  awaited_ = asks_store ? Awaited::kStore : Awaited::kTier;
  home_.requests.begin_wait(session_, asks_store ? WaitKind::kStore : WaitKind::kTier);
  home_.signals.add(signal, request_wait_.until_ms, [this] { try_again(); });
}

void DeferredCommand::count_long_wait(WaitCounts& counts) {
  if (awaited_ == Awaited::kUncounted || !age_.advance()) return;
  WaitKind kind = WaitKind::kStripe;
  if (awaited_ == Awaited::kStore || !map_name_.empty()) {
    kind = WaitKind::kStore;
  } else if (awaited_ == Awaited::kTier) {
    kind = WaitKind::kTier;
  } else if (stage_ == DispatchStage::kSlice && taken_.load()) {
    kind = WaitKind::kExecution;
  }
  counts[static_cast<size_t>(kind)]++;
}

std::vector<uint32_t> DeferredCommand::missing(const Server& server,
                                               std::span<Shard* const> shards) const {
  // A withdrawn command will not run, and its session may be gone.
  if (nobody_waits(shards) || taken_.load()) return {};
  Session* const session = spec_->flags & kAtHome ? &session_ : nullptr;
  return missing_shards({session, spec_, owned_args_.args()}, ShardSet(server.shards, shards));
}

void DeferredCommand::run(Server& server, Client& client, CommandLocks& shards) {
  withdrawn_ = taken_.exchange(true);
  if (withdrawn_) return post();
  DEBUG_ASSERT(server.lifecycle.phase() != Phase::kLastSave);
  const uint8_t alerts = client.info->alerts.load();
  // Nothing may run after CLIENT KILL has replied, or after a dismissal.
  if (alerts & (ClientInfo::kKilled | ClientInfo::kDismissed)) {
    outcome_ = Outcome::kUnknown;
    // An older count would make the reply gate drop the replies of earlier commands.
    lease_losses_ = server.cluster.lease_losses.load();
    return post();
  }
  if (alerts & ClientInfo::kRightsChanged) {  // while it waited for its shards (I35)
    client.needs_acl_check = true;
    if (spec_->flags & kAtHome) server.users.review(session_);  // for what EXEC or a script calls
  }
  const bool began_up = server.cluster.has_bus() && !server.cluster.is_down.load();
  lease_losses_ = server.cluster.lease_losses.load();
  must_wait_ = restarts_ || must_pause(stage_, request(), client, server, shards.clock_ms());
  if (must_wait_) return post();
  shards.record();
  Session* const session = spec_->flags & kAtHome ? &session_ : nullptr;
  const Request request{session, spec_, owned_args_.args()};
  output_.open(nullptr);
  Call call(server, request, client, shards.held(), output_);
  // The inner commands must be observed according to the current options and monitors.
  if (session != nullptr) home_.clock.begin_batch();
  outcome_ = call.run_timed(CallSite::kRun, nullptr, &request_wait_);
  must_wait_ = outcome_ == Outcome::kWaits;
  if (began_up && outcome_ == Outcome::kRan && depends_on_lease(*spec_))
    count_lease_loss(server.cluster);
  took_ns_ = call.took_ns();
  error_tag_ = call.reply.error_tag();
  output_.close();
  for (Shard* shard : shards.all()) shard->publish_memory();
  Effects& effects = shards.effects();
  if (!must_wait_) server.tracking.set_fence(*client.info);
  const AwaitedPositions needs = effects.finish_records();
  const Awaits awaits = effects.take_awaits(request);
  log_needs_.raise(effects.take_needs(request, needs), awaits);
  if (awaits & kAwaitsKernel) written_ = std::max(written_, position_of_write(*spec_, server));
  // Clients hear of a change before its author has the reply. The author itself hears of it after
  // the reply, since EXEC may show it values from before the change. On its own loop the reply only
  // leaves when this function has ended, so there both are possible: the reply is posted first.
  const bool is_home = session != nullptr;
  if (!is_home) effects.notify_clients();
  post();  // before serve_waiting(), because this message may tell the loop that the client blocks
  if (is_home) effects.notify_clients();
  if (nobody_waits(shards.all())) return;
  shards.advance_time();  // keys that EXEC has written may have expired meanwhile
  shards.record();
  serve_waiting(server, shards.all(), effects.if_begun());
  effects.finish();
}

void DeferredCommand::try_again() {
  const bool is_wanted = !taken_.load();  // else it was withdrawn, and its session may be gone
  if (is_wanted && session_.closing) {
    Output nothing;
    home_.complete(session_, nothing);
  } else if (is_wanted) {
    session_.push_kept();  // The request has yet to run, so invalidations precede its reply (J4).
    // It has no place in a queue any more, so a pause or a failover may have overtaken it.
    const int64_t now_ms = monotonic_clock_ms();
    if (const auto reason = pause_reason(DispatchStage::kSlice, request(), home_.server, now_ms)) {
      // Other pauses may last long, and other requests need the memory of the loaded values.
      if (!kMemoryPauses.has(*reason)) request_wait_.forget_cold();
      awaited_ = Awaited::kUncounted;
      return home_.postponed.add(
          session_, [this] { try_again(); }, *reason);
    }
    if (awaits_values()) return;
    session_.resume();
    owner_.send(request(), std::move(request_wait_));
  }
  owner_.all_.erase(place_);
  delete this;
}

bool DeferredCommand::awaits_values() {
  Signal* const signal = request_wait_.next_signal(monotonic_clock_ms());
  if (signal == nullptr) return false;
  park(*signal);
  return true;
}

// If the store refuses a write, or is too slow, its error replaces the reply. True: the reply comes
// later, and this object may be gone.
bool DeferredCommand::awaits_write_through() {
  Signal* const ticket = request_wait_.next_ticket(monotonic_clock_ms());
  if (next_ != nullptr && !request_wait_.tickets.empty())
    request_wait_.tickets.back()->awaited_until_ms.store(request_wait_.tickets_until_ms);
  if (ticket != nullptr && !session_.closing) {
    awaited_ = Awaited::kStore;
    home_.requests.begin_wait(session_, WaitKind::kStore);
    home_.signals.add(*ticket, request_wait_.tickets_until_ms, [this] { reply_when_stored(); });
    return true;
  }
  const bool is_pipelined = next_ != nullptr || request_wait_.after != nullptr;
  if (!is_pipelined && !session_.closing &&
      request_wait_.prepare_to_run_again(monotonic_clock_ms())) {
    taken_.store(false);
    try_again();
    return true;
  }
  const std::string error = request_wait_.tickets_error();
  if (error.empty()) return false;
  output_.clear();
  output_.open(nullptr);
  Reply reply(output_, session_.client.resp);
  reply.error(error);
  error_tag_ = reply.error_tag();
  output_.close();
  return false;
}

void DeferredCommand::reply_when_stored() {
  for (DeferredCommand* command = this; !command->awaits_write_through();) {
    std::exchange(command, command->next_)->reply();
    if (command == nullptr) return;
    command->restart_timeout();
  }
}

void DeferredCommand::deliver() {
  if (!withdrawn_) home_.requests.note_run(session_, took_ns_);
  if (!request_wait_.tickets.empty()) run_following_writes();
  if (must_wait_ || !request_wait_.tickets.empty()) home_.server.stores.wake_all();
  if (must_wait_) {
    taken_.store(false);
    return try_again();
  }
  request_wait_.tickets.empty() ? reply() : reply_when_stored();
}

void DeferredCommand::reply() {
  owner_.all_.erase(place_);
  if (withdrawn_) return delete this;
  if (!request_wait_.cold.empty() && !session_.input.unread().empty())
    home_.cold->keep_for_pipeline(std::move(request_wait_.cold));
  const Request request = this->request();
  // This loop may have run no batch since HOTKEYS START.
  if (!(spec_->flags & kAtHome)) home_.clock.begin_batch();
  if (outcome_ == Outcome::kRan ? reply_awaits_changes(request, home_.server.backups)
                                : shows_absent_key(error_tag_)) {
    session_.reply_needs.add_positions(log_needs_);
    session_.reply_needs.add_write(written_);
  }
  if (outcome_ != Outcome::kRan && shows_absent_key(error_tag_))
    need_outbox_removals(session_, home_.server);
  // The reply gate may have dropped the replies before this one.
  if (session_.closing && (next_ != nullptr || request_wait_.after != nullptr)) output_.clear();
  const bool checks_lease = home_.server.cluster.has_bus() && depends_on_lease(*spec_);
  send_deferred_reply(home_, request, {outcome_, took_ns_, error_tag_}, output_,
                      checks_lease ? &lease_losses_ : nullptr, next_ != nullptr);
  delete this;
}

SingleShardCommand::SingleShardCommand(DeferredCommands& owner, const Request& request,
                                       Shard& shard, RequestWait wait)
    : server_(owner.home_.server),
      shard_(shard),
      client_(request.session->client),
      command_(new DeferredCommand(owner, request, std::move(wait))) {}

void SingleShardCommand::run_locked(ShardLock& lock, Mailbox& me) {
  DEBUG_ASSERT(&lock == &shard_.lock);
  Shard* const held[] = {&shard_};
  const std::vector<uint32_t> missing = command_->missing(server_, held);
  if (missing.empty()) {
    CommandLocks shards(server_);
    shards.begin(held);
    command_->run(server_, client_, shards);
  } else {
    submit(new MultiShardCommand(*this, missing), me);
  }
  delete this;
}

MultiShardCommand::MultiShardCommand(DeferredCommands& owner, const Request& request,
                                     std::span<Shard* const> shards, RequestWait wait)
    : server_(owner.home_.server),
      shards_(shards.begin(), shards.end()),
      client_(request.session->client),
      command_(new DeferredCommand(owner, request, std::move(wait))) {
  locks.reserve(shards_.size());
  for (Shard* shard : shards_) locks.push_back(&shard->lock);
  if (request.spec->flags & kAtHome) runs_on = &owner.home_.mailbox;
  if (request.session->queueing()) request.session->transaction->keep_args();
  if (!may_yield(request)) return;
  owner_ = &owner;
  proof_ = proof_of_scripts(command_->request(), server_.options.current());
  has_script_lock = needs_script_lock(proof_);
  fiber_.emplace([this] { run_with_shards(); });
}

MultiShardCommand::MultiShardCommand(const SingleShardCommand& queued,
                                     std::span<const uint32_t> more)
    : server_(queued.server_),
      shards_{&queued.shard_},
      client_(queued.client_),
      command_(queued.command_) {
  add_shards(more);
}

void MultiShardCommand::add_shards(std::span<const uint32_t> more) {
  for (const uint32_t index : more) shards_.push_back(server_.shards[index]);
  std::ranges::sort(shards_, {}, [](const Shard* shard) { return shard->lock.id(); });
  locks.clear();
  for (Shard* shard : shards_) locks.push_back(&shard->lock);
}

// A client may have begun to wait since the shards were chosen, for whom one more is needed. Then
// all are unlocked, and the command waits for more. As the set only grows, this ends.
void MultiShardCommand::execute(Mailbox& me) {
  if (!fiber_ || !fiber_->has_begun()) missing_ = command_->missing(server_, shards_);
  if (!missing_.empty()) return;
  if (!fiber_) return run_with_shards();
  if (!has_script_lock) {
    yields = !resume_fiber();
    return;
  }
  // While it yields, the thread does not count as holding its late shards either.
  CommandLocks& shards = *owner_->home_.script_shards;
  for (size_t i = 0; i < shards.late_count(); i++) LockCount::increment();
  yields = !resume_fiber();
  if (!yields) return shards.end(me);
  for (size_t i = 0; i < shards.late_count(); i++) LockCount::decrement();
}

bool MultiShardCommand::resume_fiber() {
  const FrozenTime frozen(time_us_);
  return fiber_->resume();
}

void MultiShardCommand::run_with_shards() {
  if (has_script_lock) {
    const bool is_unproven = proof_ == ScriptProof::kNone;
    if (is_unproven) begin_unproven_script();
    run_on_fiber(*owner_->home_.script_shards);
    if (is_unproven) unproven_script_runs.store(false, std::memory_order_release);
  } else if (owner_ != nullptr) {
    std::unique_ptr<CommandLocks> shards = owner_->scripts_.begin_parallel();
    run_on_fiber(*shards);
    owner_->scripts_.end_parallel(std::move(shards));
  } else {
    CommandLocks own(server_);
    own.begin(shards_);
    command_->run(server_, client_, own);
  }
}

void MultiShardCommand::run_on_fiber(CommandLocks& shards) {
  if (proof_ == ScriptProof::kKeysAndTime && !proven_scripts_read_time.load())
    proven_scripts_read_time.store(true);
  shards.begin(shards_);
  time_us_ = shards.unix_us();
  FrozenTime::set(time_us_);
  if (!has_script_lock && needs_script_lock(proof_)) command_->restart();
  command_->run(server_, client_, shards);
}

// Resumes a command that has yielded, and whose shards are in no grant queue.
class MultiShardCommand::Continuation final : public Message, public Runnable {
 public:
  explicit Continuation(MultiShardCommand& command) : job_(command) {}
  // The thread does not count as holding the shards meanwhile, so that it may serve others.
  void yield() {
    for (size_t i = 0; i < job_.locks.size(); i++) LockCount::decrement();
    // Post a message, because the current turn may still run many more jobs from the run queue.
    job_.runs_on->post(this);
  }
  void deliver() override { job_.runs_on->enqueue(this); }
  void run(Mailbox& me) override {
    for (size_t i = 0; i < job_.locks.size(); i++) LockCount::increment();
    job_.execute(me);
    if (job_.yields) return yield();
    for (ShardLock* lock : job_.locks) lock->unlock(me);
    job_.finished(me);
    delete this;
  }

 private:
  MultiShardCommand& job_;
};

bool MultiShardCommand::run_locked(Mailbox& me, std::vector<Message*>& replies) {
  command_->reply_into(&replies);
  execute(me);
  command_->reply_into(nullptr);
  if (yields) {
    (new Continuation(*this))->yield();
    return false;
  }
  for (ShardLock* lock : locks) lock->unlock(me);
  if (!missing_.empty()) {
    finished(me);
    return false;
  }
  delete this;
  return true;
}

void MultiShardCommand::finished(Mailbox& me) {
  if (!missing_.empty()) {
    add_shards(missing_);
    return submit(this, me);
  }
  if (has_script_lock) owner_->scripts_.release_script_lock();
  delete this;
}

}  // namespace cobnut
