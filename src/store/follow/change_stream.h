// The connection on which a backing store reports changed keys
// (src/store_program/follow/README.md). All calls are non-blocking, so that the one thread that
// uses it can drop stale keys on time even if the store hangs.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/descriptor.h"
#include "store/check/store_check.h"
#include "store/follow/change_reader.h"
#include "store/store_program.h"

namespace cobnut::store {

class ChangeStream {
 public:
  explicit ChangeStream(StoreProgram& program) : program_(program) {}

  // Connects, and asks the store to report changed keys. If this or any other method fails, the
  // caller must call close(). REQUIRES: !is_open()
  Status open(int64_t timeout_ms);
  void close();
  int socket() const { return socket_.get(); }  // for poll(); -1 while the stream is closed
  bool is_open() const { return socket_.is_open(); }
  bool has_begun() const { return is_open() && greetings_ == 0; }

  Status ping();  // REQUIRES: has_begun() and !awaits_pong()
  bool awaits_pong() const { return awaits_pong_; }

  // read() sets these if the handshake ended, if the store invalidated all keys, or if a PONG came.
  struct Events {
    bool has_begun = false, has_all_keys = false, has_pong = false;
  };
  // Reads at most kReadBytes, and calls `changed` for each reported key.
  Status read(const std::function<void(Bytes key)>& changed, Events* events);

 private:
  static constexpr size_t kReadBytes = 64 << 10;

  Status send_all(Bytes requests);
  Status take_reply(const StreamItem& reply, Events* events);
  void take_counts(Bytes info, Events* events);

  StoreProgram& program_;
  Descriptor socket_;
  int greetings_ = 0;         // how many replies of the handshake (HELLO etc.) are outstanding
  int64_t begins_by_ms_ = 0;  // the monotonic deadline for the handshake
  bool awaits_login_ = false, awaits_pong_ = false, awaits_counts_ = false;
  // Redis sends no invalidations for SWAPDB, so each PING is preceded by INFO commandstats. These
  // are the call counts of SWAPDB and INFO in the last reply. If `swaps` changes, SWAPDB has run.
  // If `infos` does not grow, CONFIG RESETSTAT has run, and may have hidden a SWAPDB.
  struct CommandCounts {
    uint64_t swaps, infos;
  };
  std::optional<CommandCounts> counts_;  // empty if the store does not support INFO commandstats
  ChangeReader reader_;
  std::string unread_;
};

// For --check-config: tests whether a store on a unix socket supports CLIENT TRACKING.
StoreCheck check_stream(const MapDefinition& map);

}  // namespace cobnut::store
