// PieceReader fetches pieces in a known order, several at once. A day's stream has thousands of
// small pieces, so one request at a time would spend minutes on round trips. Large pieces overlap
// too, since one connection does not fill a network. Each request has a child process of its own,
// which holds the object until the caller takes it. Owner: one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/catalog.h"

namespace cobnut::archive {

using OpenBucket = std::function<std::unique_ptr<Bucket>()>;

class PieceReader {
 public:
  // `listed` tells which pieces of `plan` are large.
  PieceReader(OpenBucket open, const std::string& shard, const std::vector<PieceRun>& plan,
              const ListedPieces& listed);

  // This is Bucket::get(). REQUIRES: the calls follow the plan. They may go on after its end.
  Result<std::optional<std::string>> get(const PieceId& id);

 private:
  struct Request {
    std::unique_ptr<Bucket> bucket;
    bool is_large = false;
  };

  void request_ahead();
  std::unique_ptr<Bucket> idle_bucket(bool is_large);

  const OpenBucket open_;
  const std::string prefix_;
  const ListedPieces& listed_;
  std::deque<PieceRun> unrequested_;
  size_t small_requests_max_ = 1;
  std::deque<Request> requests_;
  // Large pieces have children of their own, so that only these few need much memory.
  std::vector<std::unique_ptr<Bucket>> idle_small_, idle_large_;
};

}  // namespace cobnut::archive
