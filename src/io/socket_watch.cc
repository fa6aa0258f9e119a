#include "io/socket_watch.h"

#include <sys/epoll.h>
#include <unistd.h>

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
  epoll_ = epoll_create1(EPOLL_CLOEXEC);
  if (epoll_ >= 0 && watch_.open(loop, epoll_)) open_watch = this;
}

void SocketWatch::close() {
  if (open_watch != this) return;
  open_watch = nullptr;
  watch_.close();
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
