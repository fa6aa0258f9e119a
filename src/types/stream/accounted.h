// A Collection whose allocation functions are public, so that the parts of a stream can allocate
// memory that is accounted to the stream.
#pragma once

#include "keyspace/values/block_collection.h"

namespace cobnut {

class AccountedCollection : public BlockCollection {
 public:
  using Collection::allocate;
  using Collection::reallocate;
  using Collection::release;

 protected:
  using BlockCollection::BlockCollection;
};

}  // namespace cobnut
