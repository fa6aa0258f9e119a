// The beginning of a value of any type, as a small table. It is copied while the shard is held, and
// becomes JSON afterwards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "http/json.h"
#include "keyspace/values/entry.h"

namespace cobnut::http {

// As STRLEN, HLEN, BF.CARD and the like count. Nothing: a cold collection, or a JSON scalar.
std::optional<uint64_t> value_length(const Entry& entry);

struct ValuePreview {
  static constexpr size_t kRowsMax = 50, kStringBytesMax = 4096;

  std::vector<const char*> columns;
  std::vector<std::vector<std::string>> rows;
  size_t cell_bytes_max = Json::kTextMax;
  bool has_more = false;  // rows were left out
};

// It leaves out expired members. REQUIRES: the value is not cold.
ValuePreview preview_of(const Entry& entry, int64_t now_ms);
Json preview_json(const ValuePreview& preview);

}  // namespace cobnut::http
