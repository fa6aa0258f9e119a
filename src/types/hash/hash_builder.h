// Builds a hash field by field for Keyspace::put(). RESTORE and the loaders use it. To read all
// fields of a hash, use HashView::for_each().
//
// Owner: the thread that holds the shard.
#pragma once

#include <string>

#include "keyspace/keyspace.h"
#include "types/hash/hash.h"
#include "types/listpack/entry_set.h"

namespace cobnut {

class HashBuilder {
 public:
  // `keyspace` will store the hash.
  HashBuilder(Keyspace& keyspace, const HashLimits& limits);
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
  // Returns the hash for Keyspace::put(). A packed one is a view into the builder. The builder owns
  // a table until the caller calls stored() after a successful put().
  // REQUIRES: size() > 0, and no field is added afterwards.
  Value value();
  void stored() { table_ = nullptr; }

 private:
  Keyspace& keyspace_;
  const HashLimits limits_;
  // A packed hash. It gets its layout and its earliest deadline only from value().
  std::string blob_;
  size_t bytes_ = sizeof(PackedHashHeader);  // the part of blob_ that is in use
  HashSize packed_size_;
  listpack::EntrySet fields_;     // finds duplicate fields in blob_
  MemberTable* table_ = nullptr;  // nullptr while the hash is packed
};

}  // namespace cobnut
