// One connection to sentinel-port, without its socket: bytes come in, and bytes go out. Its memory
// is bounded by the three limits below, and by those of commands.h. Owner: the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/arena.h"
#include "base/bytes.h"
#include "resp/parser.h"
#include "sentinel/call.h"
#include "sentinel/events.h"
#include "server_state/cluster.h"

namespace cobnut::sentinel {

class Session {
 public:
  // The longest useful request is a login. A longer one than this ends the connection.
  static constexpr size_t kRequestBytesMax = 16 << 10;
  // With so many unsent bytes no further request runs, until the client has read some.
  static constexpr size_t kOutputPauseBytes = 16 << 10;
  // Events cannot wait. A subscriber with more unsent bytes is disconnected.
  static constexpr size_t kOutputBytesMax = 128 << 10;

  Session(Member& member, uint64_t id, bool has_tls);

  void receive(Bytes bytes) { input_.append(bytes); }  // REQUIRES: wants_input()
  // Runs the requests that are complete, as far as the output has room. It resets `scratch`.
  void run(Arena& scratch);
  void refuse(Bytes error);  // The error is the last reply.
  void end_handover(const Cluster::Answer& answer);
  // False: the output is over its limit, and the caller closes the connection at once.
  [[nodiscard]] bool deliver(const Event& event);

  Bytes output() const { return output_; }
  void consume(size_t bytes);  // The first bytes of output() were sent.

  // After run(), this is true only if no complete request is left.
  bool wants_input() const {
    return !client_.is_closing && !client_.awaits_handover && output_.size() < kOutputPauseBytes;
  }
  bool is_closing() const { return client_.is_closing; }
  // Whether it has sent a request, and is logged in.
  bool is_established() const { return has_run_ && client_.is_logged_in; }

 private:
  Member& member_;
  Client client_;
  RequestParser parser_;
  std::string input_, output_;
  bool has_run_ = false;
};

}  // namespace cobnut::sentinel
