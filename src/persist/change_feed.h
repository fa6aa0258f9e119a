// The one listener that writes down what commands change. It appends their records to a stream
// (aof/writer/log_stream.h), from which the AOF and the thread of replication read.
//
//   E1  It listens while the stream has a reader. So the log and the replicas can each be on
//       without the other, and nothing is recorded while both are off.
//   E2  Readers come and go while all shards are held. So a reader gets every change from one
//       moment on, and what is in memory at that moment is all that happened before.
//   E3  It never waits for a reader. If one is too far behind, commands that write pause
//       (clients/pauses.h) until it has caught up.
//   E4  A checkpoint stands in the frame of the changes that it follows, or alone in a frame that
//       counts as a copy, because nothing has changed. It is not repeated after a full sync, or
//       after a time in which nothing was recorded.
//
// Any thread, except where it says otherwise.
#pragma once

#include <cstdint>
#include <string>

#include "command_api/changes/change_listeners.h"
#include "command_api/changes/effects.h"
#include "command_api/changes/record_content.h"
#include "persist/aof/writer/log_stream.h"
#include "server_state/server.h"

namespace cobnut::aof {

class ChangeFeed final : private ChangeListener {
 public:
  explicit ChangeFeed(Server& server) : server_(server) {}

  // AofManager implements it, to learn which file gets each change.
  class Follower {
   public:
    virtual ~Follower() = default;
    // The thread that holds the changed shards calls it. `serial` names the file.
    virtual void appended(const Effects& effects, uint32_t serial) = 0;
  };

  LogStream& stream() { return stream_; }
  uint64_t appended() const { return stream_.appended(); }
  // Whether some reader lags by more than its limit. Unlike the pause of E3, this is also true
  // while the log refuses writes.
  bool is_full() const { return stream_.has_reader_behind(stream_.appended()); }

  // REQUIRES (both): all shards are held, or no loop runs. The reader gets what is appended from
  // now on, and the follower stays as long as the reader.
  void add_reader(StreamReader& reader, Follower* follower = nullptr);
  // Resumes the commands that only this reader has paused. An unknown reader is ignored.
  void remove_reader(StreamReader& reader);

  // Sets a replica set record, in a frame of its own. Returns the position after that. REQUIRES:
  // all shards are held, and the stream has a reader.
  uint64_t write_replica_set_record(Bytes name, Bytes value);
  // Appends records that replicas skip. They count as a change, so they invalidate the checkpoint
  // before them. REQUIRES: the same.
  void write_for_log(Bytes records);

  // Any thread. Notes in the log that the data are those of this history at this offset, if nothing
  // has changed since `since`, the position that matches the offset. False: something has changed,
  // or the log lacks keys. A replica writes its checkpoints with its changes
  // (Effects::write_checkpoint).
  bool checkpoint(const ReplicationCheckpoint& checkpoint, uint64_t since);
  // Writes the last checkpoint again, if nothing has changed since. The compactor calls it at the
  // beginning of a compaction.
  void repeat_checkpoint();

  // Resumes the paused commands if the reader has caught up. Its thread calls this after release().
  void end_pause(const StreamReader& reader);

 private:
  bool wants_records() const override { return true; }
  void on_changes(const Effects& effects) override;
  void raise_needs(const Effects& effects, uint64_t position);
  void pause_writes();
  void remember(Bytes checkpoint, uint64_t position);
  bool append_checkpoint(const std::string& checkpoint, uint64_t since);

  Server& server_;
  LogStream stream_;
  Follower* follower_ = nullptr;  // written while all shards are held
  const StreamReader* followed_ = nullptr;
  Mutex mutex_;
  std::string checkpoint_ GUARDED_BY(mutex_);     // the last record; empty: there was none
  uint64_t checkpointed_ GUARDED_BY(mutex_) = 0;  // the position after it
};

}  // namespace cobnut::aof
