// Replies that are sent after the batch of their request. All go through send_deferred_reply().
//
//   who defers                                            what keeps the request
//   the executor, for a busy shard, a store or the tier   DeferredCommand
//   a command that waits for another thread               DeferredReply
//   a command that works in slices                        Task, which has a DeferredReply
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "clients/owned_args.h"
#include "executor/home_loop.h"
#include "executor/multi.h"
#include "executor/session_steps.h"

namespace cobnut {

// Counts the command in the statistics, and gives its reply to the client. This may destroy the
// session. If the reply depends on the lease (I24), `lease_losses` points to the number of lease
// losses before the command ran. If `has_next` is true, the session keeps waiting for the next
// write of its pipeline. The function is inline because every script ends here.
[[gnu::always_inline]] inline void send_deferred_reply(HomeLoop& home, const Request& request,
                                                       const CallStats& stats, Output& reply,
                                                       const uint32_t* lease_losses,
                                                       bool has_next = false) {
  Session& session = *request.session;
  home.clock.account(request, stats);
  if (home.clock.weighs()) home.clock.weigh(request, stats.outcome, reply.bytes());
  if (stats.outcome == Outcome::kRejected) note_refusal(session, request, home.server);
  if (lease_losses != nullptr) home.gate.check(session, *lease_losses);
  if (session.info().alerts.load(std::memory_order_relaxed) & ClientInfo::kInvalidated) [[unlikely]]
    home.server.tracking.send_pending(session);  // J4
  if (has_next) {
    append_reply(session, reply);
    session.requests_taken++;  // RequestClock expects one unanswered request at a time.
    home.sessions.touch(session);
  } else if (session.info().key_wait != nullptr) {
    home.begin_wait(session);
  } else {
    home.complete(session, reply);
  }
}

// A command creates a DeferredReply to reply later. Its client then waits for exactly one call of
// send() or post(). Owner: the client's loop. Other threads hold it through a shared_ptr.
class DeferredReply : public std::enable_shared_from_this<DeferredReply> {
 public:
  // REQUIRES: the command has kSolo, and runs outside of EXEC and scripts.
  DeferredReply(Context& cx, Args args);

  Session& session() const { return session_; }
  HomeLoop& home() const { return *home_; }
  Request request() const { return {&session_, &spec_, args_->args()}; }

  // Adds to the execution time that the command statistics report.
  void add_work_us(int64_t us) { work_ns_ += static_cast<uint64_t>(us) * 1000; }
  void require_lease();  // drops the reply if this master loses its lease from now on

  // send() gives the reply to the client. A Write is a callback that writes that reply.
  // REQUIRES: the command's function has returned before send() is called.
  using Write = std::function<void(Reply&)>;
  void send(const Write& write);
  void send(Output& output, Bytes error_tag = {});
  // Makes the client's loop call send(). Any thread may call it, at any time.
  void post(Write write);

 private:
  Session& session_;
  HomeLoop* const home_;  // nullptr only in tests without a loop
  const CommandSpec& spec_;
  std::optional<OwnedArgs> args_;  // empty after a posted reply has been sent
  uint64_t work_ns_ = 0;
  std::optional<uint32_t> lease_losses_;
};

}  // namespace cobnut
