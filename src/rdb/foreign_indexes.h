// Reads the names of the search indexes that RediSearch or valkey-search have written into a dump.
// The indexes themselves are not imported. The bytes are untrusted. Any thread, no state.
//
// RediSearch publishes no format, so its layout is what version 2.10 was seen to write. The layout
// of valkey-search is in its rdb_section.proto. Any other layout still gives the number of indexes.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "rdb/reader.h"

namespace cobnut::rdb {

struct ForeignIndex {
  static constexpr size_t kIndexesMax = 1000, kAliasesMax = 100, kNameBytesMax = 1024;

  std::string name = {};  // empty: it could not be read
  std::vector<std::string> aliases = {};

  bool operator==(const ForeignIndex&) const = default;
};

// Whether the auxiliary module data that `in` is about to read define search indexes.
bool has_foreign_indexes(Reader in);

// Reads those data to their end, and appends their indexes. `release` is called between two fields,
// since valkey-search also saves whole vector graphs. REQUIRES: has_foreign_indexes(in).
void read_foreign_indexes(Reader& in, const std::function<void()>& release,
                          std::vector<ForeignIndex>& indexes);

}  // namespace cobnut::rdb
