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
  // `stops` ends each wait. So does a long silence, but much later than clients give up, since the
  // answer still fills the cache.
  explicit StoreConnection(const std::atomic<bool>& stops) : stops_(stops) {}

  void add(std::span<const Bytes> argv);
  size_t added() const { return added_; }
  // Connects if it has to, but fails unless number() is `required` or that is 0.
  MaybeStoreFailure prepare(StoreProgram& program, int64_t timeout_ms, uint64_t required);
  MaybeStoreFailure tell(std::span<const Bytes> argv);  // one request, ahead of those added
  void send(MaybeStoreFailure failed);  // Begins to send what was added, or fails it.
  bool await_answer(int64_t wait_ms);   // true: it has come, or the connection has ended
  MaybeStoreFailure await_replies();
  const std::vector<ParsedReply>& replies() const { return replies_; }

  uint64_t number() const { return socket_.is_open() ? opened_ : 0; }  // Each socket has its own.
  MaybeStoreFailure broken(std::string cause);                         // It closes the socket.
  void close() { socket_.reset(); }

  static constexpr uint64_t kUnknownMap = UINT64_MAX;
  uint64_t map_id = 0;  // the map that the next request concerns

 private:
  static constexpr ReplyLimits kReplyLimits{
      .bulk_bytes_max = 512 << 20, .elements_max = 1 << 20, .depth_max = 2};  // SCAN has depth 2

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
  std::vector<ParsedReply> replies_;  // views of in_

  struct Transfer {
    std::string requests;
    size_t sent = 0;  // bytes
    size_t replies = 0;
    size_t complete_replies = 0, parsed_bytes = 0;
    ReplyParser parser{kReplyLimits};
    int64_t heard_ms = 0;
    MaybeStoreFailure failed;
  } transfer_;
};

}  // namespace cobnut::store
