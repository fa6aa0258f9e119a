// The nodes of a graph. A node's record has its code, a GraphNode, and its links on level 0.
//
// Documents with equal codes share a node, and are its owners. A node without owners is dead, and
// stays so. The const methods are for any thread; the store's mutex guards the others.
// Cost: 28 bytes beside the code, and a little over 8 M bytes of links.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>

#include "base/bytes.h"
#include "search/vector/directory.h"
#include "search/vector/quantizer.h"
#include "search/vector/records.h"

namespace cobnut::search::ann {

// The neighbours come first, and kNoSlot fills the rest. A reader that meets a change may miss a
// neighbour, or see one twice.
using NodeLinks = std::span<std::atomic<Slot>>;

struct GraphNode {
  enum Stage : uint8_t {
    kOut,      // free, or about to be
    kWaiting,  // in the tail
    kLinking,  // in the tail, and a thread looks for its neighbours
    kLinked,
  };

  bool is_live() const { return owners.load(std::memory_order_relaxed) != 0; }

  // Calls `test` with the serial of each owner, oldest first, until it returns true.
  template <typename Test>
  bool any_owner(const Test& test) const {
    const uint64_t word = owners.load(std::memory_order_acquire);
    const SerialPage* page = page_in(word);
    if (page == nullptr) return word != 0 && test(word / 2);
    for (size_t at = 0; at < page->size(); at++) {
      if (page->slot(at) != kNoSlot && test(page->serial(at))) return true;
    }
    return false;
  }
  static uint64_t word_of(uint64_t serial) { return 2 * serial + 1; }
  static SerialPage* page_in(uint64_t word) {
    return word % 2 == 0 ? reinterpret_cast<SerialPage*>(word) : nullptr;
  }

  std::atomic<uint64_t> owners;    // 0, word_of() the only one, or the address of a SerialPage
  std::atomic<Slot>* upper_links;  // M for each level above 0
  Slot next_in_bucket;
  uint8_t height;  // its highest level
  std::atomic<Stage> stage;
};
static_assert(sizeof(GraphNode) == 24);

class GraphNodes {
 public:
  // A list of owners that was replaced, if any. Readers may still see it.
  using OldOwners = std::unique_ptr<SerialPage>;

  static size_t record_bytes(const Quantizer& quantizer, size_t m) {
    return quantizer.code_bytes() + sizeof(GraphNode) + 2 * m * sizeof(Slot);
  }
  GraphNodes(const Quantizer& quantizer, size_t m, Records& records)
      : quantizer_(quantizer), m_(m), records_(records) {}
  ~GraphNodes();
  GraphNodes(const GraphNodes&) = delete;
  GraphNodes& operator=(const GraphNodes&) = delete;

  const Quantizer& quantizer() const { return quantizer_; }
  size_t m() const { return m_; }
  Slot end() const { return records_.end(); }
  const char* code(Slot slot) const { return records_.at(slot); }
  float distance(Slot a, Slot b) const { return quantizer_.estimate(code(a), code(b)); }
  GraphNode& operator[](Slot slot) const {
    return *reinterpret_cast<GraphNode*>(records_.at(slot) + quantizer_.code_bytes());
  }
  NodeLinks links(Slot slot, size_t level) const {
    GraphNode& node = (*this)[slot];
    if (level == 0) return {reinterpret_cast<std::atomic<Slot>*>(&node + 1), 2 * m_};
    return {node.upper_links + (level - 1) * m_, m_};
  }

  Slot find(Bytes code);                    // the live node with this code, or kNoSlot
  void create(Slot slot, uint64_t serial);  // REQUIRES: the record has its code
  OldOwners add_owner(Slot slot, uint64_t serial);
  OldOwners remove_owner(Slot slot, uint64_t serial);
  void destroy(Slot slot);  // REQUIRES: no reader can see it
  size_t bytes() { return bytes_ + buckets_.size() * sizeof(Slot); }  // beside the records

 private:
  Bytes code_as_bytes(Slot slot) const { return {code(slot), quantizer_.code_bytes()}; }
  uint8_t random_height(uint64_t serial) const;
  OldOwners set_owners(Slot slot, uint64_t word);
  OldOwners copy_owners(Slot slot, size_t capacity);

  Slot& bucket_of(Bytes code);
  void enlist(Slot slot);
  void delist(Slot slot);
  void split_bucket();

  const Quantizer& quantizer_;
  const size_t m_;
  Records& records_;

  // The live nodes by their codes. Linear hashing adds one bucket at a time, so nothing pauses.
  std::deque<Slot> buckets_{kNoSlot};
  size_t bytes_ = 0;
};

}  // namespace cobnut::search::ann
