// Gives access to an entry with its value, whether the value is in memory or on the SSD. For a cold
// value it builds a temporary entry outside of the keyspace, so nothing is promoted. The value is
// read synchronously (T6), unless a ReadAhead has loaded it already. For a value in memory, the
// cost is one test.
//
// Owner: a thread that holds or shares the shard. No lock is needed for the entry of a PinnedStub.
#pragma once

#include <memory>

#include "keyspace/hashes/layout_table.h"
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
  // Returns the entry. The temporary entry of a cold value lives as long as this object. It is
  // read-only, and its value's block can be neither lent nor taken over.
  // REQUIRES: there is no fault.
  const Entry& operator*() const { return *entry_; }
  const Entry* operator->() const { return entry_; }

 private:
  void read(const Keyspace& keyspace, const Entry& stub);

  const Entry* entry_;
  tier::Fault fault_ = tier::Fault::kNone;
  std::shared_ptr<tier::ValueLoad> load_;
  std::unique_ptr<Entry[]> block_;
};

// A copy of a stub that may outlive its key, and keeps the value's record in the tier from being
// reused (T2). Pass its entry() to a MaterializedEntry or a ReadAhead. Any thread may destroy it.
class PinnedStub {
 public:
  PinnedStub(const Keyspace& keyspace, const Entry& stub);
  const Entry& entry() const { return block_[0]; }

 private:
  tier::Pin pin_;
  LayoutReference layout_;  // H1
  std::unique_ptr<Entry[]> block_;
};

}  // namespace cobnut
