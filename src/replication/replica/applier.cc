#include "replication/replica/applier.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/quoting.h"
#include "base/text.h"
#include "base/ticks.h"
#include "command_api/changes/record_content.h"
#include "command_api/request.h"
#include "command_api/table.h"
#include "executor/key_serving.h"
#include "executor/locks/shard_guard.h"
#include "memory/discarded.h"
#include "persist/snapshot/aof_dialect.h"
#include "replication/master/converter.h"
#include "replication/replica/hidden_command.h"
#include "replication/replica/tier_waits.h"
#include "server_state/flush_log.h"
#include "shard/lock_checks.h"
#include "shard/ordered_lock.h"

namespace cobnut::replication {
namespace {

bool is(Bytes arg, Bytes name) { return equal_ignore_case(arg, name); }

// The line has Redis's "== CRITICAL ==" prefix, because monitoring alerts search for it.
void tell_failure(const std::string& failure) {
  log::warning("replication", "== CRITICAL == a command of the master failed here: {}", failure);
}

// A client that waits in BLMOVE on a writable replica may have its target in any shard.
bool has_moving_waiter(const Shard* shard) {
  return shard->has_waiters() && shard->waits.any_cross_slot_moves();
}

}  // namespace

Applier::Applier(Server& server, Mailbox& home, Done done)
    : server_(server), home_(home), done_(std::move(done)), replay_(server), plan_(server) {
  replay_.accept_scripts();
}

Applier::~Applier() = default;

Status Applier::start() {
  if (server_.tier == nullptr) return Ok{};
  tier_ = std::make_unique<TierWaits>(server_, replay_, part_,
                                      [this] { server_.loops[0]->post(this); });
  return tier_->start();
}

void Applier::begin(int64_t offset, int db) {
  DEBUG_ASSERT(server_.shards.are_all_held() || is_idle());
  has_diverged_.store(false);
  offset_.store(offset);
  db_ = db;
  in_transaction_ = gives_map_ttl_ = false;
}

void Applier::apply(StreamPart part, uint64_t role_epoch) {
  ASSERT(idle_);
  idle_ = false;
  part_ = std::move(part);
  plan_.read(part_, db_, in_transaction_);
  next_ = 0;
  purge_.reset();
  role_epoch_ = role_epoch;
  problem_.reset();
  is_short() ? home_.enqueue(&inline_run_) : server_.loops[0]->post(this);
}

// ---- inline, on the replication thread

// Scripts and commands over many keys stay on the loops. They may take long, and this thread must
// answer its peers meanwhile.
bool Applier::is_short() {
  if (part_.requests.size() > kShortRequestsMax || part_.bytes->size() > kShortBytesMax)
    return false;
  plan_.choose(0, part_.requests.size());
  return plan_.scope() == ShardScope::kPlain;
}

void Applier::run_inline() {
  if (!try_slice_here()) return server_.loops[0]->post(this);
  // Frees the memory of long replies.
  while (!discarded_blocks().empty()) discarded_blocks().step();
  if (const uint64_t errors = std::exchange(uncounted_errors_, 0); errors > 0)
    server_.loops[0]->post_call(
        [&counters = server_.counters[0], errors] { counters.errors.add(errors); });
  if (is_over() && !is_torn_) return end_part();
  awaits_tier() ? tier_->begin_wait() : server_.loops[0]->post(this);
}

// Returns false if a shard is busy, or has blocked clients, which only a loop may serve.
bool Applier::try_slice_here() {
  const std::span<Shard* const> shards = plan_.shards();
  if (!try_lock_shards(server_, shards)) return false;
  const bool nobody_waits = std::ranges::none_of(shards, &Shard::has_waiters);
  if (nobody_waits) {
    const OptionsReadGuard reads(server_.options, PublishedOptions::Other::kReplication);
    apply_slice();
  }
  publish_all_memory(shards);
  unlock_shards(server_, shards);
  return nobody_waits;
}

// ---- on a loop

void Applier::deliver() { server_.loops[0]->enqueue(&loop_run_); }

// With a tier, slices must be long, because values are read ahead only within one slice.
void Applier::run_on_loop(Mailbox& me) {
  const int64_t until_us = monotonic_clock_us() + kSliceUs;
  do {
    if (tier_ != nullptr || !try_slice(me)) return submit_slice(me);
  } while (!is_over() && monotonic_clock_us() < until_us);
  finished(me);
}

// Returns false if a shard is busy.
bool Applier::try_slice(Mailbox& me) {
  plan_.choose(next_, kSliceRequests);
  list_locks();
  SpinBackoff none(0);
  if (lock_in_order(locks, LockMode::kExclusive, me, none) != LockResult::kLocked) return false;
  execute(me);
  for (Shard* shard : plan_.shards()) shard->unlock(me);
  return true;
}

// A tier error may stop a transaction halfway, and then execute() needs all shards. A tier that is
// behind also demotes values from all shards.
void Applier::submit_slice(Mailbox& me) {
  plan_.choose(next_, kJobRequests);
  if (tier_ != nullptr && (plan_.has_transaction() || in_transaction_ || is_torn_ || awaits_tier()))
    plan_.choose_all();
  list_locks();
  submit(this, me);
}

void Applier::list_locks() {
  locks.clear();
  for (Shard* shard : plan_.shards()) locks.push_back(&shard->lock);
}

bool Applier::is_over() const {
  return next_ == part_.requests.size() || problem_ ||
         role_epoch_ != server_.replication.role_epoch.load();
}

bool Applier::awaits_tier() const { return tier_ != nullptr && tier_->is_due(); }

void Applier::execute(Mailbox& me) {
  apply_slice();
  // The master never had these data, so no partial resync and no election may build on them.
  if (std::exchange(is_torn_, false) && role_epoch_ == server_.replication.role_epoch.load())
    server_.replication.replication->forget_history();
  if (uncounted_errors_ == 0) return;
  const auto loop =
      static_cast<size_t>(std::ranges::find(server_.loops, &me) - server_.loops.begin());
  ASSERT_OP(loop, <, server_.loops.size());
  server_.counters[loop].errors.add(std::exchange(uncounted_errors_, 0));
}

// ---- the shards are held

void Applier::apply_slice() {
  DEBUG_ASSERT(are_held(plan_.shards()));
  const std::span<Shard* const> shards = plan_.shards();
  if (is_over()) return;
  if (awaits_tier()) {
    advance_clocks(shards);
    return tier_->demote(shards);
  }
  if (plan_.scope() != ShardScope::kAll && std::ranges::any_of(shards, has_moving_waiter))
    return plan_.widen(next_);
  replay_.set_speaks_valkey(speaks_valkey());
  const bool is_plain = plan_.scope() == ShardScope::kPlain && tier_ == nullptr;
  ShardGuard guard(server_, shards, {.serve = serve_waiting, .keeps_slack = is_plain});
  Effects* const effects = guard.effects();
  if (effects != nullptr) effects->set_ignores_expiry();
  run_slice(effects);
  if (effects != nullptr && !history_.empty() && !is_torn_)
    effects->write_checkpoint({history_, offset(), static_cast<uint16_t>(db_)});
  advance_clocks(shards);  // the replay has set a time at which nothing has expired
  guard.finish();
  if (tier_ != nullptr) tier_->demote(shards);
}

void Applier::run_slice(Effects* effects) {
  constexpr size_t kRequestsPerLook = 16, kRequestsWarmed = 32;
  const int64_t slice_us = kSliceUsPerShard * static_cast<int64_t>(plan_.shards().size());
  const int64_t until_us = monotonic_clock_us() + std::max(kSliceUs, slice_us);
  const uint64_t scale = tick_scale();
  uint64_t began = ticks();
  for (size_t ran = 1; next_ < plan_.end(); ran++) {
    if (ran % kRequestsWarmed == 1) plan_.warm(next_, kRequestsWarmed);
    const StreamPart::Request& request = part_.requests[next_];
    if (tier_ != nullptr && !in_transaction_ && !has_values()) return;
    if (!purge_) take(replay_.with_original_name(part_.argv_of(request)), effects);
    if (problem_ || (purge_ && !finish_purge(effects, until_us))) return;
    next_++;
    const uint64_t ended = std::max(ticks(), began);
    count(part_.argv_of(request), ticks_to_ns(ended - std::exchange(began, ended), scale));
    // Stored after failures_, so that a reader of the offset sees all failures up to it.
    offset_.store(request.end, std::memory_order_release);
    if (in_transaction_ || ran % kRequestsPerLook != 0) continue;
    if (monotonic_clock_us() >= until_us) return;
  }
  // The part may end with line ends, which are no requests.
  if (next_ == part_.requests.size()) offset_.store(part_.end);
}

// Returns false if the slice must end before the next transaction, because its cold values are not
// loaded.
bool Applier::has_values() {
  using enum Problem::Remedy;
  const tier::Fault fault = tier_->prepare({next_, db_}, plan_.end());
  if (fault == tier::Fault::kNone) return !tier_->is_due();
  problem_ = Problem{std::string(tier::error_of(fault)),
                     fault == tier::Fault::kDamaged ? kFullSync : kRetry};
  return false;
}

void Applier::take(std::span<const Bytes> argv, Effects* effects) {
  const Bytes name = argv[0];
  const bool gives_map_ttl = std::exchange(gives_map_ttl_, Converter::announces_map_ttl(argv));
  if (is(name, "ping") || is(name, "replconf")) return;
  if (is(name, "multi")) {
    in_transaction_ = true;
    if (effects != nullptr) effects->begin_transaction();
  } else if (is(name, "exec")) {
    if (in_transaction_ && effects != nullptr) effects->end_transaction();
    in_transaction_ = false;
  } else if (is(name, "select") && argv.size() == 2) {
    const int64_t db = parse_int(argv[1]).value_or(-1);
    const int databases = server_.shards[0]->keyspace.databases();
    if (db < 0 || db >= databases) {
      problem_ =
          Problem{db < 0 ? "a database without a number" : check_database(db, databases).error()};
    } else {
      db_ = static_cast<int>(db);
    }
  } else if ((is(name, "publish") || is(name, "spublish")) && argv.size() == 3) {
    const bool to_shard = is(name, "spublish");
    replay_.publish(to_shard ? ChannelKind::kShardChannel : ChannelKind::kChannel, argv[1], argv[2],
                    effects);
  } else if (is(name, "echo")) {
    with_hidden_command(argv, [&](auto hidden) { repeat(hidden, effects, gives_map_ttl); });
  } else if (const auto skipped = as_skipped_command(server_, argv, db_)) {
    skip(name, *skipped, effects);
  } else if (purge_ = SlotPurge::of(argv); !purge_) {
    const auto others = translate_request(argv);
    if (!others) return repeat(argv, effects, gives_map_ttl);
    for (const std::vector<std::string>& other : *others)
      repeat(std::vector<Bytes>(other.begin(), other.end()), effects);
  }
}

// Returns false if the slice's time is up while keys are left. A transaction is never interrupted.
bool Applier::finish_purge(Effects* effects, int64_t until_us) {
  while (purge_->step(server_, effects)) {
    if (!in_transaction_ && monotonic_clock_us() >= until_us) return false;
  }
  purge_.reset();
  return true;
}

void Applier::repeat(std::span<const Bytes> argv, Effects* effects, bool gives_map_ttl) {
  const uint64_t unsure_json_commands = server_.replication.unsure_json_commands.load();
  Result<std::string> ran = gives_map_ttl ? replay_.run_with_map_ttl(argv, db_, effects)
                                          : replay_.run_request(argv, db_, effects);
  if (server_.replication.unsure_json_commands.load() != unsure_json_commands) note_doubt(argv[0]);
  if (!ran.ok()) return failed(argv, "-ERR " + ran.error());
  if (ran->empty()) return flush_log().add_from_master(argv, db_);
  if (tier_ == nullptr || !ran->starts_with("-TIER ")) return failed(argv, *ran);
  problem_ = Problem{ran->substr(1), Problem::Remedy::kFullSync};
  is_torn_ = in_transaction_ || (replayed_row(argv)->flags & kMayYield) != 0;
}

void Applier::skip(Bytes command, const SkippedCommand& skipped, Effects* effects) {
  constexpr size_t kShown = 128;  // bytes
  server_.saving.commands_skipped.fetch_add(1, std::memory_order_relaxed);
  if (!std::exchange(has_skipped_, true)) first_skipped_name_ = printable(command, kShown);
  if (!skipped.replaced_key) return;
  const Bytes deletion[] = {"del", *skipped.replaced_key};
  const int selected = std::exchange(db_, skipped.db);
  repeat(deletion, effects);
  db_ = selected;
}

// The command succeeded on the master, so from here on the replica's data may differ from the
// master's.
void Applier::failed(std::span<const Bytes> argv, Bytes reply) {
  constexpr size_t kShown = 128;  // bytes
  if (reply.starts_with('-')) reply.remove_prefix(1);
  has_diverged_.store(true);
  failures_.fetch_add(1, std::memory_order_relaxed);
  error_code_ = reply.substr(0, std::min(reply.find(' '), ErrorStats::kCodeMax));
  const std::string key = argv.size() > 1 ? " " + in_quotes(argv[1].substr(0, kShown)) : "";
  std::string failure = printable(argv[0], kShown) + key + ": " + printable(reply, 2 * kShown);
  if (log::hides_user_data()) failure = printable(argv[0], kShown) + ": " + printable(error_code_);
  // The clients of a writable replica may have made it differ on purpose.
  const Options& options = server_.options.current();
  if (options.propagation_error_behavior != PropagationErrors::kIgnore &&
      options.replica_read_only) {
    tell_failure(failure);
    log::warning("replication", "exiting, as propagation-error-behavior requires");
    _exit(1);
  }
  if (told_.size() < kToldMax) told_.push_back(std::move(failure));
}

void Applier::note_doubt(Bytes command) {
  doubts_.fetch_add(1, std::memory_order_relaxed);
  if (has_diverged_.exchange(true)) return;
  log::warning("replication",
               "the master's {} may have made another document here. Until the next full sync, a "
               "promotion needs FORCE",
               printable(command));
}

void Applier::count(std::span<const Bytes> argv, uint64_t ns) {
  LoopStats& stats = server_.stats.back();
  const CommandSpec* const spec = replayed_row(argv);
  if (spec != nullptr) {
    stats.ran(spec->number, std::min(ns, DurationHistogram::kMostNs),
              server_.options.current().latency_tracking);
  }
  if (error_code_.empty()) return;
  if (spec != nullptr) stats.command(spec->number).failed.add();
  stats.errors.add(std::exchange(error_code_, {}));
  uncounted_errors_++;
}

void Applier::finished(Mailbox& me) {
  if (!is_over()) return awaits_tier() ? tier_->begin_wait() : me.enqueue(&loop_run_);
  home_.post_call([this] { end_part(); });
}

// ---- the replication thread

void Applier::end_part() {
  for (const std::string& failure : std::exchange(told_, {})) tell_failure(failure);
  if (!first_skipped_name_.empty()) {
    log::warning("replication",
                 "skip-unsupported-keys has left out the master's command {}; further ones are "
                 "only counted, in cobnut_unsupported_commands_skipped",
                 std::exchange(first_skipped_name_, {}));
  }
  if (tier_ != nullptr) tier_->end_part();
  const StreamPart part = std::exchange(part_, {});
  plan_.clear();
  idle_ = true;
  const auto begin = part.end - static_cast<int64_t>(part.bytes->size());
  const int64_t end = offset();
  done_(Bytes(*part.bytes).substr(0, static_cast<size_t>(end - begin)), end);
}

}  // namespace cobnut::replication
