// One socket to a store, which carries requests and their replies. Owner: one thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/descriptor.h"
#include "resp/reply_parser.h"
#include "store/store_failure.h"
#include "store/store_program.h"

namespace cobnut::store {

class StoreConnection {
 public:
  // A wait for a reply ends when `stops` is set, or after at least 15 s of silence. Clients time
  // out much sooner, but a late reply is still useful for filling the cache.
  explicit StoreConnection(const std::atomic<bool>& stops) : stops_(stops) {}

  void add(std::span<const Bytes> argv);  // Queues a request for the next send().
  size_t added() const { return added_; }
  // Connects if necessary, and sets the timeout of the next requests. A caller that depends on one
  // socket, such as the one with its writer lock, passes that socket's number() as `required`. The
  // call then fails instead of reconnecting. Other callers pass 0.
  MaybeStoreFailure prepare(StoreProgram& program, int64_t timeout_ms, uint64_t required);
  // Sends one request at once and waits for its reply. The queued requests stay queued.
  MaybeStoreFailure tell(std::span<const Bytes> argv);
  // Begins to send the queued requests. If `failed` is set, it discards them instead, and
  // await_replies() returns that failure.
  void send(MaybeStoreFailure failed);
  // Returns true if all replies have come within `wait_ms`, or the connection has ended.
  bool await_answer(int64_t wait_ms);
  // Waits for all replies, and parses them into replies().
  MaybeStoreFailure await_replies();
  const std::vector<ParsedReply>& replies() const { return replies_; }

  // Returns a number that is different for each socket, or 0 if none is open.
  uint64_t number() const { return socket_.is_open() ? opened_ : 0; }
  // Closes the socket, and returns a failure with this cause.
  MaybeStoreFailure broken(std::string cause);
  void close() { socket_.reset(); }

  static constexpr uint64_t kUnknownMap = UINT64_MAX;
  uint64_t map_id = 0;  // the map that the last USE command has selected on this socket

 private:
  static constexpr ReplyLimits kReplyLimits{
      // The depth is 2 because the reply of SCAN has a nested array.
      .bulk_bytes_max = 512 << 20,
      .elements_max = 1 << 20,
      .depth_max = 2};

  MaybeStoreFailure open(StoreProgram& program);
  void begin_transfer(std::string requests, size_t replies);
  MaybeStoreFailure transfer_some(int wait_ms);

  const std::atomic<bool>& stops_;
  int64_t timeout_ms_ = 0;       // the timeout of the requests under way
  int64_t told_timeout_ms_ = 0;  // the last timeout that was sent on this socket
  Descriptor socket_;
  uint64_t opened_ = 0;
  std::string out_, in_;
  size_t added_ = 0;
  std::vector<ParsedReply> replies_;  // Their texts point into in_.

  // The requests that are under way, and how much of their answer has come.
  struct Transfer {
    std::string requests;
    size_t sent = 0;     // how many bytes of `requests` are sent
    size_t replies = 0;  // how many replies are expected
    size_t complete_replies = 0, parsed_bytes = 0;
    ReplyParser parser{kReplyLimits};
    int64_t heard_ms = 0;  // when the last byte was sent or received
    MaybeStoreFailure failed;
  } transfer_;
};

}  // namespace cobnut::store
