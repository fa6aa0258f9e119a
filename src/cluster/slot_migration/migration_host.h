// The interfaces through which slot migrations use their node: its view of the cluster, its
// records, its keys and its connections. server_host.h implements them for a server. The simulator
// has its own implementation, and runs the same migrations on it.
//
// The slot migrator's thread uses them. A "job" is a function that runs while shards are held. It
// may run on another thread, while the slot migrator's thread waits for it.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "cluster/ownership/slot_record.h"
#include "cluster/slot_migration/migration_link.h"
#include "cluster/slot_migration/migration_record.h"
#include "shard/slot_states.h"

namespace cobnut::cluster {

// Runs at the source. It walks over the keys of some slots, and sends them and their later changes
// over a link.
class KeySender {
 public:
  virtual ~KeySender() = default;

  virtual bool is_walked() const = 0;
  virtual void walk() = 0;            // visits some more keys. REQUIRES: !is_walked()
  virtual void send() = 0;            // sends what was buffered since the last call
  virtual void send_libraries() = 0;  // sends the function libraries that the target lacks
  // Returns why the target can never get all keys and changes, or an empty string if it still can.
  virtual std::string problem() = 0;

  // -- These slow the writers down while the target lags (write_pace.h).
  // Reports how many bytes the target has stored, by its STORED message.
  virtual void note_stored(int64_t bytes, int64_t now_ms) = 0;
  // Returns whether the target lags so little that the slots may close.
  virtual bool is_target_near() = 0;
  virtual void pace_writers(int64_t now_ms) = 0;  // Call it after each step of the migration.

  // -- REQUIRES: the caller is a job
  virtual void add_key(Bytes name) = 0;  // buffers the key's current value, or a DEL if it is gone
  // Returns whether the stores (external databases) have all writes to these keys, and no batch of
  // a previous master can still reach them. From the first call on, further writes wait.
  virtual bool drain() = 0;
  virtual void end_changes() = 0;
};

// Runs at the target, and stores what a KeySender sends.
class KeyReceiver {
 public:
  // The most expired or evicted keys that are remembered, at about 40 bytes each.
  static constexpr size_t kGoneMax = 1'000'000;

  virtual ~KeyReceiver() = default;

  // -- REQUIRES: the caller is a job
  // Returns whether there is memory for more keys now, or an error if there never will be.
  virtual Result<bool> has_room(int64_t now_ms) = 0;
  // Calls `store`, which applies a batch of requests by apply() and add_library().
  virtual Status in_slice(const std::function<Status()>& store) = 0;
  virtual Status apply(std::span<const Bytes> argv) = 0;
  virtual void add_library(Bytes code) = 0;  // loads it, unless its name is taken

  virtual bool is_in_transaction() const = 0;
  // Returns the keys that the source has to send again, and forgets them.
  virtual std::set<std::string, std::less<>> take_stale() = 0;
  // Returns why this node can never have all keys, or an empty string if it still can.
  virtual std::string problem() = 0;
};

class MigrationHost {
 public:
  using Job = std::function<void()>;

  virtual ~MigrationHost() = default;

  // -- any thread
  virtual std::shared_ptr<const ClusterView> view() const = 0;
  virtual uint64_t role_epoch() const = 0;  // changes when this node becomes a master or a replica
  // Returns whether this node is a master with all keys of its replica set, and has kept its role
  // since role_epoch() returned this value.
  virtual bool leads(uint64_t role_epoch) const = 0;
  // Returns the stored records of migrations, including those of other replica sets.
  virtual std::vector<MigrationRecord> all_records() const = 0;
  virtual SlotRecord slot_record() const = 0;
  virtual SlotState state_of(uint32_t slot) const = 0;
  // Returns the position in the stream of changes that follows everything that jobs have done.
  virtual uint64_t position() const = 0;
  // Returns whether the changes up to `position` are as safe as an acknowledged write.
  virtual bool is_answered(uint64_t position) const = 0;

  // Runs `job` while all shards are held, and waits for it.
  virtual void with_all_shards(const Job& job) = 0;
  // Like with_all_shards(), for a job that writes. Returns false without running the job if writes
  // are paused or leads() is false.
  virtual bool write(uint64_t role_epoch, const Job& job) = 0;
  // A slice is one batch of the source's requests. write_slice() is like write(), for a job that
  // only stores the next requests of `link`. It may hold just the shards that those need.
  struct Slice {
    size_t bytes_max = SIZE_MAX;  // the job reads no request that begins after this many bytes
    size_t shards = 1;            // the number of shards that the job holds
  };
  using SliceJob = std::function<void(const Slice&)>;
  virtual bool write_slice(uint64_t role_epoch, const MigrationLink& /*link*/,
                           const SliceJob& job) {
    return write(role_epoch, [&] { job({}); });
  }

  // -- REQUIRES: the caller is a job of with_all_shards() or write()
  // Stores the record for this node's current replica set. Returns false if there are too many
  // records.
  virtual bool store(const MigrationRecord& record) = 0;
  virtual void erase(const MigrationRecord& record) = 0;
  // Changes the owner of slots. When it returns, the node table, the shards and the SlotRecord have
  // the change. In the replication stream, the change precedes everything else that the job writes.
  virtual void administer(const admin_request::MigrateSlots& request) = 0;
  virtual void set_state(const SlotSet& slots, SlotState state) = 0;
  // Drops keys of these slots for a short time. Returns true if none is left, and then no key that
  // arrives later will be dropped. REQUIRES: the slots are kElsewhere.
  virtual bool drop_keys(const SlotSet& slots) = 0;

  // Closes or reopens slots. Commands for closed slots wait. Call it once with true inside a job,
  // and later once with false.
  virtual void set_closed(const SlotSet& slots, bool closed) = 0;

  virtual std::unique_ptr<MigrationLink> connect(const NodeView& target) = 0;
  // REQUIRES: `link` is from connect(), and lives for as long as the sender sends.
  virtual std::unique_ptr<KeySender> send_keys(const SlotSet& slots, MigrationLink& link) = 0;
  virtual std::unique_ptr<KeyReceiver> receive_keys(const SlotSet& slots) = 0;

  // Returns whether the record belongs to this node's replica set. A node's data can outlast its
  // membership, and the records of another replica set are ignored.
  bool is_own(const MigrationRecord& record) const {
    return record.replica_set.empty() || record.replica_set == view()->myself().replica_set_id;
  }
  std::vector<MigrationRecord> records() const {
    std::vector<MigrationRecord> own = all_records();
    std::erase_if(own, [this](const MigrationRecord& record) { return !is_own(record); });
    return own;
  }
  SlotSet in_state(const SlotSet& slots, SlotState state) const {
    return slots_where(slots, [&](uint32_t slot) { return state_of(slot) == state; });
  }
};

}  // namespace cobnut::cluster
