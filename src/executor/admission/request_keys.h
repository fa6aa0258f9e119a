// Iterates over the commands, keys and slots of a request. For EXEC, it uses the queued commands.
#pragma once

#include "base/numbers.h"
#include "clients/transaction.h"
#include "command_api/key_access.h"
#include "executor/admission/admission_request.h"

namespace cobnut {

constexpr uint32_t kNoSlot = kSlots, kSeveralSlots = kSlots + 1;

// Adds `slot` to `used`, the slot that a request has used so far. Returns their common slot,
// kSeveralSlots if they differ, or kNoSlot if both are kNoSlot.
constexpr uint32_t join_slots(uint32_t used, uint32_t slot) {
  if (used == kNoSlot || used == slot) return slot;
  return slot == kNoSlot ? used : kSeveralSlots;
}

// Returns true if the command reads or changes data, with or without keys. Its reply is valid only
// while this master holds its lease (I24).
constexpr bool needs_lease(const CommandSpec& spec) {
  return (spec.flags & (kWrite | kSearches | kMayYield)) || spec.prefix != nullptr ||
         ((spec.flags & kReadonly) && spec.route != Route::kLoop) ||
         (spec.keys.first != 0 && !(spec.flags & kPubsub));
}

// Calls f(const Key&) for each key of the command. REQUIRES: the request is routable().
template <typename F>
void for_each_key(const CommandSpec& spec, const Args& args, F f) {
  for_each_access(spec, args, 0, [&](const KeyAccess& access) { f(access.key()); });
}

// Returns the slot of the command's keys, kNoSlot if it has no keys, or kSeveralSlots.
// REQUIRES: the request is routable().
inline uint32_t slot_of_keys(const CommandSpec& spec, const Args& args) {
  uint32_t slot = kNoSlot;
  for_each_key(spec, args, [&](const Key& key) { slot = join_slots(slot, slot_of(key.position)); });
  return slot;
}

// Calls f(const CommandSpec&, const Args&) for the request, or for each command queued for EXEC.
template <typename F>
void for_each_command(const Request& request, F f) {
  if (request.spec->route != Route::kQueued) return f(*request.spec, request.args);
  if (!request.session->queueing()) return;
  for (const Transaction::Queued& queued : request.session->transaction->queued())
    f(*queued.spec, queued.args);
}

// Returns true if the request, or a command queued for EXEC, reads or changes data.
inline bool uses_data(const Request& request) {
  bool uses = false;
  for_each_command(request,
                   [&](const CommandSpec& spec, const Args&) { uses |= needs_lease(spec); });
  return uses;
}

inline int database_or(int64_t db, int otherwise, const Server& server) {
  return db >= 0 && db < server.shards[0]->keyspace.databases() ? static_cast<int>(db) : otherwise;
}

// Calls f(const KeyAccess&) for each key of the request, or of all commands that EXEC will run. A
// queued SELECT changes the database of the commands after it.
template <typename F>
void for_each_access(const AdmissionRequest& attempt, F f) {
  int db = attempt.client.db;
  for_each_command(attempt.request, [&](const CommandSpec& spec, const Args& args) {
    if (spec.flags & kSelects)
      db = database_or(parse_int(args[1]).value_or(-1), db, attempt.server);
    for_each_access(spec, args, db, f);
  });
}

}  // namespace cobnut
