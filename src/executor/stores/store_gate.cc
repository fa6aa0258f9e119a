#include "executor/stores/store_gate.h"

#include <algorithm>
#include <utility>

#include "base/errors.h"
#include "base/numbers.h"
#include "executor/admission/redirects.h"
#include "executor/admission/request_keys.h"
#include "executor/stores/loaded_rows.h"

namespace cobnut {
namespace {

constexpr int64_t kTakeoverMostMs = 10'000;

// The key has expired, perhaps by the TTL of its map. Only the store knows whether the row has too.
bool lacks_expiry(const RowChange& change, int64_t now_ms) {
  return change.keeps_expiry && !change.row.texts.empty() && !change.row.makes_key(now_ms);
}

const RowChange* unsent_change(const Shard& shard, const Key& key) {
  const OutboxEntry* const entry = shard.outbox.find(key.bytes);
  return entry == nullptr ? nullptr : entry->change.get();
}

}  // namespace

StoreGate::StoreGate(const AdmissionRequest& question, StoreWait* wait)
    : q_(question),
      server_(question.server),
      keys_(*question.keys),
      wait_(wait),
      is_inner_(question.client.never_waits),
      generation_(question.server.stores.generation()) {}

StoreGate::~StoreGate() {
  for (const Key& key : lent_) take_row_back(keys_, key);
  for (const LoadPointer& load : absent_) load->absent_for--;
}

StoreGate::Verdict StoreGate::open() {
  int db = q_.client.db;
  for_each_command(q_.request, [&](const CommandSpec& spec, const Args& args) {
    if (spec.name == "select") db = parse_int(args[1]) == 0 ? 0 : parse_int(args[1]) ? 1 : db;
    for_each_access(spec, args, db, [&](const KeyAccess& access) { look_at(spec, args, access); });
  });
  if (!error_.empty()) return Verdict::kRefused;
  if (waits_until_ms_ == 0) return insert_answers() ? Verdict::kRuns : Verdict::kRefused;
  if (wait_ != nullptr) {
    if (wait_->began_ms == 0 && !awaits_takeover_) wait_->began_ms = now_ms_;
    wait_->until_ms = waits_until_ms_;
    wait_->loads = std::move(loads_);
    wait_->awaits_loads = awaits_loads_;
    wait_->generation = generation_;
  }
  return Verdict::kWaits;
}

void StoreGate::look_ahead() {
  for_each_access(*q_.request.spec, q_.request.args, q_.client.db, [&](const KeyAccess& access) {
    look_at(*q_.request.spec, q_.request.args, access);
  });
}

bool StoreGate::only_reads() const {
  const uint32_t flags =
      flags_of(*q_.request.spec, q_.request.args.words()) | queued_flags(q_.request);
  return !(flags & (kWrite | kMayReplicate));
}

void StoreGate::refuse(std::string error) {
  if (error_.empty()) error_ = std::move(error);
}

// ---- one key

void StoreGate::look_at(const CommandSpec& spec, const Args& args, const KeyAccess& access) {
  const Key& key = access.key;
  Store* const store = error_.empty() ? server_.stores.of_key(access.db, key.bytes) : nullptr;
  // A request that will fail anyway may name keys whose shards are not held.
  if (store == nullptr ||
      (keys_.held() != nullptr && !keys_.holds(keys_.shard_index(key.position))))
    return;
  Keyspace& keyspace = keys_.at(key);
  now_ms_ = keyspace.clock_ms();
  named_.push_back(key);
  const bool is_replica = server_.replication.is_replica.load();
  if (store->writes() && !is_replica &&
      store->taken_over.load() != server_.replication.epoch.load())
    return wait_for_takeover();
  if (store->writes() && access.writes) {
    if (is_replica) return refuse(std::string(err::kStoreOnReplica));
    // EXEC gets such an error from the command itself, as it does WRONGTYPE.
    if (&spec == q_.request.spec)
      refuse(refusal_by_store(server_.stores, *store, spec, args, access, keys_));
    if (!is_inner_ && error_.empty()) look_at_write(*store, access);
  }
  if (!error_.empty() || !access.needs_row || keyspace.peek(0, key)) return;
  if (is_inner_) {
    look_at_absent_inside(*store, key);
  } else if (is_replica) {
    refuse(server_.cluster.enabled() ? redirect_to_owner(q_, slot_of(key.position))
                                     : std::string(err::kStoreOnReplica));
  } else {
    look_at_absent(*store, key);
  }
}

// It needs no database, so the timeout of the store begins after it.
void StoreGate::wait_for_takeover() {
  int64_t until_ms = now_ms_ + kTakeoverMostMs;
  if (wait_ != nullptr) {
    if (wait_->takeover_until_ms == 0) wait_->takeover_until_ms = until_ms;
    until_ms = wait_->takeover_until_ms;
    wait_->began_ms = 0;
  }
  if (is_inner_ || now_ms_ >= until_ms) return refuse(std::string(err::kStoreTakesOver));
  waits_until_ms_ = until_ms;
  awaits_takeover_ = true;
}

void StoreGate::look_at_write(Store& store, const KeyAccess& access) {
  const Key& key = access.key;
  if (store.source.write == StoreWrite::kThrough) {
    if (const std::string outage = store.write_outage(); !outage.empty())
      return refuse("STORE " + outage);
    if (wait_ == nullptr)
      waits_until_ms_ = now_ms_ + 1;  // so that it runs where its reply can wait
  }
  if (server_.stores.drains(slot_of(key.position))) return wait_or_refuse(store, err::kStoreDrains);
  const OutboxLoad& load = server_.stores.outbox_of(server_.maps.in_force().match(0, key.bytes));
  const bool is_full =
      load.bytes.load() >= store.queue_bytes.load() || load.keys.load() >= store.queue_keys.load();
  if (is_full && server_.shards.of(key.position).outbox.find(key.bytes) == nullptr)
    wait_or_refuse(store, err::kStoreQueueFull);
}

void StoreGate::wait_or_refuse(const Store& store, Bytes error) {
  const int64_t began_ms = wait_ != nullptr && wait_->began_ms != 0 ? wait_->began_ms : now_ms_;
  const int64_t until_ms = began_ms + store.timeout_ms.load();
  if (now_ms_ >= until_ms) return refuse(std::string(error));
  waits_until_ms_ = waits_until_ms_ == 0 ? until_ms : std::min(waits_until_ms_, until_ms);
}

void StoreGate::refuse_load(const Store& store, const std::string& cause) {
  if (!store.misses_on_error.load() || !only_reads()) refuse("STORE " + cause);
}

void StoreGate::look_at_absent(Store& store, const Key& key) {
  const RowChange* const unsent = unsent_change(server_.shards.of(key.position), key);  // O2
  if (unsent != nullptr && !lacks_expiry(*unsent, keys_.now_ms())) {
    if (unsent->row.makes_key(keys_.now_ms()))
      answers_.push_back({key, &unsent->row, unsent->row.expiry_ms, nullptr});
    return;
  }
  LoadPointer load = load_of(store, key);
  if (load == nullptr) return;
  loads_.push_back(load);
  if (!load->has_answer.load()) {
    const bool is_late = wait_ != nullptr && wait_->began_ms != 0 &&
                         now_ms_ >= wait_->began_ms + store.timeout_ms.load();
    is_late ? refuse_load(store, "timeout") : wait_or_refuse(store, {});
    awaits_loads_ |= !is_late;
  } else if (!load->error.empty()) {
    refuse_load(store, load->error);
  } else {
    take_answer(key, std::move(load), unsent != nullptr ? &unsent->row : nullptr);
  }
}

// A row that has expired while the request waited for it still serves that request.
void StoreGate::take_answer(const Key& key, LoadPointer load, const Row* unsent) {
  const bool has_waited =
      wait_ != nullptr && wait_->began_ms != 0 && wait_->began_ms <= load->answered_ms;
  const int64_t waited_ms = has_waited ? now_ms_ - std::max(load->began_ms, wait_->began_ms) : 0;
  const Row& stored = load->row;
  const Row* const row = unsent != nullptr ? unsent : &stored;
  const bool expires = stored.expiry_ms != kNoExpiry;
  const bool makes_key = stored.kind != Row::Kind::kAbsent && !row->texts.empty() &&
                         (!expires || keys_.now_ms() - waited_ms <= stored.expiry_ms);
  const int64_t expiry_ms = expires ? std::max(stored.expiry_ms, keys_.now_ms()) : kNoExpiry;
  answers_.push_back({key, makes_key ? row : nullptr, expiry_ms, std::move(load)});
}

// Nothing can be loaded any more. The key may have left memory since EXEC or the script began, and
// a write must not take that for "no such row".
void StoreGate::look_at_absent_inside(const Store& store, const Key& key) {
  const Shard& shard = server_.shards.of(key.position);
  const RowChange* const unsent = unsent_change(shard, key);
  const LoadPointer load = shard.loads.find(key.bytes);
  if (load != nullptr && load->absent_for > 0) return;
  if (unsent != nullptr && !unsent->row.makes_key(keys_.now_ms()) &&
      !lacks_expiry(*unsent, keys_.now_ms()))
    return;
  if (q_.script != nullptr && std::ranges::count(q_.script->keys, key.bytes) == 0)
    return refuse(std::string(err::kStoreUndeclaredKey));
  if (store.writes())
    refuse_load(store, "this key is not in memory, and a transaction or script cannot load it now");
}

// Joins the load of the key, or begins one. nullptr: that is refused.
LoadPointer StoreGate::load_of(Store& store, const Key& key) {
  Loads& loads = server_.shards.of(key.position).loads;
  const uint64_t role = server_.replication.epoch.load();
  const int64_t began_ms = wait_ != nullptr && wait_->began_ms != 0 ? wait_->began_ms : INT64_MAX;
  LoadPointer load = loads.find(key.bytes);
  if (load != nullptr && load->role == role && load->serves(began_ms, now_ms_)) return load;
  std::string cause = store.load_outage();
  if (cause.empty()) {
    load = std::make_shared<Load>(std::string(key.bytes), now_ms_, role);
    if (store.submit(load)) return loads.add(load), load;
    cause = "too many loads are waiting";
  }
  refuse_load(store, cause);
  return nullptr;
}

// ---- the answers

// False: the request is refused.
bool StoreGate::insert_answers() {
  for (const Answer& answer : answers_) {
    if (answer.load == nullptr) continue;
    server_.shards.of(answer.key.position).loads.note_use(answer.load);
    if (answer.row != nullptr) continue;
    answer.load->absent_for++;
    absent_.push_back(answer.load);
  }
  std::erase_if(answers_, [](const Answer& each) { return each.row == nullptr; });
  if (answers_.empty()) return true;
  const bool is_paused = only_reads() && server_.holds_writes(now_ms_);
  const Bytes error = is_paused ? Bytes() : admit_rows(server_, q_.request.session, keys_, named_);
  if (!error.empty() && !only_reads()) return refuse(std::string(error)), false;
  const bool lends = is_paused || !error.empty();
  for (const Answer& answer : answers_) {
    if (keys_.at(answer.key).peek(0, answer.key)) continue;  // the request names it twice
    if (!(lends ? lend_row : keep_row)(server_, keys_, answer.key, *answer.row, answer.expiry_ms))
      return refuse(std::string(err::kOutOfMemory)), false;
    if (lends) lent_.push_back(answer.key);
  }
  return true;
}

}  // namespace cobnut
