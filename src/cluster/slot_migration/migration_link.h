// MigrationLink is the connection between the source and the target of a slot migration. The
// opening requests (AUTH, and ESTABLISH or RESUME) each get a one-line reply. After that, both
// sides send only requests. socket_link.h implements it with a socket.
//
// The slot migrator's thread uses it. A job on another thread may read from it while the slot
// migrator's thread waits for that job.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/text.h"

namespace cobnut::cluster {

class MigrationLink {
 public:
  virtual ~MigrationLink() = default;

  // Returns why the link has ended, or an empty string if it is open. What arrived before the end
  // can still be read.
  virtual const std::string& problem() const = 0;
  virtual int64_t heard_ms() const = 0;  // the monotonic time at which bytes last arrived

  // -- These only buffer their output. flush() sends it.
  virtual void reply(Bytes line) = 0;
  virtual void send(std::span<const std::string> argv) = 0;
  // Sends the request "CLUSTER SYNCSLOTS step [argument]".
  void say(Bytes step, std::optional<Bytes> argument = std::nullopt) {
    const std::string argv[] = {"CLUSTER", "SYNCSLOTS", std::string(step),
                                std::string(argument.value_or(""))};
    send(std::span(argv).first(argument ? 4 : 3));
  }
  virtual size_t unsent() const = 0;  // the number of buffered bytes
  // Writes as much as the socket takes. It also stops or resumes reading, depending on how much
  // input is unread.
  virtual void flush() = 0;

  virtual std::optional<std::string> read_line() = 0;
  // Returns the next request, or an empty span if none is complete. The arguments are valid until
  // the next call, or the next turn of the loop.
  virtual std::span<const Bytes> read_request() = 0;
  virtual size_t unread() const = 0;  // the number of received bytes that are not read yet
  // Returns how many bytes read_request() has consumed in all, including those of an incomplete
  // request.
  virtual uint64_t taken() const = 0;
  virtual bool is_drained() const = 0;  // whether read_request() has returned all that arrived
};

// Returns the step of a request "CLUSTER SYNCSLOTS step" in upper case, or an empty string for any
// other request.
inline std::string step_of(std::span<const Bytes> argv) {
  const bool is_step = argv.size() >= 3 && equal_ignore_case(argv[0], "cluster") &&
                       equal_ignore_case(argv[1], "syncslots");
  return is_step ? to_upper(argv[2]) : std::string();
}

}  // namespace cobnut::cluster
