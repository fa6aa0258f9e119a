#include "clients/transaction.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace cobnut {

// -- what is queued

bool Transaction::can_grow(Args args) const {
  size_t bytes = kQueuedBytes;
  for (const Bytes arg : args.argv()) bytes += sizeof(Bytes) + arg.size();
  if (queue_.size() == queue_.capacity()) bytes += 2 * queue_.size() * sizeof(Queued);
  return can_hold_memory(bytes);
}

void Transaction::queue(const Request& request, Arena& arena) {
  Queued& queued = queue_.emplace_back(Queued{request.spec, request.args});
  flags_ |= flags_of(*request.spec, request.args.argv());
  if (request.spec->route != Route::kKeys) {
    only_keys_ = false;
    return;
  }
  const KeyRange range = key_range(*request.spec, request.args.argv());
  auto* const positions = arena.allocate_array<Position>(range.count);
  for (size_t i = 0; i < range.count; i++)
    positions[i] = key_position(request.args[range.arg_index(i)]);
  queued.args.set_keys(positions, range.count, range.first, range.step);
  key_count_ += range.count;
}

void Transaction::keep_args() {
  while (owned_args_.size() < queue_.size()) {
    Args& args = queue_[owned_args_.size()].args;
    args = owned_args_.emplace_back(args).args();
    bytes_ += owned_args_.back().bytes();
    held_.add(kQueuedBytes);
  }
}

void Transaction::clear_queue() {
  queue_.clear();
  if (queue_.capacity() > kCapacityKept) queue_.shrink_to_fit();
  if (!owned_args_.empty()) {
    held_.release(owned_args_.size() * kQueuedBytes);
    owned_args_.clear();
  }
  flags_ = 0;
  only_keys_ = true;
  key_count_ = bytes_ = 0;
  failed_ = false;
}

// -- what is watched

void Transaction::watch(const ShardMap& shards, int db, const Key& key) {
  if (mark_ == nullptr) mark_ = std::make_shared<std::atomic<bool>>(false);
  if (!shards.of(key.position).watches.add(db, key, mark_)) return;
  watched_.push_back({db, std::string(key.bytes), key.position});
  held_.add(watch_bytes(key.bytes));
}

void Transaction::clear_watched() {
  watched_.clear();
  if (watched_.capacity() > kCapacityKept) watched_.shrink_to_fit();
  mark_ = nullptr;
}

bool Transaction::changed_and_unwatch(const ShardMap& shards) {
  for (const Watched& watched : watched_)
    shards.of(watched.position).watches.look(watched.db, watched.key());
  const bool changed = mark_ != nullptr && mark_->load();
  for (const Watched& watched : watched_) {
    shards.of(watched.position).watches.remove(watched.db, watched.key(), mark_);
    held_.release(watch_bytes(watched.name));
  }
  clear_watched();
  return changed;
}

void Transaction::unwatch(const ShardMap& shards, Mailbox& mailbox) {
  for (const Watched& watched : watched_) held_.release(watch_bytes(watched.name));
  std::ranges::sort(watched_, {}, &Watched::position);  // a shard is a range of positions
  for (auto begin = watched_.begin(); begin != watched_.end();) {
    Shard& shard = shards.of(begin->position);
    const auto end = std::find_if(begin, watched_.end(), [&](const Watched& watched) {
      return &shards.of(watched.position) != &shard;
    });
    std::vector<Watched> keys(std::make_move_iterator(begin), std::make_move_iterator(end));
    auto remove = [&shard, mark = mark_, keys = std::move(keys)] {
      for (const Watched& watched : keys) shard.watches.remove(watched.db, watched.key(), mark);
    };
    shard.lock.push_call(std::move(remove), mailbox);
    begin = end;
  }
  clear_watched();
}

}  // namespace cobnut
