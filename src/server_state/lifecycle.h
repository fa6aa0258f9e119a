// The beginning and the end of the process: five states, and which commands run in each.
// src/PROCESS.md has them as a table, with what a reply promises. Any thread; main changes the
// state.
//
// At the end one job takes all shards, and keeps them while the log is synced and the last save is
// written. So a command that needs a shard either has ended before, and what it did is saved, or it
// waits. If saving fails, the shards are unlocked, and all that waits is carried out. Else no such
// command begins any more, and its client gets no reply.
#pragma once

#include <atomic>
#include <cstdint>

#include "command_api/command.h"

namespace cobnut {

enum class Phase : uint8_t {
  kLoading,     // data are read
  kLoadFailed,  // reading has failed: the process ends, and leaves all files as they are
  kServing,     // clients are served
  kStopping,    // the server stops, and waits for scripts and transactions
  kLastSave,    // the last save runs, and then the process ends, unless that has failed
};

// What SHUTDOWN asks for. For a signal, shutdown-on-sigint or shutdown-on-sigterm says it.
struct ShutdownFlags {
  bool save = false;      // though there are no save points
  bool nosave = false;    // nor is anything waited for
  bool force = false;     // though saving fails
  bool now = false;       // no replica is waited for
  bool safe = false;      // a master with slots goes on, unless `force` is set too
  bool failover = false;  // a master of a cluster lets a replica take over first

  bool add(Bytes word);  // false: no wish has this name
  void add(const ShutdownFlags& other);
};

class Lifecycle {
 public:
  Phase phase() const { return phase_.load(); }
  void enter(Phase phase) { phase_.store(phase); }
  bool has_data() const { return phase() >= Phase::kServing && !is_replacing(); }

  // A replica takes over all keys of its master. Clients get -LOADING then as at the start.
  bool is_replacing() const { return replacing_.load(); }
  void set_replacing(bool replacing) { replacing_.store(replacing); }

  enum class Fate : uint8_t {
    kRuns,
    kRefused,  // -LOADING
    kWaits,    // for its shards
  };
  // What becomes of a command that comes now.
  Fate fate_of(const CommandSpec& spec) const {
    switch (phase()) {
      case Phase::kLoading:
      case Phase::kLoadFailed:
        return (spec.flags & kLoading) != 0 ? Fate::kRuns : Fate::kRefused;
      case Phase::kServing:
        return is_replacing() && !(spec.flags & kLoading) ? Fate::kRefused : Fate::kRuns;
      case Phase::kStopping:
      case Phase::kLastSave:
        return spec.route == Route::kLoop ? Fate::kRuns : Fate::kWaits;
    }
    return Fate::kRuns;
  }

  // SHUTDOWN NOSAVE or a second Ctrl-C: the end waits for nothing.
  bool hurries() const { return hurries_.load(std::memory_order_relaxed); }
  void hurry() { hurries_.store(true); }  // signal handlers may call it
  // SHUTDOWN ABORT
  bool is_aborted() const { return aborted_.load(); }
  void abort() { aborted_.store(true); }
  // Whether something that the end waits for is still worth it.
  bool shutdown_may_wait() const { return !hurries() && !is_aborted(); }
  void reset_shutdown() {
    hurries_.store(false);
    aborted_.store(false);
  }

  // Within such a scope a loop may stand still for minutes, as in SAVE (I2). The server is alive
  // all the same.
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
