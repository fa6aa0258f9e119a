#include "rdb/dump_memory.h"

#include "keyspace/compression/compressible.h"
#include "types/json/document.h"
#include "types/json/print.h"

namespace cobnut::rdb {

size_t plain_dump_bytes(const Entry& entry) {
  if (entry.collection() == nullptr) return entry.expanded_size();
  return entry.type() == Type::kJson ? json::estimate_text_size(json::root_of(entry))
                                     : plain_collection_bytes(entry);
}

// LZF needs a buffer as long as its text. A document or a filter is first copied into such a text.
size_t dump_memory_bytes(const Entry& entry) {
  const bool is_copied = entry.type() == Type::kJson || entry.type() == Type::kBloom;
  return (is_copied ? 4 : 2) * plain_dump_bytes(entry);
}

}  // namespace cobnut::rdb
