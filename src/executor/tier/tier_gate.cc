#include "executor/tier/tier_gate.h"

#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "base/errors.h"
#include "executor/admission/access_check.h"
#include "executor/admission/request_keys.h"
#include "executor/eviction/demotion_round.h"
#include "executor/eviction/eviction.h"
#include "executor/eviction/request_shards.h"
#include "executor/home_loop.h"
#include "executor/tier/loop_reads.h"
#include "keyspace/cold/cold_values.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/shard_maps.h"
#include "server_state/store.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

// Limits the waits for the tier. On a slow disk, other values of a request are often demoted while
// it waits.
constexpr int kColdWaitsMax = 8;
// Each read has its own timeout. This one limits the wait before a read is started.
constexpr int64_t kColdWaitMs = 60'000;

bool runs_commands(const CommandSpec& spec) {
  return spec.route == Route::kQueued || (spec.flags & kMayYield);
}

// A request that will fail anyway may name databases that are none, or keys whose shards it lacks.
bool is_reachable(const AdmissionRequest& attempt, const KeyAccess& access, const Key& key) {
  return access.spec.route != Route::kLoop && !access.row_flags.has(KeyFlags::kNotKey) &&
         database_or(access.db, 0, attempt.server) == access.db &&
         (attempt.keys->held() == nullptr ||
          attempt.keys->holds(attempt.keys->shard_index(key.position)));
}

// EXEC checks its queue only when it runs. What it will refuse must neither be read nor evicted.
bool is_refused_in_queue(const AdmissionRequest& attempt, const KeyAccess& access) {
  if (attempt.request.spec->route != Route::kQueued) return false;
  if (attempt.request.session->transaction->failed()) return true;
  return attempt.client.needs_acl_check && attempt.client.info->user != nullptr &&
         denial_of(*attempt.client.info->user, access.spec, access.args.argv()).has_value();
}

// The outbox of a store, and a log that may lack the key, get the whole value with a new TTL.
bool records_whole_value(const Server& server, const KeyAccess& access) {
  if (!access.writes()) return false;
  if (server.maps.in_force().is_refilled(access.db, access.name()))
    return access.needs_old() || !access.flags().has(KeyFlags::kRm | KeyFlags::kReplacesRow);
  const Store* const store = server.maps.store_of_key(access.db, access.name());
  return store != nullptr && store->writes() && access.needs_old();
}

// Returns true for a write, such as HDEL, that needs memory only if its value is cold.
bool grows_if_cold(const Server& server, const KeyAccess& access) {
  return (access.spec.flags & (kWrite | kDenyOom)) == kWrite && access.needs_value() &&
         server.tier->forced() == tier::Forced::kNo;
}

// Calls f(const KeyAccess&, const Key&, const Keyspace&, const Entry&) for each stub whose value
// the request needs.
template <typename F>
void for_each_needed_stub(const AdmissionRequest& attempt, F f) {
  const Args* needs_acl_check = nullptr;  // the command last checked, so each is checked only once
  bool is_refused = false;
  for_each_access(attempt, [&](const KeyAccess& access) {
    const Key key = access.key();
    if (!is_reachable(attempt, access, key)) return;
    const Keyspace& keyspace = attempt.server.shards.of(key.position).keyspace;
    const Entry* const entry = keyspace.reader(access.db).find(key);
    if (entry == nullptr || !entry->is_cold()) return;
    if (std::exchange(needs_acl_check, &access.args) != &access.args)
      is_refused = is_refused_in_queue(attempt, access);
    if (!is_refused && (access.needs_value() || records_whole_value(attempt.server, access)))
      f(access, key, keyspace, *entry);
  });
}

}  // namespace

// The table keeps the result of the lookup for the command.
[[gnu::flatten]] bool needs_no_tier(const Request& request, Keys& keys, const Server& server) {
  const CommandSpec& spec = *request.spec;
  if (spec.route == Route::kLoop) return true;
  if (request.args.key_count() != 1 || spec.route != Route::kKeys || !spec.key_uses.empty() ||
      server.tier->forced() != tier::Forced::kNo)
    return false;
  const Key key = request.args.key();
  const Found found = keys.at(key).stored(keys.db(), key);
  return !found || !found->is_cold();
}

bool grows_by_promotion(const AdmissionRequest& attempt) {
  bool grows = false;
  for_each_needed_stub(attempt, [&](const KeyAccess& access, const auto&...) {
    grows |= grows_if_cold(attempt.server, access);
  });
  return grows;
}

void add_cold_values(const AdmissionRequest& attempt, size_t bytes_max, ReadAhead& ahead) {
  if (attempt.server.tier->forced() == tier::Forced::kInPlace) return;
  for_each_needed_stub(
      attempt, [&](const KeyAccess&, const Key&, const Keyspace& keyspace, const Entry& stub) {
        if (ahead.bytes() + stub.plain_size() < bytes_max) ahead.add(keyspace, stub);
      });
}

void await_cold_values(FetchWait& wait) {
  DEBUG_ASSERT(!wait.cold.empty());
  const int64_t now_ms = monotonic_clock_ms();
  FetchGate gate(&wait, 0);
  gate.wait_until(wait.cold.signal(), now_ms + kColdWaitMs);
  gate.sleep(now_ms);
  wait.cold_waits++;
}

// ---- before the command

TierGate::Verdict TierGate::open() {
  find_stubs();
  if (cold_.empty()) return Verdict::kRuns;
  if (runs_commands(*attempt_.request.spec) && !fits_memory()) find_stubs(false);
  if (!fits_memory()) {
    refuse(err::kTierTooMuch);
    return Verdict::kRefused;
  }
  const auto lacks_some = [this] {
    return !std::ranges::all_of(cold_, &tier::ValueLoad::has_value, &Cold::load);
  };
  const bool may_evict = !attempt_.client.never_waits && !attempt_.client.replays;
  if (lacks_some() && !(take_faults_of_wait() && survives_faults(may_evict)))
    return Verdict::kRefused;
  if (lacks_some()) {
    if (may_wait()) {
      sleep();
      return Verdict::kWaits;
    }
    read_in_place(script_yield());
    if (!survives_faults(may_evict)) return Verdict::kRefused;
  }
  if (needs_admission_ && !memory_admits(attempt_.request, attempt_.keys, attempt_.server)) {
    refuse(err::kOutOfMemory);
    return Verdict::kRefused;
  }
  return Verdict::kRuns;
}

// Lists each stub once, sorted by address. The loads from an earlier call stay alive until this
// call has ended.
void TierGate::find_stubs(bool with_script_keys) {
  const std::vector<Cold> before = std::exchange(cold_, {});
  const bool is_admitted_once = attempt_.client.never_waits || attempt_.client.over_limit;  // I36
  for_each_needed_stub(attempt_, [&](const KeyAccess& access, const Key& key, const Keyspace&,
                                     const Entry& entry) {
    if (!with_script_keys && runs_commands(access.spec)) return;
    const tier::Stub stub = entry.stub();
    cold_.push_back({attempt_.server.tier->loads.join(stub), key, access.db, stub, entry.type()});
    needs_admission_ |= !is_admitted_once && grows_if_cold(attempt_.server, access);
  });
  if (cold_.size() < 2) return;
  std::ranges::sort(cold_, {}, &Cold::address);
  cold_.erase(std::ranges::unique(cold_, {}, &Cold::address).begin(), cold_.end());
}

bool TierGate::refuse(Bytes error) {
  error_ = error;
  return false;
}

// A transaction that has begun must not be cut short (I36). A script inside EXEC keeps the lower
// limit for its KEYS, since it also runs without them.
bool TierGate::fits_memory() const {
  if (cold_.size() == 1 || attempt_.client.replays) return true;
  size_t bytes = 0;
  for (const Cold& cold : cold_) bytes += cold.load->weight();
  const bool has_begun = attempt_.script != nullptr ? attempt_.script->admission->is_granted
                                                    : attempt_.client.never_waits &&
                                                          !runs_commands(*attempt_.request.spec);
  return bytes <= (has_begun ? load_bytes_max_in_transaction(attempt_.server)
                             : load_bytes_max(attempt_.server));
}

// Takes over the failed loads that this request waited for, because only their waiters still
// know of the failure.
bool TierGate::take_faults_of_wait() {
  if (wait_ == nullptr || wait_->cold.empty()) return true;
  if (!wait_->cold.signal()->has_fired()) return refuse(err::kTierTimeout);
  const tier::LoadGroupPointer group = wait_->cold.group();
  for (const tier::LoadPointer& load : group->loads()) {
    if (load->fault() == tier::Fault::kNone) continue;
    const uint64_t address = load->stub().address;
    const auto cold = std::ranges::lower_bound(cold_, address, {}, &Cold::address);
    if (cold != cold_.end() && load->is_of(cold->stub)) cold->load = load;
  }
  return true;
}

bool TierGate::survives_faults(bool may_evict) {
  std::erase_if(cold_, [&](const Cold& cold) {
    const tier::Fault fault = cold.load->fault();
    if (fault == tier::Fault::kNone) return false;
    const bool is_evicted =
        fault == tier::Fault::kDamaged && may_evict &&
        attempt_.keys->at(cold.key).evictor().evict_if_allowed(cold.db, cold.key);
    return is_evicted || refuse(tier::error_of(fault));
  });
  return error_.empty();
}

bool TierGate::may_wait() const {
  const Client& client = attempt_.client;
  if (client.never_waits || client.info == nullptr || client.info->home == nullptr) return false;
  return attempt_.server.tier->forced() != tier::Forced::kInPlace &&
         (wait_ == nullptr || wait_->cold_waits < kColdWaitsMax);
}

// A batch begins the loads itself, with those of the whole pipeline.
void TierGate::sleep() {
  if (wait_ == nullptr) return;
  wait_->cold.clear();
  for (Cold& cold : cold_) wait_->cold.add(std::move(cold.load));
  await_cold_values(*wait_);
  HomeLoop* const home = attempt_.client.info->home;
  home->mailbox.post_call([home, ahead = wait_->cold] { home->cold->begin(ahead); });
}

std::function<void()> TierGate::script_yield() const {
  if (attempt_.script == nullptr) return {};
  return [this] { attempt_.script->yield->yield_in(*attempt_.request.spec); };
}

void TierGate::read_in_place(const std::function<void()>& meanwhile) {
  tier::Tier& tier = *attempt_.server.tier;
  std::vector<tier::LoadPointer> lacking;
  for (const Cold& cold : cold_) {
    if (!cold.load->has_ended()) lacking.push_back(cold.load);
  }
  if (lacking.empty()) return;
  tier.stats.reads_in_place += lacking.size();
  tier.read(lacking, meanwhile);
  for (Cold& cold : cold_) {  // a loop may have started some of the loads
    if (!cold.load->has_ended()) cold.load = tier.read_in_place(cold.stub, meanwhile);
  }
}

bool TierGate::swap_in() {
  if (runs_commands(*attempt_.request.spec)) return true;
  if (needs_admission_ || attempt_.server.write_guards.has(WriteGuard::kStores)) {
    find_stubs();
    read_in_place();
    if (!survives_faults(false)) return false;
  }
  for (Cold& cold : cold_) {
    Keyspace& keyspace = attempt_.keys->at(cold.key);
    cold.pin = attempt_.server.tier->segments.pin(cold.address());
    cold.is_up =
        keyspace.cold_values().swap_in(cold.db, keyspace.stored(cold.db, cold.key), *cold.load);
    if (!cold.is_up) return refuse(err::kTierNoMemory);
  }
  has_run_ = true;
  return true;
}

// ---- after the command

// Values that are not promoted become stubs again before other values are demoted to make room for
// the promoted ones.
TierGate::~TierGate() {
  int64_t promoted_bytes = 0;
  for (Cold& cold : cold_) {
    if (!cold.is_up) continue;
    Keyspace& keyspace = attempt_.keys->at(cold.key);
    ColdValues& values = keyspace.cold_values();
    const Found found = values.find_unchanged(cold.db, cold.key, cold.type, *cold.load);
    if (!found) continue;
    cold.is_up = promotes(cold, keyspace.maps().of(cold.db, *found.entry), promoted_bytes);
    cold.is_up ? values.keep(cold.db, found) : values.put_back(cold.db, found, *cold.load);
    if (cold.is_up) promoted_bytes += cold.stub.value_bytes;
  }
  for (const Cold& cold : cold_) {
    if (cold.is_up)
      make_up_for(cold, attempt_.server.maps.in_force().match(cold.db, cold.key.bytes));
  }
  if (!has_run_ || attempt_.server.tier->forced() == tier::Forced::kNo) return;
  for_each_access(attempt_, [this](const KeyAccess& access) {
    const Key key = access.key();
    if (is_reachable(attempt_, access, key))
      attempt_.keys->at(key).cold_values().demote_anyway(access.db, key);
  });
}

// Demotion goes a little below a limit, so the last 64th of it does not count as free. Otherwise
// each read would cause a write.
bool TierGate::promotes(const Cold& cold, MapNumber map, int64_t promoted_bytes) {
  Server& server = attempt_.server;
  if (server.tier->forced() != tier::Forced::kNo || attempt_.client.no_touch) return false;
  const bool is_recent = attempt_.keys->at(cold.key).cold_values().note_read(cold.stub);
  const MapTable& table = server.maps.in_force();
  const bool is_tiered = table[map].is_tiered;
  const auto has_room = [&](const DemotionRound& round, uint64_t limit, int64_t uncounted) {
    const auto needed = static_cast<int64_t>(is_tiered ? limit / 64 + cold.stub.value_bytes : 0);
    return limit == 0 || round.excess() + uncounted + needed <= 0;
  };
  // The map's size already includes the swapped-in value, but the published memory usage does not.
  if (has_room({server, 0}, server.options.current().maxmemory, promoted_bytes) &&
      has_room({server, table, map, 0}, table[map].max_bytes, -int64_t{cold.stub.value_bytes}))
    return true;
  return is_tiered && is_recent && server.tier->writer.room() == tier::Room::kYes;
}

// Demotes other values to make room for a promoted one. Inside EXEC the next command might need
// those values, so there the loops do it later.
void TierGate::make_up_for(const Cold& cold, MapNumber map) {
  constexpr int64_t kBudgetUs = 10'000;
  Server& server = attempt_.server;
  Shard& shard = server.shards.of(cold.key.position);
  shard.publish_memory();
  if (server.maps.tiered() == 0 || (attempt_.client.never_waits && attempt_.script == nullptr))
    return;
  const ShardsOfRequest held(attempt_.request, attempt_.keys, server);
  const auto with_lock = [&](Shard& other, const auto& work) {
    if (&other != &shard) return held.try_with(other, work);
    work(other);
    return true;
  };
  const auto run = [&](const DemotionRound& round) {
    const auto bytes = static_cast<int64_t>(cold.load->weight());
    while (DemotionRound(round).free_bytes(shard, bytes, with_lock) ==
               DemotionRound::End::kDiskBusy &&
           await_write_buffer()) {
    }
  };
  const MapTable& table = server.maps.in_force();
  if (table[map].max_bytes > 0) run({server, table, map, kBudgetUs});
  if (server.options.current().maxmemory > 0) run({server, kBudgetUs});
}

// Makes a script wait for a write buffer, and returns false if the request goes on without one. A
// pause stops other writers, and MAP.FCALL between its slices, but no pause stops a script. It does
// not wait for a free segment, since the collector needs the script's shards to free one.
bool TierGate::await_write_buffer() {
  if (attempt_.script == nullptr || attempt_.client.has_one_key) return false;
  tier::SegmentWriter& writer = attempt_.server.tier->writer;
  while (writer.room() == tier::Room::kSoon && !writer.is_idle()) {
    writer.await_write(1);
    attempt_.script->yield->yield_in(*attempt_.request.spec);
  }
  return writer.room() == tier::Room::kYes;
}

}  // namespace cobnut
