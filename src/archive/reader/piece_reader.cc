#include "archive/reader/piece_reader.h"

#include <algorithm>
#include <utility>

namespace cobnut::archive {
namespace {

constexpr uint64_t kRequestsMax = 16;
// A child process takes some milliseconds to start, which only several small pieces are worth.
constexpr uint64_t kPiecesPerChildLeast = 8;
constexpr size_t kLargeRequestsMax = 4;  // Each of them may hold 9 MiB.

}  // namespace

PieceReader::PieceReader(OpenBucket open, const std::string& shard,
                         const std::vector<PieceRun>& plan, const ListedPieces& listed)
    : open_(std::move(open)), prefix_(shard_prefix(shard)), listed_(listed) {
  uint64_t pieces = 0;
  for (const PieceRun& run : plan) {
    if (run.count > 0) unrequested_.push_back(run);
    pieces += run.count;
  }
  small_requests_max_ = std::clamp<uint64_t>(pieces / kPiecesPerChildLeast, 1, kRequestsMax);
}

Result<std::optional<std::string>> PieceReader::get(const PieceId& id) {
  request_ahead();
  if (requests_.empty()) requests_.push_back({idle_bucket(true), true});
  Request request = std::move(requests_.front());
  requests_.pop_front();
  Result<std::optional<std::string>> object = request.bucket->get(prefix_ + id.name());
  (request.is_large ? idle_large_ : idle_small_).push_back(std::move(request.bucket));
  if (object.ok()) request_ahead();
  return object;
}

void PieceReader::request_ahead() {
  while (!unrequested_.empty() && requests_.size() < kRequestsMax) {
    PieceRun& run = unrequested_.front();
    const bool is_large = listed_.large.contains(run.first);
    const auto alike =
        static_cast<size_t>(std::ranges::count(requests_, is_large, &Request::is_large));
    if (alike == (is_large ? kLargeRequestsMax : small_requests_max_)) return;
    requests_.push_back({idle_bucket(is_large), is_large});
    requests_.back().bucket->prefetch(prefix_ + run.first.name());
    run.first.number++;
    if (--run.count == 0) unrequested_.pop_front();
  }
}

std::unique_ptr<Bucket> PieceReader::idle_bucket(bool is_large) {
  std::vector<std::unique_ptr<Bucket>>& idle = is_large ? idle_large_ : idle_small_;
  if (idle.empty()) return open_();
  std::unique_ptr<Bucket> bucket = std::move(idle.back());
  idle.pop_back();
  return bucket;
}

}  // namespace cobnut::archive
