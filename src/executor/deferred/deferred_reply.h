// Replies that come after the batch of their request. All of them end in send_deferred_reply().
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

// Counts the command, and gives its reply to the client. That may destroy the session.
// `lease_losses` is their count before the command ran, if the reply needs the lease (I24).
// With `has_next`, the session still waits for the next write of its pipeline.
// It is inline because each script ends here.
[[gnu::always_inline]] inline void send_deferred_reply(HomeLoop& home, const Request& request,
                                                       const CallStats& stats, Output& reply,
                                                       const uint32_t* lease_losses,
                                                       bool has_next = false) {
  Session& session = *request.session;
  home.clock.account(request, stats);
  if (home.clock.weighs()) home.clock.weigh(request, stats.outcome, reply.bytes());
  if (stats.outcome == Outcome::kRejected) note_refusal(session, request, home.server);
  if (lease_losses != nullptr) home.gate.check(session, *lease_losses);
  if (has_next) {
    append_reply(session, reply);
    home.sessions.touch(session);
  } else if (session.info().key_wait != nullptr) {
    home.begin_wait(session);
  } else {
    home.complete(session, reply);
  }
}

// A command makes one in place of replying. Its client then waits for exactly one send() or post().
// Owner: the loop of the client. Another thread gets it in a shared_ptr.
class DeferredReply : public std::enable_shared_from_this<DeferredReply> {
 public:
  // REQUIRES: the command has kSolo, and runs outside of EXEC and scripts.
  DeferredReply(Context& cx, Args args);

  Session& session() const { return session_; }
  HomeLoop& home() const { return *home_; }
  Request request() const { return {&session_, &spec_, args_->args()}; }

  void add_work_us(int64_t us) { work_ns_ += static_cast<uint64_t>(us) * 1000; }  // for the stats
  void require_lease();  // The reply is dropped if this master loses its lease from now on.

  // REQUIRES: the function of the command has returned.
  using Write = std::function<void(Reply&)>;
  void send(const Write& write);
  void send(Output& output, Bytes error_tag = {});
  void post(Write write);  // Any thread, at any time. The loop of the client calls send().

 private:
  Session& session_;
  HomeLoop* const home_;  // nullptr only in tests without a loop
  const CommandSpec& spec_;
  std::optional<OwnedArgs> args_;  // empty after a posted reply has been sent
  uint64_t work_ns_ = 0;
  std::optional<uint32_t> lease_losses_;
};

}  // namespace cobnut
