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
  compressed_maps_ = table.sets().compressed;
  const uint32_t depth = table[kNoMap].list_compress_depth;
  has_changes_ |= std::exchange(list_compress_depth_, depth) != depth;
  states_.resize(std::max<size_t>(states_.size(), std::bit_width(compressed_maps_)));
  for (size_t map = 0; map < states_.size(); map++) {
    const auto& trainer = table[static_cast<MapNumber>(map)].trainer;
    if (states_[map].trainer == trainer) continue;
    states_[map] = {.trainer = trainer};
    has_changes_ = true;
  }
}

void Compressor::learn(MapState& state) {
  if (state.trainer->generation() == state.model.generation) return;
  state.model = state.trainer->model();
  state.unreported = {};
  has_changes_ = true;
}

bool Compressor::take_changes() {
  for_maps(compressed_maps_, [&](MapNumber map) { learn(states_[map]); });
  return std::exchange(has_changes_, false);
}

bool Compressor::train_if_due() {
  bool has_trained = false;
  for_maps(compressed_maps_, [&](MapNumber map) {
    if (!states_[map].trainer->is_due()) return;
    states_[map].trainer->train();
    has_trained = true;
  });
  return has_trained;
}

// ---- values

const Compressor::MapState* Compressor::state_of(MapNumber map) const {
  return compressed_maps_ & map_bit(map) ? &states_[map] : nullptr;
}

// Returns nullptr if this value should not be compressed, or is skipped as probably incompressible.
Compressor::MapState* Compressor::state_for_try(MapNumber map) {
  if (state_of(map) == nullptr) return nullptr;
  MapState& state = states_[map];
  if (state.trainer->is_incompressible() && ++state.passed_over < compression::Trainer::kTriedOneIn)
    return nullptr;
  state.passed_over = 0;
  learn(state);
  return &state;
}

// Its value is empty if it does not fit into `room` bytes.
EntryContent Compressor::compressed_form(const MapState& state, const EntryContent& content,
                                         TextBuffer& buffer, size_t room) {
  EntryContent compressed = content;
  compressed.encoding = Encoding::kCompressed;
  compressed.value = state.model.dictionary->compress(content.value, buffer.room_for(room), room);
  compressed.value_bytes = compressed.value.size();
  compressed.block_bytes = 0;
  return compressed;
}

void Compressor::compress(const MapState& state, EntryContent& content, TextBuffer& buffer) const {
  const EntryContent compressed = compressed_form(state, content, buffer, content.value.size());
  if (!compressed.value.empty() &&
      entries_.bytes_for(compressed) * 8 <= entries_.bytes_for(content) * 7)
    content = compressed;
}

void Compressor::compress_new(MapNumber map, EntryContent& content, TextBuffer& buffer,
                              uint64_t keys) {
  constexpr uint64_t kValuesPerReport = 16;
  MapState* const state = state_for_try(map);
  if (state == nullptr) return;
  if (state->trainer->wants_values()) state->trainer->offer(content.value);
  if (state->model.dictionary == nullptr) return;
  const size_t plain_bytes = content.value_bytes;
  compress(*state, content, buffer);
  state->unreported.add({1, plain_bytes, content.value_bytes});
  if (state->unreported.values == kValuesPerReport)
    state->trainer->report(state->model.generation, std::exchange(state->unreported, {}), keys);
}

// Old values serve only for the first dictionary. Later ones are for what clients write now.
void Compressor::compress_old(MapNumber map, EntryContent& content, TextBuffer& buffer) {
  MapState* const state = state_for_try(map);
  if (state == nullptr) return;
  if (state->model.dictionary == nullptr) return state->trainer->offer(content.value);
  compress(*state, content, buffer);
}

// ---- for tests

void Compressor::set_compresses_all(bool on) { all_strings_compressed.store(on); }

bool Compressor::compresses_all() { return all_strings_compressed.load(std::memory_order_relaxed); }

// The trainer hears nothing of these values, or it would give the map up.
void Compressor::compress_anyway(MapNumber map, EntryContent& content, TextBuffer& buffer) {
  if (state_of(map) == nullptr) return;
  MapState& state = states_[map];
  learn(state);
  if (state.model.dictionary == nullptr) return;
  const size_t room = compression::Dictionary::room_for_any(content.value.size());
  const EntryContent compressed = compressed_form(state, content, buffer, room);
  if (!compressed.value.empty()) content = compressed;
}

// ---- for the walk

bool Compressor::must_leave_dictionary(MapNumber map, const Entry& entry) const {
  if (!entry.is_compressed()) return false;
  const MapState* const state = state_of(map);
  return state == nullptr || !state->model.keeps(compression::dictionary_of(entry.stored()));
}

// A value that was written just before a new dictionary resembles that dictionary's samples, but is
// compressed with the previous one. So it may shrink too.
bool Compressor::may_shrink(MapNumber map, const Entry& entry) const {
  const MapState* const state = state_of(map);
  if (state == nullptr) return false;
  const compression::Model& model = state->model;
  if (entry.is_compressed()) {
    const compression::Tally tally{1, entry.plain_size(), entry.stored().size()};
    return &compression::dictionary_of(entry.stored()) != model.dictionary.get() &&
           model.is_much_worse(tally.share());
  }
  return entry.encoding() == Encoding::kRaw && compression::has_fitting_size(entry.plain_size()) &&
         (model.dictionary != nullptr || state->trainer->wants_values());
}

}  // namespace cobnut
