#include "executor/stores/store_gate.h"

#include <algorithm>
#include <utility>

#include "base/errors.h"
#include "base/numbers.h"
#include "executor/admission/redirects.h"
#include "executor/admission/request_keys.h"
#include "executor/stores/loaded_rows.h"

namespace cobnut {

StoreGate::StoreGate(const AdmissionRequest& question, StoreWait* wait)
    : q_(question),
      server_(question.server),
      keys_(*question.keys),
      wait_(wait),
      is_inner_(question.client.never_waits),
      generation_(question.server.stores.generation()) {}

StoreGate::~StoreGate() {
  for (const Key& key : lent_) take_row_back(keys_, key);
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
    if (wait_->began_ms == 0) wait_->began_ms = now_ms_;
    wait_->until_ms = waits_until_ms_;
    wait_->loads = std::move(loads_);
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
      store->taken_over.load() != server_.replication.epoch.load()) {
    if (is_inner_) return refuse(std::string(err::kStoreTakesOver));
    waits_until_ms_ = now_ms_ + store->timeout_ms.load();  // without a limit: it needs no database
    if (wait_ != nullptr) wait_->began_ms = 0;
    return;
  }
  if (store->writes() && access.writes) {
    if (is_replica) return refuse(std::string(err::kStoreOnReplica));
    // EXEC gets such an error from the command itself, as it does WRONGTYPE.
    if (&spec == q_.request.spec) refuse(refusal_by_store(*store, spec, args, access, keys_));
    if (!is_inner_ && error_.empty()) look_at_write(*store, access);
  }
  if (!error_.empty() || !access.needs_row || keyspace.peek(0, key)) return;
  if (is_inner_) {
    const bool is_declared =
        q_.script == nullptr || std::ranges::count(q_.script->keys, key.bytes) > 0;
    if (!is_declared) refuse(std::string(err::kStoreUndeclaredKey));
  } else if (is_replica) {
    refuse(server_.cluster.enabled() ? redirect_to_owner(q_, slot_of(key.position))
                                     : std::string(err::kStoreOnReplica));
  } else {
    look_at_absent(*store, key);
  }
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
  if (const OutboxEntry* entry = server_.shards.of(key.position).outbox.find(key.bytes)) {  // O2
    if (entry->change != nullptr) answers_.push_back({key, &entry->change->row, nullptr});
    return;
  }
  LoadPointer load = load_of(store, key);
  if (load == nullptr) return;
  loads_.push_back(load);
  if (!load->has_answer.load()) {
    const bool is_late = wait_ != nullptr && wait_->began_ms != 0 &&
                         now_ms_ >= wait_->began_ms + store.timeout_ms.load();
    is_late ? refuse_load(store, "timeout") : wait_or_refuse(store, {});
  } else if (!load->error.empty()) {
    refuse_load(store, load->error);
  } else {
    answers_.push_back({key, &load->row, std::move(load)});
  }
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
    if (answer.load != nullptr) server_.shards.of(answer.key.position).loads.note_use(answer.load);
  }
  std::erase_if(answers_, [&](const Answer& each) { return !each.row->makes_key(keys_.now_ms()); });
  if (answers_.empty()) return true;
  const bool is_paused = only_reads() && server_.holds_writes(now_ms_);
  const Bytes error = is_paused ? Bytes() : admit_rows(server_, q_.request.session, keys_, named_);
  if (!error.empty() && !only_reads()) return refuse(std::string(error)), false;
  const bool lends = is_paused || !error.empty();
  for (const Answer& answer : answers_) {
    if (keys_.at(answer.key).peek(0, answer.key)) continue;  // the request names it twice
    if (!(lends ? lend_row : keep_row)(server_, keys_, answer.key, *answer.row))
      return refuse(std::string(err::kOutOfMemory)), false;
    if (lends) lent_.push_back(answer.key);
  }
  return true;
}

}  // namespace cobnut
