#include "executor/waits/key_waits.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/errors.h"
#include "command/arguments.h"
#include "command/effects.h"
#include "executor/admission/client_memory.h"
#include "executor/admission/redirects.h"
#include "executor/call.h"
#include "executor/executor.h"

namespace cobnut {
namespace {

Args without_long_words(Args args) {  // so that they are copied: the request still needs them
  args.set_long_words(nullptr);
  return args;
}

Shard& shard_of(const Server& server, const Key& key) { return server.shards.of(key.position); }

}  // namespace

KeyWait::KeyWait(Context& cx, Args args, const KeyTaker& how, int64_t until)
    : spec(cx.spec),
      taker(how),
      words(without_long_words(args)),
      client(cx.client),
      info(cx.client.info->shared_from_this()),
      home(info->executor),
      sources(std::min(how.sources, args.key_count())),
      until_ms(until) {}

void wait_for_keys(Context& cx, Args args, const KeyTaker& taker, int64_t until_ms) {
  static constinit std::atomic<uint64_t> waits{0};
  if (cx.client.never_waits) return cx.reply.null_array();
  auto wait = std::make_shared<KeyWait>(cx, args, taker, until_ms);
  wait->number = waits.fetch_add(1, std::memory_order_relaxed) + 1;
  wait->block = wait->info->blocked.register_wait();
  for (size_t i = 0; i < wait->sources; i++) {
    const Key key = wait->words.args().key(i);
    shard_of(cx.server, key)
        .waits.add(cx.keys.db(), key, {wait->number, i},
                   {.wait = wait,
                    .moves = wait->sources < args.key_count(),
                    .minds_absence = taker.minds_absence});
  }
  cx.client.info->key_wait = std::move(wait);
}

void take_or_wait(Context& cx, Args args, const KeyTaker& taker, int64_t until_ms) {
  for (size_t i = 0; i < std::min(taker.sources, args.key_count()); i++) {
    if (!type_or_absent(cx, cx.keys.edit(args.key(i)), taker.type)) return;
    if (taker.has_some(cx, args, i)) return taker.take(cx, args, i);
  }
  wait_for_keys(cx, args, taker, until_ms);
}

// ---- serving

namespace {

// Brings a client that was served its reply.
class Served final : public Message {
 public:
  explicit Served(std::shared_ptr<KeyWait> wait) : wait_(std::move(wait)) {}
  // REQUIRES: the client is claimed.
  void take(Server& server, const Call::Held& held, size_t key) {
    if (server.cluster.enabled()) lease_losses_ = server.cluster.lease_losses.load();
    output_.set_limit(hard_output_bytes(server.options.current().output_limit_normal));
    output_.open(nullptr);
    const Request request{nullptr, &wait_->spec, wait_->words.args()};
    Client client = wait_->client;
    client.judged |= wait_->info->has_new_rights();
    Call call(server, request, client, held, output_);
    call.serve(wait_->taker, key);
    took_ns_ = call.took_ns();
    error_code_ = call.reply.error_code();
    output_.close();
  }
  void refuse(Bytes error) {
    output_.open(nullptr);
    Reply reply(output_, wait_->client.resp);
    reply.error(error);
    error_code_ = reply.error_code();
    output_.close();
  }
  void deliver() override {
    if (lease_losses_) wait_->home->lease_waits().check(*wait_->info->session, *lease_losses_);
    wait_->home->waiting().served(*wait_, output_, took_ns_, error_code_);
    delete this;
  }

 private:
  const std::shared_ptr<KeyWait> wait_;
  Output output_;
  uint64_t took_ns_ = 0;
  std::string error_code_;
  std::optional<uint32_t> lease_losses_;  // if the reply depends on the lease (lease_waits.h)
};

// False: the key has nothing for this client, or its wait has ended otherwise. Then its own loop
// removes it from the table.
bool serve_client(Server& server, const std::shared_ptr<KeyWait>& wait, size_t key, int64_t now_ms,
                  Effects* effects) {
  Keys keys(server.shards, wait->client.db, now_ms, nullptr, effects);
  Output nothing;
  Reply reply(nothing, wait->client.resp);
  Context cx{wait->spec, wait->client, keys, reply, server, nullptr};
  if (!wait->taker.has_some(cx, wait->words.args(), key)) return false;
  if (wait->info->is_killed() || !wait->info->blocked.claim_registered(wait->block)) return false;
  auto* const served = new Served(wait);
  served->take(server, {now_ms, nullptr, effects}, key);
  LoopPort& home = wait->home->port();
  effects != nullptr ? effects->post_later(home, served) : home.post(served);
  return true;
}

void serve_key(Server& server, Shard& shard, WaitTable::Waited& waited, Effects* effects) {
  for (auto at = waited.waiters.begin(); at != waited.waiters.end();) {
    if (waited.minding_absence == 0 && !shard.keyspace.peek(waited.db, waited.key())) break;
    const std::shared_ptr<KeyWait> wait = at->second.wait;
    const bool served =
        serve_client(server, wait, at->first.second, shard.keyspace.now_ms(), effects);
    at = served ? shard.waits.erase(waited, at) : std::next(at);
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
  Shard* shard = first_changed(held);
  if (shard == nullptr) return;
  // A key that changes meanwhile comes again: moves can form a chain, or a circle.
  for (; shard != nullptr; shard = first_changed(held))
    serve_key(server, *shard, shard->waits.take_changed(), effects);
  for (Shard* each : held) each->publish_memory();
}

// No key is looked up. So a client goes on waiting while its slot moves, until the slot has left.
void redirect_waiting(Server& server, Shard& shard) {
  std::vector<std::shared_ptr<KeyWait>> waits;
  shard.waits.each([&](const WaitTable::Waited& waited) {
    for (const auto& [place, waiter] : waited.waiters) waits.push_back(waiter.wait);
  });
  for (const std::shared_ptr<KeyWait>& wait : waits) {
    const Request request{nullptr, &wait->spec, wait->words.args()};
    const std::string error = redirect({request, wait->client, server});
    if (error.empty() || !wait->info->blocked.claim_registered(wait->block)) continue;
    shard.waits.remove(wait->client.db, request.args.key(), {wait->number, 0});
    auto* const served = new Served(wait);
    served->refuse(error);
    wait->home->port().post(served);
  }
}

// ---- where moves go

namespace {

class MoveTargets {
 public:
  explicit MoveTargets(const ShardSet& held) : held_(held) {}

  void add(const Key& key) {
    if (known_.insert(key.bytes).second) keys_.push_back(key);
  }
  void add_targets(const WaitTable::Waited& waited) {
    if (waited.moving == 0) return;
    for (const auto& [place, waiter] : waited.waiters) {
      const Args args = waiter.wait->words.args();
      for (size_t i = waiter.wait->sources; i < args.key_count(); i++) add(args.key(i));
    }
  }
  std::vector<uint32_t> missing() {
    std::vector<uint32_t> missing;
    for (size_t i = 0; i < keys_.size(); i++) {
      const Key key = keys_[i];
      const size_t shard = held_.map().index_of(key.position);
      if (held_.has(shard)) {
        held_.map()[shard]->waits.each(
            key, [this](const WaitTable::Waited& waited) { add_targets(waited); });
      } else if (std::ranges::find(missing, shard) == missing.end()) {
        missing.push_back(static_cast<uint32_t>(shard));
      }
    }
    return missing;
  }

 private:
  const ShardSet& held_;
  std::vector<Key> keys_;  // views into requests, which stay while the shards are held
  std::set<Bytes> known_;  // of all databases, since a batch may hold a SELECT
};

}  // namespace

std::vector<uint32_t> missing_shards(const Server& server, const Request& request,
                                     const ShardSet& held) {
  MoveTargets targets(held);
  if (request.spec->route == Route::kKeys) {
    if (!(request.spec->flags & kWrite)) return {};
    bool any_moves = false;
    for (size_t i = 0; i < request.args.key_count(); i++)
      any_moves |= shard_of(server, request.args.key(i)).waits.any_moves();
    if (!any_moves) return {};
    for (size_t i = 0; i < request.args.key_count(); i++) targets.add(request.args.key(i));
  } else {  // it may change any key of its shards
    for (size_t i = 0; i < server.shards.size(); i++) {
      if (!held.has(i) || !server.shards[i]->waits.any_moves()) continue;
      server.shards[i]->waits.each(
          [&](const WaitTable::Waited& waited) { targets.add_targets(waited); });
    }
  }
  return targets.missing();
}

// ---- the end of a wait

namespace {

class ForgetKeys final : public Job {
 public:
  ForgetKeys(Shard& shard, std::shared_ptr<KeyWait> wait, std::vector<size_t> keys)
      : shard_(shard), wait_(std::move(wait)), keys_(std::move(keys)) {}
  void run_held(ShardLock&, LoopPort&) override {
    for (const size_t key : keys_)
      shard_.waits.remove(wait_->client.db, wait_->words.args().key(key), {wait_->number, key});
    delete this;
  }

 private:
  Shard& shard_;
  std::shared_ptr<KeyWait> wait_;
  std::vector<size_t> keys_;
};

}  // namespace

void forget_keys(Server& server, const std::shared_ptr<KeyWait>& wait, LoopPort& port) {
  std::vector<std::pair<Shard*, size_t>> places;
  places.reserve(wait->sources);
  for (size_t i = 0; i < wait->sources; i++)
    places.emplace_back(&shard_of(server, wait->words.args().key(i)), i);
  std::ranges::sort(places, {}, [](const auto& place) { return place.first->lock.id(); });
  for (size_t begin = 0, end = 0; begin < places.size(); begin = end) {
    std::vector<size_t> keys;
    for (; end < places.size() && places[end].first == places[begin].first; end++)
      keys.push_back(places[end].second);
    Shard& shard = *places[begin].first;
    shard.lock.push(new ForgetKeys(shard, wait, std::move(keys)), port);
  }
}

}  // namespace cobnut
