#include "executor/waits/key_waits.h"

#include <algorithm>
#include <atomic>
#include <set>
#include <utility>

#include "clients/session.h"
#include "command_api/arguments.h"

namespace cobnut {
namespace {

Args without_big_args(Args args) {  // so that they are copied: the request still needs them
  args.set_big_args(nullptr);
  return args;
}

Shard& shard_of(const Server& server, const Key& key) { return server.shards.of(key.position); }

}  // namespace

KeyWait::KeyWait(Context& cx, Args args, const KeyTaker& how, int64_t until)
    : spec(cx.spec),
      taker(how),
      owned_args(without_big_args(args)),
      client(cx.client),
      info(cx.client.info->shared_from_this()),
      home(info->home),
      sources(std::min(how.sources, args.key_count())),
      until_ms(until) {}

void wait_for_keys(Context& cx, Args args, const KeyTaker& taker, int64_t until_ms) {
  static constinit std::atomic<uint64_t> waits{0};
  if (cx.client.never_waits) return cx.reply.null_array();
  auto wait = std::make_shared<KeyWait>(cx, args, taker, until_ms);
  wait->number = waits.fetch_add(1, std::memory_order_relaxed) + 1;
  wait->block = wait->info->blocked.register_wait();
  for (size_t i = 0; i < wait->sources; i++) {
    const Key key = wait->owned_args.args().key(i);
    shard_of(cx.server, key)
        .waits.add(cx.keys.db(), key, {wait->number, i},
                   {.wait = wait,
                    .moves = wait->sources < args.key_count(),
                    .minds_absence = taker.minds_absence,
                    .is_polled = taker.is_polled});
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

void take_up_key_wait(Session& session) {
  std::shared_ptr<KeyWait> keys = std::exchange(session.info().key_wait, nullptr);
  if (keys == nullptr) return;
  const auto reply_nothing = [](Session&, Reply& reply) { reply.null_array(); };
  const int64_t until_ms = keys->until_ms;
  session.block({until_ms, reply_nothing, std::move(keys)});
}

// ---- where moves go

namespace {

class MoveTargets {
 public:
  explicit MoveTargets(const ShardSet& held) : held_(held) {}

  void add(const Key& key) {
    if (known_.insert(key.bytes).second) keys_.push_back(key);
  }
  void add_targets(const WaitTable::WaitedKey& waited) {
    if (waited.moving == 0) return;
    for (const auto& [place, waiter] : waited.waiters) {
      const Args args = waiter.wait->owned_args.args();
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
            key, [this](const WaitTable::WaitedKey& waited) { add_targets(waited); });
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
    held.each([&](const Shard& shard) {
      if (!shard.waits.any_moves()) return;
      shard.waits.each([&](const WaitTable::WaitedKey& waited) { targets.add_targets(waited); });
    });
  }
  return targets.missing();
}

// ---- the end of a wait

void forget_keys(Server& server, const std::shared_ptr<KeyWait>& wait, Mailbox& mailbox) {
  std::vector<std::pair<Shard*, size_t>> places;
  places.reserve(wait->sources);
  for (size_t i = 0; i < wait->sources; i++)
    places.emplace_back(&shard_of(server, wait->owned_args.args().key(i)), i);
  std::ranges::sort(places, {}, [](const auto& place) { return place.first->lock.id(); });
  for (size_t begin = 0, end = 0; begin < places.size(); begin = end) {
    std::vector<size_t> keys;
    for (; end < places.size() && places[end].first == places[begin].first; end++)
      keys.push_back(places[end].second);
    Shard& shard = *places[begin].first;
    auto remove = [&shard, wait, keys = std::move(keys)] {
      for (const size_t key : keys)
        shard.waits.remove(wait->client.db, wait->owned_args.args().key(key), {wait->number, key});
    };
    shard.lock.push_call(std::move(remove), mailbox);
  }
}

}  // namespace cobnut
