// What HOTKEYS collects between START and STOP: the time and the bytes of commands, by key. Each
// loop counts in tables of its own, under a mutex that others take only for HOTKEYS. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/mutex.h"
#include "metrics/counters.h"
#include "metrics/top_keys.h"
#include "server_state/cluster_view.h"
#include "server_state/hot_keys/state.h"

namespace cobnut {

struct HotKeySettings {
  static constexpr int64_t kCountMax = 64;

  bool by_cpu = false, by_net = false;
  int64_t count = 10;
  int64_t duration_s = 0;  // 0: until STOP
  int64_t sample_ratio = 1;
  std::optional<SlotSet> slots;  // nothing: all
};

struct CommandCost {
  uint64_t ns = 0, bytes = 0;

  void operator+=(const CommandCost& more) {
    ns += more.ns;
    bytes += more.bytes;
  }
};

// The costs of commands with keys. `sampled` is a part of `in_slots`, which is a part of `all`.
struct HotKeyTotals {
  CommandCost all, in_slots, sampled;
  // The keys were charged so much. It lacks the remainders of the divisions.
  uint64_t key_bytes = 0;
};

struct HotKeyReport {
  HotKeySettings settings;
  bool is_active = false;
  int64_t began_unix_ms = 0, duration_ms = 0;
  int64_t user_ms = 0, system_ms = 0;  // CPU time of the process
  HotKeyTotals totals;
  std::vector<CountedKey> by_ns, by_bytes;
};

class HotKeyTracker {
 public:
  HotKeyTracker(HotKeyState& state, size_t loop_count) : state_(state), loops_(loop_count) {}

  bool start(const HotKeySettings& settings);  // false: it is active already
  bool stop();                                 // false: it is not active
  void stop_if_due();                          // ends a DURATION
  bool reset();                                // false: it is active

  // The keys share the cost equally. REQUIRES: there is a key.
  void add(size_t loop_index, std::span<const Key> keys, CommandCost cost);

  bool is_active() const { return (state_.readers.load() & HotKeyState::kTracker) != 0; }
  // Both return nothing before start() and after reset().
  std::optional<HotKeyReport> report();
  std::optional<uint64_t> overhead_ms();  // the time in add()

 private:
  struct Clocks {
    static Clocks now();
    int64_t monotonic_ms, unix_ms, user_ms, system_ms;
  };
  struct Run {
    HotKeySettings settings;
    Clocks began;
    std::optional<Clocks> ended;
  };
  struct alignas(64) Tally {
    explicit Tally(const HotKeySettings& wanted);
    void add(std::span<const Key> keys, CommandCost cost);

    const HotKeySettings settings;
    bool is_open = true;
    HotKeyTotals totals;
    std::optional<TopKeys> by_ns, by_bytes;
  };
  struct alignas(64) PerLoop {
    Mutex mutex;
    std::unique_ptr<Tally> tally GUARDED_BY(mutex);
    Counter overhead_ns;
  };

  void end_run() NEEDS(mutex_);
  static void replace_tally(PerLoop& loop, std::unique_ptr<Tally> tally);

  HotKeyState& state_;
  std::vector<PerLoop> loops_;
  Mutex mutex_;  // taken before that of a loop
  std::optional<Run> run_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
