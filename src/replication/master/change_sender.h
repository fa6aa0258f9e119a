// Produces the replication stream, and sends it to this server's replicas.
//
//   - A master reads the change feed (persist/change_feed.h), and converts it into one stream of
//     commands for all replicas.
//   - A replica forwards its master's bytes after it has applied them. So all servers of a chain
//     have the same bytes at the same offset.
//
// A master without replicas records no changes for them. Recording starts with the first replica,
// and stops repl-backlog-ttl seconds after the last one has left. With backups it never stops.
//
// A snapshot is taken at a change feed position on a master, and at a stream offset on a replica.
// That point is noted while all shards are held. Replicas that load the snapshot then get all later
// changes.
//
// Owner: the replication thread, unless a comment says otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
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
#include "replication/master/ack_requests.h"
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
  // `on_news` is called when a replica connects, acknowledges an offset or disconnects, and when
  // the backlog's memory use changes.
  ChangeSender(const Parts& parts, std::function<void()> on_news);

  void adopt(const ConnectedSocket& socket, const ReplicaPeer& peer,
             const std::vector<std::string>& request);
  void set_history(const ReplicationIds& history) { replicas_.set_history(history); }
  void close_replicas(const char* why) { replicas_.close_all(why); }
  void set_limits(const Options& options);
  // Returns QueueLimits::queue_bytes for the current options.
  uint64_t queue_bytes() const { return queue_bytes_; }
  void tick(const Options& options, int64_t now_ms);
  void stop_syncs();  // prevents any further full sync from starting
  bool has_ended() const { return replicas_.is_empty() && !syncing_; }

  // -- Used on a master
  // Converts the feed's new changes and sends them. Call it in each iteration of the event loop.
  void read_changes();
  // Returns whether other threads may send changes while the replication thread sleeps
  // (inline_sender.h).
  bool may_lend() const;
  // Returns whether so few changes are pending that the calling thread should send them itself.
  // Under load the replication thread sends them in large batches, which leaves the event loops
  // more time for clients.
  bool is_traffic_light() const;
  // Like read_changes(), for a thread that works in place of the replication thread. Returns false
  // if the replication thread must finish the work.
  bool try_read_changes();
  AckWatch& acks() { return acks_; }
  AckRequests& ack_requests() { return ack_requests_; }
  // Sends a command that has no record in the change feed, such as PUBLISH. It follows all earlier
  // changes in the stream.
  void send(std::span<const Bytes> argv);
  // Returns whether offset() covers every change made under the current replication id.
  bool counts() const { return counts_; }
  // Keeps recording changes for as long as this server is a master, even without replicas. Any
  // thread may call it.
  // REQUIRES: all shards are held.
  void keep_on();
  // Marks the point of a promotion: later changes in the feed are this master's own, and continue
  // the stream at offset(). Any thread may call it.
  // REQUIRES: all shards are held.
  void begin_leading();
  // Completes a promotion on the replication thread. `counted` says whether begin_leading() was
  // called.
  // REQUIRES: all bytes from the old master have been forwarded with pass_on().
  void lead(bool counted);

  // -- Used on a replica
  // Switches to the replica role. Sends the remaining changes of this server's clients. Afterwards
  // the stream only gets what pass_on() forwards.
  void follow();
  // Disconnects all replicas and restarts the backlog at `offset`. Call it after all keys were
  // replaced by a full sync, or loaded at startup.
  void restart(int64_t offset);
  // Forwards applied bytes of the master's stream to this server's own replicas. `end` is the
  // offset after them.
  void pass_on(Bytes bytes, int64_t end);

  int64_t offset() const { return static_cast<int64_t>(backlog_.end()); }
  // Returns the change feed position that corresponds to offset() on a master.
  uint64_t position() const { return position_; }
  // Returns whether this sender reads the change feed. Any thread may call it.
  bool is_on() const { return is_on_.load(); }
  // Returns a master's replication id, offset and selected database.
  ReplicationCheckpoint checkpoint() const;
  void tell(ReplicationStats& stats) const;
  // Fills `copies` with the progress of the replicas in the cluster. The entries stay valid until
  // the event loop polls again.
  void tell(std::vector<LinkedCopy>& copies) const;
  void set_spares(std::span<const LinkedCopy> copies);
  AlarmClock& alarm() { return replicas_.alarm(); }
  void publish_counts();  // updates the counters of INFO stats

 private:
  // Maps a change feed position to its offset in the replication stream.
  struct Mark {
    uint64_t position;
    uint64_t offset;
  };
  struct StartedSnapshot {
    // The snapshot being written, or null if none could be started.
    std::shared_ptr<SyncSnapshot> snapshot;
    uint64_t position = 0;
    uint64_t role_epoch = 0;
    int db = 0;  // on a replica, the database that its master has selected
  };
  using AuxFields = std::vector<std::pair<std::string, std::string>>;

  void request_snapshot(const SyncSnapshot::Request& order) override;
  void on_event() override { parts_.inline_sender.take_back(); }
  void on_replicas_changed() override;
  void on_acknowledged() override { on_news_(); }
  void list_replicas();
  void show_activity();  // updates the replicas' lines in CLIENT LIST
  void close_killed();

  void turn_on();
  void begin_snapshot(const SyncSnapshot::Request& order, uint64_t role_epoch);
  void begin_sync_if_due(uint64_t position);
  void begin_sync();
  void drop_begun();
  void set_trailing_fields(AuxFields fields);
  void convert_all(const std::vector<aof::Chunk>& chunks);
  void convert(aof::Chunk chunk);
  bool request_acks(uint64_t offset_before);
  void note_overlap();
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

  bool converts_ = true;  // whether this server is a master, and so converts its own changes
  bool counts_ = false;
  uint64_t position_ = 0;  // change feed position up to which changes are converted
  std::deque<Mark> marks_;
  uint64_t shown_ = UINT64_MAX;  // offset up to which replicas may read the backlog
  AckRequests ack_requests_;
  bool owes_send_ = false;  // whether try_read_changes() has left unsent bytes in the backlog
  TrafficMeter traffic_;
  int spare_sends_ = 0;  // There may be spares for so many more sends.
  int64_t pinged_ms_ = 0;
  int64_t used_ms_ = 0;  // last time at which a replica was connected

  bool syncing_ = false;  // whether a snapshot was requested and not yet handed to `replicas_`
  bool stops_ = false;
  // A snapshot ends with its history and offset. The thread that writes it waits until they are
  // known.
  std::optional<std::promise<AuxFields>> trailing_fields_;
  // Set after `begun_` is written, to publish it to the replication thread.
  std::atomic<bool> is_begun_{false};
  StartedSnapshot begun_;

  // -- The next three fields are written only while all shards are held.
  std::atomic<bool> is_on_{false};     // whether `reader_` is attached to the change feed
  std::atomic<bool> stays_on_{false};  // whether `reader_` stays attached even without replicas
  // Change feed position before which nothing is sent to replicas.
  std::atomic<uint64_t> began_at_{0};
  // Whether a message is pending that tells the replication thread that the snapshot has grown.
  std::atomic<bool> is_nudged_{false};
};

}  // namespace cobnut::replication
