// What this server sends to its replicas.
//
//   a master    reads the stream of changes (persist/change_feed.h), and makes one stream of
//               commands of it for all replicas
//   a replica   passes on the bytes that its master has sent, when they are applied. So all servers
//               of a chain have the same bytes at the same offset
//
// A master without replicas records nothing for them. The first one that comes turns the stream on,
// and repl-backlog-ttl seconds after the last one has gone it ends. With backups it stays on.
//
// A snapshot belongs to one position: that of the stream on a master, the offset on a replica. Both
// are noted while all shards are held. Its replicas get everything after that.
//
// Owner: the replication thread, except where it says otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "command_api/changes/record_content.h"
#include "config/options.h"
#include "persist/change_feed.h"
#include "persist/snapshot/dump_saver.h"
#include "replication/listed_peer.h"
#include "replication/master/ack_watch.h"
#include "replication/master/backlog.h"
#include "replication/master/converter.h"
#include "replication/master/inline_sender.h"
#include "replication/master/replicas.h"
#include "replication/master/traffic_meter.h"
#include "replication/replica/applier.h"
#include "server_state/replication.h"
#include "server_state/server.h"

namespace cobnut::replication {

class ChangeSender final : private Replicas::Host {
 public:
  struct Parts {
    Server& server;
    aof::ChangeFeed& feed;
    DumpSaver& saver;
    Applier& applier;
    Loop& loop;
    Mailbox& mailbox;
    InlineSender& inline_sender;
  };
  // `on_news`: a replica has come, has told its offset or has gone, or the backlog has another
  // size.
  ChangeSender(const Parts& parts, std::function<void()> on_news);

  void adopt(const ConnectedSocket& socket, const ReplicaPeer& peer,
             const std::vector<std::string>& request);
  void set_history(const ReplicationIds& history) { replicas_.set_history(history); }
  void close_replicas(const char* why) { replicas_.close_all(why); }
  void set_limits(const Options& options);
  uint64_t queue_bytes() const { return queue_bytes_; }  // as in QueueLimits
  void tick(const Options& options, int64_t now_ms);
  void stop_syncs();  // no full sync begins any more
  bool has_ended() const { return replicas_.is_empty() && !syncing_; }

  // -- a master
  void read_changes();  // call it in each turn
  // Whether the thread may lend its turn while it sleeps (inline_sender.h).
  bool may_lend() const;
  // For a borrower: whether the changes that wait are worth no wake-up. Under load the thread takes
  // them, so that it sends many at once, and the loops have their time for clients.
  bool is_traffic_light() const;
  // read_changes() for a borrower. False: the thread has to do the rest.
  bool try_read_changes();
  AckWatch& acks() { return acks_; }
  // A command without a record, as PUBLISH, after all changes that were made before.
  void send(std::span<const Bytes> argv);
  void ask_for_acks() { asks_ = true; }  // one GETACK serves all clients in WAIT
  // Whether offset() stands for all changes since the history began.
  bool counts() const { return counts_; }
  // Keeps the stream on while this is a master. Any thread. REQUIRES: all shards are held.
  void keep_on();
  // From here on changes are those of a master, and follow offset(). Any thread. REQUIRES: all
  // shards are held.
  void begin_leading();
  // The same for the replication thread, if begin_leading() was called (`counted`). REQUIRES: all
  // that the master has sent is passed on.
  void lead(bool counted);

  // -- a replica
  // All changes of clients are sent, and what follows is passed on.
  void follow();
  void restart(int64_t offset);  // all keys were replaced
  // What the master has sent and was applied, up to this offset.
  void pass_on(Bytes bytes, int64_t end);

  int64_t offset() const { return static_cast<int64_t>(backlog_.end()); }
  uint64_t position() const { return position_; }  // on a master, it matches offset()
  ReplicationCheckpoint checkpoint() const;        // on a master, at offset()
  void tell(ReplicationStats& stats) const;
  void tell(std::vector<LinkedCopy>& copies) const;  // valid until the loop polls again
  void publish_counts();                             // for INFO stats

 private:
  // Where a position of the stream is in the bytes that replicas get.
  struct Mark {
    uint64_t position;
    uint64_t offset;
  };
  struct StartedSnapshot {
    std::shared_ptr<SyncSnapshot> snapshot;  // nullptr: there is none now
    uint64_t position = 0;
    uint64_t role_epoch = 0;
    int db = 0;  // on a replica, the master's selected database
  };
  struct TrailingFields;

  void request_snapshot(const SyncSnapshot::Request& order) override;
  void on_event() override { parts_.inline_sender.take_back(); }
  void on_replicas_changed() override;
  void on_acknowledged() override { on_news_(); }
  void list_replicas();
  void close_killed();

  void turn_on();
  void begin_snapshot(const SyncSnapshot::Request& order, uint64_t role_epoch);
  bool is_begun_at(uint64_t position) const;
  void begin_sync();
  void drop_begun();
  void convert_all(const std::vector<aof::Chunk>& chunks);
  void convert(aof::Chunk chunk);
  void note_mark();
  bool show_durable();
  int64_t position_of(uint64_t offset) const;
  void end_if_unused(const Options& options, int64_t now_ms);
  void end_stream();

  const Parts parts_;
  const std::function<void()> on_news_;
  aof::StreamReader reader_;
  Backlog backlog_;
  Converter converter_;
  Replicas replicas_;
  AckWatch acks_{replicas_};
  std::map<const ReplicaLink*, std::unique_ptr<ListedPeer>> listed_;
  Replicas::Counts published_;
  uint64_t queue_bytes_ = aof::StreamReader::kWaitingMax;

  bool converts_ = true;  // this server is a master
  bool counts_ = false;
  uint64_t position_ = 0;  // up to which the stream is converted
  std::deque<Mark> marks_;
  uint64_t shown_ = UINT64_MAX;  // the offset up to which replicas get the bytes
  bool asks_ = false;
  bool owes_send_ = false;  // a borrower has left bytes in the backlog
  TrafficMeter traffic_;
  int64_t pinged_ms_ = 0;
  int64_t used_ms_ = 0;  // when there was a replica

  bool syncing_ = false;  // a snapshot is ordered, and nobody has it yet
  bool stops_ = false;
  std::shared_ptr<TrailingFields> trailing_fields_;
  std::atomic<bool> is_begun_{false};  // begun_ is there: it is written before
  StartedSnapshot begun_;

  // Written while all shards are held.
  std::atomic<bool> is_on_{false};      // the feed has the reader
  std::atomic<bool> stays_on_{false};   // also without replicas
  std::atomic<uint64_t> began_at_{0};   // position; what stands before is not for replicas
  std::atomic<bool> is_nudged_{false};  // the snapshot has grown, and the thread knows it
};

}  // namespace cobnut::replication
