#include "executor/batch/prefetcher.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"
#include "clients/session.h"
#include "keyspace/values/collection.h"

namespace cobnut {
namespace {

bool names_member(const Request& request) {
  return request.spec != nullptr && request.spec->member != 0 &&
         request.args.size() > request.spec->member && request.args.key_count() == 1;
}

}  // namespace

[[gnu::flatten]] void Prefetcher::fetch_roots(std::span<const Request> batch) const {
  for (const Request& request : batch) {
    for (size_t i = 0; !request.same_key && i < request.args.key_count(); i++) {
      const Position position = request.args.key(i).position;
      shards_.of(position).keyspace.prefetch_root(request.session->client.db, position);
    }
  }
}

// The steps are inlined, since a call of each for each key would take longer than they do.
[[gnu::flatten, gnu::noinline]] void Prefetcher::warm(std::span<const Request> batch, size_t keys,
                                                      bool shares_value) {
  if (!inner_.empty()) [[unlikely]]
    warm_inner();
  WantedKey wanted[kEntriesAtOnce];
  WantedKey* next = wanted;
  for (const Request& request : batch) {
    const size_t key_count = request.args.key_count();
    if (request.same_key || key_count == 0) continue;
    const int db = request.session->client.db;
    const bool writes = (request.spec->flags & kWrite) != 0;
    for (size_t i = 0; i < key_count; i++) {
      const Position position = request.args.key(i).position;
      const Keyspace& keyspace = shards_.of(position).keyspace;
      *next++ = {&keyspace, position, db, writes, keyspace.prefetch_line(db, position)};
      if (next == std::end(wanted)) [[unlikely]] {
        fetch_entries(wanted);
        next = wanted;
      }
    }
  }
  if (keys <= 1) return;  // for one key, a prefetch comes no earlier than the lookup itself
  fetch_entries({wanted, next});
  if (shares_value) fetch_members(batch);
}

// REQUIRES: at most kEntriesAtOnce keys, whose lines were fetched.
[[gnu::flatten, gnu::noinline]] void Prefetcher::fetch_entries(std::span<const WantedKey> keys) {
  DEBUG_ASSERT(keys.size() <= kEntriesAtOnce);
  Handle* entry = likely_;
  for (const WantedKey& key : keys)
    *entry++ = key.keyspace->likely_entry(key.db, key.position, key.probe);
  entry = likely_;
  for (const WantedKey& key : keys) {
    if (*entry != kNoHandle) {
      key.keyspace->prefetch_entry(*entry, key.writes);
    } else if (key.writes && shards_.outgrow_cache()) {
      key.keyspace->prefetch_for_insert(key.db);
    }
    entry++;
  }
}

// Prefetches the members for each run of requests that use the same collection.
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
  keyspace.prefetch_table(db);
  inner_.push_back({&keyspace, position, db, writes});
}

[[gnu::noinline]] void Prefetcher::warm_inner() {
  for (const WantedKey& key : inner_) key.keyspace->prefetch_root(key.db, key.position);
  for (WantedKey& key : inner_) key.probe = key.keyspace->prefetch_line(key.db, key.position);
  for (size_t done = 0; done < inner_.size(); done += kEntriesAtOnce)
    fetch_entries(std::span(inner_).subspan(done, std::min(kEntriesAtOnce, inner_.size() - done)));
  inner_.clear();
}

}  // namespace cobnut
