// Notifies a loop that a position in the stream of changes has advanced, but only if the loop is
// waiting for that.
//
// The thread that advances a position publishes it, and then calls ring(). The loop calls arm(),
// and then reads the position once more. So no wakeup is lost.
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

  void arm() { is_armed_.store(true); }  // the loop calls this to receive the next ring()
  void ring() {                          // any thread may call it
    if (is_armed_.exchange(false)) mailbox_.post_call([this] { on_ring_(); });
  }

 private:
  Mailbox& mailbox_;
  const std::function<void()> on_ring_;
  std::atomic<bool> is_armed_{false};
};

}  // namespace cobnut
