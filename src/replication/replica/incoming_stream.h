// The stream of changes as a master sends it: requests in RESP, one after another. This class cuts
// it where it may take effect: after a request, or after the EXEC that ends a transaction.
//
// An offset counts every byte of the stream, also those of requests that change nothing. Owner: one
// thread.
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

// Whole requests and whole transactions.
struct StreamPart {
  struct Request {
    size_t first_arg, argc;
    int64_t end;  // the offset after it
  };
  // The arguments point into these bytes, so the bytes must not move.
  std::unique_ptr<const std::string> bytes;
  std::vector<Bytes> argv;  // all requests, one after another
  std::vector<Request> requests;
  int64_t end = 0;  // the offset after the part
  // The last request asks how far this replica is: the offset before it. -1: it does not.
  int64_t asked_at = -1;
  // The master stops, and asks the replica with this node id to take over. Empty: it does not.
  std::string successor;

  std::span<const Bytes> argv_of(const Request& request) const {
    return std::span(argv).subspan(request.first_arg, request.argc);
  }
};

class IncomingStream {
 public:
  // What may wait here, beside one request or one transaction, which may be larger. The master's
  // socket is not read above it.
  static constexpr size_t kWaitingMax = 4 << 20;

  // Lowers that limit. The buffer grows by doubling, and the part that is applied is as large.
  void fit_into(size_t memory_bytes) { waiting_max_ = std::min(kWaitingMax, memory_bytes / 4); }
  // Begins anew: what comes now has this offset.
  void begin(int64_t offset);
  void add(Bytes bytes);
  // All whole requests that have arrived; nothing: there is none, or only a part of a transaction.
  std::optional<StreamPart> take();
  int64_t received() const { return begin_ + static_cast<int64_t>(bytes_.size()); }  // an offset
  bool is_full() const { return bytes_.size() > waiting_max_ && whole_.bytes > 0; }
  // Why nothing more can be read; empty: it can. The link has to end then.
  const std::string& problem() const { return problem_; }

 private:
  struct ArgRange {
    size_t at, size;
  };
  struct Count {
    size_t bytes = 0, argc = 0, requests = 0;
  };

  void read_anew();
  void parse();
  bool note(std::span<const Bytes> argv);

  size_t waiting_max_ = kWaitingMax;
  int64_t begin_ = 0;  // the offset of the first byte
  std::string bytes_;  // received, and not taken yet
  RequestParser parser_;
  Arena arena_;
  std::vector<ArgRange> argv_;
  std::vector<StreamPart::Request> requests_;
  Count parsed_, whole_;  // up to where requests were read, and up to where they may be taken
  bool in_transaction_ = false;
  int64_t asked_at_ = -1;
  std::string successor_;
  std::string problem_;
};

}  // namespace cobnut::replication
