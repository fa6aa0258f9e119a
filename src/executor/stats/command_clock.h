// Measures the commands of one loop for INFO, SLOWLOG and LATENCY, and shows them to MONITOR.
//
// Reading the precise clock costs 25 ns on an Intel Xeon, because the processor first finishes what
// it has begun. So commands of the same row that follow each other are timed together, as one run.
// A run ends when a command of another row comes, when a command fails, or when the coarse clock
// has moved on, which happens during every slow command.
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
  uint64_t ns = 0;           // how long it took
  Bytes error_tag;           // empty: the reply is no error
  bool after_wait = false;   // MONITOR has seen it when it began to wait
  bool in_script = false;    // a script has called it
  bool is_in_total = false;  // the client's total of commands has it already
};

class CommandClock {
 public:
  CommandClock(Server& server, size_t loop_index);

  // Starts the clock, and reads the options that say which commands are observed.
  void begin_batch();
  // The same before a command that runs solo. It is always observed, since it may change who
  // observes (MONITOR, CONFIG SET).
  void begin_solo();
  // That command defers its reply, so account() and weigh() skip it until end_solo(). Returns the
  // ns that it has taken so far.
  uint64_t defer();
  void end_solo() { is_deferred_ = false; }

  // A command of this loop has ended. REQUIRES: all since the last end_run() are of its row.
  void ended(const Request& request, Outcome outcome, const Reply& reply) {
    run_length_++;
    const bool usual = !(static_cast<bool>(outcome) | reply.failed());
    if (usual && coarse_clock_ns() == coarse_ns_) [[likely]]
      return request.session->info().commands.add();
    end_run(request, {.outcome = outcome, .error_tag = reply.error_tag()});
  }
  bool in_run() const { return run_length_ > 0; }
  // Ends the run and counts its time. The argument is its last command. REQUIRES: in_run().
  void end_run(const Request& last) { end_run(last, {.error_tag = {}, .is_in_total = true}); }

  // Counts a command of one of this loop's sessions that was executed, here or elsewhere, and shows
  // it to SLOWLOG, LATENCY and MONITOR where they want to see it.
  void account(const Request& request, const CallStats& call);
  // Whether weigh() has to be called for each command.
  bool weighs() const { return weighs_; }
  // Keeps a large command for COMMANDLOG, and counts each for its slot and its keys.
  void weigh(const Request& request, Outcome outcome, size_t reply_bytes);
  void count_usage(const Request& request, Outcome outcome, size_t reply_bytes);  // only the latter
  // account() does this for all commands except those with kSkipMonitor. Scripts call it
  // themselves, so that they are seen ahead of the commands that they call.
  void show_to_monitors(const Request& request, bool in_script = false);
  // Sends what MONITOR shows of the commands since the last call. REQUIRES: no shard is held.
  void publish_monitor_lines();
  size_t unpublished_monitor_bytes() const { return monitor_lines_.size(); }

 private:
  uint64_t lap_ns();
  void end_run(const Request& last, CallStats call);
  void observe(const Request& request, const CallStats& call);
  void weigh_for_slot(const Request& request, size_t reply_bytes);
  void log_if_large(const Request& request, size_t reply_bytes);
  LoggedCommand logged(const Request& request, int64_t amount) const;

  // fixed after construction
  Server& server_;
  LoopCounters& counters_;
  LoopStats& stats_;
  const uint64_t tick_scale_;
  const uint64_t coarse_step_ns_;

  static constexpr int64_t kTimeEach = -1;
  uint64_t last_ticks_ = 0;    // when the last run ended
  uint64_t run_length_ = 0;    // commands that have ended since, all of one row
  int64_t coarse_ns_ = 0;      // what the coarse clock shows during the run, or kTimeEach
  uint64_t observed_ns_ = 0;   // a command that took at least as long is observed
  uint64_t took_ns_ = 0;       // how long the last observed command took
  bool track_latency_ = true;  // option latency-tracking, as of the batch
  bool weighs_ = false;        // weigh() has a reader, as of the batch
  bool counts_slots_ = false;  // option cluster-slot-stats-enabled, as of the batch
  bool is_deferred_ = false;   // see defer()
  std::string monitor_lines_;  // not yet published
  SlotUsage slots_{server_.cluster};
  KeyUsage keys_;
};

}  // namespace cobnut
