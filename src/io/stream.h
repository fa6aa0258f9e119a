// Sockets on a loop. libuv only polls them (uv_poll); reading and writing are system calls made
// here. libuv's own streams use slower calls (read, write), and allocate memory for a write that
// has to wait.
//
// Owner: the loop's thread. An object may be destroyed only after its handle has closed, since
// libuv uses the handle until its close callback has run.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "io/connected_socket.h"
#include "io/loop.h"

namespace cobnut {

// Storage of a uv_poll_t: uv.h stays out of this header.
struct PollHandle {
  alignas(16) char bytes[160];
};

class TlsStream;

// A connected TCP or unix-domain socket, plain or with TLS (tls_stream.h).
class Stream {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    struct Room {
      char* data;
      size_t size;
    };
    virtual Room on_room() = 0;              // where the next read goes
    virtual void on_read(size_t bytes) = 0;  // that many bytes were put there
    // The peer has closed (0) or the socket failed (errno): nothing more is read.
    virtual void on_end(int error) = 0;
    virtual void on_writable() = 0;  // once after await_writable(), also when the socket failed
    virtual void on_closed() = 0;
    virtual void on_handshake(const TlsSession&) {}  // it has succeeded; before the first read
  };

  explicit Stream(Owner& owner) : owner_(owner) {}
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // Takes the socket and starts reading. False: it cannot be polled and is closed; nothing
  // follows, and nothing else may be called.
  bool open(Loop& loop, ConnectedSocket socket);
  // What the socket takes at once: bytes, or -1 with an errno in *error (0 bytes when it takes none
  // now). With TLS, the next call must begin with the bytes that were not taken, in their order.
  int64_t try_write(std::span<const iovec> pieces, int* error);
  void await_writable();
  bool awaits_writable() const { return writing_; }
  // Leaves what comes in the kernel, so that the peer has to wait.
  void pause_reading(bool pauses);
  // Reads once, and leaves the loop alone. Returns the bytes, or -1 if the socket has ended, which
  // on_end() reports after the rest. REQUIRES: it rests, and has no TLS.
  int64_t try_read(Owner::Room room) const;
  int fd() const { return fd_; }
  void close();
  // Like close(), but the socket stays open for another Stream. REQUIRES: !closing().
  ConnectedSocket release();
  bool has_tls() const { return tls() != nullptr; }
  // The words for an error of on_end() or try_write(). REQUIRES: !closing().
  std::string reason(int error) const;
  bool closing() const { return closing_; }
  // on_end() was called, or is being called.
  bool ended() const { return !reading_; }

 private:
  struct Callbacks;
  friend struct Callbacks;
  friend class TlsStream;
  friend class TlsScheduler;
  // Reads of one socket before the next one's turn: one that sends faster than we read would hold
  // up the others.
  static constexpr int kReadsMax = 32;

  TlsStream* tls() const;  // nullptr: it is plain
  void read();
  void after_read(bool has_failed, bool is_writable);
  void end(int error);
  void poll();

  PollHandle handle_;
  Owner& owner_;
  int fd_ = -1;
  bool reading_ = false;
  bool writing_ = false;  // awaits on_writable()
  bool is_paused_ = false;
  bool closing_ = false;
};

// Whether an error of accept() is about the connection that it took, so that the next one may be
// accepted at once.
bool concerns_one_connection(int accept_error);

// A listening socket: calls back with each accepted descriptor (non-blocking, close-on-exec).
class Listener {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void on_accept(int fd, bool unix_socket) = 0;
    virtual void on_accept_error(int error) = 0;  // EMFILE and friends; called at most once a poll
  };

  Listener(Owner& owner, int fd, bool unix_socket)
      : owner_(owner), fd_(fd), unix_socket_(unix_socket) {}
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  ~Listener();  // REQUIRES: closed, and the loop has run since
  void start(Loop& loop);
  void pause();  // out of descriptors: polled again after resume()
  void resume();
  void close();
  // Another thread may shut this descriptor down: then there is nothing more to accept.
  int fd() const { return fd_; }

 private:
  struct Callbacks;
  friend struct Callbacks;
  // Connections accepted in one turn, so that a burst of them does not keep others waiting.
  static constexpr int kAcceptsMax = 64;
  PollHandle handle_;
  Owner& owner_;
  int fd_;
  bool unix_socket_;
  bool started_ = false;
};

}  // namespace cobnut
