#include "io/readable_watch.h"

#include <uv.h>

#include "base/assert.h"

namespace cobnut {

bool ReadableWatch::open(Loop& loop, int descriptor) {
  ASSERT(!is_open_);
  auto* const handle = reinterpret_cast<uv_poll_t*>(handle_.bytes);
  if (uv_poll_init(loop.uv(), handle, descriptor) != 0) return false;
  handle->data = this;
  const auto polled = [](uv_poll_t* poll, int, int) {
    static_cast<ReadableWatch*>(poll->data)->on_readable_();
  };
  ASSERT_EQ(uv_poll_start(handle, UV_READABLE, polled), 0);
  is_open_ = true;
  return true;
}

void ReadableWatch::close() {
  if (std::exchange(is_open_, false))
    uv_close(reinterpret_cast<uv_handle_t*>(handle_.bytes), nullptr);
}

}  // namespace cobnut
