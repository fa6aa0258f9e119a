// What the families of hash commands share.
#pragma once

#include "command_api/arguments.h"
#include "server_state/server.h"
#include "types/hash/hash.h"

namespace cobnut {

inline HashLimits hash_limits(Context& cx) {
  const Options& options = cx.server.options.current();
  return {.fields = static_cast<size_t>(options.hash_max_listpack_entries),
          .text_bytes = static_cast<size_t>(options.hash_max_listpack_value)};
}

inline HashEdit hash_edit(Context& cx, const Key& key, Found found) {
  return HashEdit(cx.keys.at(key), cx.keys.db(), key, found, hash_limits(cx));
}

inline HashView hash_view(Context& cx, const Entry& entry) {
  return HashView(entry, cx.keys.expiry_cutoff_ms());
}

// False: no memory, -OOM is replied.
inline bool hash_committed(Context& cx, HashEdit& hash, std::initializer_list<Event> events) {
  if (hash.committed(events)) return true;
  return failed(cx, err::kOutOfMemory);
}

// Writes how these fields are now: HSET and their deadlines, or HDEL.
void record_hash_fields(Context& cx, const Key& key, Found found, std::span<const Bytes> fields);

}  // namespace cobnut
