// Documents in the order of their serials, with their terms and columns.
//
// One thread builds a segment. Once it is published any thread may read it, and only two words of
// each document change: its expiry, and the version at which it died.
// Cost: 48 bytes a document, and 8 more in an index with text.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <vector>

#include "search/keys.h"
#include "search/segment/columns.h"
#include "search/segment/layout.h"
#include "search/segment/terms.h"

namespace cobnut::search {

// A word that one thread changes while others read or copy it. It orders no other memory.
template <typename T>
class Relaxed {
 public:
  explicit Relaxed(T value) : value_(value) {}
  Relaxed(const Relaxed& other) noexcept : value_(other.get()) {}

  T get() const { return value_.load(std::memory_order_relaxed); }
  void set(T value) { value_.store(value, std::memory_order_relaxed); }

 private:
  std::atomic<T> value_;
};

struct DocumentRecord {
  static constexpr uint64_t kAlive = UINT64_MAX;

  KeyId id() const { return {position, check}; }
  bool is_dead_at(uint64_t version) const { return died.get() <= version; }
  bool has_values(uint64_t their_hash) const { return !failed && hash == their_hash; }
  // Its share of the segment's bytes is about its share of the segment's weight.
  uint64_t weight() const { return uint64_t{1} << weight_log2; }

  Relaxed<uint64_t> died{kAlive};
  Relaxed<int64_t> expiry_ms{0};
  uint64_t serial : 56 = 0;
  uint64_t weight_log2 : 7 = 0;
  bool failed : 1 = false;  // it has no values, and matches no query
  Position position = 0;
  uint32_t check = 0;
  float score = 0;
  uint64_t hash = 0;
};
static_assert(sizeof(DocumentRecord) == 48);

// What scorers divide by. Each word counts with the weight of its field.
struct Norms {
  // Any WEIGHT leaves the sum of all lengths finite.
  static float cut(double value) { return static_cast<float>(std::min(value, 1e30)); }

  float length = 0;
  float frequency_max = 1;  // highest frequency of any one term in the document
};

struct Segment {
  Segment(const SegmentLayout& index_layout, size_t documents);
  void finish(Budget& budget);  // ends the columns, and counts the sizes

  DocId size() const { return static_cast<DocId>(records.size()); }
  // A document with several vectors in one field takes a serial for each. Its record has the first.
  uint32_t serials_of(DocId doc_id) const;
  DocId find(Serial serial) const;  // or kNoDocId. REQUIRES: it is not before the first
  Norms norms_of(DocId doc_id) const { return norms.empty() ? Norms{} : norms[doc_id]; }
  const NumberColumn& numbers_of(FieldNumber field) const {
    return numbers[layout.column_of[field]];
  }
  size_t bytes() const { return document_bytes + term_bytes + column_bytes; }

  const SegmentLayout& layout;
  std::vector<DocumentRecord> records;
  std::vector<Norms> norms;  // empty in an index without text
  Terms terms;
  std::vector<NumberColumn> numbers;
  std::vector<StringColumn> strings;
  NumberColumn serial_counts;  // number of serials of each document that has more than one

  uint64_t weight = 0;   // total weight of all records
  uint64_t entries = 0;  // postings and numbers
  size_t document_bytes = 0, term_bytes = 0, column_bytes = 0;
};

}  // namespace cobnut::search
