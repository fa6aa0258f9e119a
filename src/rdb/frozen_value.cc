#include "rdb/frozen_value.h"

#include <algorithm>
#include <bit>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/clock.h"
#include "types/bloom/large_filter.h"
#include "types/suggestion/dictionary.h"

namespace cobnut::rdb {
namespace {

using Outliner = void (*)(Writer& out, const Collection& value, const AtGap& at_gap);

// nullptr: a collection of this type is no BlockCollection.
Outliner outliner_of(Type type) {
  switch (type) {
    case Type::kList:
      return outline_list;
    case Type::kStream:
      return outline_stream;
    case Type::kJson:
      return outline_document;
    case Type::kBloom:
      return outline_filter;
    case Type::kSuggestions:
      return outline_suggestions;
    default:
      return nullptr;
  }
}

void fill_nothing(Writer&, const Gap&) {}

}  // namespace

// The bits of a large Bloom filter as they were when it was frozen. Each added
// item changes bytes all over the filter, so copies of whole blocks would soon cover all of it.
// This class keeps the old value of each changed byte instead, in 4 bytes. It knows the blocks by
// their offsets, because a filter that grows may move.
class FrozenBits {
 public:
  explicit FrozenBits(const bloom::LargeFilter& filter) : filter_(filter) {}

  // Blocks get the numbers from 0 on. REQUIRES: `bits` follow the block before in the filter's
  // blob, and have at most 64 KiB.
  void add_block(Bytes bits);

  struct Overlap {
    size_t block;
    Bytes bytes;  // empty if there is no such block
  };
  // Returns the first block that has some of these bytes of the blob.
  Overlap first_overlap(Bytes bytes) const;
  // Keeps the present value of these bytes. Returns false, and keeps nothing, if a copy of the
  // block would be cheaper.
  bool keep(const Overlap& overlap);
  // Appends the block as it was, and frees what was kept of it. REQUIRES: once for each block.
  void write(Writer& out, size_t number);

  size_t kept_bytes() const { return kept_bytes_; }

 private:
  struct OldByte {
    uint16_t at;  // in its block
    char value;
  };
  struct Block {
    size_t begin, end;         // offsets in the blob
    std::vector<OldByte> old;  // in the order of the changes
  };

  size_t offset_of(Bytes bytes) const {
    return static_cast<size_t>(bytes.data() - filter_.blob().data());
  }

  const bloom::LargeFilter& filter_;
  std::vector<Block> blocks_;
  size_t kept_bytes_ = 0;
};

void FrozenBits::add_block(Bytes bits) {
  const size_t begin = offset_of(bits);
  ASSERT(bits.size() <= size_t{UINT16_MAX} + 1 && (blocks_.empty() || blocks_.back().end <= begin));
  blocks_.push_back({begin, begin + bits.size(), {}});
}

FrozenBits::Overlap FrozenBits::first_overlap(Bytes bytes) const {
  const size_t begin = offset_of(bytes), end = begin + bytes.size();
  const auto block = std::ranges::upper_bound(blocks_, begin, {}, &Block::end);
  if (block == blocks_.end() || block->begin >= end) return {0, {}};
  const size_t first = std::max(begin, block->begin);
  return {static_cast<size_t>(block - blocks_.begin()),
          filter_.blob().substr(first, std::min(end, block->end) - first)};
}

bool FrozenBits::keep(const Overlap& overlap) {
  Block& block = blocks_[overlap.block];
  const size_t count = block.old.size() + overlap.bytes.size();
  if (count * sizeof(OldByte) > block.end - block.begin) return false;
  const size_t capacity = block.old.capacity();
  size_t at = offset_of(overlap.bytes) - block.begin;
  for (const char value : overlap.bytes) block.old.push_back({static_cast<uint16_t>(at++), value});
  kept_bytes_ += (block.old.capacity() - capacity) * sizeof(OldByte);
  return true;
}

// A byte may have changed twice. Its first change is undone last.
void FrozenBits::write(Writer& out, size_t number) {
  Block& block = blocks_[number];
  const Bytes now = filter_.blob().substr(block.begin, block.end - block.begin);
  if (block.old.empty()) return out.raw(now);
  const std::vector<OldByte> old = std::exchange(block.old, {});
  kept_bytes_ -= old.capacity() * sizeof(OldByte);
  std::string then(now);
  for (size_t i = old.size(); i-- > 0;) then[old[i].at] = old[i].value;
  out.raw(then);
}

// The leaves of suggestions that have changed since their dictionary was frozen.
// A leaf only points to its suggestions, and with payloads they take many kilobytes. So a change of
// the leaf keeps just these pointers, and a suggestion is copied when it changes itself.
class FrozenLeaves {
 public:
  bool has(uint32_t piece) const { return leaves_.contains(piece); }
  // Keeps the pointers of a leaf that is about to change. Returns false, and keeps nothing, if a
  // copy of its suggestions would hardly be larger. REQUIRES: !has(piece).
  bool keep(uint32_t piece, const suggestion::Leaf& leaf);
  // Copies the suggestion at this address, if a kept leaf still points to it.
  void before_change(const char* block);
  // Appends the suggestions that the leaf had, and forgets it. REQUIRES: has(piece).
  void write(Writer& out, uint32_t piece);

  size_t kept_bytes() const { return kept_bytes_; }

 private:
  static constexpr size_t kKeptPointerBytes =
      48;  // in the vector, and a node and a bucket of the map

  struct KeptLeaf {
    std::vector<const suggestion::Suggestion*> unchanged;
    std::vector<std::string> copies;  // the others, serialized
  };

  std::unordered_map<uint32_t, KeptLeaf> leaves_;
  std::unordered_map<const void*, uint32_t> piece_of_;  // for each unchanged suggestion
  size_t kept_bytes_ = 0;
};

bool FrozenLeaves::keep(uint32_t piece, const suggestion::Leaf& leaf) {
  size_t bytes = 0;
  for (const suggestion::Suggestion* each : leaf.used()) bytes += each->block_bytes();
  if (bytes <= 2 * kKeptPointerBytes * leaf.size) return false;
  leaves_[piece].unchanged.assign(leaf.used().begin(), leaf.used().end());
  for (const suggestion::Suggestion* each : leaf.used()) piece_of_[each] = piece;
  kept_bytes_ += kKeptPointerBytes * leaf.size;
  return true;
}

void FrozenLeaves::before_change(const char* block) {
  const auto found = piece_of_.find(block);
  if (found == piece_of_.end()) return;
  KeptLeaf& leaf = leaves_.at(found->second);
  piece_of_.erase(found);
  const auto* const changing = reinterpret_cast<const suggestion::Suggestion*>(block);
  std::erase(leaf.unchanged, changing);
  Writer serialized(LongTexts::kPlain);
  save_suggestion(serialized, *changing);
  leaf.copies.push_back(serialized.written());
  kept_bytes_ += leaf.copies.back().size();
}

void FrozenLeaves::write(Writer& out, uint32_t piece) {
  const KeptLeaf& leaf = leaves_.at(piece);
  for (const std::string& copy : leaf.copies) {
    out.raw(copy);
    kept_bytes_ -= kKeptPointerBytes + copy.size();
  }
  for (const suggestion::Suggestion* each : leaf.unchanged) {
    save_suggestion(out, *each);
    piece_of_.erase(each);
    kept_bytes_ -= kKeptPointerBytes;
  }
  leaves_.erase(piece);
}

// Says when a slice ends.
struct FrozenValue::SliceLimit {
  bool is_reached() const {
    return bytes >= least_bytes && (bytes >= usual_bytes || monotonic_clock_us() >= deadline_us);
  }

  const size_t least_bytes, usual_bytes;
  const int64_t deadline_us;
  size_t bytes = 0;
};

// A document in slices cannot be compressed, since it is one text. So only a large one suits.
bool FrozenValue::suits(const Entry& entry) {
  constexpr size_t kWholeDocumentBytesMax = 4 << 20;
  if (entry.collection() == nullptr || outliner_of(entry.type()) == nullptr) return false;
  return entry.type() != Type::kJson || entry.collection()->bytes() > kWholeDocumentBytesMax;
}

FrozenValue::FrozenValue(const Entry& entry, Writer head, std::function<void(int64_t)> charge)
    : value_(static_cast<BlockCollection*>(entry.collection())),
      type_(entry.type()),
      outline_(std::move(head)),
      charge_(std::move(charge)) {
  ASSERT(suits(entry));
  const AtGap add_piece = [this](const Gap& gap) {
    pieces_.push_back({outline_.written().size(), gap, nullptr});
  };
  outliner_of(type_)(outline_, *value_, add_piece);
  add_piece({fill_nothing, nullptr});
  ASSERT(outline_.left().empty() && pieces_.size() < UINT32_MAX);
  unwritten_ = pieces_.size();
  is_written_.resize(unwritten_);
  if (type_ == Type::kJson) {
    measured_ = 1;
    pieces_[0].gap.bytes = outline_.written().size() - pieces_[0].outline_end - 1;
  }
  if (type_ == Type::kSuggestions) leaves_ = std::make_unique<FrozenLeaves>();
  index_blocks();
  value_->add_observer(*this);
  add_charge(static_cast<int64_t>(outline_.written().size() + pieces_.size() * sizeof(Piece) +
                                  slots_.size() * sizeof(uint32_t)));
}

FrozenValue::~FrozenValue() { ASSERT(value_ == nullptr && charged_bytes_ == 0); }

void FrozenValue::index_blocks() {
  if (type_ == Type::kBloom) {
    bits_ = std::make_unique<FrozenBits>(*static_cast<bloom::LargeFilter*>(value_));
  } else {
    slots_.resize(std::bit_ceil(2 * pieces_.size()));
  }
  for (uint32_t number = 0; number < pieces(); number++) {
    const Gap& gap = pieces_[number].gap;
    if (gap.block == nullptr) continue;
    if (bits_ != nullptr) {
      bits_->add_block({gap.block, gap.bytes});
    } else {
      slot_of_block(gap.block) = number + 1;
    }
  }
}

// Returns a free slot if no piece has this block.
uint32_t& FrozenValue::slot_of_block(const char* block) {
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  for (size_t at = reinterpret_cast<uintptr_t>(block) * kGoldenRatio >> 32;; at++) {
    uint32_t& slot = slots_[at & (slots_.size() - 1)];
    if (slot == 0 || pieces_[slot - 1].gap.block == block) return slot;
  }
}

// ---- slices

// Y7. A usual slice keeps up with few changes.
FrozenValue::SliceLimit FrozenValue::begin_slice(size_t bytes, size_t bytes_max,
                                                 int64_t deadline_us) {
  constexpr size_t kBytesPerChangedByte = 4, kFewChangedBytes = 64 << 10;
  const size_t changed = std::exchange(changed_bytes_, 0);
  const size_t owed = changed <= kFewChangedBytes ? 0 : kBytesPerChangedByte * changed;
  return {std::min(owed, bytes_max), bytes, deadline_us};
}

// Suggestions may stand in any order after the first piece, which has the head.
bool FrozenValue::write_slice(Writer& out, size_t bytes, int64_t deadline_us) {
  if (unwritten_ == 0) return false;
  SliceLimit limit = begin_slice(bytes, 4 * bytes, deadline_us);
  out.needs_version(outline_.version());
  out.note_losses(outline_.losses());
  do {
    if (is_measuring()) {
      limit.bytes += measure_next();
      continue;
    }
    const size_t before = out.written().size();
    write_piece(out, next_piece(type_ == Type::kSuggestions && is_written_[0]));
    limit.bytes += out.written().size() - before;
  } while (unwritten_ > 0 && !limit.is_reached());
  return unwritten_ > 0;
}

bool FrozenValue::write_pieces(size_t bytes, int64_t deadline_us, const TakePieces& take) {
  changed_bytes_ = std::max(changed_bytes_, copied_bytes());
  SliceLimit limit = begin_slice(bytes, 16 * bytes, deadline_us);
  Writer run(LongTexts::kPlain);
  uint32_t first = 0, count = 0;
  const auto end_run = [&] {
    if (count > 0) take(first, std::exchange(count, 0), run.written());
    run.clear();
  };
  do {
    const uint32_t number = next_piece(true);
    if (is_measuring() && pieces_[number].copy == nullptr) {
      limit.bytes += measure_next();
      continue;
    }
    if (number != first + count || run.written().size() >= bytes) end_run();
    if (count++ == 0) first = number;
    const size_t before = run.written().size();
    write_piece(run, number);
    limit.bytes += run.written().size() - before;
  } while (unwritten_ > 0 && !limit.is_reached());
  end_run();
  return unwritten_ > 0;
}

// Y8. Returns the bytes that it has serialized. keep_copy() measures a block that changes first.
size_t FrozenValue::measure_next() {
  const auto number = static_cast<uint32_t>(measured_++);
  if (!needs_block(number)) return 0;
  Writer scratch(LongTexts::kPlain);
  fill_from_value(scratch, number);
  pieces_[0].gap.bytes += scratch.written().size();
  return scratch.written().size();
}

// REQUIRES: some piece is not written yet.
uint32_t FrozenValue::next_piece(bool copies_first) {
  while (!copied_pieces_.empty() && is_written_[copied_pieces_.back()]) copied_pieces_.pop_back();
  if (copies_first && !copied_pieces_.empty()) return copied_pieces_.back();
  while (is_written_[cursor_]) cursor_++;
  return cursor_;
}

void FrozenValue::write_piece(Writer& out, uint32_t number) {
  ASSERT(!is_written_[number]);  // Y3
  Piece& piece = pieces_[number];
  const size_t outline_begin = number == 0 ? 0 : pieces_[number - 1].outline_end;
  out.raw(Bytes(outline_.written()).substr(outline_begin, piece.outline_end - outline_begin));
  if (const std::unique_ptr<std::string> copy = std::move(piece.copy)) {
    fill_from_copy(out, piece.gap, *copy);
    count_copied(-static_cast<int64_t>(copy->size()));
  } else {
    fill_from_value(out, number);
  }
  is_written_[number] = true;
  unwritten_--;
}

void FrozenValue::fill_from_copy(Writer& out, Gap gap, const std::string& copy) {
  if (gap.compressed_bytes == 0) return out.raw(copy);
  gap.block = copy.data();
  gap.fill(out);
}

void FrozenValue::fill_from_value(Writer& out, uint32_t number) {
  const Gap& gap = pieces_[number].gap;
  ASSERT(gap.block == nullptr || value_ != nullptr);  // Y5
  if (bits_ != nullptr && gap.block != nullptr) {
    const size_t kept = bits_->kept_bytes();
    bits_->write(out, number);
    count_copied(-static_cast<int64_t>(kept - bits_->kept_bytes()));
  } else if (leaves_ != nullptr && leaves_->has(number)) {
    const size_t kept = leaves_->kept_bytes();
    leaves_->write(out, number);
    count_copied(-static_cast<int64_t>(kept - leaves_->kept_bytes()));
  } else {
    gap.fill(out);
  }
}

// ---- what the value tells

void FrozenValue::before_change(const char* block) {
  const uint32_t slot = slot_of_block(block);
  if (leaves_ == nullptr) {
    if (slot != 0) keep_copy(slot - 1);
    return;
  }
  if (slot != 0) keep_leaf(slot - 1);
  const size_t kept = leaves_->kept_bytes();
  leaves_->before_change(block);
  if (leaves_->kept_bytes() > kept)
    count_copied(static_cast<int64_t>(leaves_->kept_bytes() - kept));
}

void FrozenValue::before_write(Bytes bytes) {
  while (!bytes.empty()) {
    const FrozenBits::Overlap overlap = bits_->first_overlap(bytes);
    if (overlap.bytes.empty()) return;
    bytes = {overlap.bytes.end(), bytes.end()};
    const auto number = static_cast<uint32_t>(overlap.block);
    if (!needs_block(number)) continue;
    const size_t kept = bits_->kept_bytes();
    if (!bits_->keep(overlap)) {
      keep_copy(number);
    } else if (bits_->kept_bytes() > kept) {
      count_copied(static_cast<int64_t>(bits_->kept_bytes() - kept));
    }
  }
}

void FrozenValue::on_discard() { add_charge(static_cast<int64_t>(value_->bytes())); }

void FrozenValue::before_move() {
  for (uint32_t number = cursor_; number < pieces(); number++) keep_copy(number);
  changed_bytes_ = 0;  // Y7: no further change can come, so there is nothing to keep up with
  leave_value();
}

// ---- memory

bool FrozenValue::needs_block(uint32_t number) const {
  const Piece& piece = pieces_[number];
  return !is_written_[number] && piece.copy == nullptr && piece.gap.block != nullptr;
}

void FrozenValue::keep_leaf(uint32_t number) {
  if (!needs_block(number) || leaves_->has(number)) return;  // Y3
  const size_t kept = leaves_->kept_bytes();
  if (!leaves_->keep(number, *reinterpret_cast<const suggestion::Leaf*>(pieces_[number].gap.block)))
    return keep_copy(number);
  copied_pieces_.push_back(number);
  count_copied(static_cast<int64_t>(leaves_->kept_bytes() - kept));
}

void FrozenValue::keep_copy(uint32_t number) {
  if (!needs_block(number)) return;  // Y3
  const Gap& gap = pieces_[number].gap;
  Writer serialized(LongTexts::kPlain);
  if (gap.compressed_bytes == 0) fill_from_value(serialized, number);
  const Bytes kept = gap.compressed_bytes == 0 ? Bytes(serialized.written())
                                               : Bytes(gap.block, gap.compressed_bytes);
  const size_t bytes = kept.size();
  pieces_[number].copy = std::make_unique<std::string>(kept);  // without spare room
  copied_pieces_.push_back(number);
  if (number >= measured_) pieces_[0].gap.bytes += bytes;  // Y8
  count_copied(static_cast<int64_t>(bytes));
}

void FrozenValue::leave_value() {
  if (value_ != nullptr) std::exchange(value_, nullptr)->remove_observer(*this);
}

void FrozenValue::release() {
  leave_value();
  add_charge(-charged_bytes_);
}

void FrozenValue::count_copied(int64_t bytes) {
  if (bytes > 0) changed_bytes_ += static_cast<size_t>(bytes);
  copied_bytes_.store(copied_bytes() + static_cast<size_t>(bytes), std::memory_order_relaxed);
  add_charge(bytes);
}

void FrozenValue::add_charge(int64_t bytes) {
  charged_bytes_ += bytes;
  ASSERT(charged_bytes_ >= 0);  // Y6
  charge_(bytes);
}

}  // namespace cobnut::rdb
