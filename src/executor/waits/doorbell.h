// Tells a loop that a position has moved, but only if the loop waits for one.
//
// The thread that moves a position publishes it, and then rings. The loop arms the bell, and then
// reads the position once more. So they cannot miss each other.
#pragma once

#include <atomic>
#include <functional>
#include <utility>

#include "shard/mailbox.h"

namespace cobnut {

class Doorbell {
 public:
  Doorbell(Mailbox& mailbox, std::function<void()> on_ring)
      : mailbox_(mailbox), on_ring_(std::move(on_ring)) {}

  void arm() { is_armed_.store(true); }  // the loop's thread; it lasts for one ring
  void ring() {                          // any thread
    if (is_armed_.exchange(false)) mailbox_.post_call([this] { on_ring_(); });
  }

 private:
  Mailbox& mailbox_;
  const std::function<void()> on_ring_;
  std::atomic<bool> is_armed_{false};
};

}  // namespace cobnut
