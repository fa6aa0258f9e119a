// All keys of a request, whatever its route, and whether or not the executor has found them yet.
// Shard channels count as keys, since they have slots too.
#pragma once

#include "clients/transaction.h"
#include "command/request.h"

namespace cobnut {

constexpr uint32_t kNoSlot = kSlots, kSeveralSlots = kSlots + 1;

// What a request has used, after it has also used `slot`.
constexpr uint32_t join_slots(uint32_t used, uint32_t slot) {
  if (used == kNoSlot || used == slot) return slot;
  return slot == kNoSlot ? used : kSeveralSlots;
}

// Calls f(const Key&). REQUIRES: routable().
template <typename F>
void for_each_key(const CommandSpec& spec, const Args& args, F f) {
  if (spec.route == Route::kKeys && args.key_count() > 0) {
    for (size_t i = 0; i < args.key_count(); i++) f(args.key(i));
    return;
  }
  const auto visit = [&](const KeySpec& keys) {
    const KeyRange range = key_range_by_rule(keys, args.words());
    for (size_t i = 0; i < range.count; i++) f(Key(args[range.first + i * range.step]));
  };
  if (spec.key_uses.empty()) visit(spec.keys);
  for (const KeyUse& use : spec.key_uses) visit(use.keys);
}

// One slot, kNoSlot or kSeveralSlots. REQUIRES: routable().
inline uint32_t slot_of_keys(const CommandSpec& spec, const Args& args) {
  uint32_t slot = kNoSlot;
  for_each_key(spec, args, [&](const Key& key) { slot = join_slots(slot, slot_of(key.position)); });
  return slot;
}

// Calls f(const CommandSpec&, const Args&) for the request, or for all that EXEC will run.
template <typename F>
void for_each_command(const Request& request, F f) {
  if (request.spec->route != Route::kQueued) return f(*request.spec, request.args);
  if (!request.session->queueing()) return;
  for (const Transaction::Queued& queued : request.session->transaction->queued())
    f(*queued.spec, queued.args);
}

}  // namespace cobnut
