#include "server_state/hot_keys/state.h"

#include "server_state/hot_keys/samples.h"
#include "server_state/hot_keys/tracker.h"

namespace cobnut {

HotKeyState::HotKeyState(size_t loop_count)
    : tracker(std::make_unique<HotKeyTracker>(*this, loop_count)),
      samples(std::make_unique<KeySamples>(loop_count)) {}

HotKeyState::~HotKeyState() = default;

// Only one thread at a time changes the bit of a reader.
void HotKeyState::set_reading(Reader reader, bool reads) {
  if (((readers.load() & reader) != 0) != reads) readers.fetch_xor(reader);
}

}  // namespace cobnut
