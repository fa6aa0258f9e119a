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
    virtual Room on_room() = 0;              // Returns the buffer for the next read.
    virtual void on_read(size_t bytes) = 0;  // That buffer has got so many bytes.
    // The peer has closed (0) or the socket failed (errno): nothing more is read.
    virtual void on_end(int error) = 0;
    // It is called once after await_writable(), also if the socket has failed.
    virtual void on_writable() = 0;
    virtual void on_closed() = 0;
    // It is called after a successful handshake, before the first read.
    virtual void on_handshake(const TlsSession&) {}
  };

  explicit Stream(Owner& owner) : owner_(owner) {}
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // Takes the socket and starts reading. False: the socket cannot be polled, and is closed. Then no
  // callback follows, and no other function may be called. After on_closed() it may open again.
  bool open(Loop& loop, ConnectedSocket socket);
  // Writes without blocking. Returns the bytes written, which may be 0, or -1 with an errno in
  // *error. With TLS, the next call must begin with the bytes that were not written.
  int64_t try_write(std::span<const iovec> pieces, int* error);
  void await_writable();
  bool awaits_writable() const { return writing_; }
  // During a pause, incoming bytes stay in the kernel, so the peer has to wait.
  void pause_reading(bool pauses);
  // Reads once, without touching the loop. Returns the bytes, or -1 if the socket has ended, which
  // on_end() reports after the pause. REQUIRES: reading is paused, and there is no TLS.
  int64_t try_read(Owner::Room room) const;
  int fd() const { return fd_; }
  void end_writing();  // The peer reads the end after all bytes. This side can still read.
  void close();
  // Like close(), but the socket stays open for another Stream. REQUIRES: !closing().
  ConnectedSocket release();
  bool has_tls() const { return tls() != nullptr; }
  // Describes an error of on_end() or try_write(). REQUIRES: !closing().
  std::string reason(int error) const;
  bool closing() const { return closing_; }
  // on_end() was called, or is being called.
  bool ended() const { return !reading_; }

 private:
  struct Callbacks;
  friend struct Callbacks;
  friend class TlsStream;
  friend class TlsScheduler;
  // The limit of reads from one socket in one poll. Without it, a fast sender would starve the
  // others.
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
    virtual void on_accept(int fd) = 0;
    virtual void on_accept_error(int error) = 0;  // EMFILE and friends; called at most once a poll
  };

  Listener(Owner& owner, int fd) : owner_(owner), fd_(fd) {}
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  ~Listener();  // REQUIRES: closed, and the loop has run since
  void start(Loop& loop);
  void pause();  // It stops accepting until resume(), because descriptors have run out.
  void resume();
  void close();
  // Another thread may shut this descriptor down: then there is nothing more to accept.
  int fd() const { return fd_; }

 private:
  struct Callbacks;
  friend struct Callbacks;
  // The limit for one turn, so that a burst of connections does not stall the connected clients.
  static constexpr int kAcceptsMax = 64;
  PollHandle handle_;
  Owner& owner_;
  int fd_;
  bool started_ = false;
};

}  // namespace cobnut
