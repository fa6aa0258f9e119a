#include "executor/waits/key_waits.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <set>
#include <utility>

#include "base/assert.h"
#include "clients/session.h"
#include "command_api/arguments.h"
#include "executor/admission/memory_claim.h"
#include "executor/admission/request_keys.h"

namespace cobnut {
namespace {

Args without_big_args(Args args) {  // so that they are copied: the request still needs them
  args.set_big_args(nullptr);
  return args;
}

// The request and a shard's table each have a copy of a key. Other arguments count like keys.
size_t key_wait_bytes(Args args) {
  size_t bytes = 300 * args.key_count();
  for (const Bytes arg : args.argv()) bytes += sizeof(Bytes) + 2 * arg.size();
  return bytes;
}

Shard& shard_of(const Server& server, const Key& key) { return server.shards.of(key.position); }

std::optional<WaitTable::Target> target_of(const Server& server, const KeyWait& wait) {
  const Args args = wait.owned_args.args();
  if (wait.sources == args.key_count()) return std::nullopt;
  ASSERT_EQ(wait.sources + 1, args.key_count());
  const Position position = args.key(wait.sources).position;
  return WaitTable::Target{static_cast<uint32_t>(server.shards.index_of(position)), position};
}

}  // namespace

KeyWait::KeyWait(Context& cx, Args args, const KeyTaker& how, int64_t until)
    : spec(cx.spec),
      taker(how),
      owned_args(without_big_args(args)),
      client(cx.client),
      info(cx.client.info->shared_from_this()),
      home(info->home),
      sources(std::min(how.sources, args.key_count())),
      until_ms(until),
      elements_min(how.elements_min != nullptr ? how.elements_min(cx, args) : 0) {
  info->held.add(key_wait_bytes(owned_args.args()));
}

KeyWait::~KeyWait() { info->held.release(key_wait_bytes(owned_args.args())); }

void wait_for_keys(Context& cx, Args args, const KeyTaker& taker, int64_t until_ms) {
  DEBUG_ASSERT(cx.spec.flags & kBlocking);
  static constinit std::atomic<uint64_t> waits{0};
  if (cx.client.never_waits) return cx.reply.null_array();
  const MemoryClaim claim(cx, key_wait_bytes(args));
  if (!claim) return;
  auto wait = std::make_shared<KeyWait>(cx, args, taker, until_ms);
  wait->number = waits.fetch_add(1, std::memory_order_relaxed) + 1;
  wait->block = wait->info->blocked.register_wait();
  for (size_t i = 0; i < wait->sources; i++) {
    const Key key = wait->owned_args.args().key(i);
    shard_of(cx.server, key)
        .waits.add(cx.keys.db(), key, wait->place_at(i),
                   {.wait = wait,
                    .target = target_of(cx.server, *wait),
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

// Follows the moves of waiting clients from slot to slot, as far as the held shards show them.
class MoveTargets {
 public:
  explicit MoveTargets(const ShardSet& held) : held_(held) {}

  void add_command(const CommandSpec& spec, const Args& args) {
    if (spec.flags & kMayYield) {
      // A script may write any key in the slots of its KEYS (I40). One that has the script lock
      // asks again for each of its commands.
      if (!(spec.flags & kReadonly))
        for_each_key(spec, args, [this](const Key& key) { add_slot(slot_of(key.position)); });
    } else if ((spec.flags & kWrite) && spec.route == Route::kKeys) {
      for (size_t i = 0; i < args.key_count(); i++) add_key(args.key(i).position);
    } else if (spec.flags & kWrite) {
      for_each_key(spec, args, [this](const Key& key) { add_key(key.position); });
    }
  }
  void add_slot(uint32_t slot) {
    const WaitTable* const waits = table_with_moves(held_.map().index_of_slot(slot));
    if (waits == nullptr) return;
    const auto found = waits->targets_by_slot().find(slot);
    if (found != waits->targets_by_slot().end() && known_slots_.insert(slot).second)
      unvisited_.push_back(&found->second);
  }

  std::vector<uint32_t> missing() {
    std::vector<uint32_t> shards;
    while (!unvisited_.empty()) {
      const WaitTable::TargetsByShard& by_shard = *unvisited_.back();
      unvisited_.pop_back();
      for (const auto& [shard, targets] : by_shard) {
        if (!held_.has(shard)) {
          shards.push_back(shard);
        } else if (const WaitTable* const waits = table_with_moves(shard)) {
          for (const Position source : waits->sources_among(targets)) add_slot(slot_of(source));
        }
      }
    }
    std::ranges::sort(shards);
    shards.erase(std::unique(shards.begin(), shards.end()), shards.end());
    return shards;
  }

 private:
  // nullptr: the shard is not held, or no move leaves one of its slots.
  const WaitTable* table_with_moves(size_t shard) const {
    const WaitTable& waits = held_.map()[shard]->waits;
    return held_.has(shard) && waits.any_cross_slot_moves() ? &waits : nullptr;
  }
  // The whole slot counts, since an element may pass other keys of the slot before it leaves.
  void add_key(Position position) {
    const WaitTable* const waits = table_with_moves(held_.map().index_of(position));
    if (waits != nullptr && waits->is_source(position)) add_slot(slot_of(position));
  }

  const ShardSet& held_;
  std::set<uint32_t> known_slots_;
  std::vector<const WaitTable::TargetsByShard*> unvisited_;
};

}  // namespace

std::vector<uint32_t> missing_shards(const Request& request, const ShardSet& held) {
  DEBUG_ASSERT(routable(request.spec, request.args.argv()));
  if (held.has_all()) return {};
  MoveTargets targets(held);
  for_each_command(
      request, [&](const CommandSpec& spec, const Args& args) { targets.add_command(spec, args); });
  return targets.missing();
}

std::vector<uint32_t> missing_shards(const Shard& changed, const ShardSet& held) {
  MoveTargets targets(held);
  for (const auto& [slot, by_shard] : changed.waits.targets_by_slot()) targets.add_slot(slot);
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
        shard.waits.remove(wait->client.db, wait->owned_args.args().key(key), wait->place_at(key));
    };
    shard.lock.push_call(std::move(remove), mailbox);
  }
}

}  // namespace cobnut
