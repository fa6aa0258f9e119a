#include "executor/move_value.h"

#include "base/assert.h"
#include "keyspace/values/collection.h"

namespace cobnut {

Value value_of(Found found, TextBuffer& buffer) {
  if (found->is_compressed()) return string_value(found->text(buffer));
  if (found->encoding() == Encoding::kInt) return integer_value(found->integer());
  if (Collection* collection = found->collection()) {
    return {.type = found->type(), .encoding = found->encoding(), .collection = collection};
  }
  return {.type = found->type(), .encoding = found->encoding(), .bytes = found->bytes()};
}

WriteResult move_value(const KeyAt& from, const KeyAt& to, Event event) {
  DEBUG_ASSERT(from.db != to.db || from.key.bytes != to.key.bytes);
  // The target comes first: if it has expired, its removal invalidates the entry of the source.
  const Found overwritten = to.home.peek(to.db, to.key);
  const Found found = from.home.peek(from.db, from.key);
  const bool has_map_ttl = found->has_map_ttl();
  TextBuffer buffer;
  Value value = value_of(found, buffer);
  if (!found->is_compressed()) value.block_bytes = found->block_bytes();
  if (value.collection != nullptr) value.collection->move_to(to.home.heap());
  const WriteResult result =
      to.home.put(to.db, to.key, overwritten, value, found->expiry_ms(), Event::kNone);
  if (result != WriteResult::kOk) {
    if (value.collection != nullptr) value.collection->move_to(from.home.heap());
    return result;
  }
  if (has_map_ttl) to.home.set_map_ttl(to.db, to.key, true);
  const bool has_block_moved = value.block_bytes > 0 && to.home.has_taken_block(to.db, to.key);
  const Found moved = from.home.peek(from.db, from.key);  // put() has invalidated the entry
  value.collection != nullptr || has_block_moved
      ? from.home.remove_moved(from.db, from.key, moved, event)
      : from.home.remove(from.db, from.key, moved, event);
  return WriteResult::kOk;
}

}  // namespace cobnut
