// Tells HOTKEYS and the console which keys the commands of one loop have used. A command counts for
// the keys that it names, so a script counts for its KEYS. The console samples whole batches,
// so that the commands of the other batches pay nothing. Owner: the loop's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "command_api/request.h"
#include "server_state/hot_keys/state.h"

namespace cobnut {

class KeyUsage {
 public:
  KeyUsage(HotKeyState& state, size_t loop_index) : state_(state), loop_index_(loop_index) {}

  // Starts a batch. `readers` is the value of HotKeyState::readers. Returns true if the sampler or
  // the tracker wants the commands of this batch.
  bool begin_batch(uint8_t readers) {
    readers_ = readers;
    if (readers == 0) [[likely]]
      return false;
    if (--batches_to_sample_ == 0) [[unlikely]] {
      draw_next_sample();
      return true;
    }
    readers_ &= HotKeyState::kTracker;
    return tracks();
  }
  bool samples() const { return (readers_ & HotKeyState::kSamples) != 0; }
  bool tracks() const { return (readers_ & HotKeyState::kTracker) != 0; }

  // sample() and track() report the request's keys to the console's sampler and to HOTKEYS.
  // REQUIRES: the request has run.
  void sample(const Request& request);
  void track(const Request& request, uint64_t ns, size_t bytes);

 private:
  void draw_next_sample();

  HotKeyState& state_;
  const size_t loop_index_;
  uint8_t readers_ = 0;  // the HotKeyState readers that want the current batch
  uint32_t batches_to_sample_ = 1;
  std::vector<Key> keys_;  // scratch buffer of track()
};

}  // namespace cobnut
