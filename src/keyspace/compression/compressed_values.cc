#include "keyspace/compression/compressed_values.h"

#include <algorithm>

#include "base/assert.h"

namespace cobnut {

void CompressedValues::add(Bytes compressed) {
  const compression::Dictionary& dictionary = compression::dictionary_of(compressed);
  if (dictionary.id() >= uses_.size()) uses_.resize(dictionary.id() + 1U);
  Use& use = uses_[dictionary.id()];
  if (use.values++ == 0) use.dictionary = dictionary.shared_from_this();
  count(dictionary.map(), compressed, 1);
}

void CompressedValues::remove(Bytes compressed) {
  const compression::Dictionary& dictionary = compression::dictionary_of(compressed);
  ASSERT(dictionary.id() < uses_.size() && uses_[dictionary.id()].values > 0);
  count(dictionary.map(), compressed, 0 - uint64_t{1});
  Use& use = uses_[dictionary.id()];
  if (--use.values == 0) use.dictionary = nullptr;
}

void CompressedValues::count(MapNumber map, Bytes compressed, uint64_t sign) {
  const size_t plain_bytes = compression::plain_size(compressed);
  const uint64_t saved = plain_bytes - std::min(plain_bytes, compressed.size());
  for (Counts* counts : {&of_maps_.write()[map], &total_}) {
    counts->values.add(sign);
    counts->stored_bytes.add(sign * compressed.size());
    counts->saved_bytes.add(sign * saved);
  }
}

}  // namespace cobnut
