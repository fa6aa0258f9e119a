// What runtime/local_copy.h, replication and the AOF do on one simulated machine: it obeys the
// gate, streams changes or acknowledges them, and holds back the replies to clients.
//
// Streams are delayed and cut like the links of the bus. A snapshot takes time to arrive, and then
// to load. The replica's disk keeps the old data until the new log counts.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "cluster/bus_step.h"
#include "tests/simulator/data.h"

namespace cobnut::cluster {

class Network;
struct Machine;

class SimulatedCopy {
 public:
  SimulatedCopy(Network& network, size_t machine, Durability durability)
      : network_(network), machine_(machine), durability_(durability) {}

  Durability durability() const { return durability_; }
  const Changes& log() const { return log_; }
  const Change& newest() const;
  // Whether it would not come back from a crash as a whole copy.
  bool is_hurt_by_crash() const { return run_.gate.saved != Trust::kAll || !log_counts_; }

  std::vector<uint16_t> slots_with_keys() const;

  const SimulatedEntry* entry_of(size_t key) const;  // nullptr: it has none
  bool has_entries(const SlotSet& slots) const;
  // The row may be newer than an outdated entry, so a master sets that aside.
  void outdate_entries() { outdated_until_ = newest().number; }
  bool is_outdated(const SimulatedEntry& entry) const { return entry.number <= outdated_until_; }

  // -- log snapshots
  void take_snapshot(const std::string& replica_set);
  bool has_snapshot(const std::string& replica_set) const {
    return replica_set == snapshot_replica_set_;
  }
  bool is_snapshot() const { return is_snapshot_; }
  void unmark_snapshot();

  // -- a master, for clients and migrations
  uint64_t role_epoch() const { return role_epoch_; }
  void set_key(size_t key, Value value);
  void drop_keys(const SlotSet& slots);
  void write_row(size_t key, Value value);  // the key and its entry
  // No reply waits for the next three.
  void load_key(size_t key, Value value) { append().keys[key] = value; }
  void remove_entry(size_t key);
  void set_aside(const std::function<bool(size_t key, const SimulatedEntry&)>& is_meant);
  void change_records(const std::function<void(SimulatedRecords&)>& change);
  bool is_answered(StreamPosition position) const { return position <= answerable(); }
  StreamPosition needs_of(uint16_t slot) { return std::max(run_.all_need, run_.slot_needs[slot]); }
  // Calls `leave` when a reply that shows this slot may leave, which may be never.
  void reply(uint16_t slot, std::function<void()> leave);
  void reply_after_all(std::function<void()> leave) { await(log_.size(), std::move(leave)); }

  // -- for the network
  void start(bool is_ruled);
  void end(Death death);
  void change_role(const action::SetRole& role);
  void change_slots(std::span<const action::SetSlot> changes);
  void forfeit_if_lapsed();
  void write_slots(const action::WriteSlots& action);
  void await_slots(uint64_t write);
  void write_roster(const action::WriteRoster& action);
  void set_gate(const Gate& gate);
  void await_final_offset();
  void break_streams();
  input::Tick info();

 private:
  struct Report {
    std::optional<StreamPosition> applied, kept;
    std::string token;
    bool operator==(const Report&) const = default;
  };
  // Both ends share it. Each learns late that the other has closed it.
  struct Stream {
    size_t master, replica;
    uint64_t master_life, replica_life;
    int64_t to_master_ms = 0, to_replica_ms = 0;  // the last arrivals
    int64_t heard_ms = kForever;  // when the master got the last report; none comes during a sync
    StreamPosition sent = 0;
  };
  using StreamPtr = std::shared_ptr<Stream>;
  struct Peer {
    int64_t had_all_ms;
    bool is_linked = false;
    std::string token;
  };
  struct Term {
    StreamPosition first_position;
    Acknowledgements acks;
  };
  // What is lost when the process ends.
  struct Run {
    Gate gate;
    uint64_t first_gate = 0;
    Trust secured = Trust::kNone;
    StreamPosition secured_at = 0;
    bool syncs = false;
    int64_t synced_ms = 0, asked_ms = 0;

    // -- a master
    std::optional<Term> term;
    std::vector<StreamPtr> streams;
    std::map<NodeId, Peer> peers;
    bool holds = false;  // replies wait for backups
    StreamPosition answered = 0;
    std::vector<std::pair<StreamPosition, std::function<void()>>> waiting;  // replies
    std::map<uint16_t, StreamPosition> slot_needs;  // what a reply that shows the slot waits for
    StreamPosition all_need = 0;
    uint64_t slot_writes = 0;
    StreamPosition slots_position = 0;
    bool looks_soon = false;
    bool owes_final_offset = false;

    // -- a replica
    StreamPtr stream;
    bool is_streaming = false, receives = false, loads = false;
    Changes unapplied;  // the snapshot that is loaded, and what has come since
    int64_t retry_ms = 0, reported_ms = 0;
    std::optional<int64_t> link_up_ms;  // when it last was, to this master
    Report reported;
  };

  // -- both roles: copy.cc
  Machine& self() const;
  int64_t now_ms() const;
  void beat();
  void look();
  void sync_soon();
  StreamPosition on_disk() const { return log_counts_ ? on_disk_ : 0; }
  Trust trust_to_keep() const;
  void drop_replica_set_data();
  bool is_at_end_of(const StreamPtr& stream) const;
  void carry(const StreamPtr& stream, std::function<void(SimulatedCopy&)> arrive);
  void close(StreamPtr stream);

  // -- a master: copy_master.cc
  Change& append();
  void write();
  void write_tokens();
  void accept(const StreamPtr& stream, StreamPosition has, uint64_t last_number);
  StreamPosition sendable() const {
    return durability_ == Durability::kAlways ? on_disk() : log_.size();
  }
  void send_changes();
  void take_report(size_t replica, const Report& report);
  void count_acknowledgements();
  StreamPosition answerable() const;
  void await(StreamPosition position, std::function<void()> leave);
  void answer();
  void tell_of_peers(CopyInfo& info);

  // -- a replica: copy_replica.cc
  void follow();
  void load(const Changes& snapshot);
  void apply(const Changes& changes);
  void report();

  Network& network_;
  size_t machine_;
  Durability durability_;

  Changes log_;
  bool has_history_ = false;  // its offset is known
  bool log_counts_ = durability_ != Durability::kNoLog;
  StreamPosition on_disk_ = 0;
  Changes stored_;  // what the disk has while the log does not count
  Changes snapshot_;
  std::string snapshot_replica_set_;  // empty: there is no snapshot
  bool is_snapshot_ = false;
  uint64_t full_syncs_ = 0, role_epoch_ = 0, outdated_until_ = 0;
  Run run_;
};

}  // namespace cobnut::cluster
