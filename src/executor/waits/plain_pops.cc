#include "executor/waits/plain_pops.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>

#include "command_api/changes/effects.h"
#include "server_state/server.h"
#include "types/list/list_value.h"

namespace cobnut {
namespace {

// A pop looks through at most so many changes that have no position yet. With more, it waits for
// all of them.
constexpr size_t kChangesBeforePopMax = 1024;

bool may_leave_early(const Context& cx) {
  if (cx.client.never_waits || !cx.server.backups.gates_replies.load()) return false;
  const PopsWait waits = cx.server.options.current().pops_wait_for_backups;
  return waits == PopsWait::kAuto ? (cx.spec.flags & kBlocking) != 0 : waits == PopsWait::kNo;
}

// The key from which the running command has taken something. Its other keys have at most expired.
std::optional<Key> popped_key(const Effects& effects) {
  std::optional<Key> key;
  for (const Effects::Change& change : effects.changes_of_command()) {
    if (change.by != 0 && change.kind != Mutation::Kind::kNotice) key = change.key;
  }
  return key;
}

// What the running command has left of a list, counted from the end at which it has not popped.
PopNeeds::Elements elements_left(Context& cx, const Key& key) {
  for (const Effects::Change& change : cx.keys.effects()->changes_of_command()) {
    if (change.event != Event::kLpop && change.event != Event::kRpop) continue;
    const Event push = change.event == Event::kLpop ? Event::kRpush : Event::kLpush;
    return {push, list_size(cx.keys.peek(key).entry)};
  }
  return {};
}

const PopNeeds& current_pop_needs(Server& server, const Key& key) {
  Shard& shard = server.shards.of(key.position);
  if (shard.pop_needs == nullptr) {
    shard.pop_needs = std::make_unique<PopNeeds>();
    server.backups.has_pop_needs.store(true);
  }
  shard.pop_needs->follow(shard.log_needs.backups);
  return *shard.pop_needs;
}

// The log gets the changes of `before` together with the pop.
uint64_t position_for_pop(Context& cx, const Key& key, std::span<const Effects::Change> before) {
  const PopNeeds& needs = current_pop_needs(cx.server, key);
  if (before.size() > kChangesBeforePopMax) return Effects::kOwnPosition;
  PopNeeds::Elements left = elements_left(cx, key);
  for (const Effects::Change& change : before) {
    if (change.is_whole()) return Effects::kOwnPosition;
    if (change.key.position != key.position || change.is_plain_pop) continue;
    if (change.pushed == 0 || change.event != left.push || change.pushed > left.count)
      return Effects::kOwnPosition;
    left.count -= change.pushed;
  }
  return needs.position_for(key.position, left);
}

// A pop that has taken nothing shows that its key is empty, so it waits like a read. A store must
// get no change that a failover undoes, so a pop that fills an outbox waits too.
void end_pop_command(Context& cx, const Request& request) {
  Effects& effects = *cx.keys.effects();
  const std::optional<Key> key = may_leave_early(cx) ? popped_key(effects) : std::nullopt;
  if (!key || std::ranges::count(effects.outbox_puts(), key->position, &Key::position) > 0)
    return effects.end_command(cx, request.args);
  const size_t first = effects.mark().changes - effects.changes_of_command().size();
  const uint64_t position = position_for_pop(cx, *key, effects.changes().first(first));
  effects.end_command(cx, request.args);
  effects.note_plain_pop(request, first, position);
}

}  // namespace

void end_queue_command(Context& cx, const Request& request) {
  if (cx.spec.flags & kPops) return end_pop_command(cx, request);
  Effects& effects = *cx.keys.effects();
  if (cx.server.backups.has_pop_needs.load()) effects.note_push(request.args.size() - 2);
  effects.end_command(cx, request.args);
}

}  // namespace cobnut
