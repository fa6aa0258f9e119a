// This server's data as a copy in a group with backups. It obeys the gate of the bus, and reports
// to the bus how far the data are:
//
//   a master    writes rosters into the stream, counts what its copies acknowledge, and lets the
//               replies leave that enough of them have (I28)
//   a replica   follows its master only while the gate is open (I29), and acknowledges only what a
//               crash would leave it by the trust in nodes.conf (I30)
//
// Any thread. The mutex is held for some instructions, also by threads that hold shards.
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
  // `is_ruled`: nodes.conf says so, and the gate is closed until the bus runs.
  LocalCopy(Server& server, replication::Replicator& replicator, bool is_ruled);

  // -- REQUIRES: all shards are held
  void change_role(const action::SetRole& role);  // before replication does
  // With `effects` it is a change like others. Without, it goes into the stream at once, and turns
  // that on for good.
  void write_slots(const action::WriteSlots& action, std::optional<Effects*> effects);
  void await_slots(uint64_t write);  // when the stream has it, and all that came with it
  void write_roster(const action::WriteRoster& action);
  void write_tokens();

  // -- for the bus thread
  void set_id(const std::string& id);
  void set_gate(const Gate& gate);
  void close_gate();  // for ever: the server stops
  CopyInfo info(int64_t now_ms);
  bool has_new_tokens();  // true once, when write_tokens() is due

  void follow_options(const Options& options);

  // -- BackupHooks
  bool is_ruled() const override { return is_ruled_.load(); }
  uint64_t begin_update() override;
  void end_update(uint64_t gate, std::optional<int64_t> offset, bool is_idle) override;
  bool may_follow() const override;
  void begin_stream() override;
  void applied(int64_t offset) override;
  replication::CopyReport report() override;
  void take_reports(std::span<const replication::LinkedCopy> copies) override;

 private:
  // Measures for how long somebody has lacked a part of the stream, by one sample at a time.
  class Lag {
   public:
    explicit Lag(int64_t now_ms) : had_all_ms_(now_ms) {}
    void note(StreamPosition has, StreamPosition end, int64_t now_ms);
    void excuse(int64_t until_ms) { had_all_ms_ = std::max(had_all_ms_, until_ms); }
    int64_t late_ms(int64_t now_ms) const { return now_ms - had_all_ms_; }

   private:
    int64_t had_all_ms_;  // it has all that was written before
    StreamPosition sample_ = UINT64_MAX;
    int64_t sampled_ms_ = 0;
  };
  struct Peer {
    Lag lag;
    uint64_t behind_bytes = 0;
    std::string token;
    bool is_linked = false;
  };
  struct Term {
    std::shared_ptr<const Roster> roster;
    StreamPosition roster_position = 0, first_position = 0;
    Acknowledgements acks;
    Lag lag;  // how long replies have waited
  };
  // A part of the stream that a replica has applied.
  struct Mark {
    int64_t offset;
    StreamPosition position, roster_position;  // in its own AOF
    uint64_t roster_epoch;
  };
  static constexpr size_t kMarksMax = 1024;

  StreamPosition on_disk() const;
  Trust trust_to_keep() const NEEDS(mutex_);
  bool read_records() NEEDS(mutex_);
  void note_peer(const replication::LinkedCopy& copy, StreamPosition end, int64_t now_ms)
      NEEDS(mutex_);
  bool answer(StreamPosition end, int64_t now_ms) NEEDS(mutex_);
  bool set_fate(BackupState::Fate fate) NEEDS(mutex_);
  StreamPosition give_up_replies();
  void tell_loops();

  Server& server_;
  replication::Replicator& replicator_;
  std::atomic<bool> is_ruled_;

  mutable Mutex mutex_;
  std::string id_ GUARDED_BY(mutex_);
  Gate gate_ GUARDED_BY(mutex_);
  uint64_t first_gate_ GUARDED_BY(mutex_) = 0;  // earlier ones were meant for another role
  uint64_t still_gate_ GUARDED_BY(mutex_) = 0;  // under which the data stand still
  Trust secured_ GUARDED_BY(mutex_) = Trust::kNone;
  // From this position on the disk has what gate_.wanted says.
  StreamPosition secured_at_ GUARDED_BY(mutex_) = 0;
  std::optional<uint64_t> offset_ GUARDED_BY(mutex_);
  int64_t reported_ms_ GUARDED_BY(mutex_) = 0;
  bool fails_on_indeterminate_ GUARDED_BY(mutex_) = true;
  int64_t node_timeout_ms_ GUARDED_BY(mutex_) = 0;

  // What the group records say.
  uint64_t records_read_ GUARDED_BY(mutex_) = UINT64_MAX;
  std::shared_ptr<const Roster> roster_ GUARDED_BY(mutex_);
  std::string tokens_ GUARDED_BY(mutex_);
  std::string slots_text_ GUARDED_BY(mutex_);
  std::shared_ptr<const SlotRecord> slots_ GUARDED_BY(mutex_);

  // -- a master
  std::optional<Term> term_ GUARDED_BY(mutex_);
  std::map<NodeId, Peer> peers_ GUARDED_BY(mutex_);  // those with a link, or in the roster
  bool writes_tokens_ GUARDED_BY(mutex_) = false;
  uint64_t slot_writes_ GUARDED_BY(mutex_) = 0;  // the number of the last action::WriteSlots
  StreamPosition slots_position_ GUARDED_BY(mutex_) = 0;  // it is acknowledged with this position

  // -- a replica
  std::deque<Mark> marks_ GUARDED_BY(mutex_);  // applied, and not acknowledged yet
  RosterVersion marked_roster_ GUARDED_BY(mutex_);
  StreamPosition roster_position_ GUARDED_BY(mutex_) = 0;
  int64_t kept_ GUARDED_BY(mutex_) = -1;
};

}  // namespace cobnut::cluster
