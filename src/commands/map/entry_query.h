// The arguments of MAP.FCALL after the name of the function:
//
//   MATCH pattern [WHERE field op value [AND ...]] [COUNT n] [NORESULT] [ARGS ...]
//
// All texts are views of the request. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/result.h"
#include "keyspace/values/entry.h"

namespace cobnut {

struct FieldCondition {
  Bytes field;
  Bytes value;
  bool if_less, if_equal, if_greater;  // it holds if the field compares so with the value

  // Compares exactly by value if both sides are decimals, such as -12.5, else byte by byte.
  bool holds_for(Bytes text) const;
};

struct EntryQuery {
  static constexpr size_t kConditionsMax = 64;

  Bytes pattern;
  std::vector<FieldCondition> conditions;
  uint64_t calls_max = UINT64_MAX;
  bool has_results = true;
  std::span<const Bytes> arguments;

  // Whether the conditions hold. A key that is no hash, or lacks a field, meets none.
  bool is_met_by(const Entry& entry, int64_t now_ms) const;
};

Result<EntryQuery> read_entry_query(std::span<const Bytes> argv);  // the error is a reply

}  // namespace cobnut
