#include "shard/row_origins.h"

#include <utility>

namespace cobnut {
namespace {

size_t bytes_of_origin(Bytes key, const RowOrigin& origin) {
  constexpr size_t kNodeBytes = 150;
  return kNodeBytes + key.size() + origin.spellings_bytes;
}

}  // namespace

RowOrigin RowOrigins::of(MapNumber map, Bytes key) const {
  const Tables& tables = tables_.read();
  const auto found = tables.exceptions.find(key);
  return found == tables.exceptions.end() ? RowOrigin{tables.usual_ms[map]} : found->second;
}

void RowOrigins::set(Bytes key, RowOrigin origin) {
  Tables& tables = tables_.write();
  const auto [at, is_new] = tables.exceptions.try_emplace(std::string(key));
  tables.added += is_new;
  bytes_ += bytes_of_origin(key, origin) - (is_new ? 0 : bytes_of_origin(key, at->second));
  at->second = std::move(origin);
}

void RowOrigins::erase(Bytes key) {
  if (bytes_ == 0) return;
  Tables& tables = tables_.write();
  const auto found = tables.exceptions.find(key);
  if (found == tables.exceptions.end()) return;
  bytes_ -= bytes_of_origin(key, found->second);
  tables.exceptions.erase(found);
}

// Checks twice as many entries as were added since the last call, so it keeps up with any rate of
// loads.
void RowOrigins::sweep(const Keyspace& keyspace, const Outbox& outbox) {
  constexpr size_t kLooksLeast = 256;
  if (bytes_ == 0) return;
  Tables& tables = tables_.write();
  size_t looks = kLooksLeast + 2 * std::exchange(tables.added, 0);
  auto at = tables.exceptions.lower_bound(tables.next_swept);
  for (; at != tables.exceptions.end() && looks > 0; looks--) {
    const Bytes key = (at++)->first;
    if (outbox.find(key) == nullptr && keyspace.reader(0).find(Key(key)) == nullptr) erase(key);
  }
  tables.next_swept = at == tables.exceptions.end() ? std::string() : at->first;
}

}  // namespace cobnut
