#include "search_service/cluster/move_check.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"

namespace cobnut::search_service {
namespace {

// Among the `hashes` of a request, a pause is this number plus its milliseconds.
constexpr uint64_t kPauseBase = uint64_t{1} << 32;
constexpr size_t kQuietTimeAt = 1;  // in the `hashes` of an answer, after the count of its mirrors
// A request retries this long before it asks for a pause. So a reshard goes on beside many queries.
constexpr int64_t kMovePatienceUs = 10'000;

bool is_pause(uint64_t number) { return number >> 32 == 1; }

bool minds_moves(const NodeRequest& request) {
  return request.is_query() || request.kind == NodeRequest::Kind::kRemoveDocuments;
}

}  // namespace

// The pause must last until the next attempt arrives, and the wait before that one doubles.
void MoveCheck::begin_attempt(NodeRequest& request) {
  if (!minds_moves(request)) return;
  const int64_t previous_us = std::exchange(sent_us_, monotonic_clock_us());
  std::erase_if(request.hashes, is_pause);
  if (!disturbed_since_us_ || sent_us_ - *disturbed_since_us_ < kMovePatienceUs) return;
  const int64_t pause_ms = 2 * (sent_us_ - previous_us) / 1000 + 2;
  request.hashes.push_back(kPauseBase +
                           static_cast<uint64_t>(std::min(pause_ms, KeyMoves::kPauseMostMs)));
}

// The margin covers rounding, and clocks whose rates differ.
Status MoveCheck::check(const NodeRequest& request, const std::vector<NodeAnswer>& answers) {
  if (!minds_moves(request)) return Ok{};
  const auto took_us = static_cast<uint64_t>(monotonic_clock_us() - sent_us_);
  const auto has_moved_keys = [&](const NodeAnswer& answer) {
    return answer.hashes.size() > kQuietTimeAt &&
           answer.hashes[kQuietTimeAt] <= took_us + took_us / 1000 + 2;
  };
  if (std::ranges::none_of(answers, has_moved_keys)) {
    disturbed_since_us_.reset();
    return Ok{};
  }
  if (!disturbed_since_us_) disturbed_since_us_ = sent_us_;
  return Error{"MIGRATE is moving keys between the masters"};
}

void pause_moves(KeyMoves& moves, const NodeRequest& request) {
  if (!minds_moves(request)) return;
  const auto pause = std::ranges::find_if(request.hashes, is_pause);
  if (pause != request.hashes.end()) moves.pause_for(static_cast<int64_t>(*pause - kPauseBase));
}

void add_quiet_time(const KeyMoves& moves, const NodeRequest& request, NodeAnswer& answer) {
  if (!minds_moves(request)) return;
  answer.hashes.resize(kQuietTimeAt);
  answer.hashes.push_back(static_cast<uint64_t>(moves.quiet_us()));
}

}  // namespace cobnut::search_service
