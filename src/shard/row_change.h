// What a store has yet to do to one row. It has the whole value, so that a miss can be answered
// from it. It also says which parts of that value clients have changed, since only those are
// written (rule O8 of src/store/README.md).
//
// Each part has the number of its last change. So a part that the store has taken is not written
// again when a later change of the key follows it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "shard/store_row.h"

namespace cobnut {

struct RowChange {
  enum class Kind : uint8_t {
    kPut,
    kDelete,
    kExpire,  // the row gets row.expiry_ms, which has passed
  };
  Kind kind = Kind::kPut;
  StoreRow row;
  // kPut: the row keeps the expiry that it has in the store. row.expiry_ms is then that of the key,
  // which may be the TTL of its map.
  bool keeps_expiry = false;

  // kPut of a hash: what becomes of the fields that no client has changed.
  enum class Scope : uint8_t {
    kWhole,    // all are written. Version 0.1.0 has made the change, and named no parts
    kPatch,    // they stay
    kCreate,   // the client found no row: they stay, unless the row has expired
    kReplace,  // the client has deleted the row first: they get their defaults
  };
  Scope scope = Scope::kWhole;
  uint64_t scope_number = 0;
  // The fields that were set or deleted. The value of a string is the field without a name.
  std::map<std::string, uint64_t, std::less<>> fields;
  uint64_t expiry_number = 0;  // 0: no client has changed the expiry
  // The last change that may insert the row. 0: all build on what was loaded from it (O16).
  uint64_t insert_number = UINT64_MAX;

  bool needs_row() const { return insert_number == 0; }
  bool has_whole_value() const;  // it leaves nothing of the old one
  // Whether its key shows anything that no client has changed, be it only the expiry.
  bool shows_row(int64_t now_ms) const;
  // The parts that clients have changed, and the others from this row.
  StoreRow laid_over(const StoreRow& stored) const;
  bool changes_expiry() const {
    return !keeps_expiry && (scope == Scope::kWhole || expiry_number != 0);
  }
  // Whether the store needs a part no more once it has all changes up to this number.
  bool has_parts_up_to(uint64_t number) const;
  void forget_parts_up_to(uint64_t number);
  // This change follows one that the store lacks, and so takes its parts over.
  void follow(const RowChange& unsent);
  size_t bytes() const;
};

}  // namespace cobnut
