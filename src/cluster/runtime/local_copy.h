// LocalCopy connects this server's replication to the rules for backups (synchronous replicas,
// cluster/backups/README.md). It obeys the gate, which is the bus's permission to replicate, and
// reports to the bus how far the data are:
//
//   - A master writes rosters (the lists of in-sync copies) into the replication stream, and counts
//     the acknowledgements of its replicas. It releases a reply when enough of them have the writes
//     that the reply shows (I28).
//   - A replica follows its master only while the gate is open (I29). It acknowledges a write only
//     when the write is as safe from a crash as nodes.conf says of its data (I30).
//
// Any thread may call it. The mutex is held only briefly, so threads that hold shards may take it.
#pragma once

#include <deque>
#include <map>

#include "base/mutex.h"
#include "cluster/bus_step.h"
#include "replication/backup_hooks.h"
#include "server_state/backup_state.h"

namespace cobnut {
class Effects;
struct Options;
struct Server;
namespace replication {
class Replicator;
}
}  // namespace cobnut

namespace cobnut::cluster {

class LocalCopy final : public replication::BackupHooks {
 public:
  // `is_ruled` says that nodes.conf shows backups in use. Then the gate is closed until the bus
  // runs.
  LocalCopy(Server& server, replication::Replicator& replicator, bool is_ruled);

  // -- REQUIRES: all shards are held
  void change_role(const action::SetRole& role);  // Call it before replication changes its role.
  // Stores the slot record. With `effects`, it is recorded like any other change. Without, it is
  // written into the replication stream at once, which turns that stream on permanently.
  void write_slots(const action::WriteSlots& action, std::optional<Effects*> effects);
  // Notes the stream position at which this write of the slot record counts as acknowledged. Call
  // it when the stream has the record and all changes that came with it.
  void await_slots(uint64_t write);
  void write_roster(const action::WriteRoster& action);
  // Writes the replicas' tokens into the stream. A replica has caught up when its token comes back.
  void write_tokens();

  // -- for the bus thread
  void set_id(const std::string& id);
  void set_gate(const Gate& gate);
  // Only a member of a failover group calls it.
  void set_fitness(const std::map<NodeId, Fitness>& members, bool has_equal_replicas,
                   int64_t now_ms);
  void close_gate();  // closes it permanently, because the server stops
  CopyInfo info(int64_t now_ms);
  bool has_new_tokens();  // returns true once each time that write_tokens() is due

  void follow_options(const Options& options);

  // -- BackupHooks
  bool is_ruled() const override { return is_ruled_.load(); }
  uint64_t begin_update() override;
  void end_update(uint64_t gate, std::optional<int64_t> offset, bool is_idle) override;
  bool may_follow() const override;
  void begin_stream() override;
  void applied(int64_t offset) override;
  replication::CopyReport report() override;
  void take_reports(std::span<replication::LinkedCopy> copies) override;

 private:
  // Measures how long a reader has lacked a part of the stream. It samples the end of the stream,
  // and takes the next sample when the reader has reached that position.
  class Lag {
   public:
    explicit Lag(int64_t now_ms) : had_all_ms_(now_ms) {}
    void note(StreamPosition has, StreamPosition end, int64_t now_ms);
    void excuse(int64_t until_ms) { had_all_ms_ = std::max(had_all_ms_, until_ms); }
    int64_t late_ms(int64_t now_ms) const { return now_ms - had_all_ms_; }

   private:
    int64_t had_all_ms_;  // the reader has everything that was written before this time
    StreamPosition sample_ = UINT64_MAX;
    int64_t sampled_ms_ = 0;
  };
  // What a master knows about one of its replicas.
  struct Peer {
    Lag lag;
    uint64_t behind_bytes = 0;
    std::string token;
    bool is_linked = false;
    int64_t heard_ms = 0, worked_ms = 0;  // as in LinkedCopy
  };
  // What the bus knows about a member of a failover group.
  struct Health {
    bool is_fit = false;
    int64_t stalled_ms = 0;  // Its replication thread was last held up at this time.
  };
  // The state of a master from its first roster on.
  struct Term {
    std::shared_ptr<const Roster> roster;
    StreamPosition roster_position = 0, first_position = 0;
    Acknowledgements acks;
    Lag lag;  // how long replies have waited
  };
  // A point in the master's stream up to which this replica has applied the changes.
  struct Mark {
    int64_t offset;
    StreamPosition position, roster_position;  // positions in this replica's own AOF
    uint64_t roster_epoch;
  };
  static constexpr size_t kMarksMax = 1024;

  StreamPosition on_disk() const;
  Trust trust_to_keep() const NEEDS(mutex_);
  bool read_records() NEEDS(mutex_);
  void note_peer(const replication::LinkedCopy& copy, StreamPosition end, int64_t now_ms)
      NEEDS(mutex_);
  bool may_have_spares() const NEEDS(mutex_);
  bool answer(StreamPosition end, int64_t now_ms) NEEDS(mutex_);
  int64_t patience_ms(StreamPosition answered, int64_t now_ms) const NEEDS(mutex_);
  bool is_only_slow(const NodeId& id, int64_t heard_ms, int64_t now_ms) const NEEDS(mutex_);
  bool set_fate(BackupState::Fate fate) NEEDS(mutex_);
  StreamPosition give_up_replies();

  Server& server_;
  replication::Replicator& replicator_;
  std::atomic<bool> is_ruled_;

  mutable Mutex mutex_;
  std::string id_ GUARDED_BY(mutex_);
  Gate gate_ GUARDED_BY(mutex_);
  uint64_t first_gate_ GUARDED_BY(mutex_) = 0;  // gates with lower numbers were for another role
  // The number of the gate at the last update, if no change was being applied then. Otherwise 0.
  uint64_t still_gate_ GUARDED_BY(mutex_) = 0;
  Trust secured_ GUARDED_BY(mutex_) = Trust::kNone;
  // When the disk has reached this position, the data deserve the trust in gate_.wanted.
  StreamPosition secured_at_ GUARDED_BY(mutex_) = 0;
  std::optional<uint64_t> offset_ GUARDED_BY(mutex_);
  int64_t reported_ms_ GUARDED_BY(mutex_) = 0;
  int64_t updated_ms_ GUARDED_BY(mutex_) = 0;
  bool fails_on_indeterminate_ GUARDED_BY(mutex_) = true;
  int64_t node_timeout_ms_ GUARDED_BY(mutex_) = 0;
  std::map<NodeId, Health> health_ GUARDED_BY(mutex_);  // It has the members that are heard.
  bool has_equal_replicas_ GUARDED_BY(mutex_) = false;  // as in Actions

  // These cache the records that are stored with the data (server_state/replica_set_records.h).
  uint64_t records_read_ GUARDED_BY(mutex_) = UINT64_MAX;
  std::shared_ptr<const Roster> roster_ GUARDED_BY(mutex_);
  std::string tokens_ GUARDED_BY(mutex_);
  std::string slots_text_ GUARDED_BY(mutex_);
  std::shared_ptr<const SlotRecord> slots_ GUARDED_BY(mutex_);

  // -- used on a master
  std::optional<Term> term_ GUARDED_BY(mutex_);
  // The replicas that have a link, or are in the roster.
  std::map<NodeId, Peer> peers_ GUARDED_BY(mutex_);
  bool writes_tokens_ GUARDED_BY(mutex_) = false;
  uint64_t slot_writes_ GUARDED_BY(mutex_) = 0;  // the number of the last action::WriteSlots
  // That write is acknowledged when this stream position is.
  StreamPosition slots_position_ GUARDED_BY(mutex_) = 0;

  // -- used on a replica
  std::deque<Mark> marks_ GUARDED_BY(mutex_);  // applied, and not acknowledged yet
  std::shared_ptr<const Roster> marked_roster_ GUARDED_BY(mutex_);
  StreamPosition roster_position_ GUARDED_BY(mutex_) = 0;
  int64_t kept_ GUARDED_BY(mutex_) = -1;
};

// Chooses the spares: the replicas that replies do not wait for (replication/master/send_pace.h).
// The copies that have acknowledged most give the list its backups. The list's other copies are
// spares, and stay so until they have acknowledged more than one of those. It reorders `copies`.
void choose_spares(std::span<replication::LinkedCopy> copies, const CopyList& list);

}  // namespace cobnut::cluster
