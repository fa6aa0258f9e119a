#include "commands/command_memory.h"

#include <algorithm>

#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "keyspace/values/collection.h"

namespace cobnut {

bool CommandMemory::refuse() { return failed(cx_, no_spare_memory_error()); }

bool try_reserve_for_write(const Context& cx, size_t bytes, size_t recorded_bytes) {
  // The record's buffer doubles while it grows, and the AOF or the backlog copies it.
  constexpr size_t kRecordCopies = 3;
  const Effects* const effects = cx.keys.effects();
  if (effects != nullptr && effects->wants_records()) bytes += kRecordCopies * recorded_bytes;
  return cx.client.replays || reserve_for_turn(bytes);
}

bool reserve_for_write(Context& cx, size_t bytes, size_t recorded_bytes) {
  if (try_reserve_for_write(cx, bytes, recorded_bytes)) return true;
  return failed(cx, no_spare_memory_error());
}

bool reserve_for_removal(Context& cx, const Key& key, size_t count) {
  constexpr size_t kBytesPerName = 96;  // a string and a view of it, in vectors that double
  if (count <= 1 || cx.keys.effects() == nullptr) return true;
  const Entry* const entry = cx.keys.look(key);
  const Collection* const value = entry != nullptr ? entry->collection() : nullptr;
  if (value == nullptr || value->elements() == 0) return true;
  count = std::min(count, value->elements());
  const size_t bytes = count * (value->bytes() / value->elements());
  return reserve_for_write(cx, bytes + count * kBytesPerName, bytes);
}

}  // namespace cobnut
