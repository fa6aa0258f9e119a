#include "executor/deferred/deferred_reply.h"

#include <utility>

#include "executor/waits/reply_gate.h"

namespace cobnut {

DeferredReply::DeferredReply(Context& cx, Args args)
    : session_(*cx.session), home_(session_.info().home), spec_(cx.spec), args_(args) {
  ASSERT((spec_.flags & kSolo) != 0);
  session_.defer_reply();
  session_.waits_by_choice = true;
  if (home_ != nullptr) work_ns_ = home_->clock.defer();
}

void DeferredReply::require_lease() {
  const ClusterState& cluster = home_->server.cluster;
  if (cluster.has_bus()) lease_losses_ = cluster.lease_losses.load();
}

void DeferredReply::send(const Write& write) {
  Output output;
  output.open(nullptr);
  Reply reply(output, session_.client.resp);
  write(reply);
  output.close();
  send(output, reply.error_tag());
}

void DeferredReply::send(Output& output, Bytes error_tag) {
  session_.waits_by_choice = false;
  home_->clock.begin_batch();  // The options may have changed since the last batch.
  session_.reply_needs.add_write(position_of_write(spec_, home_->server));
  send_deferred_reply(*home_, request(),
                      {.ns = work_ns_, .error_tag = error_tag, .after_wait = true}, output,
                      lease_losses_ ? &*lease_losses_ : nullptr);
}

void DeferredReply::post(Write write) {
  home_->mailbox.post_call([self = shared_from_this(), write = std::move(write)] {
    self->send(write);
    // Only a loop frees large arguments, and the other thread may hold the last reference.
    self->args_.reset();
  });
}

}  // namespace cobnut
