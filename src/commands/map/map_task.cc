#include "commands/map/map_task.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/format.h"
#include "base/text.h"
#include "command_api/changes/effects.h"
#include "executor/admission/client_memory.h"
#include "executor/mirror/mirror_slots.h"
#include "executor/waits/key_waits.h"
#include "server_state/stores.h"

namespace cobnut {

MapTask::MapTask(Context& cx, Args args) : Task(cx, args, {}) {
  ASSERT(may_yield());
  for (uint32_t slot = 0; slot < kSlots; slot++) slots_at_start_[slot] = serves(slot);
}

// The code is always ERR: a client must not follow a redirect, and repeat what was done.
void MapTask::fail(std::string error) {
  if (error.starts_with("ERR ")) error.erase(0, 4);
  Task::fail(formatted("ERR {} stopped after {} keys: {}", to_upper(request().spec->name),
                       keys_done_, error));
}

bool MapTask::is_admitted() {
  if (session().has_peer_left()) fail(kClientLeft);
  if (Task::is_admitted()) return true;
  request_wait_.cold.clear();  // Other requests may wait for that memory.
  return false;
}

// ---- the scan

void MapTask::call_for_each_key(KeyScan::Plan plan,
                                const std::function<bool(const ScannedKey&)>& visit) {
  refuse_open_slots();
  if (!ok()) return;
  if (!slots_at_start_.all()) {
    plan.chooses = [this, chooses = plan.chooses](int db, Bytes key, const Entry& entry) {
      return chooses(db, key, entry) && slots_at_start_[key_slot(key)];
    };
  }
  plan.after_key = [this] { end_key(); };
  for_each_key(std::move(plan), [&](const ScannedKey& at) {
    if (!visit(at) || !ok()) return KeyScan::Next::kStop;
    return waits_for_store_ ? KeyScan::Next::kRetry : KeyScan::Next::kKey;
  });
  session().reply_needs.add_positions(step_positions(), keys_done_ == 0 ? kAwaitsAll : awaits_);
}

// A slice also needs the shards to which blocked clients move elements. Only its own shard tells
// which these are, so it may have to lock again.
void MapTask::scan_slice(KeyScan& scan, const KeyScan::Visit& visit) {
  const size_t own = scan.shard();
  std::vector<Shard*> shards{server.shards[own]};
  std::vector<uint32_t> missing;
  const auto step = [&](Effects*) {
    const ShardSet locked(server.shards, shards);
    missing = missing_shards(*server.shards[own], locked);
    if (!missing.empty()) return;
    home().clock.begin_batch();
    slice_shards_ = &locked;
    check(scan.run_slice(visit));
    slice_shards_ = nullptr;
    if (scan.shard() != own) check_slots(server.shards[own]->keyspace);
  };
  while (with_lock(shards, step) && !missing.empty()) {
    for (const uint32_t index : missing) shards.push_back(server.shards[index]);
    std::ranges::sort(shards, {}, [](const Shard* shard) { return shard->lock.id(); });
  }
  if (waits_for_store_ || !request_wait_.tickets.empty()) server.stores.wake_all();
  load(scan.take_reads());
  await_stores();
}

// Even a task that has failed waits for its write-throughs, and a store's error replaces its own.
void MapTask::await_stores() {
  while (Signal* const ticket = request_wait_.next_ticket(monotonic_clock_ms())) {
    if (session().closing) break;
    sleep_on(WaitKind::kStore, *ticket, request_wait_.tickets_until_ms);
  }
  if (std::string refused = request_wait_.tickets_error(); !refused.empty()) {
    clear_error();
    fail(std::move(refused));
  }
  if (!std::exchange(waits_for_store_, false)) return;
  while (Signal* const signal = ok() ? request_wait_.next_signal(monotonic_clock_ms()) : nullptr)
    sleep_on(WaitKind::kStore, *signal, request_wait_.until_ms);
}

// ---- one key

std::optional<Bytes> MapTask::call(const CommandSpec& spec, std::span<const Bytes> argv,
                                   const ScannedKey& at, const Client& caller) {
  Request one{&session(), &spec, Args(argv)};
  if (spec.route == Route::kKeys) one.args.set_keys(&at.key.position, 1, 1, 1);
  call_reply_.clear();
  call_reply_.set_limit(reply_bytes_max(session(), server.options.current()));
  call_reply_.open(nullptr);
  Call running(server, one, caller, {at.now_ms, slice_shards_, effects()}, call_reply_);
  waits_for_store_ = running.run(CallSite::kRun, nullptr, &request_wait_) == Outcome::kWaits;
  call_reply_.close();
  if (waits_for_store_) return std::nullopt;
  request_wait_.fetches.clear();  // The next slice may lock another shard.
  if (effects() != nullptr) awaits_ |= effects()->take_awaits(one);
  const Bytes reply = call_reply_.joined();
  if (call_reply_.is_cut()) {
    fail("ERR the result is too large for a reply");
  } else if (reply.starts_with('-')) {
    fail(std::string(reply.substr(1, reply.find('\r') - 1)));
  }
  if (!ok()) return std::nullopt;
  keys_done_++;
  return reply;
}

// The key may have gone while its request waited.
void MapTask::end_key() {
  request_wait_.turn.reset();
  request_wait_.began_ms = request_wait_.shut_until_ms = 0;
  request_wait_.cold.clear();
  request_wait_.cold_waits = 0;
}

// ---- slots

bool MapTask::serves(uint32_t slot) const {
  if (!server.cluster.shows_slots()) return true;
  const SlotState state = server.cluster.slots.state(slot);
  return is_owned(state) || state == SlotState::kOfMaster;
}

// Neither node of an open slot knows which of its keys the other one visits.
void MapTask::refuse_open_slots() {
  if (!server.cluster.shows_slots()) return;
  for (uint32_t slot = 0; slot < kSlots; slot++) {
    if (is_open_slot(server.cluster.slots.state(slot)))
      return fail(formatted("ERR slot {} is open: finish its migration first", slot));
  }
}

// The keys of such a slot may have gone before the scan came to them.
void MapTask::check_slots(const Keyspace& keyspace) {
  for (uint32_t i = 0, slot = keyspace.first_slot(); i < keyspace.slot_count(); i++, slot++) {
    if (slots_at_start_[slot] &&
        (!serves(slot) || server.cluster.slots.state(slot) == SlotState::kMigrating))
      return fail(formatted("ERR slot {} has left this node, or is migrating", slot));
  }
}

}  // namespace cobnut
