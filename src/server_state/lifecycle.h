// The five phases of the process, and which commands run in each. src/PROCESS.md has them as a
// table, with what a reply promises. Any thread may read the phase, and the main thread changes it.
//
// At a shutdown one job locks all shards, and holds them while the log is synced and the last save
// is written. So a command that needs a shard either has ended before, and is saved, or it waits.
// If saving fails, the shards are unlocked, and the waiting commands run. Otherwise they never run,
// and their clients get no reply.
#pragma once

#include <atomic>
#include <cstdint>

#include "command_api/command.h"

namespace cobnut {

enum class Phase : uint8_t {
  kLoading,     // the data are being loaded
  kLoadFailed,  // the process ends, and leaves all files as they are
  kServing,     // clients are served
  kStopping,    // the server stops, and waits for scripts and transactions
  kLastSave,    // the last save runs, and then the process ends, unless that has failed
};

// The arguments of SHUTDOWN. A signal takes them from shutdown-on-sigint or shutdown-on-sigterm.
struct ShutdownFlags {
  bool save = false;      // It saves even without save points.
  bool nosave = false;    // It neither saves nor waits.
  bool force = false;     // It exits even if saving fails.
  bool now = false;       // It does not wait for replicas.
  bool safe = false;      // A master with slots refuses, unless `force` is set too.
  bool failover = false;  // A master of a cluster lets a replica take over first.

  bool add(Bytes word);  // False: no flag has this name.
  void add(const ShutdownFlags& other);
};

class Lifecycle {
 public:
  Phase phase() const { return phase_.load(); }
  void set_phase(Phase phase) { phase_.store(phase); }
  bool has_data() const { return phase() >= Phase::kServing && !is_replacing(); }

  // A replica is loading a full sync. Clients get -LOADING, as at the start.
  bool is_replacing() const { return replacing_.load(); }
  void set_replacing(bool replacing) { replacing_.store(replacing); }

  enum class Decision : uint8_t {
    kRuns,
    kRefused,  // -LOADING
    kWaits,    // for its shards
  };
  // What becomes of a command that comes now.
  Decision decide(const CommandSpec& spec) const {
    switch (phase()) {
      case Phase::kLoading:
      case Phase::kLoadFailed:
        return (spec.flags & kLoading) != 0 ? Decision::kRuns : Decision::kRefused;
      case Phase::kServing:
        return is_replacing() && !(spec.flags & kLoading) ? Decision::kRefused : Decision::kRuns;
      case Phase::kStopping:
      case Phase::kLastSave:
        return spec.route == Route::kLoop ? Decision::kRuns : Decision::kWaits;
    }
    return Decision::kRuns;
  }

  // After SHUTDOWN NOSAVE or a second Ctrl-C, the shutdown waits for nothing.
  bool hurries() const { return hurries_.load(std::memory_order_relaxed); }
  void hurry() { hurries_.store(true); }  // signal handlers may call it
  // SHUTDOWN ABORT
  bool is_aborted() const { return aborted_.load(); }
  void abort() { aborted_.store(true); }
  bool shutdown_may_wait() const { return !hurries() && !is_aborted(); }
  void reset_shutdown() {
    hurries_.store(false);
    aborted_.store(false);
  }

  // In this scope a loop may stall for minutes, as in SAVE (I2). The server still counts as alive.
  class LongStep {
   public:
    explicit LongStep(Lifecycle& lifecycle) : steps_(lifecycle.long_steps_) { steps_++; }
    ~LongStep() { steps_--; }
    LongStep(const LongStep&) = delete;
    LongStep& operator=(const LongStep&) = delete;

   private:
    std::atomic<int>& steps_;
  };
  bool is_in_long_step() const { return long_steps_.load() > 0; }

 private:
  std::atomic<Phase> phase_{Phase::kServing};
  std::atomic<bool> replacing_{false};
  std::atomic<bool> hurries_{false};
  std::atomic<bool> aborted_{false};
  std::atomic<int> long_steps_{0};
};

}  // namespace cobnut
