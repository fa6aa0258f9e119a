#include "executor/remove_key.h"

#include "base/assert.h"
#include "executor/call.h"

namespace cobnut {
namespace {

template <Event kEvent>
void cmd_remove(Context& cx, Args args) {
  if (const Found found = cx.keys.peek(args.key())) cx.keys.remove(args.key(), found, kEvent);
}

template <Event kEvent>
constexpr CommandSpec kRow{.name = "del",
                           .run = cmd_remove<kEvent>,
                           .arity = 2,
                           .flags = kWrite,
                           .keys = {1, 1, 1},
                           .route = Route::kKeys};

}  // namespace

const CommandSpec& removal_row() { return kRow<Event::kDel>; }

void remove_key(Server& server, int db, const Key& key, Effects* effects, Notifies notifies) {
  DEBUG_ASSERT(server.shards.of(key.position).lock.held());
  const Bytes argv[] = {"del", key.bytes};
  Request request{nullptr, notifies == Notifies::kYes ? &kRow<Event::kDel> : &kRow<Event::kNone>,
                  Args(argv)};
  request.args.set_keys(&key.position, 1, 1, 1);
  const Client client{.db = db};
  const int64_t now_ms = server.shards.of(key.position).keyspace.now_ms();
  Output nothing;
  Call(server, request, client, {now_ms, nullptr, effects}, nothing).run(CallSite::kReplay);
}

size_t drop_keys_if(Shard& shard, const std::function<bool(Bytes key)>& goes) {
  std::vector<std::string> names;
  shard.keyspace.reader(0).for_each([&](Bytes key, const Entry&) {
    if (goes(key)) names.emplace_back(key);
  });
  for (const std::string& name : names) {
    const Key key(name);
    if (const Found found = shard.keyspace.peek(0, key))
      shard.keyspace.remove(0, key, found, Event::kEvicted);
  }
  return names.size();
}

}  // namespace cobnut
