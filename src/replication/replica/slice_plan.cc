#include "replication/replica/slice_plan.h"

#include <algorithm>

#include "base/numbers.h"
#include "executor/replay.h"
#include "replication/replica/hidden_command.h"

namespace cobnut::replication {
namespace {

ShardScope add_keys_by_row(const Server& server, const CommandSpec* spec,
                           std::span<const Bytes> argv, std::vector<Position>& keys) {
  const size_t before = keys.size();
  if (add_replayed_keys(server, spec, argv, keys))
    return spec != nullptr && keys.size() == before + 1 ? ShardScope::kPlain : ShardScope::kKeys;
  const Bytes name = spec != nullptr ? spec->name : Bytes();
  if (name == "select" || name == "multi" || name == "exec" || name == "ping" || name == "replconf")
    return ShardScope::kPlain;
  if (name == "publish" || name == "spublish") return ShardScope::kKeys;
  if (name != "echo") return ShardScope::kAll;
  ShardScope scope = ShardScope::kKeys;
  with_hidden_command(argv, [&](std::span<const Bytes> hidden) {
    if (!add_replayed_keys(server, replayed_row(hidden), hidden, keys)) scope = ShardScope::kAll;
  });
  return scope;
}

}  // namespace

ShardScope add_streamed_keys(const Server& server, std::span<const Bytes> argv,
                             std::vector<Position>& keys) {
  return add_keys_by_row(server, replayed_row(argv), argv, keys);
}

void SlicePlan::read(const StreamPart& part, int db, bool in_transaction) {
  ASSERT(needs_.empty());
  const int64_t last_db = server_.shards[0]->keyspace.databases() - 1;
  needs_.reserve(part.requests.size());
  keys_.reserve(part.requests.size());
  for (const StreamPart::Request& request : part.requests) {
    const std::span<const Bytes> argv = part.argv_of(request);
    const CommandSpec* const spec = replayed_row(argv);
    const Bytes name = spec != nullptr ? spec->name : Bytes();
    if (name == "multi" || name == "exec") in_transaction = name == "multi";
    if (name == "select")  // only warm() uses it, so a wrong one does no harm
      db = static_cast<int>(std::clamp<int64_t>(parse_int(argv.back()).value_or(0), 0, last_db));
    const ShardScope scope = add_keys_by_row(server_, spec, argv, keys_);
    needs_.push_back({keys_.size(), db, scope, in_transaction});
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
  scope_ = ShardScope::kPlain;
  has_transaction_ = false;
  for (end_ = first; end_ < needs_.size();) {
    const Need& need = needs_[end_];
    if (need.scope == ShardScope::kAll) return choose_all();
    scope_ = std::max(scope_, need.scope);
    has_transaction_ |= need.in_transaction;
    for (const Position position : keys_of(end_)) needed.add(position);
    if (++end_ - first >= count && !need.in_transaction) break;
  }
  shards_.clear();
  needed.each([this](Shard& shard) {
    shard.prefetch_fields(LockMode::kExclusive);
    shards_.push_back(&shard);
  });
}

void SlicePlan::choose_all() {
  scope_ = ShardScope::kAll;
  end_ = needs_.size();
}

std::span<Shard* const> SlicePlan::shards() const {
  return scope_ == ShardScope::kAll ? server_.shards.all() : shards_;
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
