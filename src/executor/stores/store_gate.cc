#include "executor/stores/store_gate.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/errors.h"
#include "command_api/changes/effects.h"
#include "executor/admission/redirects.h"
#include "executor/admission/request_keys.h"
#include "executor/stores/loaded_rows.h"
#include "executor/stores/open_slots.h"
#include "executor/stores/write_basis.h"
#include "keyspace/read_context.h"

namespace cobnut {
namespace {

constexpr int64_t kShutMostMs = 10'000;
constexpr char kMustLoadAgain[] =
    "STORE this write needs the key's row loaded again, and a transaction or script cannot load it "
    "now";
constexpr char kWouldRoundNumber[] =
    "STORE the row has a number that a document cannot hold exactly, so only the whole document "
    "can be set";

class StoreAsSource final : public ValueSource {
 public:
  StoreAsSource(Store& store, Shard& shard, const Key& key, bool lends)
      : store_(store), shard_(shard), key_(key), lends_(lends) {}
  std::string submit(const FetchPointer& fetch) override {
    prepare_reload(store_, shard_, key_, *fetch);
    const std::string outage = store_.load_outage();
    return !outage.empty() || store_.submit(fetch) ? outage : "too many loads are waiting";
  }
  int64_t timeout_ms() const override { return store_.tuning.timeout_ms.load(); }
  bool lends_outdated() const override { return lends_; }

 private:
  Store& store_;
  Shard& shard_;
  const Key key_;
  const bool lends_;
};

// Makes the request try again when it can get ASK (O32). Returns an error after store-timeout.
std::string send_write_to_target(Server& server, const Store& store, const Key& key,
                                 FetchGate& gate) {
  SignalPointer retry;
  if (Store* const behind = store_behind_slot(server, store, key)) {
    behind->progress.is_awaited.store(true);
    retry = behind->next_change();
  } else {
    invalidate_key(server, key);
    retry = std::make_shared<Signal>();
    retry->fire();
  }
  const int64_t now_ms = server.shards.of(key.position).keyspace.clock_ms();
  const bool waits = gate.wait_for(std::move(retry), store.tuning.timeout_ms.load(), now_ms);
  return waits ? std::string() : std::string(err::kStoreDrains);
}

// Fails a whole EXEC or script if the server has refused one of its commands for a store's sake
// (O28). Its write-throughs to SQL stores are then never sent.
// REQUIRES: the request has run, and its shards are still held.
void doom_refused_request(Server& server, Effects& effects) {
  const StoreRequest& request = effects.store_request;
  if (request.refusal.empty() || request.first_number == 0) return;
  const Bytes without_code = Bytes(request.refusal).substr(request.refusal.find(' ') + 1);
  const auto cause = std::make_shared<const std::string>("a command of this request was refused (" +
                                                         std::string(without_code) + ")");
  for (const Key& key : effects.outbox_puts()) {
    const Outbox& outbox = server.shards.of(key.position).outbox;
    const OutboxEntry* const entry = outbox.find(key.bytes);
    if (entry == nullptr || !entry->is_through ||
        !server.maps.store_of(entry->map)->source.is_sql())
      continue;
    for (const OutboxStep& step : entry->steps) {
      if (step.number >= request.first_number) outbox.find_step(step.order)->step->refusal = cause;
    }
  }
}

}  // namespace

// The cases here mirror those of look_at().
bool read_needs_store(const Server& server, int db, const Key& key, bool is_there,
                      const ReadContext& reading) {
  const Store* const store = server.maps.store_of_key(db, key.bytes);
  if (store == nullptr) return false;
  if (!is_there && store->source.loads()) return true;
  if (!store->guards_hits || serves_hit(server, *store, key, reading.clock_ms())) return false;
  return store->source.follows || !server.replication.is_replica.load();
}

StoreGate::StoreGate(const AdmissionRequest& attempt, RequestWait* wait)
    : attempt_(attempt),
      server_(attempt.server),
      keys_(*attempt.keys),
      wait_(wait),
      is_inner_(attempt.client.never_waits),
      fetches_(wait, attempt.server.replication.role_epoch.load()) {}

StoreGate::~StoreGate() {
  for (const Answer& answer : answers_)
    keys_.at(answer.key).maps().just_loaded.erase(answer.key.position);
  for (const std::string& name : lent_) remove_temporary_row(keys_, Key(name));
  for (const FetchPointer& fetch : absent_) fetch->absent_for--;
  for (const std::string& name : outdated_) invalidate_key(server_, Key(name));
}

StoreGate::Verdict StoreGate::open() {
  const Verdict verdict = judge_request();
  Effects* const effects = keys_.effects();
  if (effects == nullptr) return verdict;
  StoreRequest& request = effects->store_request;
  if (!is_inner_) request = {};
  if (!is_inner_ || verdict != Verdict::kRefused) return verdict;
  if (attempt_.script != nullptr) {
    request.refusal_in_script = error_;
  } else if (request.refusal.empty() && !only_reads()) {
    request.refusal = error_;
  }
  return verdict;
}

StoreGate::Verdict StoreGate::judge_request() {
  for_each_command(attempt_.request, [&](const CommandSpec& spec, const Args& args) {
    refuse(writes_.check_script(spec, args));
  });
  for_each_access(attempt_, [&](const KeyAccess& access) { look_at(access); });
  if (wait_ != nullptr && !only_reads()) error_ = turns_.take(std::move(error_), now_ms_);
  if (!error_.empty()) return Verdict::kRefused;
  if (fetches_.waits()) fetches_.sleep(now_ms_ != 0 ? now_ms_ : monotonic_clock_ms());
  if (fetches_.waits() || must_defer_) return Verdict::kWaits;
  const bool has_rows = insert_answers();
  note_lost_rows();
  if (!has_rows || !keeps_numbers()) return Verdict::kRefused;
  refuse(needed_rows_.refusal(server_, keys_.now_ms()));
  if (!error_.empty()) return Verdict::kRefused;
  take_tickets();
  if (server_.maps.any_followed()) own_writes_.begin_command(attempt_.request);
  return Verdict::kRuns;
}

void StoreGate::close() {
  writes_.note_run();
  turns_.note_run();
  if (!is_inner_ && keys_.effects() != nullptr) doom_refused_request(server_, *keys_.effects());
  if (server_.maps.any_followed()) own_writes_.end_command(attempt_.request, is_inner_);
  if (wait_ == nullptr || keys_.effects() == nullptr) return;
  const Effects::Tickets tickets = keys_.effects()->take_tickets();
  wait_->tickets.insert(wait_->tickets.end(), tickets.all.begin(), tickets.all.end());
  if (!tickets.all.empty()) wait_->tickets_until_ms = monotonic_clock_ms() + tickets.timeout_ms;
}

void StoreGate::look_ahead() {
  looks_ahead_ = true;
  for_each_access(*attempt_.request.spec, attempt_.request.args, attempt_.client.db,
                  [&](const KeyAccess& access) { look_at(access); });
  answers_.clear();
}

bool StoreGate::only_reads() const {
  const uint64_t flags = flags_of(*attempt_.request.spec, attempt_.request.args.argv()) |
                         queued_flags(attempt_.request);
  return !(flags & (kWrite | kMayReplicate));
}

bool StoreGate::pauses_loads() const {
  return server_.pauses_writes(now_ms_) || server_.pauses.has(PauseReason::kIndexBehind) ||
         (server_.maps.tiered() != 0 && server_.pauses.now().has_any_of(kMemoryPauses));
}

void StoreGate::refuse(std::string error) {
  if (error_.empty()) error_ = std::move(error);
}

// ---- one key

void StoreGate::look_at(const KeyAccess& access) {
  if (!speaks_for_client(access.spec)) return;
  const Key key = access.key();
  Store* const store = error_.empty() ? server_.maps.store_of_key(access.db, key.bytes) : nullptr;
  // A request that will fail anyway may name keys whose shards are not held.
  if (store == nullptr ||
      (keys_.held() != nullptr && !keys_.holds(keys_.shard_index(key.position))))
    return;
  Keyspace& keyspace = keys_.at(key);
  now_ms_ = keyspace.clock_ms();
  store_keys_.push_back(key);
  const bool is_replica = server_.replication.is_replica.load();
  if (is_replica && store->source.follows) return refuse_on_replica(key);
  if (!is_replica && is_shut(*store, key)) return wait_until_open(*store);
  if (store->writes() && access.writes()) {
    if (!is_inner_ && is_write_for_target(server_, *store, key))
      return refuse(looks_ahead_ ? "" : send_write_to_target(server_, *store, key, fetches_));
    refuse(is_replica ? std::string(err::kStoreOnReplica) : writes_.check(*store, access, now_ms_));
    if (!store->source.inserts) needed_rows_.add(access);
  }
  if (store->source.write == StoreWrite::kThrough && !is_replica) {
    // A dead letter of a write-behind was acknowledged, and may get no answer for long.
    const OutboxEntry* const entry = server_.shards.of(key.position).outbox.find(key.bytes);
    const bool is_shown = access.needs_old() && entry != nullptr && entry->change != nullptr &&
                          entry->set_aside.empty();
    if (is_shown) unstored_keys_.push_back(key);
    refuse(turns_.add(*store, access));
    must_defer_ |= (is_shown || access.writes()) && wait_ == nullptr && !is_inner_;
  }
  if (error_.empty() && access.needs_old() && store->source.loads())
    look_at_value(*store, access, key);
}

void StoreGate::look_at_value(Store& store, const KeyAccess& access, const Key& key) {
  const Found found = keys_.at(key).peek(0, key);
  if (looks_ahead_ && found && found->is_cold()) return;  // its value has not been read yet
  const bool needs_load = WriteBasis::matters_to(store) && access.writes() &&
                          WriteBasis(server_, store, key).needs_load(access);
  if (!needs_load && (found ? !must_reload(store, key) : is_known_absent(store, key))) return;
  if (is_inner_) {
    if (found && !needs_load) refuse(std::string(err::kStoreUndeclaredKey));
    if (!found && !is_known_absent(store, key)) look_at_absent_inside(store, key);
    if (needs_load && !WriteBasis(server_, store, key).can_do_without_load(access))
      refuse(kMustLoadAgain);
  } else if (server_.replication.is_replica.load()) {
    refuse_on_replica(key);
  } else if (needs_load || !answer_from_outbox(store, key)) {
    load(store, access, key, needs_load || found);
  }
}

bool StoreGate::is_only_reported(const Store& store, const Key& key) const {
  return store.mirror != nullptr && keys_.at(key).peek(0, key) &&
         store.mirror->knowledge_of(key, true) == Knowledge::kReported;
}

// Whether a key in a mirror's memory must be compared with its row first. That may change the key,
// so it waits while writes are paused.
bool StoreGate::must_reload(Store& store, const Key& key) {
  constexpr int64_t kLookMs = 10;
  if (store.mirror == nullptr || store.mirror->knowledge_of(key, true) == Knowledge::kKnown ||
      change_for_miss(server_.shards.of(key.position).outbox, key.bytes, keys_.now_ms()))
    return false;
  if (is_inner_) return is_undeclared(key) && !is_only_reported(store, key);
  if (!only_reads()) return true;
  if (is_only_reported(store, key)) return !pauses_loads();
  if (!server_.pauses_writes(now_ms_)) return true;
  fetches_.wait_until(store.next_change(), now_ms_ + kLookMs);
  return false;
}

bool StoreGate::is_known_absent(const Store& store, const Key& key) const {
  return store.mirror != nullptr && store.mirror->knowledge_of(key, false) == Knowledge::kKnown &&
         server_.shards.of(key.position).outbox.unsent(key.bytes) == nullptr;
}

void StoreGate::refuse_on_replica(const Key& key) {
  refuse(server_.cluster.shows_slots() && !is_inner_
             ? redirect_to_owner(attempt_, slot_of(key.position))
             : std::string(err::kStoreOnReplica));
}

// F4 is judged once for the keys that EXEC or a script has named (I36).
bool StoreGate::is_shut(const Store& store, const Key& key) const {
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  if (store.is_open(role_epoch, now_ms_)) return false;
  return !is_inner_ || store.takes_over(role_epoch) || is_undeclared(key);
}

bool StoreGate::is_undeclared(const Key& key) const {
  return attempt_.script != nullptr && std::ranges::count(attempt_.script->keys, key.bytes) == 0;
}

// A takeover and a reset need no database, so the store's timeout starts only after they have
// ended.
void StoreGate::wait_until_open(Store& store) {
  const uint64_t role_epoch = server_.replication.role_epoch.load();
  int64_t until_ms = now_ms_ + kShutMostMs;
  if (wait_ != nullptr) {
    if (wait_->shut_until_ms == 0) wait_->shut_until_ms = until_ms;
    until_ms = wait_->shut_until_ms;
  }
  if (is_inner_ || now_ms_ >= until_ms) {
    const bool is_stale = store.source.follows && !store.takes_over(role_epoch);
    return refuse(std::string(is_stale ? err::kStoreTooStale : err::kStoreTakesOver));
  }
  SignalPointer change = store.next_change();
  fetches_.wait_until(std::move(change), store.is_open(role_epoch, now_ms_) ? now_ms_ : until_ms);
}

void StoreGate::refuse_load(const Store& store, const std::string& cause) {
  if (store.tuning.misses_on_error.load() && only_reads()) return;
  refuse(cause.starts_with("WRONGTYPE ") ? cause : "STORE " + cause);
}

bool StoreGate::answer_from_outbox(const Store& store, const Key& key) {
  const RowChange* const unsent =
      change_for_miss(server_.shards.of(key.position).outbox, key.bytes, keys_.now_ms());
  if (unsent != nullptr && unsent->row.makes_key(keys_.now_ms()))
    answers_.push_back({key, &unsent->row, unsent->row.expiry_ms, nullptr, &store, false});
  return unsent != nullptr;
}

void StoreGate::load(Store& store, const KeyAccess& access, const Key& key, bool replaces_key) {
  Shard& shard = server_.shards.of(key.position);
  // F8: a write or WATCH would build on a row that is known to have changed.
  const CommandSpec& spec = *attempt_.request.spec;
  const bool shows_rows = (spec.flags & (kReadonly | kMayYield)) || spec.route == Route::kQueued;
  const auto ask = [&](bool lends) {
    StoreAsSource source(store, shard, key, lends);
    return fetches_.ask(source, shard.fetches, key.bytes, now_ms_);
  };
  FetchGate::Asked asked = ask(!store.source.follows || (shows_rows && only_reads()));
  const auto is_too_old = [&] {
    return asked.answer != nullptr && WriteBasis::matters_to(store) && access.writes() &&
           WriteBasis(server_, store, key).is_too_old(*asked.answer, access);
  };
  if (is_too_old()) {  // O17
    shard.fetches.cancel(key.bytes);
    asked = ask(false);
  }
  // F8. The mirror keeps the key of a hot row within the bound, so a read borrows nothing.
  const bool is_in_vain = !asked.error.empty() || (asked.answer && asked.answer->is_outdated);
  if (is_in_vain && only_reads() && is_only_reported(store, key)) return;
  if (!asked.error.empty() && replaces_key && only_reads() && store.tuning.misses_on_error.load())
    invalidate_key(server_, key);
  // With `store-on-error miss`, the key is shown as absent. The store will report no change that
  // corrects this, so clients must not cache it.
  if (!asked.error.empty() && store.source.follows && store.tuning.misses_on_error.load())
    outdated_.emplace_back(key.bytes);
  if (!asked.error.empty()) return refuse_load(store, asked.error);
  if (asked.answer != nullptr) take_answer(store, key, std::move(asked.answer), replaces_key);
}

// A row that has expired while the request waited for it still serves that request.
void StoreGate::take_answer(const Store& store, const Key& key, FetchPointer fetch,
                            bool replaces_key) {
  const StoreRow* row = &row_with_pending(store, *fetch, laid_over_);
  const bool is_stored = fetch->row.kind != StoreRow::Kind::kAbsent;
  const int64_t waited_ms = is_stored ? fetches_.waited_ms(*fetch, now_ms_) : 0;
  const int64_t expiry_ms =
      row->expiry_ms == kNoExpiry ? kNoExpiry : std::max(row->expiry_ms, keys_.now_ms());
  if (!row->makes_key(keys_.now_ms() - waited_ms)) row = nullptr;
  answers_.push_back({key, row, expiry_ms, std::move(fetch), &store, replaces_key});
}

// Handles an absent key inside EXEC or a script, where nothing can be loaded any more. The key may
// have left memory since they began, and a write must not take that for "no such row".
void StoreGate::look_at_absent_inside(const Store& store, const Key& key) {
  const Shard& shard = server_.shards.of(key.position);
  const RowChange* const unsent = change_for_miss(shard.outbox, key.bytes, keys_.now_ms());
  if (shard.fetches.taken_for_absent(key.bytes) != nullptr) return;
  if (unsent != nullptr && !unsent->row.makes_key(keys_.now_ms())) return;
  if (is_undeclared(key)) return refuse(std::string(err::kStoreUndeclaredKey));
  if (store.writes())
    refuse_load(store, "this key is not in memory, and a transaction or script cannot load it now");
}

// ---- the request runs

// A key that equals its row stays, so that its WATCH holds. REQUIRES: the answer has a fetch.
void StoreGate::note_use(const Answer& answer) {
  DEBUG_ASSERT(answer.fetch != nullptr);
  const Key& key = answer.key;
  Shard& shard = server_.shards.of(key.position);
  shard.fetches.note_use(answer.fetch);
  if (answer.fetch->pending != nullptr) mark_entry_stale(shard, key);
  if (answer.replaces_key) remove_unless_equal(server_, *answer.store, key, answer.row);
  if (answer.store->mirror != nullptr && !answer.fetch->is_outdated)
    answer.store->mirror->note_loaded(key);
  if (WriteBasis::matters_to(*answer.store))
    WriteBasis(server_, *answer.store, key).note_load(*answer.fetch, answer.row, !only_reads());
  if (answer.fetch->is_outdated) outdated_.emplace_back(key.bytes);
  if (answer.row != nullptr) return;
  answer.fetch->absent_for++;
  absent_.push_back(answer.fetch);
}

// False: the request is refused.
bool StoreGate::insert_answers() {
  for (const Answer& answer : answers_) {
    if (answer.fetch != nullptr) note_use(answer);
  }
  // An entry may have answered one command of EXEC, while another has had the row loaded.
  std::erase_if(answers_, [this](const Answer& each) {
    const Outbox& outbox = server_.shards.of(each.key.position).outbox;
    return each.row == nullptr ||
           (each.fetch == nullptr &&
            change_for_miss(outbox, each.key.bytes, keys_.now_ms()) == nullptr);
  });
  if (answers_.empty()) return true;
  const bool is_paused = only_reads() && pauses_loads();
  const Bytes error =
      is_paused ? Bytes() : admit_rows(server_, attempt_.request.session, keys_, store_keys_);
  if (!error.empty() && !only_reads()) {
    refuse(std::string(error));
    return false;
  }
  for (const Answer& answer : answers_) {
    const Mirror* const mirror = answer.store->mirror;
    const bool is_beyond_mirror =
        mirror && mirror->progress.now().is_full() && !answer.replaces_key && only_reads();
    const bool lends = is_paused || !error.empty() || is_beyond_mirror;
    Keyspace& keyspace = keys_.at(answer.key);
    if (keyspace.peek(0, answer.key)) continue;  // it equals its row, or is named twice
    if (!(lends ? insert_temporary_row : keep_row)(server_, keys_, answer.key, *answer.row,
                                                   answer.expiry_ms)) {
      refuse(std::string(err::kOutOfMemory));
      return false;
    }
    if (lends) lent_.emplace_back(answer.key.bytes);
    keyspace.maps().just_loaded.insert(answer.key.position);
  }
  return true;
}

// A mirror must load what has found no room.
void StoreGate::note_lost_rows() {
  for (const auto& [key, row, expiry_ms, fetch, store, replaces_key] : answers_) {
    if (store->mirror != nullptr &&
        (!keys_.at(key).peek(0, key) || std::ranges::count(lent_, key.bytes) > 0))
      store->mirror->note_lost(key);
  }
}

// O18. EXEC gets this error from the command itself. False: the request is refused.
bool StoreGate::keeps_numbers() {
  if (attempt_.request.spec->type != Type::kJson || store_keys_.empty()) return true;
  for_each_access(attempt_, [&](const KeyAccess& access) {
    const Store* const store = server_.maps.store_of_key(access.db, access.name());
    if (store != nullptr && WriteBasis::matters_to(*store) && access.writes() &&
        edits_document(access) && WriteBasis(server_, *store, access.key()).has_rounded_number())
      refuse(kWouldRoundNumber);
  });
  return error_.empty();
}

// O10: the reply shows these changes, whether or not its command changes anything.
void StoreGate::take_tickets() {
  for (const Key& key : unstored_keys_) {
    keys_.effects()->add_ticket(server_.shards.of(key.position).outbox.ticket(key),
                                server_.maps.store_of_key(0, key.bytes)->tuning.timeout_ms.load());
  }
}

}  // namespace cobnut
