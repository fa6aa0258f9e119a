// The steps by which a batch fetches its keys into the processor's cache (README.md).
#include "base/prefetch.h"
#include "keyspace/keyspace_parts.h"
#include "keyspace/values/collection.h"

namespace cobnut {
namespace {

TableProbe probe_in(const Table* table, Position position) {
  return table != nullptr ? table->probe(position) : TableProbe{};
}

}  // namespace

void Keyspace::prefetch_fields() const {
  prefetch(&tables_);
  prefetch(&parts_->entries);
}

void Keyspace::prefetch_counters() const {
  prefetch_for_writing(&last_found_);
  parts_->entries.prefetch_account();
}

void Keyspace::prefetch_table(int db) const {
  const Table* t = table(db);
  if (t == nullptr) return;
  prefetch(t);
  prefetch(parts_->entries.pool().at_hint());
  if (!parts_->entries.only_times()) prefetch(&parts_->eviction);
}

void Keyspace::prefetch_root(int db, Position position) const {
  if (const Table* t = table(db)) t->prefetch_root(position);
}

TableProbe Keyspace::prefetch_line(int db, Position position) const {
  const TableProbe probe = probe_in(table(db), position);
  if (probe.home == nullptr) return {};
  prefetch(probe.home);
  prefetch(probe.home + 1);
  return probe;
}

Handle Keyspace::likely_entry(int db, Position position) const {
  return likely_entry(db, position, probe_in(table(db), position));
}

Handle Keyspace::likely_entry(int db, Position position, TableProbe probe) const {
  const auto [home, tag] = probe;
  if (home == nullptr) return kNoHandle;
  const uint32_t here = home->matches(tag) & home->own();
  if (here != 0) return home->handles[std::countr_zero(here)];
  // After the last home comes the stash, which has no guests.
  const uint32_t next = home[1].matches(tag) & home[1].guests();
  if (next != 0) return home[1].handles[std::countr_zero(next)];
  table(db)->prefetch_after_miss(position, *home);
  return kNoHandle;
}

void Keyspace::prefetch_entry(Handle handle, bool write) const {
  const Pool& pool = parts_->entries.pool();
  const char* block = pool.at(handle);
  const size_t bytes = parts_->entries.prefetch_bytes();
  for (size_t at = 0; at < bytes; at += sizeof(Line))
    write ? prefetch_for_writing(block + at) : prefetch(block + at);
  if (write) prefetch(pool.release_hint(handle));
}

void Keyspace::prefetch_for_insert(int db) const {
  const KeyspaceParts& parts = *parts_;
  if (const Table* t = table(db)) t->prefetch_counts();
  prefetch_for_writing(&stats_.databases);
  parts.entries.pool().prefetch_room(parts.entries.prefetch_bytes());
  // used_bytes() reads these.
  prefetch(&parts.segments);
  prefetch(&parts.wheel);
  prefetch(&parts.table_bytes);
  if (parts.entries.only_times()) return;
  // Eviction reads these.
  prefetch(&parts.maps.keys_with_own_hand);
  prefetch(&parts.evictor);
  prefetch(&parts.domains);
}

void Keyspace::prefetch_members(int db, const Key& key, std::span<const Bytes> members) const {
  const Table* t = table(db);
  const Found found = t != nullptr ? t->peek(key) : Found();
  if (!found) return;
  if (const Collection* collection = found->collection()) collection->prefetch(members);
}

}  // namespace cobnut
