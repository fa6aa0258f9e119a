#include "persist/dump/moment_walk.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "command/introspection.h"
#include "command/request.h"
#include "command/table.h"
#include "executor/held_shards.h"

namespace cobnut {
namespace {

constexpr int64_t kSliceUs = 50;  // that a shard is held for the walk

}  // namespace

void MomentWalk::begin(const rdb::FileForm& form) {
  form_ = form;
  side_data_ = SideDataCopy(server_.side_data, server_.shards.size());
  set_delay(server_.options.current().rdb_key_save_delay);
  // Nothing is due on a replica: a command that prolongs a deadline may be on its way.
  const bool is_replica = server_.replication.is_replica.load();
  const int64_t now_ms = is_replica ? 0 : moment_at(monotonic_clock_ms()).unix_ms;
  for (size_t i = 0; i < moments_.size(); i++)
    moments_[i].begin(server_.shards[i]->keyspace, now_ms, form_);
}

void MomentWalk::before_write(const Request& request, Keys& keys) {
  const std::span<const Bytes> words = request.args.words();
  for (const KeyUse& use : key_uses(*request.spec)) {
    const KeyRange range = key_range_by_rule(use.keys, words);
    for (size_t i = 0; i < range.count; i++) {
      const Key key(words[range.first + i * range.step]);
      const size_t shard = keys.shard_index(key.position);
      // Words that the command will refuse may look like keys, whose shards are not held.
      if (request.spec->route == Route::kCustom && !keys.holds(shard)) continue;
      before_change(key);
    }
  }
}

void MomentWalk::before_change(const Key& key) {
  const size_t shard = server_.shards.index_of(key.position);
  DEBUG_ASSERT(server_.shards[shard]->lock.held_by_this_thread());
  moments_[shard].before_change(key);
}

// The thread may run before begin() has ended. Then it waits here, for the shards to be left.
void MomentWalk::write_side_data(rdb::FileWriter& file) {
  SideDataCopy copy;
  with_shard(server_, 0, [&] { copy = std::exchange(side_data_, {}); });
  copy.save(file);
}

Status MomentWalk::write_keys(rdb::FileWriter& file, const std::function<Status()>& goes_on) {
  for (size_t i = 0; i < moments_.size(); i++) {
    if (Status written = write_shard(i, file, goes_on); !written.ok()) return written;
  }
  return Ok{};
}

Status MomentWalk::write_shard(size_t index, rdb::FileWriter& file,
                               const std::function<Status()>& goes_on) {
  rdb::KeyRecords records(form_);
  for (bool more = true; more;) {
    if (Status wanted = goes_on(); !wanted.ok()) return wanted;
    int db = 0;
    with_shard(server_, index, [&] { more = moments_[index].walk(kSliceUs, &db, &records); });
    if (Status written = file.add(db, records); !written.ok()) return written;
    if (Status wanted = delay(records.keys(), goes_on); !wanted.ok()) return wanted;
    records.clear();
  }
  end_shard(index);
  return Ok{};
}

// Waits in short steps, since the walk may be cancelled and CONFIG SET may end the delay.
Status MomentWalk::delay(uint64_t keys, const std::function<Status()>& goes_on) const {
  constexpr int64_t kStepUs = 10'000;
  const auto count = static_cast<int64_t>(keys);
  const int64_t began_us = monotonic_clock_us();
  while (const int64_t asked = delay_.load()) {
    const int64_t all_us = asked > 0 ? count * asked : count / -asked;
    const int64_t left_us = began_us + all_us - monotonic_clock_us();
    if (left_us <= 0) break;
    if (Status wanted = goes_on(); !wanted.ok()) return wanted;
    std::this_thread::sleep_for(std::chrono::microseconds(std::min(left_us, kStepUs)));
  }
  return Ok{};
}

void MomentWalk::end_shard(size_t index) {
  std::vector<MomentOfShard::Database> rest;  // is freed when the shard is not held any more
  with_shard(server_, index, [&] { rest = moments_[index].end(); });
}

void MomentWalk::end() {
  for (size_t i = 0; i < moments_.size(); i++) end_shard(i);  // those that were not walked
  side_data_ = {};
}

}  // namespace cobnut
