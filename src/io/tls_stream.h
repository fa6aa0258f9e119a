// What a Stream with TLS has beyond a plain one. Stream has no room for a pointer, so the `data` of
// its poll handle points here, and this object points to the Stream. It has a poll callback of its
// own, so a plain Stream reads without asking for TLS.
//
// The owner of the Stream hears nothing before the handshake has ended or failed. What it wants to
// write waits until then. Only this directory includes this file. Owner: the loop's thread.
#pragma once

#include <uv.h>

#include <cstdint>
#include <map>
#include <memory>

#include "io/stream.h"
#include "io/tls.h"

namespace cobnut {

class TlsStream {
 public:
  TlsStream(Stream& stream, TlsScheduler& scheduler, std::shared_ptr<TlsSession> session);

  void poll();  // asks the poll for what the Stream and the session want
  int64_t try_write(std::span<const iovec> pieces, int* error);
  TlsSession& session() const { return *session_; }
  // Closes the poll handle, whose callback deletes this object.
  std::shared_ptr<TlsSession> close();

 private:
  friend class TlsScheduler;
  static void polled(uv_poll_t* handle, int status, int events);
  void start_clock();
  void handshake();
  void fail_handshake(int error, const char* why);
  void read();

  Stream& stream_;
  TlsScheduler& scheduler_;
  uint64_t number_;  // It orders the queues, and is drawn again when the handshake begins.
  int64_t handshake_began_ms_ = 0;  // monotonic
  std::shared_ptr<TlsSession> session_;
  bool wants_write_;  // the handshake or a read goes on when the socket is writable
  bool has_unread_;   // The session has buffered some input, which no poll reports.
};

// The work of one loop's TLS streams that no poll starts. It is done at the beginning of a turn:
//
//   handshakes  cost as much as a thousand commands. So a turn takes few steps of them, and
//               connected clients are served in between. The oldest connection goes first: in a
//               rush some finish then, and not all run out of time
//   reads       take the input that a session has buffered
class TlsScheduler {
 public:
  static constexpr int64_t kHandshakeTimeoutMs = 10'000;

  explicit TlsScheduler(uv_loop_t* loop);
  void stop();  // the loop has to run once more before this object is destroyed

 private:
  friend class TlsStream;
  using Streams = std::map<uint64_t, TlsStream*>;  // by their numbers

  void add(Streams& queue, TlsStream& stream);
  void forget(const TlsStream& stream);
  void run();
  void end_late_handshakes();
  bool has_stopped() const;
  int64_t now_ms() const { return static_cast<int64_t>(uv_now(idle_.loop)); }

  uv_idle_t idle_;    // active: the poll does not block
  uv_timer_t timer_;  // for the oldest handshake
  uint64_t next_number_ = 0;
  Streams handshaking_;
  Streams ready_handshakes_;
  Streams reads_;
};

}  // namespace cobnut
