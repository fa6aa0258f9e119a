// The client of a stream of changes, from its HELLO on. README.md describes the protocol. Each
// failure ends the stream. One thread.
#pragma once

#include <poll.h>

#include <span>
#include <string>

#include "base/arena.h"
#include "resp/parser.h"
#include "store_program/driver.h"

namespace cobnut::store_program {

// Either peer of a stream counts as gone when it has been silent for so long.
inline int64_t silence_ms_max(const Settings& settings) { return settings.timeout_ms + 10'000; }

class StreamSubscriber {
 public:
  // `input` has been read from the socket already.
  StreamSubscriber(const Settings& settings, int socket, std::string input);

  // Answers HELLO, and waits for CLIENT TRACKING.
  MaybeFailure greet();

  // These only fill a buffer, unless it is full. The next wait() reports a failure to send.
  void accept();
  void invalidate(Bytes key);
  void invalidate_all();
  void pong();

  void end(const Failure& cause);

  // Sends the buffer. Then it waits for a request or for one of `others`, for `us` at most.
  MaybeFailure wait(int64_t us, std::span<pollfd> others = {});
  bool awaits_pong() const { return unanswered_pings_ > 0; }

 private:
  enum class Phase : uint8_t { kNew, kGreeted, kTracking };

  MaybeFailure run_requests();
  MaybeFailure run(std::span<const Bytes> argv);
  void reply(Bytes bytes);
  void end_push();
  void flush();

  const Settings& settings_;
  const int socket_;
  Phase phase_ = Phase::kNew;
  size_t unanswered_pings_ = 0;
  int64_t replied_at_ms_;  // the client's silence counts from here, unless it awaits a PONG

  RequestParser parser_;
  Arena arena_;
  std::string input_;

  std::string push_;  // the keys of the next push, as RESP
  size_t push_keys_ = 0;
  std::string output_;
  bool is_broken_ = false;  // some output is lost, so nothing may follow it
};

}  // namespace cobnut::store_program
