// What migrations need of their node: its view of the cluster, its records, its keys and
// connections. server_host.h is the real one. The simulator has another, and runs the same
// migrations on it.
//
// Owner: the slot migrator's thread. A job may run on another thread, while that one waits for it.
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

// At the source: sends the keys of some slots over a link, and their changes.
class KeySender {
 public:
  virtual ~KeySender() = default;

  virtual bool is_walked() const = 0;
  virtual void walk() = 0;            // visits some more keys. REQUIRES: !is_walked()
  virtual void send() = 0;            // sends what was buffered since the last call
  virtual void send_libraries() = 0;  // sends the function libraries that the target lacks
  virtual std::string problem() = 0;  // why the target can never have all; empty: it can

  // -- write_pace.h
  virtual void note_stored(int64_t bytes, int64_t now_ms) = 0;  // the target has said STORED
  virtual bool is_target_near() = 0;
  virtual void pace_writers(int64_t now_ms) = 0;  // after each step

  // -- REQUIRES: a job
  virtual void add_key(Bytes name) = 0;  // adds its present value, or a DEL
  // Whether the stores have all writes to these keys, and no batch of a predecessor can still land.
  // From the first call on, further writes wait.
  virtual bool drain() = 0;
  virtual void end_changes() = 0;
};

// At the target: stores what a KeySender sends.
class KeyReceiver {
 public:
  static constexpr size_t kGoneMax = 1'000'000;  // expired or evicted keys, at about 40 bytes each

  virtual ~KeyReceiver() = default;

  // -- REQUIRES: a job
  // Whether memory allows more keys now. An error: it never will.
  virtual Result<bool> has_room(int64_t now_ms) = 0;
  // Calls `store`, which may call the next two.
  virtual Status in_slice(const std::function<Status()>& store) = 0;
  virtual Status apply(std::span<const Bytes> argv) = 0;
  virtual void add_library(Bytes code) = 0;  // unless this group has one of that name

  virtual bool is_in_transaction() const = 0;
  // The keys that the source has to send again.
  virtual std::set<std::string, std::less<>> take_stale() = 0;
  virtual std::string problem() = 0;  // why this node can never have all; empty: it can
};

class MigrationHost {
 public:
  using Job = std::function<void()>;

  virtual ~MigrationHost() = default;

  // -- any thread
  virtual std::shared_ptr<const ClusterView> view() const = 0;
  virtual uint64_t role_epoch() const = 0;  // changes when this node becomes a master or a replica
  // Whether this node is a master with all keys of its group, and has had this role all the time.
  virtual bool leads(uint64_t role_epoch) const = 0;
  virtual std::vector<MigrationRecord> all_records() const = 0;  // also those of other groups
  virtual SlotRecord slot_record() const = 0;
  virtual SlotState state_of(uint32_t slot) const = 0;
  virtual uint64_t position() const = 0;  // in the stream of changes, after all that jobs have done
  virtual bool is_answered(uint64_t position) const = 0;

  // Runs `job` while all shards are held, and waits for it.
  virtual void with_all_shards(const Job& job) = 0;
  // The same for a job that writes. False: it has not run, because writes are paused or leads() is
  // false.
  virtual bool write(uint64_t role_epoch, const Job& job) = 0;
  // The same for a job that only stores the next requests of `link`. It may hold just their shards.
  struct Slice {
    size_t bytes_max = SIZE_MAX;  // the job reads no request that begins later
    size_t shards = 1;            // how many the job holds
  };
  using SliceJob = std::function<void(const Slice&)>;
  virtual bool write_slice(uint64_t role_epoch, const MigrationLink& /*link*/,
                           const SliceJob& job) {
    return write(role_epoch, [&] { job({}); });
  }

  // -- REQUIRES: a job of with_all_shards() or write()
  // Stores it as a record of this node's present group. False: the group has too many.
  virtual bool store(const MigrationRecord& record) = 0;
  virtual void erase(const MigrationRecord& record) = 0;
  // The table, the shards and the SlotRecord have the change when it returns. In the stream it
  // precedes all else that the job writes.
  virtual void administer(const admin_request::MigrateSlots& request) = 0;
  virtual void set_state(const SlotSet& slots, SlotState state) = 0;
  // Drops keys of these slots for a short time. True: none is left, and no later one will be
  // dropped. REQUIRES: the slots are kElsewhere.
  virtual bool drop_keys(const SlotSet& slots) = 0;

  // Commands for closed slots wait. Call it once with true inside a job, and later once with false.
  virtual void set_closed(const SlotSet& slots, bool closed) = 0;

  virtual std::unique_ptr<MigrationLink> connect(const NodeView& target) = 0;
  // REQUIRES: `link` is from connect(), and lives for as long as the sender sends.
  virtual std::unique_ptr<KeySender> send_keys(const SlotSet& slots, MigrationLink& link) = 0;
  virtual std::unique_ptr<KeyReceiver> receive_keys(const SlotSet& slots) = 0;

  // Data can outlast a membership. A record of another group counts for nothing.
  bool is_own(const MigrationRecord& record) const {
    return record.replica_set.empty() || record.replica_set == view()->myself().group_id;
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
