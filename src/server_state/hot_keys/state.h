// Tells batches whether HOTKEYS or the console wants to know the keys that they use. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

namespace cobnut {

class HotKeyTracker;
class KeySamples;

struct HotKeyState {
  enum Reader : uint8_t { kTracker = 1, kSamples = 2 };

  explicit HotKeyState(size_t loop_count);
  ~HotKeyState();

  void set_reading(Reader reader, bool reads);

  std::atomic<uint8_t> readers{0};  // each batch reads it
  const std::unique_ptr<HotKeyTracker> tracker;
  const std::unique_ptr<KeySamples> samples;
};

}  // namespace cobnut
