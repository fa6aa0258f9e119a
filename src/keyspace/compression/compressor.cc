#include "keyspace/compression/compressor.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <utility>

namespace cobnut {
namespace {

std::atomic<bool> all_strings_compressed{false};

}  // namespace

void Compressor::follow(const MapTable& table) {
  maps_ = table.sets().compressed;
  lanes_.resize(std::max<size_t>(lanes_.size(), std::bit_width(maps_)));
  for (size_t map = 0; map < lanes_.size(); map++) {
    const auto& learner = table[static_cast<MapNumber>(map)].learner;
    if (lanes_[map].learner == learner) continue;
    lanes_[map] = {.learner = learner};
    has_news_ = true;
  }
}

void Compressor::learn(Lane& lane) {
  if (lane.learner->generation() == lane.lesson.generation) return;
  lane.lesson = lane.learner->lesson();
  lane.unreported = {};
  has_news_ = true;
}

bool Compressor::take_news() {
  for_maps(maps_, [&](MapNumber map) { learn(lanes_[map]); });
  return std::exchange(has_news_, false);
}

bool Compressor::train_if_due() {
  bool has_trained = false;
  for_maps(maps_, [&](MapNumber map) {
    if (!lanes_[map].learner->is_due()) return;
    lanes_[map].learner->train();
    has_trained = true;
  });
  return has_trained;
}

// ---- values

const Compressor::Lane* Compressor::lane_of(MapNumber map) const {
  return maps_ & map_bit(map) ? &lanes_[map] : nullptr;
}

// nullptr: this value of the map is not to be tried.
Compressor::Lane* Compressor::lane_for_try(MapNumber map) {
  if (lane_of(map) == nullptr) return nullptr;
  Lane& lane = lanes_[map];
  if (lane.learner->is_futile() && ++lane.passed_over < compression::Learner::kTriedOneIn)
    return nullptr;
  lane.passed_over = 0;
  learn(lane);
  return &lane;
}

// Its value is empty if it does not fit into `room` bytes.
EntryContent Compressor::compressed_form(const Lane& lane, const EntryContent& content,
                                         TextBuffer& buffer, size_t room) {
  EntryContent compressed = content;
  compressed.encoding = Encoding::kCompressed;
  compressed.value = lane.lesson.dictionary->compress(content.value, buffer.room_for(room), room);
  compressed.value_bytes = compressed.value.size();
  compressed.block_bytes = 0;
  return compressed;
}

void Compressor::compress(const Lane& lane, EntryContent& content, TextBuffer& buffer) const {
  const EntryContent compressed = compressed_form(lane, content, buffer, content.value.size());
  if (!compressed.value.empty() &&
      entries_.bytes_for(compressed) * 8 <= entries_.bytes_for(content) * 7)
    content = compressed;
}

void Compressor::compress_new(MapNumber map, EntryContent& content, TextBuffer& buffer,
                              uint64_t keys) {
  constexpr uint64_t kValuesPerReport = 16;
  Lane* const lane = lane_for_try(map);
  if (lane == nullptr) return;
  if (lane->learner->wants_values()) lane->learner->offer(content.value);
  if (lane->lesson.dictionary == nullptr) return;
  const size_t plain_bytes = content.value_bytes;
  compress(*lane, content, buffer);
  lane->unreported.add({1, plain_bytes, content.value_bytes});
  if (lane->unreported.values == kValuesPerReport)
    lane->learner->report(lane->lesson.generation, std::exchange(lane->unreported, {}), keys);
}

// Old values serve only for the first dictionary. Later ones are for what clients write now.
void Compressor::compress_old(MapNumber map, EntryContent& content, TextBuffer& buffer) {
  Lane* const lane = lane_for_try(map);
  if (lane == nullptr) return;
  if (lane->lesson.dictionary == nullptr) return lane->learner->offer(content.value);
  compress(*lane, content, buffer);
}

// ---- for tests

void Compressor::set_compresses_all(bool on) { all_strings_compressed.store(on); }

bool Compressor::compresses_all() { return all_strings_compressed.load(std::memory_order_relaxed); }

// The learner hears nothing of these values, or it would give the map up.
void Compressor::compress_anyway(MapNumber map, EntryContent& content, TextBuffer& buffer) {
  if (lane_of(map) == nullptr) return;
  Lane& lane = lanes_[map];
  learn(lane);
  if (lane.lesson.dictionary == nullptr) return;
  const size_t room = compression::Dictionary::room_for_any(content.value.size());
  const EntryContent compressed = compressed_form(lane, content, buffer, room);
  if (!compressed.value.empty()) content = compressed;
}

// ---- for the walk

bool Compressor::must_leave_dictionary(MapNumber map, const Entry& entry) const {
  if (!entry.is_compressed()) return false;
  const Lane* const lane = lane_of(map);
  return lane == nullptr || !lane->lesson.keeps(compression::dictionary_of(entry.stored()));
}

// Values that came just before a new dictionary have its shape, but the dictionary before it.
bool Compressor::may_shrink(MapNumber map, const Entry& entry) const {
  const Lane* const lane = lane_of(map);
  if (lane == nullptr) return false;
  const compression::Lesson& lesson = lane->lesson;
  if (entry.is_compressed()) {
    const compression::Tally tally{1, entry.plain_size(), entry.stored().size()};
    return &compression::dictionary_of(entry.stored()) != lesson.dictionary.get() &&
           lesson.is_much_worse(tally.share());
  }
  return entry.encoding() == Encoding::kRaw && compression::has_fitting_size(entry.plain_size()) &&
         (lesson.dictionary != nullptr || lane->learner->wants_values());
}

}  // namespace cobnut
