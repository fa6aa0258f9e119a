#include "loop/socket_watch.h"

#include <sys/epoll.h>
#include <unistd.h>
#include <uv.h>

#include "base/assert.h"

namespace cobnut {
namespace {

constinit thread_local SocketWatch* open_watch = nullptr;

}  // namespace

SocketWatch::~SocketWatch() {
  if (epoll_ >= 0) ::close(epoll_);
}

void SocketWatch::open(Loop& loop) {
  ASSERT(open_watch == nullptr && epoll_ < 0);
  auto* const handle = reinterpret_cast<uv_poll_t*>(handle_.bytes);
  epoll_ = epoll_create1(EPOLL_CLOEXEC);
  if (epoll_ < 0 || uv_poll_init(loop.uv(), handle, epoll_) != 0) return;
  handle->data = this;
  const auto polled = [](uv_poll_t* poll, int, int) {
    static_cast<SocketWatch*>(poll->data)->on_readable_();
  };
  ASSERT_EQ(uv_poll_start(handle, UV_READABLE, polled), 0);
  open_watch = this;
}

void SocketWatch::close() {
  if (open_watch != this) return;
  open_watch = nullptr;
  uv_close(reinterpret_cast<uv_handle_t*>(handle_.bytes), nullptr);
}

SocketWatch* SocketWatch::of_this_thread() { return open_watch; }

bool SocketWatch::add(int socket) {
  epoll_event event{.events = EPOLLIN, .data = {}};
  const MutexLock lock(mutex_);
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, socket, &event) != 0) return false;
  sockets_.push_back(socket);
  return true;
}

void SocketWatch::end() {
  const MutexLock lock(mutex_);
  for (const int socket : sockets_) ASSERT_EQ(epoll_ctl(epoll_, EPOLL_CTL_DEL, socket, nullptr), 0);
  sockets_.clear();
}

}  // namespace cobnut
