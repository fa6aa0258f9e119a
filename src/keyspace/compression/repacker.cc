#include "keyspace/compression/repacker.h"

#include "base/clock.h"
#include "keyspace/compression/compressor.h"
#include "keyspace/maps/shard_maps.h"

namespace cobnut {

// A walk that runs is finished first, so that frequent changes cannot keep it from its end.
bool Repacker::begin(const RoomOf& room_of) {
  constexpr int64_t kRetryMs = 1000;
  const uint64_t reassignments = keyspace_.maps().reassignments;
  const bool has_other_maps = std::exchange(reassignments_, reassignments) != reassignments;  // Z3
  if (keyspace_.compressor().take_changes() || has_other_maps)
    is_wanted_ |= keyspace_.compresses() || keyspace_.compressed_values().total().values.get() > 0;
  if (walk_) return true;
  if (postponed_ != 0 && keyspace_.clock_ms() >= ended_ms_ + kRetryMs)
    for_maps(postponed_, [&](MapNumber map) { is_wanted_ |= room_of(map) != Room::kNo; });
  if (!std::exchange(is_wanted_, false)) return false;
  walk_.emplace(keyspace_, SlicedWalk::Expired::kVisited);
  postponed_ = 0;
  runs_.set(1);
  return true;
}

bool Repacker::run(int64_t budget_us, const RoomOf& room_of) {
  if (!begin(room_of)) return false;
  const Compressor& compressor = keyspace_.compressor();
  const auto choose = [&](Found found) {
    const Entry& entry = *found.entry;
    if (entry.type() != Type::kString) return;
    const MapNumber map = keyspace_.maps().of(walk_->db(), entry);
    if (compressor.must_leave_dictionary(map, entry) || compressor.may_shrink(map, entry))
      keys_.emplace_back(entry.key());
  };
  const int64_t deadline_us = monotonic_clock_us() + budget_us;
  do {
    if (!keys_.empty()) {
      if (!repack(walk_->db(), Key(Bytes(keys_.back())), room_of)) break;
      keys_.pop_back();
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

// The key may have changed since the walk has found it. False: it has to wait for eviction (Z6).
bool Repacker::repack(int db, const Key& key, const RoomOf& room_of) {
  const Found found = keyspace_.stored(db, key);
  if (!found) return true;
  Compressor& compressor = keyspace_.compressor();
  const MapNumber map = keyspace_.maps().of(db, *found.entry);
  const bool must_leave = compressor.must_leave_dictionary(map, *found.entry);
  if (!must_leave && !compressor.may_shrink(map, *found.entry)) return true;
  const Room room = must_leave ? room_of(map) : Room::kYes;
  if (room == Room::kSoon) return false;
  bool is_done = false;
  if (room == Room::kYes) {
    TextBuffer plain, compressed;
    EntryContent content = content_in_form(*found.entry, Encoding::kRaw, found->text(plain));
    compressor.compress_old(map, content, compressed);
    if (!must_leave && content.value_bytes >= found->stored().size()) return true;
    is_done = keyspace_.change_form(db, found, content);
  }
  if (!is_done) postponed_ |= map_bit(map);
  return true;
}

// ---- while data are loaded

void Repacker::compress_loaded() {
  constexpr int64_t kSliceUs = 1000;  // the walk itself may fill a sample
  for (bool has_work = keyspace_.compresses(); has_work;) {
    has_work = run(kSliceUs, [](MapNumber) { return Room::kYes; });
    has_work |= keyspace_.compressor().train_if_due();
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
