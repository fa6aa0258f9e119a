// The connection between the source and the target of a migration. After one line in reply to each
// request of the login, both sides send requests and no replies. socket_link.h is the real one.
//
// Owner: the slot migrator's thread. A job may read from it while that thread waits for the job.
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

  // Why the link has ended; empty: it has not. What came before can still be read.
  virtual const std::string& problem() const = 0;
  virtual int64_t heard_ms() const = 0;  // monotonic: when the last bytes came

  // -- These wait for flush().
  virtual void reply(Bytes line) = 0;
  virtual void send(std::span<const std::string> argv) = 0;
  // CLUSTER SYNCSLOTS step [argument]
  void say(Bytes step, std::optional<Bytes> argument = std::nullopt) {
    const std::string argv[] = {"CLUSTER", "SYNCSLOTS", std::string(step),
                                std::string(argument.value_or(""))};
    send(std::span(argv).first(argument ? 4 : 3));
  }
  virtual size_t unsent() const = 0;  // bytes
  // Writes what the socket takes. It also stops or resumes reading, by how much is unread.
  virtual void flush() = 0;

  virtual std::optional<std::string> read_line() = 0;
  // The next request; empty: none is complete. The arguments last until the next call, or the next
  // turn of the loop.
  virtual std::span<const Bytes> read_request() = 0;
  virtual size_t unread() const = 0;  // bytes
  // All bytes that read_request() has dealt with, including those of an incomplete request.
  virtual uint64_t taken() const = 0;
  virtual bool is_drained() const = 0;  // read_request() has returned all there was
};

// The step of a request CLUSTER SYNCSLOTS, in capitals. Empty: it is another request.
inline std::string step_of(std::span<const Bytes> argv) {
  const bool is_step = argv.size() >= 3 && equal_ignore_case(argv[0], "cluster") &&
                       equal_ignore_case(argv[1], "syncslots");
  return is_step ? to_upper(argv[2]) : std::string();
}

}  // namespace cobnut::cluster
