// The pending entries list (PEL) of a group or a consumer, ordered by id. It is compressed by
// frame-of-reference encoding, because neighbouring entries have similar ids, times and owners.
// Leaves of up to kRowsMax entries are indexed by id. A leaf is:
//
//   header | row ... | 8 bytes of padding, so that any column can be read with an 8-byte load
//
// A row has five columns: the id's ms and seq, the consumer, the delivery time, and the delivery
// count. Each column stores the difference from its minimum in the leaf, in as many bytes (0 to 8)
// as the largest difference needs. So a row takes 4 to 8 bytes instead of 40. A consumer is stored
// as its address, which is usually close to those of other consumers.
//
// Find, insert and erase take O(log n), plus a move within one leaf. If a value does not fit its
// column, the leaf is rewritten with wider columns. Full leaves are split, except the last one, and
// small leaves are merged. Calls that change the table allocate from their `memory` argument. Any
// change invalidates all cursors.
#pragma once

#include <array>
#include <span>

#include "types/stream/ordered_tree.h"
#include "types/stream/stream_id.h"

namespace cobnut {

class Consumer;

struct PendingEntry {
  StreamId id;
  Consumer* consumer = nullptr;  // nullptr if XNACK has released the entry
  // Time of the last delivery in Unix ms, never negative. For a released entry, this field holds
  // its position in the queue of released entries instead.
  int64_t delivered_ms = 0;
  uint64_t deliveries = 0;

  // XNACK FATAL sets the delivery count to this value, and further deliveries do not increment it.
  static constexpr uint64_t kDeliveriesMax = INT64_MAX;
  bool is_released() const { return consumer == nullptr; }
  int64_t idle_since_ms() const { return is_released() ? 0 : delivered_ms; }
  bool has_idled(int64_t idle_ms, int64_t now_ms) const {
    return idle_ms == 0 || is_released() || now_ms - delivered_ms >= idle_ms;
  }
  uint64_t next_deliveries() const { return deliveries + (deliveries == kDeliveriesMax ? 0 : 1); }
};

class PendingTable {
  static constexpr size_t kColumns = 5;
  using Columns = std::array<uint64_t, kColumns>;

  // The index's record for one leaf.
  struct Leaf {
    StreamId first;  // at most the leaf's first id, and greater than every id of the previous leaf
    char* data;
  };
  struct LeafHeader {
    uint16_t capacity;         // bytes allocated
    uint8_t count;             // number of rows, never 0
    uint8_t row_bytes;         // size of one row, which is the sum of bytes[]
    uint8_t bytes[kColumns];   // width of each column in bytes
    uint64_t least[kColumns];  // base value of each column; rows store differences from it
  };
  static_assert(sizeof(LeafHeader) == 56);
  using Leaves = OrderedTree<Leaf, FirstIdOrder>;

 public:
  static constexpr size_t kRowsMax = 64;

  class Cursor {
   public:
    Cursor() = default;
    explicit operator bool() const { return static_cast<bool>(leaf_); }
    StreamId id() const { return id_at(leaf_->data, row_); }
    PendingEntry operator*() const { return entry_at(leaf_->data, row_); }
    void next() {
      if (++row_ < header(leaf_->data).count) return;
      leaf_.next();
      row_ = 0;
    }

   private:
    friend class PendingTable;
    Cursor(Leaves::Cursor leaf, size_t row) : leaf_(leaf), row_(row) {}
    Leaves::Cursor leaf_;
    size_t row_ = 0;
  };

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  Cursor first() const { return {leaves_.first(), 0}; }
  Cursor last() const;                    // REQUIRES: the table is not empty
  Cursor lower_bound(StreamId id) const;  // returns the first entry whose id is >= `id`
  Cursor find(StreamId id) const;         // returns an empty cursor if the id is missing

  // REQUIRES: the id is not in the table.
  void insert(AccountedCollection& memory, const PendingEntry& entry);
  // Overwrites the entry at the cursor. REQUIRES: `entry` has the same id.
  void replace(AccountedCollection& memory, Cursor at, const PendingEntry& entry);
  void erase(AccountedCollection& memory, Cursor at);
  bool erase(AccountedCollection& memory, StreamId id);  // returns false if the id is missing
  // Frees some leaves, as one step of destroying the table. Returns about how many rows it freed,
  // or 0 if the table is empty.
  size_t free_some(AccountedCollection& memory);

  // -- A leaf, or a copy of it, can be read without its table. Its consumers may be gone by then.
  // Calls visit(const char* data) for each leaf, in order.
  template <typename Visit>
  void for_each_leaf(Visit visit) const {
    for (auto leaf = leaves_.first(); leaf; leaf.next()) visit(leaf->data);
  }
  static size_t leaf_rows(const char* data) { return header(data).count; }
  static StreamId id_at(const char* data, size_t row);
  static PendingEntry entry_at(const char* data, size_t at);

 private:
  static const LeafHeader& header(const char* data) {
    return *reinterpret_cast<const LeafHeader*>(data);
  }
  static LeafHeader& header(char* data) { return *reinterpret_cast<LeafHeader*>(data); }
  Leaves::Cursor leaf_of(StreamId id) const;
  static size_t bytes_of(const LeafHeader& leaf, size_t rows);
  static uint64_t read(const char* from, size_t bytes);
  static Columns row_at(const char* data, size_t row);
  static size_t lower_row(const char* data, StreamId id);
  static bool fits(const LeafHeader& leaf, const Columns& row);
  static void write_row(char* data, size_t at, const Columns& row);
  static void reserve(AccountedCollection& memory, Leaf& leaf, size_t rows);
  static void encode(AccountedCollection& memory, Leaf& leaf, std::span<const Columns> rows);
  void insert_leaf(AccountedCollection& memory, StreamId first, std::span<const Columns> rows);
  void insert_row(AccountedCollection& memory, Leaf& leaf, size_t at, const Columns& row);
  void split(AccountedCollection& memory, Leaf& leaf);
  bool merge(AccountedCollection& memory, Leaves::Cursor left);

  Leaves leaves_;
  size_t size_ = 0;
};

}  // namespace cobnut
