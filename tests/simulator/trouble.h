// Random faults for a simulated cluster.
#pragma once

#include "tests/simulator/cluster.h"

namespace cobnut::cluster {

enum class Trouble : uint8_t {
  kDeath,
  kPause,
  kIsolation,
  kMute,
  kDeaf,
  kRandomCuts,
  kBrokenLinks,
  kDelay,
  kClockJump,
  kFailover,
  kCount
};

inline void cut_links(Network& network, Trouble trouble, size_t victim, int64_t ms) {
  for (size_t other = 0; other < network.size(); other++) {
    if (trouble == Trouble::kRandomCuts) {
      for (size_t to = 0; to < network.size(); to++)
        if (network.random_below(3) == 0) network.cut(other, to, ms);
      continue;
    }
    if (trouble != Trouble::kDeaf) network.cut(victim, other, ms);
    if (trouble != Trouble::kMute) network.cut(other, victim, ms);
  }
}

// `kill` ends the process of the victim in the way that the test wants.
inline void make_trouble(Network& network, size_t victim, const std::function<void()>& kill) {
  const int64_t timeout_ms = SimulatedCluster::kTimeoutMs;
  const int64_t ms = timeout_ms / 10 + network.random_below(3 * timeout_ms);
  const auto trouble =
      static_cast<Trouble>(network.random_below(static_cast<int>(Trouble::kCount)));
  Machine& machine = network[victim];
  if (!machine.is_alive() || machine.process.paused_until_ms > network.now_ms()) return;
  network.say(victim, "Trouble " + std::to_string(static_cast<int>(trouble)) + " for " +
                          std::to_string(ms) + " ms");
  switch (trouble) {
    case Trouble::kDeath:
      return kill();
    case Trouble::kPause:
      return network.pause(victim, ms);
    case Trouble::kBrokenLinks:
      return network.break_links(victim);
    case Trouble::kDelay:
      network.delay_ms_max = 1 + network.random_below(timeout_ms / 20);
      network.save_ms = 1 + network.random_below(timeout_ms / 20);
      return;
    case Trouble::kClockJump:
      machine.clock_error_ms = network.random_below(20 * timeout_ms) - 10 * timeout_ms;
      return;
    case Trouble::kFailover:
      network.administer(victim, admin_request::Failover{admin_request::Failover::How::kAgreed});
      return;
    default:
      return cut_links(network, trouble, victim, ms);
  }
}

}  // namespace cobnut::cluster
