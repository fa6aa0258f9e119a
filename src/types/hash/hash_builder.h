// Builds a hash field by field for Keyspace::put(). RESTORE and the loaders use it. To read all
// fields of a hash, use HashView::for_each().
//
// Owner: the thread that holds the heap's shard.
#pragma once

#include <string>

#include "keyspace/keyspace.h"
#include "types/hash/hash.h"
#include "types/listpack/entry_set.h"

namespace cobnut {

class HashBuilder {
 public:
  // `heap` belongs to the keyspace that will store the hash.
  HashBuilder(CollectionHeap& heap, const HashLimits& limits);
  ~HashBuilder();
  HashBuilder(const HashBuilder&) = delete;
  HashBuilder& operator=(const HashBuilder&) = delete;

  // Adds a field. Returns false, and changes nothing, if the field exists already. The deadline may
  // be in the past.
  bool add(Bytes field, Bytes value, int64_t deadline_ms = kNoDeadline);
  // Converts the hash to a table regardless of the limits, so that the caller can presize it with a
  // MemberTable::Forecast.
  MemberTable& make_table();
  size_t size() const;
  // Returns the hash for Keyspace::put(). A listpack is a view into the builder. The builder owns a
  // table until the caller calls stored() after a successful put().
  // REQUIRES: size() > 0.
  Value value() const;
  void stored() { table_ = nullptr; }

 private:
  CollectionHeap& heap_;
  const HashLimits limits_;
  std::string pack_;
  listpack::EntrySet fields_;     // finds duplicate fields in pack_
  MemberTable* table_ = nullptr;  // nullptr while the hash is the listpack in pack_
};

}  // namespace cobnut
