#include "io/stream.h"

#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <iterator>
#include <new>
#include <utility>

#include "base/assert.h"
#include "io/tls_stream.h"

namespace cobnut {
namespace {

uv_poll_t* uv(PollHandle& handle) {
  static_assert(sizeof(uv_poll_t) <= sizeof handle.bytes);
  return reinterpret_cast<uv_poll_t*>(handle.bytes);
}

uv_handle_t* base(PollHandle& handle) { return reinterpret_cast<uv_handle_t*>(handle.bytes); }

}  // namespace

struct Stream::Callbacks {
  static void polled(uv_poll_t* handle, int status, int events) {
    Stream& self = *static_cast<Stream*>(handle->data);
    // A failed socket: libuv stops polling it. The read has the reason, after what came before it.
    if (status < 0) events = UV_READABLE | UV_WRITABLE;
    if ((events & UV_READABLE) != 0 && self.reading_) self.read();
    self.after_read(status < 0, (events & UV_WRITABLE) != 0);
  }
  static void closed(uv_handle_t* handle) {
    static_cast<Stream*>(handle->data)->owner_.on_closed();
  }
};

void Stream::after_read(bool has_failed, bool is_writable) {
  if (is_writable && writing_ && !closing_) {
    writing_ = false;
    if (!has_failed) poll();
    owner_.on_writable();
  }
  if (has_failed && reading_ && !closing_) end(EIO);
}

TlsStream* Stream::tls() const {
  void* const data = reinterpret_cast<const uv_poll_t*>(handle_.bytes)->data;
  return data == this ? nullptr : static_cast<TlsStream*>(data);
}

std::string Stream::reason(int error) const {
  const bool knows_more = has_tls() && !tls()->session().why().empty();
  return knows_more ? tls()->session().why() : strerror(error);
}

bool Stream::open(Loop& loop, ConnectedSocket socket) {
  if (uv_poll_init(loop.uv(), uv(handle_), socket.fd) != 0) {
    ::close(socket.fd);
    return false;
  }
  uv(handle_)->data = this;
  if (socket.tls != nullptr)
    uv(handle_)->data = new TlsStream(*this, loop.tls_scheduler(), std::move(socket.tls));
  fd_ = socket.fd;
  reading_ = true;
  closing_ = is_paused_ = false;
  poll();
  return true;
}

void Stream::poll() {
  if (has_tls()) return tls()->poll();
  const int events = (reading_ && !is_paused_ ? UV_READABLE : 0) | (writing_ ? UV_WRITABLE : 0);
  if (events == 0) {
    uv_poll_stop(uv(handle_));
  } else {
    ASSERT_EQ(uv_poll_start(uv(handle_), events, Callbacks::polled), 0);
  }
}

void Stream::read() {
  for (int i = 0; i < kReadsMax; i++) {
    const Owner::Room room = owner_.on_room();
    const ssize_t n = recv(fd_, room.data, room.size, MSG_DONTWAIT);
    if (n > 0) {
      owner_.on_read(static_cast<size_t>(n));
      // Less than there was room for: the socket is empty (epoll(7), question 9).
      if (static_cast<size_t>(n) < room.size || closing_ || is_paused_) return;
    } else if (n == 0) {
      return end(0);
    } else if (errno != EINTR) {
      if (errno != EAGAIN) end(errno);
      return;
    }
  }
}

int64_t Stream::try_read(Owner::Room room) const {
  ASSERT(is_paused_ && !has_tls());
  const ssize_t n = recv(fd_, room.data, room.size, MSG_DONTWAIT);
  if (n > 0) return n;
  return n < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -1;
}

void Stream::end(int error) {
  reading_ = false;
  poll();
  owner_.on_end(error);
}

// REQUIRES: not awaiting on_writable().
int64_t Stream::try_write(std::span<const iovec> pieces, int* error) {
  if (uv(handle_)->data != this) [[unlikely]]
    return tls()->try_write(pieces, error);
  *error = 0;
  ssize_t n;
  do {
    if (pieces.size() == 1) {
      n = send(fd_, pieces[0].iov_base, pieces[0].iov_len, MSG_DONTWAIT | MSG_NOSIGNAL);
    } else {
      msghdr message{};
      message.msg_iov = const_cast<iovec*>(pieces.data());
      message.msg_iovlen = pieces.size();
      n = sendmsg(fd_, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    }
  } while (n < 0 && errno == EINTR);
  if (n >= 0) return n;
  if (errno == EAGAIN || errno == ENOBUFS) return 0;
  *error = errno;
  return -1;
}

void Stream::await_writable() {
  writing_ = true;
  poll();
}

void Stream::pause_reading(bool pauses) {
  if (pauses == is_paused_ || closing_) return;
  is_paused_ = pauses;
  poll();
}

void Stream::end_writing() {
  if (has_tls()) tls()->session().send_close_notify();
  shutdown(fd_, SHUT_WR);
}

void Stream::close() {
  if (closing_) return;
  const ConnectedSocket socket = release();
  if (socket.tls != nullptr) socket.tls->send_close_notify();
  ::close(socket.fd);
}

// uv_close() stops polling at once, so the descriptor may go.
ConnectedSocket Stream::release() {
  closing_ = true;
  reading_ = writing_ = false;
  if (has_tls()) return {fd_, tls()->close()};
  uv_close(base(handle_), Callbacks::closed);
  return fd_;
}

// accept(2): Linux reports errors that the network had with the new connection. EPERM is the word
// of a firewall.
bool concerns_one_connection(int accept_error) {
  constexpr int kErrors[] = {EINTR,        ECONNABORTED, EPERM,       ETIMEDOUT,
                             EPROTO,       ENETDOWN,     ENETUNREACH, EHOSTDOWN,
                             EHOSTUNREACH, ENONET,       ENOPROTOOPT, EOPNOTSUPP};
  return std::ranges::find(kErrors, accept_error) != std::end(kErrors);
}

struct Listener::Callbacks {
  static void readable(uv_poll_t* handle, int status, int) {
    Listener& self = *static_cast<Listener*>(handle->data);
    if (status < 0) return self.owner_.on_accept_error(-status);
    for (int i = 0; i < kAcceptsMax; i++) {
      const int fd = accept4(self.fd_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
      if (fd >= 0) {
        self.owner_.on_accept(fd);
      } else if (!concerns_one_connection(errno)) {
        // EINVAL: it was shut down, and is about to be closed
        if (errno != EAGAIN && errno != EINVAL) self.owner_.on_accept_error(errno);
        return;
      }
    }
  }
};

void Listener::start(Loop& loop) {
  ASSERT_EQ(uv_poll_init(loop.uv(), uv(handle_), fd_), 0);
  uv(handle_)->data = this;
  started_ = true;
  resume();
}

void Listener::pause() { uv_poll_stop(uv(handle_)); }

void Listener::resume() {
  if (!started_) return;
  ASSERT_EQ(uv_poll_start(uv(handle_), UV_READABLE, Callbacks::readable), 0);
}

void Listener::close() {
  if (!started_) return;
  started_ = false;
  uv_close(base(handle_), nullptr);
}

Listener::~Listener() {
  ASSERT(!started_);
  ::close(fd_);
}

}  // namespace cobnut
