#include "rdb/frozen_leaves.h"

#include "rdb/module_fields.h"

namespace cobnut::rdb {
namespace {

constexpr size_t kKeptPointerBytes = 48;  // in the vector, and a node and a bucket of the map

}  // namespace

void save_suggestion(Writer& out, const suggestion::Suggestion& saved) {
  ModuleWriter fields(out);
  fields.text(saved.text());
  fields.real(saved.score);
  fields.text(saved.payload());
}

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

}  // namespace cobnut::rdb
