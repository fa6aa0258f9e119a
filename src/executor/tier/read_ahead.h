// Reads cold values before they are needed, so that nobody waits for the disk inside a shard.
//
//   1. With the shard held or shared, add() the entries that the next slice will need.
//   2. Unlock the shard, and load() them.
//   3. Run the slice as without a tier. A MaterializedEntry, or the gate of a command, finds the
//      loads for as long as this object keeps them. What has gone down meanwhile is read in place.
//
// So reading ahead is only a hint, and faults show in step 3. Without a stub it allocates nothing.
// Owner: one thread at a time.
#pragma once

#include <cstddef>
#include <memory>

#include "keyspace/keyspace.h"
#include "shard/signal.h"
#include "tier/stub.h"

namespace cobnut {

namespace tier {
class ValueLoad;
class LoadGroup;
}  // namespace tier

class ReadAhead {
 public:
  // What a walk reads at once. Twice the depth of a queue keeps the disk busy for most of the wait.
  static constexpr size_t kReadsMax = 256, kBytesMax = 4 << 20;

  void add(const Keyspace& keyspace, const Entry& entry) {
    if (entry.is_cold()) [[unlikely]]
      add_stub(keyspace, entry);
  }
  void add(std::shared_ptr<tier::ValueLoad> load);
  bool empty() const { return group_ == nullptr; }
  size_t bytes() const;
  bool is_full() const;  // a walk adds no more
  void clear() { group_.reset(); }

  // Waits for the disk. REQUIRES: the thread is no loop. A loop uses LoopReads::begin() instead.
  void load();

  // -- for LoopReads and the gate. REQUIRES: !empty()
  std::shared_ptr<tier::LoadGroup> group() const;
  SignalPointer signal() const;  // fires when a Reader has ended the group

 private:
  class Group;
  void add_stub(const Keyspace& keyspace, const Entry& stub);

  tier::Tier* tier_ = nullptr;
  std::shared_ptr<Group> group_;
};

}  // namespace cobnut
