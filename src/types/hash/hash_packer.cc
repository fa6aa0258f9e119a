#include "types/hash/hash_packer.h"

#include <algorithm>
#include <array>
#include <bitset>

#include "types/hash/layout_learner.h"
#include "types/listpack/entry_set.h"

namespace cobnut {

HashPacker::Buffers& HashPacker::buffers_of_thread() {
  static thread_local Buffers buffers;
  return buffers;
}

HashPacker::HashPacker(ShardLayouts& layouts, size_t fields_max)
    : layouts_(layouts), buffers_(buffers_of_thread()) {
  ASSERT_OP(fields_max, <=, PackedHashHeader::kFieldsMax);
  if (buffers_.names.size() >= fields_max) return;
  buffers_.names.resize(fields_max);
  buffers_.fields.resize(fields_max);
  buffers_.columns.resize(fields_max);
  buffers_.trial_columns.resize(fields_max);
}

HashPacker::HashPacker(ShardLayouts& layouts, const PackedHash& hash)
    : HashPacker(layouts, hash.header().fields) {
  is_known_distinct_ = true;
  best_.layout = hash.header().layout;
  const Layout* const layout = hash.layout();
  for (FieldCursor fields = hash.fields(); fields.left > 0;) {
    const PackedField field = fields.next();
    buffers_.columns[size_] = field.column;
    best_.shared += field.column != kOwnName;
    add(name_of(field, layout), packed_text::read(field.value), field.deadline_ms());
  }
}

HashPacker::~HashPacker() {
  constexpr size_t kKeptBytesMax = 64 << 10;
  if (buffers_.names.size() > kColumnsMax || buffers_.packed.size() > kKeptBytesMax)
    const Buffers freed = std::exchange(buffers_, {});
}

bool HashPacker::choose_layout(std::optional<uint64_t> key) {
  if (best_.layout == kNoLayout) use_no_layout();
  try_hinted_layouts();
  if (!are_names_distinct()) return false;
  if (best_.shared < size_ && key && is_layout_sample(*key)) {
    const std::span<const Bytes> names(buffers_.names.data(), size_);
    if (const LayoutReference learned = learn_layout(*key, names, layout_table[best_.layout]))
      try_layout(learned.number());
  }
  // A few common names, such as "id", must not keep the layout of another table alive.
  if (best_.layout != kNoLayout && 3 * best_.shared < size_) use_no_layout();
  return true;
}

// Asks for the layouts of each name that the best one lacks so far. It begins in the middle,
// because tables tend to begin and to end with the same columns.
void HashPacker::try_hinted_layouts() {
  constexpr size_t kNamesMax = 16, kTrialsMax = 6;
  std::array<LayoutNumber, 1 + kTrialsMax> tried = {best_.layout};
  size_t trials = 0, names = 0;
  for (size_t i = size_ / 2; i < size_ / 2 + size_ && best_.shared < size_; i++) {
    const size_t index = i < size_ ? i : i - size_;
    if (buffers_.columns[index] != kOwnName) continue;
    size_t trials_of_name = 0;
    layout_table.any_with_name(field_name_hash(buffers_.names[index]), [&](LayoutNumber number) {
      if (std::ranges::find(tried, number) != tried.end()) return false;
      try_layout(tried[++trials] = number);
      return best_.shared == size_ || trials == kTrialsMax || ++trials_of_name == kTrialsMax / 3;
    });
    if (trials == kTrialsMax || ++names == kNamesMax) return;
  }
}

// Makes it the best layout if it has more of the names. Names in its order need no hashing.
void HashPacker::try_layout(LayoutNumber number) {
  const Layout* const layout = layouts_.hold(number);
  if (layout == nullptr) return;
  const std::span<const Bytes> known = layout->names();
  Fit fit{.layout = number, .shared = size_, .is_ascending = true};
  Column next = 0;
  Column* trial = buffers_.trial_columns.data();
  for (const Bytes name : std::span(buffers_.names).first(size_)) {
    if (next < known.size() && same_bytes(known[next], name)) [[likely]] {
      *trial++ = next++;
      continue;
    }
    const Column column = *trial++ = layout->column_of(name);
    if (column != kOwnName) {
      fit.is_ascending &= column >= next;
      next = column + 1;
    } else if (--fit.shared <= best_.shared) {
      return;
    }
  }
  best_ = fit;
  buffers_.columns.swap(buffers_.trial_columns);
}

void HashPacker::use_no_layout() {
  best_ = {};
  std::fill_n(buffers_.columns.begin(), size_, kOwnName);
}

bool HashPacker::are_names_distinct() const {
  if (is_known_distinct_ || (best_.shared == size_ && best_.is_ascending)) return true;
  const std::vector<Bytes>& names = buffers_.names;
  constexpr size_t kFewNames = 8;  // comparing all their pairs costs less than hashing them
  if (size_ <= kFewNames) {
    for (size_t i = 1; i < size_; i++)
      for (size_t j = 0; j < i; j++)
        if (same_bytes(names[i], names[j])) return false;
    return true;
  }
  std::bitset<kColumnsMax> columns;
  listpack::EntrySet own_names(size_ - best_.shared);
  for (uint32_t i = 0; i < size_; i++) {
    const Column column = buffers_.columns[i];
    const auto is_equal = [&](uint32_t other) { return names[other - 1] == names[i]; };
    const bool is_new = column == kOwnName ? own_names.add(names[i], i + 1, is_equal)
                                           : static_cast<bool>(columns[column].flip());
    if (!is_new) return false;
  }
  return true;
}

Bytes HashPacker::pack(bool is_hashtable) {
  const PackedHashHeader header{.layout = best_.layout,
                                .is_hashtable = is_hashtable,
                                .has_deadlines = earliest_ms_ != INT64_MAX,
                                .may_have_own_names = best_.shared < size_,
                                .fields = static_cast<uint32_t>(size_)};
  const size_t bytes_max = header.bytes() + text_bytes_ + size_ * packed_hash::kFieldOverheadMax;
  if (buffers_.packed.size() < bytes_max) buffers_.packed.resize(bytes_max);
  char* const blob = buffers_.packed.data();
  header.write(blob);
  if (header.has_deadlines) packed_hash::write_time(blob + sizeof header, earliest_ms_);
  char* to = blob + header.bytes();
  Column expected = header.first_expected();
  const std::span<const Field> fields(buffers_.fields.data(), size_);
  const Column* const columns = buffers_.columns.data();
  for (size_t i = 0; i < fields.size(); i++) {
    const Column column = columns[i];
    to = packed_hash::write_marker(to, expected, column);
    if (column == kOwnName) to = packed_text::write(to, TextOrInteger::parse(buffers_.names[i]));
    to = packed_hash::write_deadline(to, fields[i].deadline_ms);
    to = packed_text::write(to, TextOrInteger(fields[i].value));
    expected = packed_hash::expected_after(column);
  }
  return {blob, static_cast<size_t>(to - blob)};
}

}  // namespace cobnut
