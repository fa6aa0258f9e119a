// Reads cold values before they are needed, so that no thread waits for the disk while it holds a
// shard.
//
//   1. With the shard locked in either mode, add() the entries that the next slice will need.
//   2. Unlock the shard, and load() them.
//   3. Run the slice as without a tier. A MaterializedEntry or a TierGate finds the loaded values
//      for as long as this object keeps them. A value demoted meanwhile is read synchronously.
//
// So reading ahead is only a hint, and read errors surface in step 3. It allocates nothing unless a
// value is cold. Owner: one thread at a time.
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
  // Limits on what a scan reads at once. Twice the depth of an I/O queue keeps the disk busy for
  // most of the wait.
  static constexpr size_t kReadsMax = 256, kBytesMax = 4 << 20;

  void add(const Keyspace& keyspace, const Entry& entry) {
    if (entry.is_cold()) [[unlikely]]
      add_stub(keyspace, entry);
  }
  void add(std::shared_ptr<tier::ValueLoad> load);
  bool empty() const { return group_ == nullptr; }
  size_t bytes() const;
  bool is_full() const;  // returns true once kReadsMax or kBytesMax is reached
  void clear() { group_.reset(); }

  // Reads the values, and blocks until they are loaded.
  // REQUIRES: the thread is not an event loop. A loop uses LoopReads::begin() instead.
  void load();

  // -- Functions for LoopReads and TierGate. Both REQUIRE !empty().
  std::shared_ptr<tier::LoadGroup> group() const;
  SignalPointer signal() const;  // fires when the disk reader has finished all loads of the group

 private:
  class Group;
  void add_stub(const Keyspace& keyspace, const Entry& stub);

  tier::Tier* tier_ = nullptr;
  std::shared_ptr<Group> group_;
};

}  // namespace cobnut
