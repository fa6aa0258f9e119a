// An entry with its value, whether that is hot or cold. For a stub it is a temporary entry outside
// of the keyspace, so nothing is promoted. The value is read in place (T6), unless a ReadAhead
// keeps its load. A hot entry costs one test.
//
// Owner: a thread that holds or shares the shard. The entry of a PinnedStub needs no shard.
#pragma once

#include <memory>

#include "keyspace/values/entry.h"
#include "tier/segments.h"
#include "tier/stub.h"

namespace cobnut {

class Keyspace;
namespace tier {
class ValueLoad;
}

class MaterializedEntry {
 public:
  MaterializedEntry(const Keyspace& keyspace, const Entry& entry) : entry_(&entry) {
    if (entry.is_cold()) [[unlikely]]
      read(keyspace, entry);
  }

  tier::Fault fault() const { return fault_; }
  explicit operator bool() const { return fault_ == tier::Fault::kNone; }
  // REQUIRES: there is no fault. For a stub, it lives as long as this object. It is only to be
  // read: its block can be neither lent nor taken over.
  const Entry& operator*() const { return *entry_; }
  const Entry* operator->() const { return entry_; }

 private:
  void read(const Keyspace& keyspace, const Entry& stub);

  const Entry* entry_;
  tier::Fault fault_ = tier::Fault::kNone;
  std::shared_ptr<tier::ValueLoad> load_;
  std::unique_ptr<Entry[]> block_;
};

// A copy of a stub that outlives its key, and keeps its record (T2). It serves as the entry of a
// MaterializedEntry or a ReadAhead. Any thread may destroy it.
class PinnedStub {
 public:
  PinnedStub(const Keyspace& keyspace, const Entry& stub);
  const Entry& entry() const { return block_[0]; }

 private:
  tier::Pin pin_;
  std::unique_ptr<Entry[]> block_;
};

}  // namespace cobnut
