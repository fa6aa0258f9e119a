// Makes a packed hash of a list of fields, with the layout that has most of their names. Call add()
// for each field, then choose_layout(), and then pack().
//
// Owner: the thread that holds the shard. A thread has one HashPacker at a time, because they share
// their buffers.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "keyspace/hashes/packed_hash.h"
#include "keyspace/hashes/shard_layouts.h"

namespace cobnut {

class HashPacker {
 public:
  HashPacker(ShardLayouts& layouts, size_t fields_max);
  // Adds the fields of an existing hash. Its layout stays unless another one is better.
  HashPacker(ShardLayouts& layouts, const PackedHash& hash);
  ~HashPacker();
  HashPacker(const HashPacker&) = delete;
  HashPacker& operator=(const HashPacker&) = delete;

  // The texts must stay valid until pack() has returned.
  // REQUIRES: `value` is an integer if TextOrInteger::parse() would make it one.
  [[gnu::always_inline]] void add(const TextOrInteger& name, const TextOrInteger& value,
                                  int64_t deadline_ms = INT64_MAX) {
    Field& field = buffers_.fields[size_];
    field.value = value;
    field.deadline_ms = deadline_ms;
    buffers_.names[size_++] = name.text(field.digits);
    text_bytes_ += name.bytes.size() + value.bytes.size();
    earliest_ms_ = std::min(earliest_ms_, deadline_ms);
  }

  // Returns false if two fields have the same name. With a `key`, the hash may become a sample for
  // a new layout (layout_learner.h).
  [[nodiscard]] bool choose_layout(std::optional<uint64_t> key);
  LayoutNumber layout() const { return best_.layout; }

  // The bytes live as long as the packer. Store them before the shard's next Upkeep (H2).
  Bytes pack(bool is_hashtable);

 private:
  struct Field {
    TextOrInteger value;
    int64_t deadline_ms;
    char digits[kIntTextMax];  // the text of a name that is an integer
  };
  struct Buffers {
    std::vector<Bytes> names;
    std::vector<Field> fields;
    std::vector<Column> columns, trial_columns;
    std::string packed;
  };
  struct Fit {
    LayoutNumber layout = kNoLayout;
    size_t shared = 0;          // the fields that have a column
    bool is_ascending = false;  // their columns rise, so no two of them are equal
  };

  static Buffers& buffers_of_thread();
  void try_hinted_layouts();
  void try_layout(LayoutNumber number);
  void use_no_layout();
  bool are_names_distinct() const;

  ShardLayouts& layouts_;
  Buffers& buffers_;
  size_t size_ = 0, text_bytes_ = 0;
  int64_t earliest_ms_ = INT64_MAX;
  bool is_known_distinct_ = false;
  Fit best_;  // buffers_.columns belongs to it
};

}  // namespace cobnut
