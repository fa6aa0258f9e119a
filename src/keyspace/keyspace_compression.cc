// What compression adds to the changes of keys. The rules Z1 to Z6 stand in compressor.h.
#include "keyspace/compression/compressible.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {

Compressor& Keyspace::compressor() { return parts_->compressor; }

const CompressedValues& Keyspace::compressed_values() const {
  return parts_->entries.compressed_values();
}

void Keyspace::compress_content(int db, const Entry* old, EntryContent& content,
                                TextBuffer& buffer) {
  const bool is_forced = Compressor::compresses_all() && content.type == Type::kString &&
                         content.encoding != Encoding::kInt && content.value_bytes > 0 &&
                         content.value_bytes <= compression::kValueBytesMax;
  if (!is_forced &&
      (content.encoding != Encoding::kRaw || !compression::has_fitting_size(content.value_bytes)))
    return;
  MapNumber map = kNoMap;
  if (has_maps_) map = old ? parts_->maps.of(db, *old) : map_table().match(db, content.key);
  if (is_forced) return parts_->compressor.compress_anyway(map, content, buffer);
  const uint64_t keys_here = map == kNoMap ? stats_.keys.get() : parts_->maps.weight(map).keys;
  parts_->compressor.compress_new(map, content, buffer, keys_here * (kSlots / slot_count_));
}

PlainDepths Keyspace::plain_depths(int db, Bytes key) const {
  if (!compresses_) return {};
  const MapTable& maps = map_table();
  const uint32_t by_map = maps.policy_of(db, key).trainer != nullptr ? 1 : 0;
  return {.list = std::max(maps[kNoMap].list_compress_depth, by_map), .stream = by_map};
}

// A value may come from a map with another depth. Only a large one is worth a walk over all keys.
void Keyspace::follow_plain_depth(int db, const Key& key, const Value& value) {
  constexpr size_t kWorthAWalkBytes = 1 << 20;
  CompressibleCollection* const collection = as_compressible(value.type, value.collection);
  if (collection == nullptr) return;
  collection->set_plain_depth(plain_depths(db, key.bytes).of(value.type));
  if (collection->needs_repacking() && collection->plain_bytes() >= kWorthAWalkBytes)
    parts_->compressor.ask_for_walk();
}

void Keyspace::recount_collection(int db, const Key& key) {
  if (has_maps_) commit_with_maps(db, key, false);
}

bool Keyspace::has_taken_block(int db, const Key& key) const {
  return !compresses_ || !table(db)->find(key)->is_compressed();
}

bool Keyspace::change_form(int db, Found found, const EntryContent& content) {
  Table& t = *table(db);
  t.charge();
  const Reweigh reweigh(*this, t, found);
  const Handle old = t.handle_of(found);
  const Handle now = parts_->entries.create_reencoded(old, content);
  if (now == kNoHandle) return false;
  t.replace(&found, now);
  parts_->entries.destroy(old);
  return true;
}

}  // namespace cobnut
