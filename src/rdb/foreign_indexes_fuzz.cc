// Any bytes, and valid data with some bytes changed, give a bounded list of bounded names.
#include "base/assert.h"
#include "rdb/foreign_indexes.h"
#include "rdb/testing/test_foreign_indexes.h"

using namespace cobnut;
using namespace cobnut::rdb;

namespace {

void try_module_data(const std::string& bytes) {
  Reader in(bytes);
  if (!has_foreign_indexes(in)) return;
  std::vector<ForeignIndex> indexes;
  read_foreign_indexes(
      in, [] {}, indexes);
  ASSERT(indexes.size() <= ForeignIndex::kIndexesMax);
  for (const ForeignIndex& index : indexes) {
    ASSERT(index.name.size() <= ForeignIndex::kNameBytesMax);
    ASSERT(index.aliases.size() <= ForeignIndex::kAliasesMax);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes input(reinterpret_cast<const char*>(data), size);
  for (std::string bytes : {two_redisearch_indexes().bytes(), two_valkey_indexes().bytes()}) {
    try_module_data(bytes.substr(0, ModuleData::kIdBytes).append(input));
    for (size_t i = 0; i + 2 < size; i += 3) {
      bytes[(data[i] << 8 | data[i + 1]) % bytes.size()] = input[i + 2];
      try_module_data(bytes);
    }
  }
  return 0;
}
