// An event loop over libuv; only this directory includes uv.h. Each loop thread has one Loop. A
// turn of it goes through these steps:
//
//   on_timer, on_alarm   timers that are due
//   TlsScheduler         handshakes, if there are any (tls_stream.h)
//   before_poll          says whether the poll may block (libuv's prepare)
//   poll                 sockets are read, accepted and written
//   after_poll           the work of the turn (libuv's check)
//
// libuv computes how long to block only after before_poll. So work that arrives before that keeps
// the loop awake: an idle handle is started, with which the poll returns at once.
//
// Owner: the loop's thread. Any thread may call wake().
#pragma once

#include <cstdint>
#include <memory>

struct uv_loop_s;

namespace cobnut {

class TlsScheduler;

class Loop {
 public:
  class Hooks {
   public:
    virtual ~Hooks() = default;
    virtual bool before_poll() = 0;  // true: the poll may block
    virtual void after_poll() = 0;
    virtual void on_timer() = 0;  // see set_timer
    virtual void on_alarm() = 0;  // see set_alarm
  };

  explicit Loop(Hooks& hooks);
  ~Loop();  // REQUIRES: run() has returned, or was never called
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  void run();                         // It returns after stop(), when every handle has closed.
  void stop();                        // the loop's thread: closes the loop's own handles
  void wake();                        // any thread: a blocked poll returns. A syscall.
  int64_t now_ms() const;             // monotonic, taken when the poll returned: costs nothing
  void set_timer(int64_t period_ms);  // calls on_timer every so often
  void set_alarm(int64_t at_ms);      // calls on_alarm once, at this now_ms(); INT64_MAX: never

  uv_loop_s* uv() const;
  TlsScheduler& tls_scheduler();

 private:
  struct Handles;
  std::unique_ptr<Handles> handles_;
};

}  // namespace cobnut
