// Parses the replication stream from the master, which is a sequence of RESP requests. It cuts the
// stream into parts that can be applied. A part ends after a request outside of a transaction, or
// after an EXEC.
//
// An offset counts every byte of the stream, including the bytes of requests that change nothing.
// Only one thread may use an object.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/arena.h"
#include "base/bytes.h"
#include "resp/parser.h"

namespace cobnut::replication {

// A piece of the replication stream that holds only complete requests and transactions.
struct StreamPart {
  struct Request {
    size_t first_arg, argc;
    int64_t end;  // stream offset after this request
  };
  // The raw bytes of the part. They are on the heap because `argv` points into them.
  std::unique_ptr<const std::string> bytes;
  std::vector<Bytes> argv;  // the arguments of all requests, in order
  std::vector<Request> requests;
  int64_t end = 0;  // stream offset after this part
  // If the last request is REPLCONF GETACK, the offset before that request. Otherwise -1.
  int64_t asked_at = -1;
  // Node id of the replica that the master asks to take over as it shuts down. Empty if the part
  // has no such request.
  std::string successor;

  std::span<const Bytes> argv_of(const Request& request) const {
    return std::span(argv).subspan(request.first_arg, request.argc);
  }
};

class IncomingStream {
 public:
  // Maximum bytes buffered here before the replica stops reading the master's socket. A single
  // request or transaction may exceed it.
  static constexpr size_t kWaitingMax = 4 << 20;

  // Limits the buffered bytes to a quarter of `memory_bytes`. The buffer grows by doubling, and the
  // part being applied can be just as large.
  void fit_into(size_t memory_bytes) { waiting_max_ = std::min(kWaitingMax, memory_bytes / 4); }
  // Discards all buffered bytes. The next byte added has stream offset `offset`.
  void begin(int64_t offset);
  void add(Bytes bytes);
  // Removes and returns the complete requests received so far. Returns nullopt if there are none,
  // or if all belong to an unfinished transaction. The part ends with the first request or
  // transaction that reaches `enough_bytes`.
  std::optional<StreamPart> take(size_t enough_bytes = SIZE_MAX);
  // Returns the stream offset after the last received byte.
  int64_t received() const { return begin_ + static_cast<int64_t>(bytes_.size()); }
  bool is_full() const { return bytes_.size() > waiting_max_ && whole_.bytes > 0; }
  // Returns the protocol error that stopped parsing, or an empty string. After an error the caller
  // must close the link.
  const std::string& problem() const { return problem_; }

 private:
  struct ArgRange {
    size_t at, size;
  };
  struct Count {
    size_t bytes = 0, argc = 0, requests = 0;
  };

  void read_anew();
  void parse(size_t enough_bytes = SIZE_MAX);
  bool note(std::span<const Bytes> argv);

  size_t waiting_max_ = kWaitingMax;
  int64_t begin_ = 0;  // stream offset of the first byte of `bytes_`
  std::string bytes_;  // bytes received and not yet returned by take()
  RequestParser parser_;
  Arena arena_;
  std::vector<ArgRange> argv_;
  std::vector<StreamPart::Request> requests_;
  // `parsed_` counts all that was parsed. `whole_` counts what take() may return, which excludes an
  // unfinished transaction.
  Count parsed_, whole_;
  bool in_transaction_ = false;
  int64_t asked_at_ = -1;
  std::string successor_;
  std::string problem_;
};

}  // namespace cobnut::replication
