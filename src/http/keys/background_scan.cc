#include "http/keys/background_scan.h"

#include <algorithm>

#include "base/clock.h"
#include "http/keys/key_names.h"
#include "http/keys/stream_groups.h"

namespace cobnut::http {

void BackgroundScan::start() {
  if (state_ == State::kRuns) return;
  state_ = State::kRuns;
  round_++;
  sizes_ = {};
  shard_ = 0;
  walk_.reset();
  keys_scanned_ = 0;
  keys_at_start_ = server_.sums.sizes().keys;
}

void BackgroundScan::keep_current(int64_t now_ms) {
  constexpr int64_t kRepeatAfterMs = 5000;
  if (state_ == State::kGivenUp) state_ = State::kRuns;
  if (state_ == State::kNone || now_ms - done_ms_ >= kRepeatAfterMs) start();
}

void BackgroundScan::give_up_if_unwatched(int64_t now_ms) {
  if (state_ == State::kRuns && now_ms - looked_ms_ > kUnwatchedMaxMs) state_ = State::kGivenUp;
}

bool BackgroundScan::step() {
  if (!server_.lifecycle.has_data()) return false;
  bool has_more = server_.shards[shard_]->keyspace.stats().keys.get() > 0;
  const auto read = [&](Keyspace& keyspace, const HiddenSlots& hidden) {
    has_more = read_segment(keyspace, hidden);
  };
  if (has_more && try_read_shard(server_, shard_, read) != ShardRead::kDone) return false;
  for (const Seen& key : seen_) count(key);
  seen_.clear();
  names_.clear();
  if (!has_more) walk_.reset();
  if (!has_more && ++shard_ == server_.shards.size()) finish();
  return state_ == State::kRuns;
}

// False: the shard has no more keys.
bool BackgroundScan::read_segment(Keyspace& keyspace, const HiddenSlots& hidden) {
  if (!walk_) walk_.emplace(keyspace, SlicedWalk::Expired::kSkipped);
  return walk_->step([&](Found found) {
    keys_scanned_++;
    if (goal_ == Goal::kStreams && found->type() != Type::kStream) return;
    if (hidden.hides(found->key())) return;
    const int db = walk_->db();
    const Bytes name = truncate_name(found->key());
    const uint64_t amount =
        goal_ == Goal::kSizes ? keyspace.memory_of(db, found) : StreamGroups::rank_of(*found.entry);
    seen_.push_back({names_.size(), name.size(), db, found->type(), amount});
    names_ += name;
  });
}

void BackgroundScan::count(const Seen& key) {
  const Bytes name = Bytes(names_).substr(key.at, key.size);
  if (goal_ == Goal::kSizes) {
    if (permissions_.may_read(name, is_truncated_name(name)))
      sizes_.add(name, key.db, type_name(key.type), key.amount);
  } else if (!is_truncated_name(name) && permissions_.may_see_groups(name)) {
    add_stream(name, key.db, key.amount);
  }
}

void BackgroundScan::add_stream(Bytes name, int db, uint64_t rank) {
  auto place = std::ranges::find_if(
      streams_, [&](const FoundStream& known) { return known.db == db && known.name == name; });
  if (place == streams_.end() && streams_.size() < kStreamsMax) {
    place = streams_.emplace(place);
  } else if (place == streams_.end()) {
    place = std::ranges::min_element(streams_, {}, &FoundStream::rank);
    if (place->rank >= rank) return;
  }
  *place = {std::string(name), db, rank, round_};
}

void BackgroundScan::finish() {
  state_ = State::kDone;
  done_ms_ = monotonic_clock_ms();
  std::erase_if(streams_, [&](const FoundStream& stream) { return stream.round != round_; });
  names_.shrink_to_fit();
  seen_.shrink_to_fit();
}

}  // namespace cobnut::http
