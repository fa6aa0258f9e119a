// The side of a running script that faces the server: commands that it calls, and whether it was
// killed. Lives for one run.
#pragma once

#include <atomic>
#include <optional>
#include <vector>

#include "command_api/command.h"
#include "executor/admission/admission.h"
#include "executor/eviction/script_growth.h"
#include "script/host.h"
#include "script/script_running.h"

namespace cobnut {

class Call;
class CommandLocks;

// Returns the shard locks of the script that runs for `cx`. nullptr: it lacks the script lock.
CommandLocks* locks_of_script(const Context& cx);

class CommandHost final : public ScriptHost, private ScriptYield {
 public:
  // DEBUG SET-DISABLE-DENY-SCRIPTS
  static inline std::atomic<bool> allow_all{false};

  CommandHost(Context& cx, const ScriptRights& rights, RunningScript& running);
  ~CommandHost() override;  // a SELECT of the script is over
  CommandHost(const CommandHost&) = delete;
  CommandHost& operator=(const CommandHost&) = delete;

  Bytes call(std::span<const Bytes> argv, int resp) override;
  int may_run(std::span<const Bytes> argv) override;
  // Also lets the loop serve others, if the script runs for long.
  bool is_killed() override;
  void note_uncaught(Bytes error) override;

 private:
  void yield_in(const CommandSpec& command) override;
  bool is_ended_by_stop() const;
  bool is_function() const { return running_.kind == RunningScript::Kind::kFunction; }
  void let_messages_leave() const;
  void call_into(Output& output, std::span<const Bytes> argv, int resp);
  Outcome run_in_limited_maps(Call& call, const AdmissionRequest& write);
  int64_t time_us();
  bool lock_shards(const Request& request);
  Args args_of(const CommandSpec* spec, std::span<const Bytes> argv);
  Position position_of(Bytes key);

  Context& cx_;
  Session& session_;
  const ScriptRights rights_;
  RunningScript& running_;
  CommandLocks* const shards_ = locks_of_script(cx_);
  bool is_stopped_ = false;  // it was killed, so none of its commands runs any more
  const int db_;             // the client's database before the script
  // Read once: the options may change while the script yields.
  const int64_t threshold_ms_ = cx_.server.options.current().busy_reply_threshold;
  int64_t served_ms_;                // monotonic: when the loop last served others
  int64_t time_us_ = 0;              // what TIME has shown; 0: nothing yet
  bool is_slow_ = false;             // it has run for busy-reply-threshold, or 5 s if that is 0
  std::vector<Position> positions_;  // where the keys of the called command are
  Position only_position_ = 0;  // instead, if that has one key: most scripts then allocate nothing
  char last_key_[64];           // the last key that was hashed, and its position
  size_t last_key_bytes_ = SIZE_MAX;  // SIZE_MAX: there is none yet
  Position last_position_ = 0;
  Output nested_reply_;                 // if another script has called this one
  std::optional<ScriptGrowth> growth_;  // empty if no map has a limit
};

}  // namespace cobnut
