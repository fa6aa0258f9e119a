// The leaves of suggestions that have changed since their dictionary was frozen (frozen_value.h).
// A leaf only points to its suggestions, and with payloads they take many kilobytes. So a change of
// the leaf keeps just these pointers, and a suggestion is copied when it changes itself.
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include "rdb/writer.h"
#include "types/suggestion/dictionary.h"

namespace cobnut::rdb {

void save_suggestion(Writer& out, const suggestion::Suggestion& saved);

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
  struct KeptLeaf {
    std::vector<const suggestion::Suggestion*> unchanged;
    std::vector<std::string> copies;  // the others, serialized
  };

  std::unordered_map<uint32_t, KeptLeaf> leaves_;
  std::unordered_map<const void*, uint32_t> piece_of_;  // for each unchanged suggestion
  size_t kept_bytes_ = 0;
};

}  // namespace cobnut::rdb
