// What is known of one client: who it is, the bytes that it sent and that have not run yet, and the
// replies that are not written yet. net/connection.h moves the bytes from and to the socket, and
// executor.h runs the commands. Owner: its loop (I7).
#pragma once

#include <cstdint>
#include <memory>

#include "base/bytes.h"
#include "clients/clients.h"
#include "clients/input.h"
#include "clients/session_state.h"
#include "command_api/command.h"
#include "resp/args.h"
#include "resp/output.h"
#include "resp/parser.h"

namespace cobnut {

class SharedText;
class Transaction;

class Session : public SessionState {
 public:
  explicit Session(std::shared_ptr<ClientInfo> info);
  virtual ~Session();

  ClientInfo& info() { return *info_; }
  const ClientInfo& info() const { return *info_; }

  bool has_subscriber = false;  // Channels knows it: it has sent SUBSCRIBE
  bool has_modes = false;       // Executor::run_with_modes() says which
  Client client;
  Input input;
  RequestParser parser;
  Output output;
  std::unique_ptr<Transaction> transaction;  // made by the first MULTI or WATCH

  // Returns the arguments of the request that the parser has read.
  Args parsed_args() const {
    Args args(parser.argv());
    args.set_big_args(input.big_args());
    return args;
  }
  // Removes the parser's request from the input. Its arguments stay valid until the end of the
  // turn.
  [[gnu::always_inline]] void consume_request() {
    input.consume(parser.consumed());
    requests_taken++;
    if (!input.has_big_args()) [[likely]]
      return;
    parser.reset();
    input.consumed_big_args();
  }
  // At the end of the turn, when there are no views into the input any more.
  void settle_input() {
    if (input.has_big_args() || parser.wanted() >= RequestParser::kBigArg) [[unlikely]]
      settle_big_args();
    input.settle(parser.wanted());
  }
  size_t input_bytes() const;  // received and not yet run, MULTI's queue included

  // -- for commands (Route::kLoop)
  // What CLIENT REPLY asked for.
  enum class ReplyMode : uint8_t {
    kOn,
    kOff,
    kSkipNext,  // the reply to the next command is dropped
    kSkip,      // the reply to the command that runs now is dropped
    // The reply to EXEC is sent as it is. Its queue has asked for kOff or kSkipNext after that.
    kOffAfterExec,
    kSkipAfterExec,
  };
  ReplyMode replies() const { return replies_; }
  void set_replies(ReplyMode replies) {
    replies_ = replies;
    look_for_modes();
  }
  void set_no_touch(bool no_touch) {
    client.no_touch = no_touch;
    info_->no_touch.store(no_touch, std::memory_order_relaxed);
    look_for_modes();
  }
  void set_imports(bool imports) {
    client.imports = imports;
    info_->imports.store(imports, std::memory_order_relaxed);
    look_for_modes();
  }
  void set_reads_replica(bool reads_replica) {
    client.reads_replica = reads_replica;
    info_->reads_replica.store(reads_replica, std::memory_order_relaxed);
  }
  void set_asking(bool asking) {
    client.asking = asking;
    look_for_modes();
  }
  // Between MULTI and EXEC (transaction.h).
  bool queueing() const { return queueing_; }
  void set_queueing(bool queueing) {
    queueing_ = queueing;
    look_for_modes();
  }
  // It gets messages. In RESP2 these can't be told from replies, so it may do little else then.
  bool subscribed() const { return subscribed_; }
  void set_subscribed(bool subscribed) {
    subscribed_ = subscribed;
    look_for_modes();
  }
  // It came while the data was being loaded, or while a script was slow: most commands are refused
  // until that has ended.
  bool may_be_refused() const { return may_be_refused_; }
  void set_may_be_refused(bool may_be_refused) {
    may_be_refused_ = may_be_refused;
    look_for_modes();
  }
  // Which of its reads client tracking notes, and what CLIENT CACHING says of the next command.
  enum class TrackedReads : uint8_t { kNone, kAll, kOptIn, kOptOut };
  TrackedReads tracked_reads() const { return tracked_reads_; }
  void set_tracked_reads(TrackedReads tracked_reads) {
    const bool keeps_choice = has_chosen_next_ && tracked_reads == tracked_reads_;
    tracked_reads_ = tracked_reads;
    choose_next(keeps_choice);
  }
  bool has_chosen_next() const { return has_chosen_next_; }
  void choose_next(bool chosen) {  // to note it (OPTIN), or not to (OPTOUT)
    has_chosen_next_ = chosen;
    client.tracks_reads = tracked_reads_ == TrackedReads::kAll ||
                          tracked_reads_ == (chosen ? TrackedReads::kOptIn : TrackedReads::kOptOut);
    look_for_modes();
  }
  void select(int db) {
    client.db = db;
    info_->db.store(db, std::memory_order_relaxed);
  }

  // Appends bytes that are no reply, such as the lines of MONITOR, after the replies. To be called
  // on the session's loop, while no command of it writes.
  void push(Bytes bytes);
  // The same for three parts, of which the middle one goes to other clients too.
  void push(Bytes head, const SharedText& shared, Bytes tail);
  // A command of it runs on its own: what is pushed now follows the reply, as the command may have
  // published it. REQUIRES: push_kept() is called when the reply is in `output`.
  void keep_pushes() { keeps_pushes_ = true; }
  bool keeps_pushes() const { return keeps_pushes_; }
  void push_kept();
  // Like push(), for bytes that may precede the reply of a command that runs on its own.
  void push_before_reply(Bytes bytes) {
    if (!closing) append(bytes);
  }

  // The reply that the session waited for is in `output`. False: the session does not go on, and
  // may be destroyed already.
  virtual bool on_completed() { return true; }
  // Whether the client has closed its side of the connection.
  virtual bool has_peer_left() const { return false; }
  // A command that ran elsewhere has begun to wait. May destroy the session.
  virtual void on_waiting() {}

 protected:
  // push() is about to append to the output, which is to be written at the end of the turn.
  virtual void on_pushed() {}

 private:
  void settle_big_args();
  void append(Bytes bytes);
  void invalidate_after_reply();
  void look_for_modes() {
    has_modes = replies_ != ReplyMode::kOn || client.no_touch || queueing_ || subscribed_ ||
                may_be_refused_ || has_chosen_next_ || client.asking || client.imports;
  }

  std::shared_ptr<ClientInfo> info_;

  // The fields below are last and small, so that Connection's own fit after them.
 public:
  // -- for executor/stats/request_clock.h
  uint32_t requests_taken = 0;     // They have left the input, and their time has not been counted.
  uint8_t flushed_in = UINT8_MAX;  // the serial number of the loop's work that last answered it

 private:
  bool queueing_ : 1 = false;
  bool subscribed_ : 1 = false;
  bool may_be_refused_ : 1 = false;
  bool has_chosen_next_ : 1 = false;
  bool keeps_pushes_ : 1 = false;
  TrackedReads tracked_reads_ : 4 = TrackedReads::kNone;
  ReplyMode replies_ : 4 = ReplyMode::kOn;
};

}  // namespace cobnut
