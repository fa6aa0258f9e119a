// Measures the commands of one loop for INFO, SLOWLOG and LATENCY, and shows them to MONITOR.
//
// Reading the precise clock costs 25 ns on an Intel Xeon, because the processor first finishes its
// pending instructions. So consecutive calls of the same command are timed together, as one run. A
// run ends when a different command comes, when a command fails, or when the coarse clock advances,
// which happens during every slow command.
//
// Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/clock.h"
#include "clients/session.h"
#include "command_api/request.h"
#include "executor/stats/key_usage.h"
#include "executor/stats/slot_usage.h"
#include "server_state/server.h"

namespace cobnut {

// How the execution of a request ended, for the statistics.
struct CallStats {
  Outcome outcome = Outcome::kRan;
  uint64_t ns = 0;           // execution time
  Bytes error_tag;           // empty unless the reply is an error
  bool after_wait = false;   // true if the command has waited, and MONITOR has already shown it
  bool in_script = false;    // true if a script called the command
  bool is_in_total = false;  // true if the client's command count already includes it
};

class CommandClock {
 public:
  CommandClock(Server& server, size_t loop_index);

  // Starts the clock, and reads the options that decide which commands are observed, that is,
  // reported to SLOWLOG, LATENCY and MONITOR.
  void begin_batch();
  // Like begin_batch(), before a command that runs alone. That command is always observed, because
  // it may change the observers (MONITOR, CONFIG SET).
  void begin_solo();
  // Notes that the solo command defers its reply, so account() and weigh() skip it until
  // end_solo(). Returns the ns that the command has taken so far.
  uint64_t defer();
  void end_solo() { is_deferred_ = false; }

  // Notes that a command of this loop has ended.
  // REQUIRES: all requests since the last end_run() have the same CommandSpec.
  void ended(const Request& request, Outcome outcome, const Reply& reply) {
    run_length_++;
    const bool usual = !(static_cast<bool>(outcome) | reply.failed());
    if (usual && coarse_clock_ns() == coarse_ns_) [[likely]]
      return request.session->info().commands.add();
    end_run(request, {.outcome = outcome, .error_tag = reply.error_tag()});
  }
  bool in_run() const { return run_length_ > 0; }
  // Ends the run and counts its time. `last` is the run's last request. REQUIRES: in_run().
  void end_run(const Request& last) { end_run(last, {.error_tag = {}, .is_in_total = true}); }

  // Counts a command of one of this loop's sessions, whichever thread executed it. Also reports it
  // to SLOWLOG, LATENCY and MONITOR, if their settings ask for it.
  void account(const Request& request, const CallStats& call);
  // Whether weigh() has to be called for each command.
  bool weighs() const { return weighs_; }
  // Logs the command in COMMANDLOG if its request or reply is large, and calls count_usage().
  void weigh(const Request& request, Outcome outcome, size_t reply_bytes);
  // Counts the command in the slot statistics and the hot key statistics.
  void count_usage(const Request& request, Outcome outcome, size_t reply_bytes);
  // Shows the command to MONITOR clients. account() does this for all commands except those with
  // kAdmin or kSkipMonitor. Scripts call it themselves, so that they appear before the commands
  // that they call.
  void show_to_monitors(const Request& request, bool in_script = false);
  // Sends the MONITOR lines collected since the last call. REQUIRES: no shard is held.
  void publish_monitor_lines();
  size_t unpublished_monitor_bytes() const { return monitor_lines_.size(); }

 private:
  uint64_t lap_ns();
  void end_run(const Request& last, CallStats call);
  void observe(const Request& request, const CallStats& call);
  void weigh_for_slot(const Request& request, size_t reply_bytes);
  void log_if_large(const Request& request, size_t reply_bytes);
  LoggedCommand logged(const Request& request, int64_t amount) const;

  // -- Fixed after construction
  Server& server_;
  LoopCounters& counters_;
  LoopStats& stats_;
  const uint64_t tick_scale_;
  const uint64_t coarse_step_ns_;

  static constexpr int64_t kTimeEach = -1;
  uint64_t last_ticks_ = 0;  // value of ticks() when the last run ended
  uint64_t run_length_ = 0;  // number of commands that have ended in the current run
  // Value of the coarse clock during the run, or kTimeEach if each command is timed by itself.
  int64_t coarse_ns_ = 0;
  uint64_t observed_ns_ = 0;   // commands that take at least this long are passed to observe()
  uint64_t took_ns_ = 0;       // execution time of the last observed command
  bool track_latency_ = true;  // the option latency-tracking, read once per batch
  bool weighs_ = false;        // true if COMMANDLOG, slot or key statistics need weigh()
  bool counts_slots_ = false;  // the option cluster-slot-stats-enabled, read once per batch
  bool is_deferred_ = false;   // true from defer() until end_solo()
  std::string monitor_lines_;  // MONITOR output that has not been published yet
  SlotUsage slots_{server_.cluster};
  KeyUsage keys_;
};

}  // namespace cobnut
