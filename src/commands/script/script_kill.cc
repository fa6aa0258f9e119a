#include "commands/script/script_kill.h"

#include <string>

#include "base/clock.h"
#include "base/errors.h"
#include "executor/tasks/task.h"
#include "server_state/server.h"
#include "shard/signal.h"

namespace cobnut {
namespace {

class ScriptKillTask final : public Task {
 public:
  ScriptKillTask(Context& cx, Args args, RunningScript::Kind kind)
      : Task(cx, args, {.work = "a kill that waits for a script"}), kind_(kind) {}

 private:
  static constexpr int64_t kPollMs = 5;

  void perform(Reply& reply) override {
    for (Signal never; ok(); await(WaitKind::kStripe, never, monotonic_clock_ms() + kPollMs)) {
      const Bytes answer =
          running_scripts().kill(kind_, server.options.current().busy_reply_threshold);
      if (answer.empty()) return reply.ok();
      if (answer != err::kNoScriptRuns || !running_scripts().has_begun_by(kind_, began_us() / 1000))
        return fail(std::string(answer));
    }
  }

  const RunningScript::Kind kind_;
};

}  // namespace

void kill_slow_scripts(Context& cx, Args args, RunningScript::Kind kind) {
  const Bytes error =
      running_scripts().kill(kind, cx.server.options.current().busy_reply_threshold);
  if (error == err::kNoScriptRuns && Task::can_yield(cx) &&
      running_scripts().has_begun_by(kind, monotonic_clock_ms()))
    return (new ScriptKillTask(cx, args, kind))->start();
  error.empty() ? cx.reply.ok() : cx.reply.error(error);
}

}  // namespace cobnut
