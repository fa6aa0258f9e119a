// The root, lookups and changes.
//
// A lookup goes from the position of a key to its slot's place in the root, and from there to a
// segment. The position also names the key's home line in that segment. The key is in the home
// line, or as a guest in the next line, or in the stash, where hints of the home line lead. Each
// line compares the tags of all its keys at once, so that other entries are seldom read.
//
// insert() puts the key into one of these three. If none has room, grow() builds larger segments
// (rebuild.h) and publishes them in one step. If there is no memory for that, nothing has changed.
#include "keyspace/table/table.h"

#include <cstdlib>

#include "base/aligned.h"
#include "keyspace/table/rebuild.h"

namespace cobnut {
namespace {

constexpr size_t kDirectoryAlign = 64;  // SegmentRef keeps the size in the low bits of the pointer

SegmentRef* allocate_directory(uint32_t bits) {
  const size_t bytes = std::max(sizeof(SegmentRef) << bits, kDirectoryAlign);
  return static_cast<SegmentRef*>(allocate_aligned(kDirectoryAlign, bytes));
}

// Calls f(position) for each key of a segment.
template <typename F>
void for_positions(const EntryStore& entries, SegmentRef ref, F f) {
  for (uint32_t l = 0; l < ref.segment()->line_count(); l++) {
    const Line& line = ref.lines()[l];
    for_bits(line.present(), [&](uint32_t i) { f(entries.position_of(line.handles[i])); });
  }
}

}  // namespace

Table::Table(const TableParts& parts, uint32_t id, int db) : db_(db), parts_(parts), id_(id) {
  ASSERT(std::has_single_bit(parts.slot_count));
  ASSERT_EQ(parts.first_slot % parts.slot_count, 0u);
  ASSERT_OP(id, <, kTablesMax);
  root_.assign(1, SegmentRef::empty(top_depth()));
  slot_keys_.assign(1, 0);
  parts_.table_bytes += metadata_bytes();
}

Table::~Table() {
  detach();
  while (clear_step()) {
  }
  ASSERT_EQ(keys_, size_t{0});
  ASSERT_EQ(segment_bytes_, size_t{0});
  parts_.table_bytes -= metadata_bytes();
  if (parts_.last.table != this) return;
  settle();
  parts_.last.table = nullptr;
}

bool Table::in_shard(Position position) const {
  const uint32_t slot = slot_of(position);
  return slot >= parts_.first_slot && slot - parts_.first_slot < parts_.slot_count;
}

uint32_t Table::top_depth() const {
  return static_cast<uint32_t>(kSlotBits - std::countr_zero(parts_.slot_count));
}

Position Table::leaf_end(Position position, uint32_t depth) const {
  return depth == 0 ? 0 : base_of(position, depth) + (Position{1} << (64 - depth));
}

size_t Table::metadata_bytes() const {
  return sizeof(Table) + root_.size() * (sizeof(SegmentRef) + sizeof(uint32_t)) + directory_bytes_;
}

// -- memory accounting

void Table::settle() const {
  const auto change = static_cast<int64_t>(parts_.entries.take_change());
  if (parts_.last.table != nullptr) parts_.last.table->entry_bytes_ += change;
}

[[gnu::noinline]] void Table::charge_anew() const {
  settle();
  parts_.last = {0, this, {}};
}

size_t Table::entry_bytes() const {
  settle();
  return static_cast<size_t>(std::max<int64_t>(entry_bytes_, 0));
}

// -- root

// Gives each hash slot its own element of the root.
void Table::widen_root() {
  if (root_.size() == parts_.slot_count) return;
  parts_.table_bytes -= metadata_bytes();
  const SegmentRef all = root_[0];
  root_.assign(parts_.slot_count, all);
  slot_keys_.assign(parts_.slot_count, 0);
  root_mask_ = parts_.slot_count - 1;
  parts_.table_bytes += metadata_bytes();
  if (!all) return;
  for_positions(parts_.entries, all,
                [this](Position position) { slot_keys_[root_index(position)]++; });
}

uint32_t Table::keys_in_slot(uint32_t slot) const {
  if (root_.size() == parts_.slot_count) return slot_keys_[slot & root_mask_];
  if (!root_[0]) return 0;
  uint32_t count = 0;
  for_positions(parts_.entries, root_[0],
                [&](Position position) { count += slot_of(position) == slot; });
  return count;
}

std::vector<uint32_t> Table::keys_by_slot() const {
  std::vector<uint32_t> counts(parts_.slot_count);
  if (root_.size() == parts_.slot_count) {
    std::copy_n(&slot_keys_[0], counts.size(), counts.begin());
  } else if (root_[0]) {
    for_positions(parts_.entries, root_[0],
                  [&](Position position) { counts[slot_of(position) - parts_.first_slot]++; });
  }
  return counts;
}

void Table::add_directory_bytes(size_t bytes) {  // modulo 2^64
  directory_bytes_ += bytes;
  parts_.table_bytes += bytes;
}

void Table::drop_directory(uint32_t slot_index) {
  const SegmentRef ref = root_[slot_index];
  if (!ref.is_directory()) return;
  add_directory_bytes(0 - (sizeof(SegmentRef) << ref.depth()));
  std::free(ref.directory());
}

// Makes the directory large enough that publish() of a segment with this base and depth cannot
// fail.
bool Table::reserve_directory(Position base, uint32_t depth) {
  if (depth > top_depth()) widen_root();
  if (depth <= kSlotBits) return true;
  const uint32_t slot_index = root_index(base);
  const SegmentRef old = root_[slot_index];
  const uint32_t bits = depth - kSlotBits;
  const uint32_t old_bits = old.is_directory() ? old.depth() : 0;
  if (bits <= old_bits) return true;
  // With a keyed hash, the segments of one hash slot differ only a little in depth. So a request
  // for a much deeper directory is refused rather than allocated.
  if (bits > static_cast<uint32_t>(std::bit_width(slot_keys_[slot_index] / 256)) + 8) return false;
  SegmentRef* entries = allocate_directory(bits);
  if (entries == nullptr) return false;
  for (uint64_t i = 0; i < uint64_t{1} << bits; i++) {
    entries[i] = old.is_directory() ? old.directory()[i >> (bits - old_bits)] : old;
  }
  drop_directory(slot_index);
  add_directory_bytes(sizeof(SegmentRef) << bits);
  root_[slot_index] = SegmentRef::directory_of(entries, bits);
  return true;
}

void Table::publish(Position base, uint32_t depth, SegmentRef ref) {
  forget_last();
  const uint32_t slot_index = root_index(base);
  if (depth <= kSlotBits) {
    const uint32_t slots = std::min(1u << (kSlotBits - depth), root_mask_ + 1);
    for (uint32_t i = slot_index; i < slot_index + slots; i++) {
      drop_directory(i);
      root_[i] = ref;
    }
    return;
  }
  const SegmentRef root = root_[slot_index];
  ASSERT(root.is_directory() && root.depth() + kSlotBits >= depth);
  const uint64_t first = (base << kSlotBits) >> (64 - root.depth());
  const uint64_t count = uint64_t{1} << (root.depth() + kSlotBits - depth);
  for (uint64_t i = first; i < first + count; i++) root.directory()[i] = ref;
}

void Table::segment_moved(Segment* segment) {
  publish(segment->base, segment->depth, SegmentRef::of(segment));
}

void Table::release_segment(Segment* segment) {
  if (segment->armed != kNoHandle) parts_.entries.pool().release(segment->armed);
  segment_bytes_ -= cobnut::segment_bytes(segment->segment_class);
  parts_.segments.release(segment);
}

// -- lookups

Found Table::found_at(Spot spot) const {
  Handle* const slot = &spot.line->handles[spot.index];
  return {parts_.entries.at(*slot), slot};
}

Handle Table::handle_of(const Found& found) const { return *found.slot; }

[[gnu::always_inline]] inline Found Table::search(Line* line, uint32_t slots, Bytes key) const {
  for (; slots != 0; slots &= slots - 1) {
    Handle* const slot = &line->handles[std::countr_zero(slots)];
    Entry* const entry = parts_.entries.at(*slot);
    if (entry->has_key(key)) [[likely]]
      return {entry, slot};
  }
  return {};
}

// Inlines the comparison of keys, which the compiler would call.
[[gnu::flatten]] Found Table::find(const Key& key) const {
  LastFound& last = parts_.last;
  if (last.position != key.position || last.table != this || !last.found ||
      !last.found->has_key(key.bytes)) {
    charge();
    last = {key.position, this, look_up(key)};
  }
  DEBUG_ASSERT(last.found.slot == look_up(key).slot && last.found.entry == look_up(key).entry);
  return last.found;
}

[[gnu::flatten]] Found Table::peek(const Key& key) const { return look_up(key); }

[[gnu::always_inline]] inline Found Table::look_up(const Key& key) const {
  DEBUG_ASSERT(in_shard(key.position));
  const auto [home, tag] = probe(key.position);
  if (home == nullptr) return {};
  if (Found found = search(home, home->matches(tag) & home->own(), key.bytes)) return found;
  // After the last home comes the stash, which has no guests.
  Line* next = home + 1;
  if (Found found = search(next, next->matches(tag) & next->guests(), key.bytes)) return found;
  return home->hints() == 0 ? Found() : search_stash(key, home->hints());
}

// Few lookups come here. It finds the segment again, so that the others need not keep it.
[[gnu::noinline, gnu::flatten]] Found Table::search_stash(const Key& key, uint32_t hints) const {
  const SegmentRef ref = leaf(key.position);
  const uint8_t tag = tag_of(key.position, ref.depth());
  for (; hints != 0; hints &= hints - 1) {
    Line* stash = ref.lines() + ref.homes() + std::countr_zero(hints);
    const Found found = search(stash, stash->matches(tag) & stash->present(), key.bytes);
    if (found) return found;
  }
  return {};
}

void Table::visit_position(Position position, const std::function<void(Found)>& visit) const {
  const SegmentRef ref = leaf(position);
  if (!ref) return;
  const uint8_t tag = tag_of(position, ref.depth());
  for_keys_of_home(ref, home_of(position, ref.depth(), ref.homes()), [&](Spot spot, bool) {
    if ((spot.line->matches(tag) >> spot.index & 1) == 0) return;
    const Found found = found_at(spot);
    if (key_position(found->key()) == position) visit(found);
  });
}

std::pair<Found, Position> Table::find_by_bits(Position bits, Position mask) const {
  std::pair<Found, Position> result;
  const SegmentRef ref = leaf(bits);
  if (!ref) return result;
  const auto look_at = [&](Line& line, uint32_t slots) {
    for_bits(line.matches(tag_of(bits, ref.depth())) & slots, [&](uint32_t i) {
      const Position position = parts_.entries.position_of(line.handles[i]);
      if ((position & mask) == bits) result = {found_at({&line, i}), position};
    });
  };
  Line* const home = ref.lines() + home_of(bits, ref.depth(), ref.homes());
  look_at(home[0], home[0].own());
  if (result.first) return result;
  look_at(home[1], home[1].guests());
  Line* const stash = ref.lines() + ref.homes();
  for_bits(home->hints(), [&](uint32_t s) { look_at(stash[s], stash[s].present()); });
  return result;
}

std::pair<Segment*, Spot> Table::place_of(
    Position bits, const std::function<bool(const Entry&)>& is_wanted) const {
  const SegmentRef ref = leaf(bits);
  const auto [home, tag] = probe(bits);
  const uint32_t own = home->matches(tag) & home->own();
  const uint32_t guests = home[1].matches(tag) & home[1].guests();
  if (home->hints() == 0 && std::has_single_bit(own | guests << kLineSlots)) {
    const auto index = static_cast<uint32_t>(std::countr_zero(own | guests));
    return {ref.segment(), Spot{own != 0 ? home : home + 1, index}};
  }
  Spot wanted;
  for_keys_of_home(ref, home_of(bits, ref.depth(), ref.homes()), [&](Spot spot, bool) {
    if (spot.line->tags[spot.index] != tag_of(bits, ref.depth())) return;
    const Position position = parts_.entries.position_of(spot.line->handles[spot.index]);
    if ((position & kPlacingMask) == bits && is_wanted(*found_at(spot).entry)) wanted = spot;
  });
  return {ref.segment(), wanted};
}

// Finds a key's slot by the handle of its entry. REQUIRES: the key is in the table.
Found Table::locate(Position position, Handle handle) const {
  const SegmentRef ref = leaf(position);
  Spot spot;
  for_keys_of_home(ref, home_of(position, ref.depth(), ref.homes()), [&](Spot s, bool) {
    if (s.line->handles[s.index] == handle) spot = s;
  });
  ASSERT(spot.line != nullptr);
  return found_at(spot);
}

// -- changes

namespace {

// Eviction makes room for a large value only after the value is stored. So under LFU the value
// starts one tick younger than other new keys, and those are evicted before it.
uint8_t age_with(const Entry& entry, const Eviction& eviction, uint8_t age) {
  if (entry.block_bytes() == 0) return age;
  const Ages ages = eviction.ages();
  const bool yields = ages.favour() == Favour::kFrequency;
  return yields && age == ages.of_new_key() ? (age + 1) & Ages::kMost : age;
}

}  // namespace

// A slot keeps its tag when its key is removed. If a free slot has the tag of a new key, that key
// has probably been here before. Under LFU it then keeps its past (Ages::of_returning_key()).
uint8_t Table::first_age(SegmentRef ref, Position position) const {
  if (!parts_.eviction.counts_hits()) return 0;
  const Ages ages = parts_.eviction.ages();
  if (!ref) return ages.of_new_key();
  const uint32_t home_index = home_of(position, ref.depth(), ref.homes());
  const Line* const home = ref.lines() + home_index;
  const uint8_t tag = tag_of(position, ref.depth());
  for (const Line* line = home; line <= home + (home_index + 1 < ref.homes()); line++) {
    for (uint32_t left = line->matches(tag) & line->free(); left != 0; left &= left - 1) {
      const int i = std::countr_zero(left);
      if (line->handles[i] == 0) continue;  // never used
      parts_.returned.add();
      return ages.of_returning_key(line->eviction[i]);
    }
  }
  return ages.of_new_key();
}

bool Table::insert(Position position, Handle handle, Found* found) {
  DEBUG_ASSERT(in_shard(position));
  forget_last();
  const Entry* entry = parts_.entries.at(handle);
  const SegmentRef ref = leaf(position);
  const bool expires = parts_.maps.has_timer(*entry);
  const uint8_t age = age_with(*entry, parts_.eviction, first_age(ref, position));
  const auto eviction = static_cast<uint8_t>(age | (expires ? kTtlBit : uint8_t{0}));
  const Spot spot = ref ? place_key(ref, position, handle, eviction) : Spot{};
  if (spot) {
    ref.segment()->keys++;
    *found = found_at(spot);
  } else {
    if (!grow(ref, position, handle, eviction)) return false;
    *found = locate(position, handle);
  }
  keys_++;
  slot_keys_[root_index(position)]++;
  if (!expires) return true;
  if (spot) ref.segment()->timed++;  // A rebuilt segment has counted the key.
  if (entry->has_expiry()) expiring_keys_++;
  if (entry->has_expiring_fields()) [[unlikely]]
    count_expiring_hash(1);
  if (arm(position, parts_.maps.next_deadline_ms(db_, *entry))) return true;
  erase(position, *found);
  return false;
}

bool Table::grow(SegmentRef full, Position position, Handle handle, uint8_t eviction) {
  const uint32_t depth = full.depth();
  const Position base = base_of(position, depth);
  if (full && full.segment_class() != SegmentClass::kBig) {
    const auto next = static_cast<SegmentClass>(static_cast<int>(full.segment_class()) + 1);
    Rebuild larger(*this);
    larger.gather_for(full, depth, next);
    larger.add(position, handle, eviction);
    if (larger.fill_one(base, depth, next)) return larger.publish();
  }
  Rebuild rebuild(*this);
  if (full) rebuild.gather(full);
  rebuild.add(position, handle, eviction);
  const bool fits =
      full ? rebuild.split(base, depth) : rebuild.fill(base, depth, smallest_class(depth));
  return fits && rebuild.publish();
}

SegmentClass Table::smallest_class(uint32_t depth) const {
  return depth == top_depth() ? parts_.segments.first_class() : SegmentClass::kSmall;
}

void Table::replace(Found* found, Handle handle) {
  forget_last();
  *found->slot = handle;
  found->entry = parts_.entries.at(handle);
}

void Table::note_expiry(Position position, const Found& found, bool had_expiry) {
  const Spot spot = Spot::of(found.slot);
  uint8_t& eviction = spot.line->eviction[spot.index];
  const bool has_timer = parts_.maps.has_timer(*found.entry);
  expiring_keys_ += found->has_expiry();
  expiring_keys_ -= had_expiry;
  if (has_timer == ((eviction & kTtlBit) != 0)) return;
  eviction ^= kTtlBit;
  Segment* const segment = leaf(position).segment();
  if (has_timer) {
    segment->timed++;
  } else {
    drop_timed_key(segment);
  }
}

void Table::set_members_expire(const Found& found, bool do_expire) {
  const Entry before = found->header();
  parts_.entries.set_members_expire(handle_of(found), do_expire);
  note_expiry(parts_.entries.position_of(handle_of(found)), found, found->has_expiry());
  note_field_ttls(before, *found.entry);
}

[[gnu::noinline]] void Table::count_expiring_hash(int64_t change) {
  parts_.field_ttls.hashes[static_cast<size_t>(db_)].add(static_cast<uint64_t>(change));
}

void Table::erase(Position position, const Found& found) {
  forget_last();
  const SegmentRef ref = leaf(position);
  const Spot spot = Spot::of(found.slot);
  if (spot.line->eviction[spot.index] & kTtlBit) {
    if (found->has_expiry()) expiring_keys_--;
    if (found->has_expiring_fields()) count_expiring_hash(-1);
    drop_timed_key(ref.segment());
  }
  clear_key(ref, position, spot);
  ref.segment()->keys--;
  slot_keys_[root_index(position)]--;
  keys_--;
  erased_++;
}

}  // namespace cobnut
