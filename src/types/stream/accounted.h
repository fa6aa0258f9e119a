// A Collection whose allocation functions are public, so that the parts of a stream can allocate
// memory that is accounted to the stream.
#pragma once

#include "keyspace/compression/compressible.h"

namespace cobnut {

class AccountedCollection : public CompressibleCollection {
 public:
  using Collection::allocate;
  using Collection::reallocate;
  using Collection::release;
  using CompressibleCollection::allocate_compressed;
  using CompressibleCollection::count_compressed;
  using CompressibleCollection::Effort;
  using CompressibleCollection::uncount_compressed;

 protected:
  using CompressibleCollection::CompressibleCollection;
};

}  // namespace cobnut
