#include "replication/replica/slice_plan.h"

#include <algorithm>

#include "base/numbers.h"
#include "executor/replay.h"
#include "replication/replica/hidden_command.h"

namespace cobnut::replication {
namespace {

ShardReach add_keys_by_row(const Server& server, const CommandSpec* spec,
                           std::span<const Bytes> words, std::vector<Position>& keys) {
  const size_t before = keys.size();
  if (add_replayed_keys(server, spec, words, keys))
    return spec != nullptr && keys.size() == before + 1 ? ShardReach::kPlain : ShardReach::kKeys;
  const Bytes name = spec != nullptr ? spec->name : Bytes();
  if (name == "select" || name == "multi" || name == "exec" || name == "ping" || name == "replconf")
    return ShardReach::kPlain;
  if (name == "publish" || name == "spublish") return ShardReach::kKeys;
  if (name != "echo") return ShardReach::kAll;
  ShardReach reach = ShardReach::kKeys;
  with_hidden_command(words, [&](std::span<const Bytes> hidden) {
    if (!add_replayed_keys(server, replayed_row(hidden), hidden, keys)) reach = ShardReach::kAll;
  });
  return reach;
}

}  // namespace

ShardReach add_streamed_keys(const Server& server, std::span<const Bytes> words,
                             std::vector<Position>& keys) {
  return add_keys_by_row(server, replayed_row(words), words, keys);
}

void SlicePlan::read(const StreamPart& part, int db, bool in_transaction) {
  ASSERT(needs_.empty());
  const int64_t last_db = server_.shards[0]->keyspace.databases() - 1;
  needs_.reserve(part.requests.size());
  keys_.reserve(part.requests.size());
  for (const StreamPart::Request& request : part.requests) {
    const std::span<const Bytes> words = part.words_of(request);
    const CommandSpec* const spec = replayed_row(words);
    const Bytes name = spec != nullptr ? spec->name : Bytes();
    if (name == "multi" || name == "exec") in_transaction = name == "multi";
    if (name == "select")  // only warm() uses it, so a wrong one does no harm
      db = static_cast<int>(std::clamp<int64_t>(parse_int(words.back()).value_or(0), 0, last_db));
    const ShardReach reach = add_keys_by_row(server_, spec, words, keys_);
    needs_.push_back({keys_.size(), db, reach, in_transaction});
  }
}

void SlicePlan::clear() {
  needs_ = std::vector<Need>();
  keys_ = std::vector<Position>();
}

std::span<const Position> SlicePlan::keys_of(size_t request) const {
  const size_t begin = request == 0 ? 0 : needs_[request - 1].keys_end;
  return std::span(keys_).subspan(begin, needs_[request].keys_end - begin);
}

void SlicePlan::choose(size_t first, size_t count) {
  ShardSet needed(server_.shards);
  needed.add_shard(0);
  reach_ = ShardReach::kPlain;
  has_transaction_ = false;
  for (end_ = first; end_ < needs_.size();) {
    const Need& need = needs_[end_];
    if (need.reach == ShardReach::kAll) return choose_all();
    reach_ = std::max(reach_, need.reach);
    has_transaction_ |= need.in_transaction;
    for (const Position position : keys_of(end_)) needed.add(position);
    if (++end_ - first >= count && !need.in_transaction) break;
  }
  shards_.clear();
  needed.each([this](Shard& shard) {
    shard.prefetch_fields(LockMode::kAlone);
    shards_.push_back(&shard);
  });
}

void SlicePlan::choose_all() {
  reach_ = ShardReach::kAll;
  end_ = needs_.size();
}

std::span<Shard* const> SlicePlan::shards() const {
  return reach_ == ShardReach::kAll ? server_.shards.all() : shards_;
}

void SlicePlan::warm(size_t first, size_t count) {
  for (size_t request = first; request < std::min(first + count, end_); request++) {
    for (const Position position : keys_of(request)) {
      if (prefetcher_.inner_count() == Prefetcher::kEntriesAtOnce) break;
      prefetcher_.add_inner(needs_[request].db, position, true);
    }
  }
  prefetcher_.warm_inner();
}

}  // namespace cobnut::replication
