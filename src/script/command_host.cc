#include "script/command_host.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/arena.h"
#include "base/clock.h"
#include "base/errors.h"
#include "base/fiber.h"
#include "base/log.h"
#include "command_api/changes/effects.h"
#include "command_api/table.h"
#include "executor/admission/access_check.h"
#include "executor/call.h"
#include "executor/deferred/frozen_time.h"
#include "executor/home_loop.h"
#include "executor/locks/command_locks.h"
#include "script/interpreter.h"

namespace cobnut {
namespace {

// What the commands of this thread's scripts reply. Each call takes the place of the one before.
struct ReplyMode {
  Arena arena;
  Output output;
  bool taken = false;
};
thread_local ReplyMode script_replies;

constexpr Bytes kNoMemoryForReply = "-ERR not enough memory for the reply of this command\r\n";
constexpr size_t kMonitorLinesMax = 1 << 20;  // bytes that a script collects before it yields

}  // namespace

CommandLocks* locks_of_script(const Context& cx) {
  const HomeLoop* const home = cx.session->info().home;
  const bool has_script_lock = home != nullptr && home->script_shards->is_behind(cx.keys);
  return has_script_lock ? home->script_shards : nullptr;
}

CommandHost::CommandHost(Context& cx, const ScriptRights& rights, RunningScript& running)
    : cx_(cx),
      session_(*cx.session),
      rights_(rights),
      running_(running),
      db_(cx.client.db),
      served_ms_(running.began_ms) {
  if (cx.keys.effects() != nullptr) cx.keys.effects()->begin_transaction();
  if (cx.server.maps.any_limit() && !rights.reads_only && !cx.client.replays)
    growth_.emplace(cx.server, running.args, db_);
}

CommandHost::~CommandHost() {
  if (!script_replies.taken) script_replies.output.clear();
  if (cx_.keys.effects() != nullptr) cx_.keys.effects()->end_transaction();
  if (running_.is_busy) cx_.server.slow_scripts.end(is_function());
  if (session_.client.db != db_) session_.select(db_);
}

bool CommandHost::is_killed() {
  constexpr int64_t kServeEveryMs = 2;
  constexpr int64_t kSlowMs = 5000;  // if busy-reply-threshold is 0
  const int64_t now_ms = monotonic_clock_ms();
  is_slow_ = now_ms - running_.began_ms >= (threshold_ms_ > 0 ? threshold_ms_ : kSlowMs);
  if (is_slow_ && !running_.is_busy && threshold_ms_ > 0) {
    running_.is_busy = true;
    cx_.server.slow_scripts.begin(is_function());
    cx_.server.refuse_queued();
    log::warning("script", "slow script detected: still in execution after {} ms name={}",
                 now_ms - running_.began_ms, running_.name);
  }
  if (Fiber::is_current() && now_ms - served_ms_ >= kServeEveryMs) {
    Fiber::yield();
    served_ms_ = monotonic_clock_ms();
  }
  return running_.must_end() || is_ended_by_stop();
}

// A write that waits has been admitted and will run, so SCRIPT KILL must spare its script already.
void CommandHost::yield_in(const CommandSpec& command) {
  if (command.flags & kWrite) running_.wrote.store(true, std::memory_order_relaxed);
  is_stopped_ |= is_killed() && !running_.wrote.load(std::memory_order_relaxed);
}

// A stop ends what SCRIPT KILL could end: a slow script that has written nothing. All others run to
// their end, and those in EXEC too, so that no half of them is kept.
bool CommandHost::is_ended_by_stop() const {
  const Lifecycle& life = cx_.server.lifecycle;
  if (life.phase() < Phase::kStopping && !life.hurries()) return false;
  if (running_.wrote.load(std::memory_order_relaxed) || session_.queueing()) return false;
  return life.hurries() || is_slow_;
}

Bytes CommandHost::call(std::span<const Bytes> argv, int resp) {
  let_messages_leave();
  // A script may call another one if DEBUG allows it, while its own output is open.
  ReplyMode& replies = script_replies;
  const bool is_outermost = !std::exchange(replies.taken, true);
  Output& output = is_outermost ? replies.output : nested_reply_;
  output.clear();
  if (is_outermost) replies.arena.reset();
  output.set_limit(Interpreter::kMemoryMax);  // Lua could not take a longer reply
  output.open(is_outermost ? &replies.arena : nullptr);
  call_into(output, argv, resp);
  output.close();
  if (is_outermost) replies.taken = false;
  const Bytes reply = output.joined();
  return output.is_cut() ? kNoMemoryForReply : reply;
}

void CommandHost::note_uncaught(Bytes error) {
  if (Effects* const effects = cx_.keys.effects()) effects->store_request.note_uncaught(error);
}

// A script can make messages and lines for MONITOR without end. Its loop passes them on while it
// yields, and then client-output-buffer-limit bounds them.
void CommandHost::let_messages_leave() const {
  HomeLoop* const home = session_.info().home;
  const bool are_many =
      cx_.server.channels.is_full() ||
      (home != nullptr && home->clock.unpublished_monitor_bytes() > kMonitorLinesMax);
  if (are_many && Fiber::is_current()) [[unlikely]]
    Fiber::yield();
}

// A script often calls several commands with one key.
Position CommandHost::position_of(Bytes key) {
  if (key.size() > sizeof last_key_) return key_position(key);
  if (key != Bytes(last_key_, last_key_bytes_)) {
    last_key_bytes_ = key.copy(last_key_, sizeof last_key_);
    last_position_ = key_position(key);
  }
  return last_position_;
}

Args CommandHost::args_of(const CommandSpec* spec, std::span<const Bytes> argv) {
  Args args(argv);
  if (!routable(spec, argv)) return args;
  const KeyRange range = key_range(*spec, argv);
  if (range.count > 1) positions_.resize(range.count);
  Position* const positions = range.count > 1 ? positions_.data() : &only_position_;
  for (size_t i = 0; i < range.count; i++) positions[i] = position_of(argv[range.arg_index(i)]);
  args.set_keys(positions, range.count, range.first, range.step);
  return args;
}

// Before admission, which looks at the keys and their slots. False: the script was killed. It may
// catch that error, but then no later command of it runs either.
bool CommandHost::lock_shards(const Request& request) {
  if (!rights_.declared_keys_only && routable(request.spec, request.args.argv())) {
    is_stopped_ =
        !shards_->lock_for(request, session_.info().home->mailbox, [this] { return is_killed(); });
  }
  return !is_stopped_;
}

// A slow script may be waiting for TIME to advance. Its keys still do not expire.
int64_t CommandHost::time_us() {
  if (time_us_ == 0) time_us_ = FrozenTime::unix_us();
  if (time_us_ == 0) {  // MAP.FCALL, or a replay: the shards know only the millisecond
    const int64_t first_us = cx_.keys.now_ms() * 1000;
    time_us_ = std::clamp(wall_clock_us(), first_us, first_us + 999);
  }
  if (is_slow_) time_us_ = std::max(time_us_, wall_clock_us());
  return time_us_;
}

// A refusal goes through admission, which repeats it for the later writes of a script that catches
// it. A write that admission refuses anyway is not judged, and so does not count at the map twice.
Outcome CommandHost::run_in_limited_maps(Call& call, const AdmissionRequest& write) {
  if (!running_.wrote.load(std::memory_order_relaxed)) {
    TransactionAdmission& admission = *rights_.admission;
    const bool is_in_exec = session_.queueing();
    const bool is_refused = !admission.refusal.empty() &&
                            (!admission.refuses_only_growth || (write.flags() & kDenyOom));
    if (growth_->begin(is_in_exec ? nullptr : &write) && !is_in_exec && !admission.is_granted &&
        !is_refused && may_run(write.request.args.argv()) == 1) {
      if (std::string error = growth_->refusal(); !error.empty())
        admission = {.refusal = std::move(error)};
    }
  }
  growth_->before_write(write);
  const Outcome outcome = call.run_timed(CallSite::kScript, write.script);
  growth_->after_write(write);
  return outcome;
}

void CommandHost::call_into(Output& output, std::span<const Bytes> argv, int resp) {
  const CommandSpec* const spec = command_table().resolve(argv);
  const Request request{&session_, spec, args_of(spec, argv)};
  is_stopped_ |= running_.must_end() && spec != nullptr && (spec->flags & kWrite);
  if (is_stopped_ || (shards_ != nullptr && !lock_shards(request)))
    return Reply(output, resp).error(is_function() ? err::kFunctionKilled : err::kScriptKilled);
  ScriptRights rights = rights_;
  rights.yield = this;
  rights.every_command = allow_all.load(std::memory_order_relaxed);
  Client client = session_.client;
  client.resp = resp;
  client.in_script = client.never_waits = true;
  client.over_limit = rights_.allow_oom;
  const Call::Locks held = shards_ != nullptr ? shards_->held() : Call::locks_of(cx_);
  std::optional<FrozenTime> frozen;
  if (spec != nullptr && spec->name == "time") frozen.emplace(time_us());
  Call call(cx_.server, request, client, held, output);
  const Outcome outcome =
      growth_ && routable(spec, argv) && (spec->flags & kWrite)
          ? run_in_limited_maps(call, {request, client, cx_.server, &call.keys, 0, &rights})
          : call.run_timed(CallSite::kScript, &rights);
  if (outcome == Outcome::kRan && (spec->flags & kWrite))
    running_.wrote.store(true, std::memory_order_relaxed);
  if (HomeLoop* const home = session_.info().home; home != nullptr && spec != nullptr)
    call.account(home->clock, true);
}

int CommandHost::may_run(std::span<const Bytes> argv) {
  const CommandSpec* const spec = command_table().resolve(argv);
  if (spec == nullptr || unknown_subcommand(*spec, argv.size())) return -1;
  if (!session_.client.needs_acl_check) return 1;
  const acl::UserPointer user = cx_.server.users.newest_of(session_.info());
  // Too few arguments name no keys, so only the command counts.
  if (!routable(spec, argv)) return cx_.server.users.may_run(*user, {spec->name});
  return !denial_of(*user, *spec, argv);
}

}  // namespace cobnut
