// How an Executor refuses requests: those of its batch, and those that wait for a shard.
#include "base/errors.h"
#include "executor/admission/admission.h"
#include "executor/executor.h"
#include "executor/multi.h"
#include "executor/travelling_command.h"
#include "executor/waits/log_needs.h"

namespace cobnut {

void Executor::refuse(const Request& request, Bytes why, Output& output) {
  Session& session = *request.session;
  Reply reply(output, session.client.resp);
  reply_refusal(request, why, reply);
  clock_.account(request, {refused_outcome(request), 0, reply.error_code()});
  note_refusal(session, request, server_);
}

void Executor::refuse_queued_now() {
  const bool loads = !server_.lifecycle.has_data();
  if (!loads && !server_.pause.is_busy()) return;  // it has ended meanwhile
  // Clients that wait for eviction are refused too: the script may hold the keys that may go.
  if (server_.pause.is_full()) waiting_.resume_paused();
  const Bytes why = loads ? err::kLoadingData : busy_error(server_);
  const uint32_t runs_now = loads ? kLoading : kAllowBusy;
  for (Completion* const command : queued_) {
    const Request request = command->request();
    if ((request.spec->flags & runs_now) || !command->withdraw()) continue;
    Output reply;
    reply.open(nullptr);
    refuse(request, why, reply);
    reply.close();
    complete(*request.session, reply);
  }
}

void Executor::drop_queued() {
  for (Completion* const command : queued_) {
    if (!command->withdraw()) continue;
    Output nothing;
    complete(*command->request().session, nothing);
  }
  waiting_.resume_parked();
}

void Executor::refuse_queued() {
  port_.post_call([this] { refuse_queued_now(); });
}

// A refusal shows no key, so it does not wait. A client must learn that its write has not happened.
[[gnu::cold, gnu::noinline]] void Executor::spare_refused(const Request& request,
                                                          const Reply& reply) {
  if (recording_ != nullptr && !shows_absent_key(reply.error_code())) refused_.push_back(&request);
}

}  // namespace cobnut
