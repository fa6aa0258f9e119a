#include "executor/key_serving.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "command_api/changes/effects.h"
#include "executor/admission/client_memory.h"
#include "executor/admission/redirects.h"
#include "executor/call.h"
#include "executor/home_loop.h"
#include "executor/waits/key_waits.h"
#include "executor/waits/pause_reason.h"
#include "shard/lock_checks.h"
#include "types/list/list_value.h"

namespace cobnut {
namespace {

// Carries the reply of a served client to its loop.
class ServedMessage final : public Message {
 public:
  explicit ServedMessage(std::shared_ptr<KeyWait> wait) : wait_(std::move(wait)) {}
  // REQUIRES: the client is claimed.
  void take(Server& server, const Call::Locks& held, size_t key) {
    if (server.cluster.has_bus()) lease_losses_ = server.cluster.lease_losses.load();
    output_.set_limit(hard_output_bytes(server.options.current().output_limit_normal));
    output_.open(nullptr);
    const Request request{nullptr, &wait_->spec, wait_->owned_args.args()};
    Client client = wait_->client;
    client.needs_acl_check |= wait_->info->has_new_rights();
    Call call(server, request, client, held, output_);
    call.serve(wait_->taker, key);
    if (held.effects != nullptr) take_needs(*held.effects, request);
    took_ns_ = call.took_ns();
    error_tag_ = call.reply.error_tag();
    output_.close();
  }
  void refuse(Bytes error) {
    output_.open(nullptr);
    Reply reply(output_, wait_->client.resp);
    reply.error(error);
    error_tag_ = reply.error_tag();
    output_.close();
  }
  void deliver() override {
    if (lease_losses_) wait_->home->gate.check(*wait_->info->session, *lease_losses_);
    if (pop_position_) {
      wait_->info->session->reply_needs.add_positions({.backups = *pop_position_}, awaits_);
      awaits_ &= kAwaitsDisk | kAwaitsKernel;
    }
    wait_->home->blocked.served(*wait_, output_, took_ns_, error_tag_, awaits_);
    delete this;
  }

 private:
  void take_needs(Effects& effects, const Request& request) {
    awaits_ = effects.take_awaits(request);
    pop_position_ = effects.take_plain_pop(request);
    if (pop_position_ == Effects::kOwnPosition) effects.resolve_later(*pop_position_);
  }

  const std::shared_ptr<KeyWait> wait_;
  Output output_;
  uint64_t took_ns_ = 0;
  std::string error_tag_;
  Awaits awaits_ = kAwaitsAll;
  std::optional<uint64_t> pop_position_;  // all that a plain pop needs of the backups (I54)
  std::optional<uint32_t> lease_losses_;  // if the reply depends on the lease (reply_gate.h)
};

// False: the key has nothing for this client, or its wait has ended otherwise. Then its own loop
// removes it from the table.
bool serve_client(Server& server, const std::shared_ptr<KeyWait>& wait, size_t key, int64_t now_ms,
                  Effects* effects) {
  Keys keys(server.shards, wait->client.db, now_ms, nullptr, effects);
  Output nothing;
  Reply reply(nothing, wait->client.resp);
  Context cx{wait->spec, wait->client, keys, reply, server, nullptr};
  if (!wait->taker.has_some(cx, wait->owned_args.args(), key)) return false;
  if (wait->info->is_dismissed()) return false;  // Its reply may reach nobody.
  if (wait->info->is_killed() || !wait->info->blocked.claim_registered(wait->block)) return false;
  // As on Redis, the client hears of its own changes after the reply.
  const Effects::Mark place = effects != nullptr ? effects->mark() : Effects::Mark();
  auto* const served = new ServedMessage(wait);
  served->take(server, {now_ms, nullptr, effects}, key);
  Mailbox& home = wait->home->mailbox;
  effects != nullptr ? effects->post_later(home, served, place) : home.post(served);
  return true;
}

void serve_key(Server& server, Shard& shard, WaitTable::WaitedKey& waited, Effects* effects) {
  for (WaitTable::Place place;;) {
    const Found found = shard.keyspace.peek(waited.db, waited.key());
    if (!found && waited.minding_absence == 0) break;
    const size_t elements = found && found->type() == Type::kList ? list_size(found.entry) : 0;
    const auto at = waited.next_waiter(place, elements);
    if (at == waited.waiters.end()) break;
    place = at->first;
    const std::shared_ptr<KeyWait> wait = at->second.wait;
    if (serve_client(server, wait, place.key, shard.keyspace.now_ms(), effects))
      shard.waits.erase(waited, at);
  }
  shard.waits.settle(waited);
}

Shard* first_changed(std::span<Shard* const> held) {
  const auto first = std::ranges::min_element(
      held, {}, [](const Shard* shard) { return shard->waits.first_change(); });
  if (first == held.end() || (*first)->waits.first_change() == WaitTable::kNoChange) return nullptr;
  return *first;
}

}  // namespace

void serve_waiting(Server& server, std::span<Shard* const> held, Effects* effects) {
  DEBUG_ASSERT(are_held(held));
  Shard* shard = first_changed(held);
  if (shard == nullptr) return;
  // A key that changes meanwhile comes again: moves can form a chain, or a circle.
  for (; shard != nullptr; shard = first_changed(held))
    serve_key(server, *shard, shard->waits.take_changed(), effects);
  for (Shard* each : held) each->publish_memory();
}

// Polling may write without a client's request, so no pause was checked yet. Whatever stops expiry
// stops this too: CLIENT PAUSE, a failover, or being a replica.
void poll_waiting(Server& server, Shard& shard) {
  DEBUG_ASSERT(shard.lock.held());
  if (!shard.waits.any_polled() || shard.keyspace.expiry_paused()) return;
  shard.waits.poll([&](const KeyWait& wait) {
    const Request request{nullptr, &wait.spec, wait.owned_args.args()};
    return !pause_reason(DispatchStage::kGranted, request, server, shard.keyspace.clock_ms());
  });
}

// No key is looked up. So a client goes on waiting while its slot moves, until the slot has left.
void redirect_waiting(Server& server, Shard& shard) {
  DEBUG_ASSERT(shard.lock.held());
  std::vector<std::shared_ptr<KeyWait>> waits;
  shard.waits.each([&](const WaitTable::WaitedKey& waited) {
    for (const auto& [place, waiter] : waited.waiters) waits.push_back(waiter.wait);
  });
  for (const std::shared_ptr<KeyWait>& wait : waits) {
    const Request request{nullptr, &wait->spec, wait->owned_args.args()};
    const AdmissionRequest attempt{request, wait->client, server};
    const std::string error =
        server.cluster.group != nullptr ? refusal_of_member(attempt) : redirect(attempt);
    if (error.empty() || !wait->info->blocked.claim_registered(wait->block)) continue;
    shard.waits.remove(wait->client.db, request.args.key(), wait->place_at(0));
    auto* const served = new ServedMessage(wait);
    served->refuse(error);
    wait->home->mailbox.post(served);
  }
}

}  // namespace cobnut
