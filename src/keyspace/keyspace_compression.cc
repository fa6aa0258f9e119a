// What compression adds to the keyspace: it compresses a string that is written whole, and walks
// over the older ones. The rules Z1 to Z6 stand in compressor.h.
#include <utility>

#include "base/clock.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {
namespace {

EntryContent content_with_text(const Entry& entry, Bytes text) {
  return {.key = entry.key(),
          .value = text,
          .value_bytes = text.size(),
          .expiry_ms = entry.expiry_ms(),
          .has_map_ttl = entry.has_map_ttl()};
}

}  // namespace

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

bool Keyspace::has_taken_block(int db, const Key& key) const {
  return !compresses_ || !table(db)->find(key)->is_compressed();
}

// Z5. Without memory for the new entry, the old one stays, and the result is false.
bool Keyspace::change_form(Table& t, Found found, const EntryContent& content) {
  t.charge();
  const Reweigh reweigh(*this, t, found);
  const Handle old = t.handle_of(found);
  const Handle now = parts_->entries.create_twin(old, content);
  if (now == kNoHandle) return false;
  t.replace(&found, now);
  parts_->entries.destroy(old);
  return true;
}

// ---- the walk

void Keyspace::want_repacking() {
  parts_->repacking.is_wanted |= compresses_ || compressed_values().total().values.get() > 0;
}

// A walk that runs is finished first, so that frequent news cannot keep it from its end.
bool Keyspace::begin_repacking(const RoomOf& room_of) {
  constexpr int64_t kRetryMs = 1000;
  Parts::Repacking& walk = parts_->repacking;
  if (parts_->compressor.take_news()) want_repacking();
  if (stats_.repacks.get() != 0) return true;
  if (walk.postponed != 0 && clock_ms_ >= walk.ended_ms + kRetryMs)
    for_maps(walk.postponed, [&](MapNumber map) { walk.is_wanted |= room_of(map) != Room::kNo; });
  if (!walk.is_wanted) return false;
  walk = {.cursor = scan_cursor_at(first_slot_)};
  stats_.repacks.set(1);
  return true;
}

// Finds the next few keys that need work. False: the walk is at its end.
bool Keyspace::find_keys_to_repack() {
  constexpr size_t kKeysPerStep = 16;
  Parts::Repacking& walk = parts_->repacking;
  if (walk.next_db == databases()) return false;
  const int db = walk.db = walk.next_db;
  const Compressor& compressor = parts_->compressor;
  const auto look_at = [&](const Entry& entry) {
    if (entry.type() != Type::kString) return;
    const MapNumber map = parts_->maps.of(db, entry);
    if (compressor.must_leave_dictionary(map, entry) || compressor.may_shrink(map, entry))
      walk.keys.emplace_back(entry.key());
  };
  if (table(db) != nullptr) walk.cursor = table(db)->scan(walk.cursor, kKeysPerStep, look_at);
  if (table(db) == nullptr || walk.cursor == scan_cursor_at(first_slot_ + slot_count_)) {
    walk.next_db++;
    walk.cursor = scan_cursor_at(first_slot_);
  }
  return true;
}

// The key may have changed since the walk has found it. False: it has to wait for eviction (Z6).
bool Keyspace::repack(int db, const Key& key, const RoomOf& room_of) {
  const Found found = table(db) == nullptr ? Found() : table(db)->find(key);
  if (!found) return true;
  Compressor& compressor = parts_->compressor;
  const MapNumber map = parts_->maps.of(db, *found.entry);
  const bool must_leave = compressor.must_leave_dictionary(map, *found.entry);
  if (!must_leave && !compressor.may_shrink(map, *found.entry)) return true;
  const Room room = must_leave ? room_of(map) : Room::kYes;
  if (room == Room::kSoon) return false;
  bool is_done = false;
  if (room == Room::kYes) {
    TextBuffer plain, compressed;
    EntryContent content = content_with_text(*found.entry, found->text(plain));
    compressor.compress_old(map, content, compressed);
    if (!must_leave && content.value_bytes >= found->stored().size()) return true;
    is_done = change_form(*table(db), found, content);
  }
  if (!is_done) parts_->repacking.postponed |= map_bit(map);
  return true;
}

bool Keyspace::repack_slice(int64_t budget_us, const RoomOf& room_of) {
  if (!begin_repacking(room_of)) return false;
  Parts::Repacking& walk = parts_->repacking;
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  do {
    if (!walk.keys.empty()) {
      if (!repack(walk.db, Key(Bytes(walk.keys.back())), room_of)) break;
      walk.keys.pop_back();
    } else if (!find_keys_to_repack()) {
      walk.ended_ms = clock_ms_;
      stats_.repacks.set(0);
      return begin_repacking(room_of);
    }
  } while (monotonic_clock_us() < deadline_us);
  return true;
}

// ---- while data are loaded

void Keyspace::compress_all_now() {
  constexpr int64_t kSliceUs = 1000;  // the walk itself may fill a sample
  const RoomOf always = [](MapNumber) { return Room::kYes; };
  for (bool has_work = true; has_work;) {
    has_work = repack_slice(kSliceUs, always);
    has_work |= parts_->compressor.train_if_due();
  }
}

Position Keyspace::squeeze(int db, Position from, MapSet maps, compression::Squeezer& squeezer) {
  if (table(db) == nullptr) return 0;
  TextBuffer plain, compressed;
  return table(db)->visit_segment(from, [&](Found found) {
    if (!found->is_compressed() || !(maps & map_bit(found->map()))) return;
    const Bytes text = found->text(plain);
    const Bytes smaller = squeezer.compress(compression::dictionary_of(found->stored()), text,
                                            compressed.room_for(text.size()));
    if (smaller.empty() || smaller.size() >= found->stored().size()) return;
    EntryContent content = content_with_text(*found.entry, smaller);
    content.encoding = Encoding::kCompressed;
    change_form(*table(db), found, content);
  });
}

}  // namespace cobnut
