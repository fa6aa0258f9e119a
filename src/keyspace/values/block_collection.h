// The base class of the collections that tell their observers about memory, and not about members.
// Their blocks are the nodes of a list, a stream's blocks of entries and leaves of pending entries,
// and the leaves of suggestions and JSON documents. A large Bloom filter tells about single bytes.
// A snapshot and a compaction may observe one value at the same time.
//
// Owner: the thread that holds the shard.
#pragma once

#include "keyspace/values/collection.h"

namespace cobnut {

class BlockObserver {
 public:
  virtual ~BlockObserver() = default;

  // Called before the content of the block changes, moves or is freed. The call may be repeated.
  virtual void before_change(const char* block) = 0;
  // Called before these bytes of a Bloom filter are overwritten.
  virtual void before_write(Bytes bytes) = 0;
  // Called when no key holds the collection any more. It is freed after its last observer has left.
  virtual void on_discard() = 0;
  // Called before the collection moves to another shard. ENSURES: this observer has left.
  virtual void before_move() = 0;
};

class BlockCollection : public Collection {
 public:
  void add_observer(BlockObserver& added);
  void remove_observer(BlockObserver& removed);

  // Call it before the first write to a block, and before the block is reallocated or freed (Y2).
  void before_change(const void* block) const {
    if (is_observed()) [[unlikely]]
      tell_observers(static_cast<const char*>(block));
  }

 protected:
  using Collection::Collection;

  void tell_of_write(Bytes bytes) const;  // REQUIRES: is_observed()

 private:
  class Observers;
  Observers& observers() const;
  void tell_observers(const char* block) const;
};

}  // namespace cobnut
