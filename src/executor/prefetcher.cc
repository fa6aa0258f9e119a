#include "executor/prefetcher.h"

#include <algorithm>
#include <utility>

#include "clients/session.h"
#include "keyspace/collection.h"

namespace cobnut {
namespace {

bool names_member(const Request& request) {
  return request.spec != nullptr && request.spec->member != 0 &&
         request.args.size() > request.spec->member && request.args.key_count() == 1;
}

}  // namespace

// Calls f(keyspace, database, position) for each key.
template <typename F>
[[gnu::always_inline]] inline void Prefetcher::for_keys(const Request& request, F f) const {
  for (size_t i = 0; i < request.args.key_count(); i++) {
    const Position position = request.args.key(i).position;
    f(shards_.of(position).keyspace, request.session->client.db, position);
  }
}

// The steps are inlined, since a call of each for each key would take longer than they do.
[[gnu::flatten]] void Prefetcher::warm(std::span<const Request> batch, size_t keys,
                                       bool shares_value) {
  if (!inner_.empty()) [[unlikely]]
    warm_inner();
  for (const Request& request : batch) {
    if (request.same_key) continue;
    for_keys(request, [](const Keyspace& keyspace, int db, Position position) {
      keyspace.prefetch_line(db, position);
    });
  }
  if (keys <= 1) return;  // for one key, a prefetch comes no earlier than the lookup itself
  size_t count = 0;
  for (const Request& request : batch) {
    if (request.same_key) continue;
    for_keys(request, [&](const Keyspace& keyspace, int db, Position position) {
      const Handle entry = keyspace.likely_entry(db, position);
      if (entry == kNoHandle) return;
      likely_[count++] = {&keyspace, entry, (request.spec->flags & kWrite) != 0};
      if (count == kEntriesAtOnce) fetch_likely(std::exchange(count, 0));
    });
  }
  fetch_likely(count);
  if (shares_value) fetch_members(batch);
}

void Prefetcher::fetch_likely(size_t count) const {
  for (const LikelyEntry& likely : std::span(likely_, count))
    likely.keyspace->prefetch_entry(likely.entry, likely.writes);
}

// For each run of requests that name members of one value.
[[gnu::noinline]] void Prefetcher::fetch_members(std::span<const Request> batch) const {
  Bytes members[Collection::kPrefetchMost];
  for (size_t begin = 0, end = 0; begin < batch.size(); begin = end) {
    const Request& first = batch[begin];
    const size_t end_max = std::min(batch.size(), begin + std::size(members));
    while (end < end_max && names_member(batch[end]) && (end == begin || batch[end].same_key)) {
      members[end - begin] = batch[end].args[batch[end].spec->member];
      end++;
    }
    if (end - begin < 2) {  // for one member, a prefetch comes no earlier than the lookup itself
      end = begin + 1;
      continue;
    }
    const Key key = first.args.key(0);
    shards_.of(key.position)
        .keyspace.prefetch_members(first.session->client.db, key, {members, end - begin});
  }
}

void Prefetcher::add_inner(int db, Position position, bool writes) {
  const Keyspace& keyspace = shards_.of(position).keyspace;
  keyspace.prefetch_root(db, position);
  inner_.push_back({&keyspace, db, position, writes});
}

[[gnu::noinline]] void Prefetcher::warm_inner() {
  for (const InnerKey& key : inner_) key.keyspace->prefetch_line(key.db, key.position);
  size_t count = 0;
  for (const InnerKey& key : inner_) {
    const Handle entry = key.keyspace->likely_entry(key.db, key.position);
    if (entry == kNoHandle) continue;
    likely_[count++] = {key.keyspace, entry, key.writes};
    if (count == kEntriesAtOnce) fetch_likely(std::exchange(count, 0));
  }
  fetch_likely(count);
  inner_.clear();
}

}  // namespace cobnut
