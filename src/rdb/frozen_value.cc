#include "rdb/frozen_value.h"

#include <bit>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"

namespace cobnut::rdb {

bool FrozenValue::suits(const Entry& entry) {
  return (entry.type() == Type::kList || entry.type() == Type::kStream) &&
         entry.collection() != nullptr;
}

FrozenValue::FrozenValue(const Entry& entry, Writer head, std::function<void(int64_t)> charge)
    : value_(static_cast<BlockCollection*>(entry.collection())),
      outline_(std::move(head)),
      charge_(std::move(charge)) {
  ASSERT(suits(entry));
  const auto outline = entry.type() == Type::kList ? outline_list : outline_stream;
  outline(outline_, *value_, [this](const Gap& gap) {
    pieces_.push_back({outline_.written().size(), gap, nullptr});
  });
  ASSERT(outline_.left().empty() && pieces_.size() < UINT32_MAX);
  slots_.resize(std::bit_ceil(2 * pieces_.size()));
  uint32_t number = 0;
  for (const Piece& piece : pieces_) slot_of_block(piece.gap.block) = ++number;
  value_->add_observer(*this);
  add_charge(static_cast<int64_t>(outline_.written().size() + pieces_.size() * sizeof(Piece) +
                                  slots_.size() * sizeof(uint32_t)));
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

bool FrozenValue::write_slice(Writer& out, size_t bytes, int64_t deadline_us) {
  const size_t before = out.written().size();
  out.needs_version(outline_.version());
  while (pieces_written_ < pieces_.size()) {
    Piece& piece = pieces_[pieces_written_++];
    write_outline(out, piece.outline_end);
    fill(out, piece);
    if (out.written().size() - before >= bytes || monotonic_clock_us() >= deadline_us) return true;
  }
  write_outline(out, outline_.written().size());
  return false;
}

void FrozenValue::write_outline(Writer& out, size_t end) {
  out.raw(Bytes(outline_.written()).substr(outline_written_, end - outline_written_));
  outline_written_ = end;
}

void FrozenValue::fill(Writer& out, Piece& piece) {
  const std::unique_ptr<char[]> copy = std::move(piece.copy);
  ASSERT(copy != nullptr || value_ != nullptr);  // Y5
  Gap gap = piece.gap;
  if (copy != nullptr) {
    gap.block = copy.get();
    add_charge(-static_cast<int64_t>(gap.form->block_bytes(gap.block)));
  }
  gap.fill(out);
}

// ---- what the value tells

void FrozenValue::before_change(const char* block) {
  const uint32_t number = slot_of_block(block);
  if (number > pieces_written_) keep_copy(pieces_[number - 1]);
}

void FrozenValue::on_discard() { add_charge(static_cast<int64_t>(value_->bytes())); }

void FrozenValue::before_move() {
  for (size_t i = pieces_written_; i < pieces_.size(); i++) keep_copy(pieces_[i]);
  leave_value();
}

// ---- memory

void FrozenValue::keep_copy(Piece& piece) {
  if (piece.copy != nullptr) return;  // Y3
  const size_t bytes = piece.gap.form->block_bytes(piece.gap.block);
  piece.copy = std::make_unique_for_overwrite<char[]>(bytes);
  memcpy(piece.copy.get(), piece.gap.block, bytes);
  add_charge(static_cast<int64_t>(bytes));
}

void FrozenValue::leave_value() {
  if (value_ != nullptr) std::exchange(value_, nullptr)->remove_observer(*this);
}

void FrozenValue::release() {
  leave_value();
  add_charge(-charged_bytes_);
}

void FrozenValue::add_charge(int64_t bytes) {
  charged_bytes_ += bytes;
  ASSERT(charged_bytes_ >= 0);  // Y6
  charge_(bytes);
}

}  // namespace cobnut::rdb
