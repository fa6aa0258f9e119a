// What the source sends: the keys of some slots, and their changes. No snapshot is needed. A walk
// goes over the slots in slices. A change is sent if the walk has passed its key. Otherwise the
// walk finds the new value later. A rename is sent as such if the walk has passed both keys. If it
// has passed only one, that key is sent whole, or its DEL.
//
// The walk reads cold values ahead. A key that is sent out of turn is read in place.
//
// Owner: the slot migrator's thread. Holders of shards add the changes.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "cluster/slot_migration/server_host.h"
#include "cluster/slot_migration/socket_link.h"
#include "cluster/slot_migration/write_pace.h"
#include "command_api/changes/change_listeners.h"
#include "command_api/changes/record.h"
#include "executor/tier/read_ahead.h"
#include "keyspace/table/scan_progress.h"
#include "replication/master/converter.h"
#include "server_state/server.h"

namespace cobnut::cluster {

class OutgoingKeys final : public KeySender, private ChangeListener {
 public:
  static constexpr size_t kWaitingMax = 256 << 20;  // bytes of changes that the target is behind

  // Both wait for all shards.
  OutgoingKeys(ServerHost& host, const SlotSet& slots, SocketLink& link);
  ~OutgoingKeys() override;
  OutgoingKeys(const OutgoingKeys&) = delete;
  OutgoingKeys& operator=(const OutgoingKeys&) = delete;

  bool is_walked() const override { return shard_ == walks_.size(); }
  void walk() override;
  void send() override;
  void send_libraries() override;
  std::string problem() override;
  void note_stored(int64_t bytes, int64_t now_ms) override { pace_.note_stored(bytes, now_ms); }
  bool is_target_near() override;
  void pace_writers(int64_t now_ms) override;
  void add_key(Bytes name) override;
  bool drain() override;
  void end_changes() override { hears_ = false; }

 private:
  // Only the holder of its shard touches it.
  struct Walk {
    ScanProgress progress;
    bool is_over = false;
  };

  void on_changes(const Effects& effects) override;
  bool wants_records() const override { return true; }
  bool has_passed(Bytes name) const;
  bool skip_to_own_slots(const Keyspace& keyspace, uint64_t& cursor) const;
  bool step(uint64_t& cursor, const KeyReader::Visit& visit) const;
  void read_ahead();
  void fail(std::string problem);
  void add(const std::string& records);
  void walk_slice();
  void go_to_shard(size_t index);
  int64_t produced();
  void throttle(bool throttles);

  ServerHost& host_;
  Server& server_;
  const SlotSet slots_;
  SocketLink& link_;
  replication::Converter converter_;
  std::set<std::string> sent_libraries_;
  std::vector<Walk> walks_;  // by shard
  size_t shard_ = 0;         // the shard that is being walked
  uint64_t cursor_ = 0;      // the scan cursor in that shard
  ReadAhead ahead_;
  size_t steps_ahead_ = 0;  // how many steps of the walk ahead_ covers
  bool hears_ = true;

  WritePace pace_;
  uint64_t counts_from_ = 0;  // the byte of the link from which the target counts
  bool throttles_ = false;

  int64_t drains_since_ms_ = 0;  // monotonic; 0: no drain is under way
  Mutex mutex_;
  std::string records_ GUARDED_BY(mutex_);
  std::string problem_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::cluster
