// The master's connection to one replica, from its PSYNC or SYNC on. It sends the snapshot and the
// stream, and tracks the replica's acknowledged offset. The states are:
//
//   kWaits     The replica waits for a snapshot, or for the snapshot's length to be known. It gets
//              a newline every second as a keepalive.
//   kReceives  The snapshot is being sent. If the replica supports the EOF format, sending starts
//              before the file is complete: "$EOF:", 40 random bytes, the file, the same 40 bytes.
//   kConfirms  A snapshot in the EOF format was sent. The replica only detects its end if no bytes
//              follow, so the stream starts after the replica's first ACK.
//   kOnline    The replica gets the bytes of the backlog as they are appended.
//   kDone      The replica wanted only the snapshot, and will close the connection.
//
// This class reads no options and no keys. Owner: the replication thread. The object may be
// destroyed in or after Owner::on_closed().
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/arena.h"
#include "base/clock.h"
#include "io/stream.h"
#include "persist/snapshot/sync_snapshot.h"
#include "replication/backup_hooks.h"
#include "replication/master/backlog.h"
#include "replication/master/replica_peer.h"
#include "replication/master/send_pace.h"
#include "replication/master/translator.h"
#include "resp/parser.h"

namespace cobnut::replication {

class ReplicaLink final : private Stream::Owner {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void on_event() = 0;  // called when the socket has an event, before the link handles it
    virtual void on_sent(uint64_t bytes) = 0;
    virtual void on_acknowledged(ReplicaLink& link) = 0;
    // Called when the socket is closed. The owner may then destroy the link.
    virtual void on_closed(ReplicaLink& link) = 0;
  };
  enum class State : uint8_t { kWaits, kReceives, kConfirms, kOnline, kDone };

  // `by_sync` says that the replica has sent the old SYNC command instead of PSYNC. Such a replica
  // gets no status line, needs the snapshot's length in advance, and never acknowledges an offset.
  ReplicaLink(Owner& owner, ReplicaPeer peer, bool by_sync);

  // Takes ownership of the socket. Returns false on failure. The socket is then closed, and the
  // caller must destroy the link.
  bool open(Loop& loop, const ConnectedSocket& connected);

  // -- Setup for replicas that need a translated stream. Call these before go_on() or begin().
  void assume_kind(ReplicaPeer::Kind kind) { peer_.kind = kind; }
  void refuse_losses(rdb::Losses losses) { peer_.refused_losses = losses; }
  void translate_for(Translator::Target target) { translator_.emplace(std::move(target)); }

  // -- The reply to PSYNC or SYNC. Call one of these three, once.
  void refuse(const std::string& why);  // Replies with an error, and closes the link.
  // Starts a partial resync from `offset`.
  void go_on(const std::string& id, Backlog& backlog, uint64_t offset);
  // Starts a full sync.
  // REQUIRES: `snapshot` has the data as of `offset`, and the backlog has all later bytes.
  void begin(const std::string& id, Backlog& backlog, uint64_t offset,
             std::shared_ptr<const SyncSnapshot> snapshot);

  // Writes as much as the socket accepts. Call it after the backlog or the snapshot has grown.
  void send();
  // Returns whether send() or try_send() is due, or the waiting bytes are gathered instead.
  SendPace::Step next_step(int64_t now_us);
  SendPace& pace() { return pace_; }
  // Returns whether the whole backlog was sent or is gathered, and further bytes can be written
  // directly to the socket, without TLS or translation.
  bool is_caught_up() const;
  // Like send(), but does not touch the event loop, so another thread may call it. Returns false if
  // send() must finish the work.
  // REQUIRES: is_caught_up() was true, and only the backlog has changed since.
  bool try_send();
  // stop_polling() returns the socket's descriptor. Until resume_polling(), another thread polls it
  // and calls try_read(). If try_read() returns false, resume_polling() must finish the work.
  // REQUIRES: is_caught_up() was true.
  int stop_polling();
  void resume_polling();
  bool try_read();
  // Enforces repl-timeout, and sends keepalives. Call it about once a second.
  void tick(int64_t timeout_ms);
  void close(const std::string& why);

  const ReplicaPeer& peer() const { return peer_; }
  // Returns the replica's address for log lines, such as "10.0.0.1:7001".
  const std::string& name() const { return name_; }
  const std::string& address() const { return address_; }
  int fd() const { return stream_.fd(); }
  // Returns the name of the last command that the replica has sent.
  Bytes last_command() const { return acknowledged_ ? "replconf" : by_sync_ ? "sync" : "psync"; }
  State state() const { return state_; }
  // Returns whether the replica's snapshot has not begun or is still being written.
  bool awaits_keys() const {
    return state_ == State::kWaits ||
           (snapshot_ != nullptr && snapshot_->state() == SyncSnapshot::State::kGrows);
  }
  // Returns the offset that the replica has acknowledged. Returns nullopt before its first ACK,
  // because a snapshot that was sent may never be loaded.
  std::optional<uint64_t> acknowledged() const { return acknowledged_; }
  // Returns the offset that the replica has on disk (FACK), or 0 if it has reported none.
  uint64_t on_disk() const { return on_disk_; }
  const CopyReport& report() const { return report_; }
  int64_t heard_ms() const { return heard_ms_; }
  int64_t worked_ms() const { return worked_ms_; }  // as in LinkedCopy
  int64_t silent_ms() const { return monotonic_clock_ms() - heard_ms_; }
  // Returns whether the link was closed because the replica's lag exceeded a backlog limit.
  bool was_too_slow() const { return was_too_slow_; }
  // Returns whether the stream has reached a change that the replica would not get in full.
  bool has_met_loss() const { return translator_ && translator_->refused() != 0; }
  bool is_closing() const { return stream_.closing(); }

 private:
  // Maximum bytes of a request. A replica only sends short ACKs.
  static constexpr size_t kRoom = 4096;

  Room on_room() override { return {in_ + in_size_, kRoom - in_size_}; }
  void on_read(size_t bytes) override;
  void on_end(int error) override;
  void on_writable() override { send(); }
  void on_closed() override { owner_.on_closed(*this); }

  void take_input(size_t bytes);
  void take_request(std::span<const Bytes> argv);
  void refuse_request(std::span<const Bytes> argv);
  void acknowledge(std::span<const Bytes> argv);
  void fill();
  void end_snapshot();
  void close_too_slow();
  bool write_some();

  Owner& owner_;
  ReplicaPeer peer_;
  const bool by_sync_;
  std::string address_, name_;
  Loop* loop_ = nullptr;
  Stream stream_{*this};
  State state_ = State::kWaits;
  bool was_too_slow_ = false;

  // Output that is sent before further backlog bytes: reply lines, or a chunk of the snapshot.
  std::string text_;
  size_t text_at_ = 0;
  std::shared_ptr<const SyncSnapshot> snapshot_;
  uint64_t snapshot_at_ = 0;
  std::string mark_;  // the snapshot's end marker, or empty if its length is sent in advance
  std::optional<Backlog::Reader> reader_;
  // If set, it rewrites the backlog's bytes into `text_` before they are sent.
  std::optional<Translator> translator_;

  std::optional<uint64_t> acknowledged_;
  uint64_t on_disk_ = 0;
  CopyReport report_;
  SendPace pace_;
  uint64_t wrote_ = 0;                   // total bytes written to the socket
  int64_t heard_ms_ = 0, wrote_ms_ = 0;  // monotonic times of the last read and the last write
  int64_t worked_ms_ = 0;
  char in_[kRoom];
  size_t in_size_ = 0;
  // Why the replica's input forces the link to close, or empty if it is valid.
  std::string bad_input_;
  RequestParser parser_;
  Arena arena_;
};

}  // namespace cobnut::replication
