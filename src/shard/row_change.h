// A pending change to one row of a store (the database behind a map). It holds the whole value, so
// that a cache miss can be answered from it. It also records which parts of the value (fields,
// expiry) clients have changed, because only those are written (rule O8 of src/store/README.md).
//
// Each part has the sequence number of its last change. So a part that is already in the store is
// not written again with a later change of the key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "shard/store_row.h"

namespace cobnut {

struct RowChange {
  enum class Kind : uint8_t {
    kPut,
    kDelete,
    kExpire,  // sets the row's expiry to row.expiry_ms, which is in the past
  };
  Kind kind = Kind::kPut;
  StoreRow row;
  // For kPut, whether the row keeps the expiry that it has in the store. row.expiry_ms is then the
  // expiry of the key in memory, which may come from its map's TTL.
  bool keeps_expiry = false;

  // Says what a kPut of a hash does to the fields that no client has changed.
  enum class Scope : uint8_t {
    // Writes all fields. Only changes from version 0.1.0 use it, because they list no parts.
    kWhole,
    kPatch,    // keeps the unchanged fields
    kCreate,   // The client found no row. Keeps the unchanged fields, unless the row has expired.
    kReplace,  // The client deleted the row first. Resets the unchanged fields to their defaults.
  };
  Scope scope = Scope::kWhole;
  uint64_t scope_number = 0;
  // The fields that were set or deleted, each with the sequence number of its last change. The
  // value of a string counts as a field with an empty name.
  std::map<std::string, uint64_t, std::less<>> fields;
  // Sequence number of the last change of the expiry, or 0 if no client has changed it.
  uint64_t expiry_number = 0;
  // Sequence number of the last change that may insert the row. 0 means that all changes modify a
  // loaded row, which must still exist (O16).
  uint64_t insert_number = UINT64_MAX;

  // The value that a field had before a change that has built on it (O19).
  struct Basis {
    std::string field;
    std::optional<std::string> old;  // nothing: the field was absent
    bool is_sum = false;             // only increments have changed it since
    // What all changes of a string or a document have done since, if that is known. Only the
    // record of a held step has it.
    enum class Edit : uint8_t { kUnknown, kAppends, kAssigns, kAdds } edit = Edit::kUnknown;
  };
  std::vector<Basis> bases;

  const Basis* basis_of(Bytes field) const;
  bool needs_row() const { return insert_number == 0; }
  bool has_whole_value() const;  // returns whether the change replaces all of the old value
  // Returns whether the key shows any data of the store's row that no client has changed, even if
  // that is only the expiry.
  bool shows_row(int64_t now_ms) const;
  // Returns the row `stored` with the parts that clients have changed applied on top.
  StoreRow laid_over(const StoreRow& stored) const;
  bool changes_expiry() const {
    return !keeps_expiry && (scope == Scope::kWhole || expiry_number != 0);
  }
  // Returns whether any part was last changed at or before sequence number `number`. Such a part
  // need not be written again once the store has the changes up to that number.
  bool has_parts_up_to(uint64_t number) const;
  void forget_parts_up_to(uint64_t number);
  // Merges in the changed parts of `unsent`, an earlier change that has not reached the store.
  void follow(const RowChange& unsent);
  size_t bytes() const;
};

}  // namespace cobnut
