#include "keyspace/compression/repacker.h"

#include "base/clock.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/compression/compressor.h"
#include "keyspace/maps/shard_maps.h"

namespace cobnut {

// A walk that runs is finished first, so that frequent changes cannot keep it from its end.
bool Repacker::begin(const RoomOf& room_of) {
  constexpr int64_t kRetryMs = 1000;
  const uint64_t reassignments = keyspace_.maps().reassignments;
  const bool has_other_maps = std::exchange(reassignments_, reassignments) != reassignments;  // Z3
  is_wanted_ |= keyspace_.compressor().take_changes();
  if (has_other_maps)
    is_wanted_ |= keyspace_.compresses() || keyspace_.compressed_values().total().values.get() > 0;
  if (walk_) return true;
  if (waits_for_room() && keyspace_.clock_ms() >= ended_ms_ + kRetryMs) {
    is_wanted_ |= has_met_observer_;
    for_maps(postponed_, [&](MapNumber map) { is_wanted_ |= room_of(map) != Room::kNo; });
  }
  if (!std::exchange(is_wanted_, false)) return false;
  walk_.emplace(keyspace_, SlicedWalk::Expired::kVisited);
  postponed_ = 0;
  has_met_observer_ = false;
  runs_.set(1);
  return true;
}

bool Repacker::run(int64_t budget_us, const RoomOf& room_of) {
  if (!begin(room_of)) return false;
  const auto choose = [&](Found found) {
    if (has_work(walk_->db(), *found.entry)) keys_.emplace_back(found->key());
  };
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  do {
    if (!keys_.empty()) {
      const Progress progress = repack(walk_->db(), Key(Bytes(keys_.back())), room_of);
      if (progress == Progress::kWaitsForEviction) break;
      if (progress == Progress::kDone) keys_.pop_back();
    } else if (!walk_->step(choose)) {
      is_wanted_ |= walk_->has_met_swap();
      walk_.reset();
      keys_.shrink_to_fit();
      ended_ms_ = keyspace_.clock_ms();
      runs_.set(0);
      return begin(room_of);
    }
  } while (monotonic_clock_us() < deadline_us);
  return true;
}

bool Repacker::has_work(int db, const Entry& entry) const {
  if (const CompressibleCollection* value = as_compressible(entry.type(), entry.collection()))
    return value->needs_repacking() ||
           value->plain_depth() != keyspace_.plain_depths(db, entry.key()).of(entry.type());
  if (entry.type() != Type::kString) return false;
  const Compressor& compressor = keyspace_.compressor();
  const MapNumber map = keyspace_.maps().of(db, entry);
  return compressor.must_leave_dictionary(map, entry) || compressor.may_shrink(map, entry);
}

// The key may have changed since the walk has found it.
Repacker::Progress Repacker::repack(int db, const Key& key, const RoomOf& room_of) {
  const Found found = keyspace_.stored(db, key);
  if (!found || !has_work(db, *found.entry)) return Progress::kDone;
  return found->type() == Type::kString ? repack_string(db, found, room_of)
                                        : repack_blocks(db, key, found, room_of);
}

// An observer would keep a copy of each block that changes its form (Z11), so such a value waits.
Repacker::Progress Repacker::repack_blocks(int db, const Key& key, Found found,
                                           const RoomOf& room_of) {
  CompressibleCollection& value = *as_compressible(found->type(), found->collection());
  value.set_plain_depth(keyspace_.plain_depths(db, key.bytes).of(found->type()));
  if (value.is_observed()) {
    has_met_observer_ = true;
    return Progress::kDone;
  }
  const MapNumber map = keyspace_.maps().of(db, *found.entry);
  const Room room = room_of(map);
  const bool had_room = value.repack_some(room == Room::kYes);
  keyspace_.recount_collection(db, key);
  if (had_room) return value.needs_repacking() ? Progress::kSome : Progress::kDone;
  if (room == Room::kSoon) return Progress::kWaitsForEviction;  // Z6
  postponed_ |= map_bit(map);
  return Progress::kDone;
}

Repacker::Progress Repacker::repack_string(int db, Found found, const RoomOf& room_of) {
  Compressor& compressor = keyspace_.compressor();
  const MapNumber map = keyspace_.maps().of(db, *found.entry);
  const bool must_leave = compressor.must_leave_dictionary(map, *found.entry);
  const Room room = must_leave ? room_of(map) : Room::kYes;
  if (room == Room::kSoon) return Progress::kWaitsForEviction;  // Z6
  bool is_done = false;
  if (room == Room::kYes) {
    TextBuffer plain, compressed;
    EntryContent content = content_in_form(*found.entry, Encoding::kRaw, found->text(plain));
    compressor.compress_old(map, content, compressed);
    if (!must_leave && content.value_bytes >= found->stored().size()) return Progress::kDone;
    is_done = keyspace_.change_form(db, found, content);
  }
  if (!is_done) postponed_ |= map_bit(map);
  return Progress::kDone;
}

// ---- while data are loaded

void Repacker::compress_loaded() {
  constexpr int64_t kSliceUs = 1000;  // the walk itself may fill a sample
  for (bool has_more = keyspace_.compresses(); has_more;) {
    has_more = run(kSliceUs, [](MapNumber) { return Room::kYes; });
    has_more |= keyspace_.compressor().train_if_due();
  }
}

void Repacker::recompress(int db, Found found, compression::Recompressor& recompressor) {
  if (!found->is_compressed()) return;
  TextBuffer plain, compressed;
  const Bytes text = found->text(plain);
  const Bytes smaller = recompressor.compress(compression::dictionary_of(found->stored()), text,
                                              compressed.room_for(text.size()));
  if (smaller.empty() || smaller.size() >= found->stored().size()) return;
  keyspace_.change_form(db, found, content_in_form(*found.entry, Encoding::kCompressed, smaller));
}

}  // namespace cobnut
