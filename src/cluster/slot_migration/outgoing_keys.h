// OutgoingKeys sends the keys of migrating slots, and their changes, to the target. It needs no
// snapshot. It walks over the slots in short slices. A change is sent if the walk has passed its
// key. Otherwise the walk finds the new value later. A rename is sent as a rename if the walk has
// passed both keys. If it has passed only one, that key's whole value is sent, or a DEL.
//
// The walk loads cold values (those in the disk tier) ahead, while it holds no shard. The value of
// a key that is sent outside of the walk is read while its shard is held.
//
// The slot migrator's thread owns it. Threads that hold shards add the changes.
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
  // The migration fails if more bytes of changes than this wait to be sent.
  static constexpr size_t kWaitingMax = 256 << 20;

  // The constructor and the destructor wait until they get all shards.
  OutgoingKeys(ServerHost& host, const SlotSet& slots, SocketLink& link);
  ~OutgoingKeys() override;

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
  // The progress of the walk in one shard. Only the thread that holds that shard touches it.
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
  // Changes are still forwarded. It becomes false when the slots close.
  bool hears_ = true;

  WritePace pace_;
  uint64_t counts_from_ = 0;  // the offset in the link's output from which STORED counts
  bool throttles_ = false;

  int64_t drains_since_ms_ = 0;  // when the wait for the stores began (monotonic), or 0
  Mutex mutex_;
  std::string records_ GUARDED_BY(mutex_);
  std::string problem_ GUARDED_BY(mutex_);
};

}  // namespace cobnut::cluster
