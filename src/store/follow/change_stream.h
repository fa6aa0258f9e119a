// The connection on which a store reports its changes (src/store_program/follow/README.md). No call
// waits for the store, so the follower can drop keys on time while a stream begins or hangs.
// Owner: one thread.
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

  // Asks the store to begin a stream. After an error of this or any other call, the caller closes
  // the stream. REQUIRES: !is_open()
  Status open(int64_t timeout_ms);
  void close();
  int socket() const { return socket_.get(); }  // The caller polls it. It is -1 while closed.
  bool is_open() const { return socket_.is_open(); }
  bool has_begun() const { return is_open() && greetings_ == 0; }

  Status ping();  // REQUIRES: has_begun() and !awaits_pong()
  bool awaits_pong() const { return awaits_pong_; }

  // What read() has seen: the start of the stream, a report that any row may have changed, a PONG.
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
  int greetings_ = 0;         // how many replies are still to come before the stream begins
  int64_t begins_by_ms_ = 0;  // the monotonic deadline for these replies
  bool awaits_login_ = false, awaits_pong_ = false, awaits_counts_ = false;
  // Redis reports no key for SWAPDB, so its count of that command is read before each PING.
  struct CommandCounts {
    uint64_t swaps, infos;
  };
  std::optional<CommandCounts> counts_;  // It is empty if the store does not report them.
  ChangeReader reader_;
  std::string unread_;
};

// Tries for --check-config whether a store on a unix socket begins a stream.
StoreCheck check_stream(const MapDefinition& map);

}  // namespace cobnut::store
