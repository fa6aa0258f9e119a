#include "http/big_keys_scan.h"

#include <algorithm>

#include "base/clock.h"
#include "executor/locks/shard_guard.h"

namespace cobnut::http {
namespace {

// Some slices follow each other, because waking the thread costs as much as a part of a slice.
constexpr int64_t kBurstUs = 200;
// The rest after a burst is so many times as long as the burst: 0.8 % of a core, and the waking.
// A server that uses half of a core then needs less than 3 % more.
constexpr int64_t kRestFactor = 125;
constexpr int64_t kRestLeastMs = 5;  // after the shard was busy
constexpr int64_t kRestMaxMs = 100;  // a burst seems longer if the thread was put aside

}  // namespace

void BigKeysScan::start() {
  if (state_ == State::kRuns) return;
  state_ = State::kRuns;
  found_ = {};
  shard_ = 0;
  walk_.reset();
  keys_at_start_ = server_.sums.sizes().keys;
}

int64_t BigKeysScan::work(int64_t now_ms) {
  if (state_ == State::kRuns && now_ms - looked_ms_ > kUnwatchedMaxMs) state_ = State::kGivenUp;
  if (state_ != State::kRuns) return INT64_MAX;
  if (now_ms < due_ms_) return due_ms_;
  if (!server_.lifecycle.has_data()) return due_ms_ = now_ms + kRestMaxMs;
  const int64_t began_us = monotonic_clock_us();
  while (slice() && monotonic_clock_us() - began_us < kBurstUs) {
  }
  names_.shrink_to_fit();  // a key may have 512 MB
  const int64_t rest_ms = (monotonic_clock_us() - began_us) * kRestFactor / 1000;
  return due_ms_ = now_ms + 1 + std::clamp(rest_ms, kRestLeastMs, kRestMaxMs);
}

// False: the shard is busy, or the walk is done.
bool BigKeysScan::slice() {
  bool has_more = true;
  const auto read = [&] { has_more = read_slice(server_.shards[shard_]->keyspace); };
  if (!try_with_shard(server_, shard_, read)) return false;
  for (const Seen& key : seen_)
    found_.add(Bytes(names_).substr(key.at, key.size), key.db, key.type, key.bytes);
  seen_.clear();
  names_.clear();
  if (!has_more) walk_.reset();
  if (!has_more && ++shard_ == server_.shards.size()) state_ = State::kDone;
  return state_ == State::kRuns;
}

// False: the shard has no more keys.
bool BigKeysScan::read_slice(Keyspace& keyspace) {
  if (!walk_) walk_.emplace(keyspace, SlicedWalk::Expired::kSkipped);
  return walk_->step([&](Found found) {
    const int db = walk_->db();
    seen_.push_back({names_.size(), found->key().size(), db, type_name(found->type()),
                     keyspace.memory_of(db, found)});
    names_ += found->key();
  });
}

}  // namespace cobnut::http
