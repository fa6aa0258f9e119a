// One replica of this server, from its request for the data on: what it gets, and how far it is.
//
//   kWaits     for a snapshot, or for its length. A newline each second keeps it patient.
//   kReceives  the snapshot. If the replica knows that form, it begins before the file is whole:
//              "$EOF:", 40 random bytes, the file, and these bytes again.
//   kConfirms  it has everything after that form. It finds the end only if nothing follows, so the
//              stream begins with its first ACK.
//   kOnline    the bytes of the backlog, as they come.
//   kDone      it wanted no more than it got, and closes the link.
//
// It reads no options and knows no keys. Owner: the replication thread. An object may be destroyed
// from on_closed() on.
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
#include "replication/master/translator.h"
#include "resp/parser.h"

namespace cobnut::replication {

class ReplicaLink final : private Stream::Owner {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void on_event() = 0;  // the socket has an event, and the link has not handled it yet
    virtual void on_sent(uint64_t bytes) = 0;
    virtual void on_acknowledged(ReplicaLink& link) = 0;
    virtual void on_closed(ReplicaLink& link) = 0;  // it may be destroyed now
  };
  enum class State : uint8_t { kWaits, kReceives, kConfirms, kOnline, kDone };

  // `by_sync`: it has sent SYNC, as servers did before PSYNC. Then it gets no line before the
  // snapshot, whose length stands before it, and it never tells its offset.
  ReplicaLink(Owner& owner, ReplicaPeer peer, bool by_sync);
  ~ReplicaLink() override = default;
  ReplicaLink(const ReplicaLink&) = delete;
  ReplicaLink& operator=(const ReplicaLink&) = delete;

  // Takes the socket. False: it is closed, and the object is to be destroyed.
  bool open(Loop& loop, const ConnectedSocket& connected);

  // -- before the answer, for a replica that is not Cobnut
  void assume_kind(ReplicaPeer::Kind kind) { peer_.kind = kind; }
  void translate_for(Translator::Target target) { translator_.emplace(std::move(target)); }

  // -- the answer, once
  void go_on(const std::string& id, Backlog& backlog, uint64_t offset);  // without a snapshot
  // REQUIRES: the snapshot is the data at this offset, and the backlog has all bytes after it.
  void begin(const std::string& id, Backlog& backlog, uint64_t offset,
             std::shared_ptr<const SyncSnapshot> snapshot);

  void send();  // what the socket takes, after the backlog or the snapshot has grown
  // Whether it has got the whole backlog, and the next bytes can go to its socket as they are.
  bool is_caught_up() const;
  // Like send(), but it leaves the loop alone, so another thread may call it. False: send() has to
  // do the rest. REQUIRES: it had caught up, and only the backlog has changed since.
  bool try_send();
  // Between these two calls another thread polls the descriptor that is returned, and calls
  // try_read(). False: resume_polling() has to do the rest. REQUIRES: it had caught up.
  int stop_polling();
  void resume_polling();
  bool try_read();
  void tick(int64_t timeout_ms);  // about once a second: repl-timeout
  void close(const std::string& why);

  const ReplicaPeer& peer() const { return peer_; }
  const std::string& name() const { return name_; }  // "10.0.0.1:7001", for the log
  const std::string& address() const { return address_; }
  State state() const { return state_; }
  // Its snapshot is still being written, or has not begun.
  bool awaits_keys() const {
    return state_ == State::kWaits ||
           (snapshot_ != nullptr && snapshot_->state() == SyncSnapshot::State::kGrows);
  }
  // An offset. Nothing before its first ACK: a snapshot that was sent may never be loaded.
  std::optional<uint64_t> acknowledged() const { return acknowledged_; }
  uint64_t on_disk() const { return on_disk_; }  // an offset; 0: it has not told one
  const CopyReport& report() const { return report_; }
  int64_t heard_ms() const { return heard_ms_; }
  int64_t silent_ms() const { return monotonic_clock_ms() - heard_ms_; }
  bool was_too_slow() const { return was_too_slow_; }  // it was closed at a limit of the backlog
  bool is_closing() const { return stream_.closing(); }

 private:
  static constexpr size_t kRoom = 4096;  // bytes of a request: a replica only sends ACK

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

  std::string text_;  // goes out before the stream: lines, and a piece of the snapshot
  size_t text_at_ = 0;
  std::shared_ptr<const SyncSnapshot> snapshot_;
  uint64_t snapshot_at_ = 0;
  std::string mark_;  // the end of the snapshot; empty: its length stands before it
  std::optional<Backlog::Reader> reader_;
  std::optional<Translator> translator_;  // the stream goes through it, and then through text_

  std::optional<uint64_t> acknowledged_;
  uint64_t on_disk_ = 0;
  CopyReport report_;
  uint64_t wrote_ = 0;                   // bytes, in all
  int64_t heard_ms_ = 0, wrote_ms_ = 0;  // monotonic
  char in_[kRoom];
  size_t in_size_ = 0;
  std::string bad_input_;  // why the link has to close; empty: it need not
  RequestParser parser_;
  Arena arena_;
};

}  // namespace cobnut::replication
