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

}  // namespace cobnut
