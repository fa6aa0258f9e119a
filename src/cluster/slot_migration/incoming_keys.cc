#include "cluster/slot_migration/incoming_keys.h"

#include <algorithm>

#include "base/format.h"
#include "base/log.h"
#include "base/text.h"
#include "command_api/request.h"
#include "command_api/table.h"
#include "executor/eviction/background_eviction.h"
#include "executor/eviction/demotion_round.h"
#include "executor/eviction/eviction_round.h"
#include "executor/locks/shard_guard.h"
#include "executor/tier/loading.h"
#include "keyspace/eviction/evictor.h"
#include "keyspace/maps/shard_maps.h"
#include "replication/master/converter.h"
#include "replication/replica/hidden_command.h"

namespace cobnut::cluster {
namespace {

// Most bytes of a text from the source that an error message quotes.
constexpr size_t kShownBytes = 128;
constexpr int64_t kEvictionStallMs = 2000;  // eviction that frees nothing for so long has failed

// Returns whether the keys take more than maxmemory, and none can be evicted or demoted.
// REQUIRES: the calling thread is a loop.
bool is_out_of_memory(const Server& server) {
  const Options& options = server.options.current();
  if (options.maxmemory == 0 || server.budget.used() <= options.maxmemory) return false;
  return !has_evictable_keys(server) && !has_values_to_demote(server);
}

// Returns the maps of the shards that have these slots. Clients still read the keys at the source,
// so the keys must not expire here for being idle.
std::vector<ShardMaps*> maps_of_slots(Server& server, const SlotSet& slots) {
  std::vector<ShardMaps*> all;
  for (uint32_t slot = 0; slot < kSlots; slot++) {
    if (!slots[slot]) continue;
    ShardMaps* const maps = &server.shards[server.shards.index_of_slot(slot)]->keyspace.maps();
    if (all.empty() || all.back() != maps) all.push_back(maps);
  }
  return all;
}

// Returns whether the command's result is independent of the key's previous value.
bool replaces_key(const CommandSpec& spec, std::span<const Bytes> argv) {
  if (spec.name == "set")
    return argv.size() == 3 || (argv.size() == 5 && equal_ignore_case(argv[3], "pxat"));
  return spec.key_flags.has(KeyFlags::kReplacesRow) ||
         (spec.flags & (kTakesPayload | kAsking)) == kTakesPayload;
}

// Returns whether the command's result is independent of the previous state of the members that it
// names.
bool replaces_members(const CommandSpec& spec, std::span<const Bytes> argv) {
  if (spec.name == "hsetex") return equal_ignore_case(argv[2], "pxat");
  return (spec.flags & (kSetsMembers | kRemovesMembers)) != 0;
}

}  // namespace

IncomingKeys::IncomingKeys(const ServerHost& host, const SlotSet& slots)
    : host_(host), server_(host.server()), slots_(slots), replay_(server_) {
  replay_.set_speaks_valkey(true);  // the source is Valkey or Cobnut
  post_with_all_shards(server_, [this] {
    server_.change_listeners.add(*this);
    for (ShardMaps* maps : maps_of_slots(server_, slots_)) maps->pause_idling();
  }).wait();
}

IncomingKeys::~IncomingKeys() {
  post_with_all_shards(server_, [this] {
    server_.change_listeners.remove(*this);
    for (ShardMaps* maps : maps_of_slots(server_, slots_)) maps->resume_idling();
  }).wait();
}

Result<bool> IncomingKeys::has_room(int64_t now_ms) {
  if (!demote_applied(server_, host_.held())) {
    shrank_ms_ = now_ms;  // a slow disk is no failure
    return false;
  }
  const bool waits = is_far_over_limit(server_);
  const size_t used = waits ? server_.budget.used() : SIZE_MAX;
  if (!waits || used < least_used_) {
    least_used_ = used;
    shrank_ms_ = now_ms;
  }
  if (!is_out_of_memory(server_) && now_ms - shrank_ms_ < kEvictionStallMs)
    return !waits && !server_.pauses.has(PauseReason::kIndexBehind);
  return Error{
      "Ran out of memory (OOM) during slot import: the keys take more than maxmemory, and " +
      server_.options.current().maxmemory_policy + " finds none to evict"};
}

// Calls `store` to apply data from the migration's source, with expiry ignored. Replaying the
// source's requests leaves the clocks of the held shards at 0, so they are set to the present time
// afterwards.
Status IncomingKeys::in_slice(const std::function<Status()>& store) {
  if (!maps_digest_.empty() && maps_digest_ != server_.maps.digest())
    return Error{"The maps have changed after keys of a followed one were left out: try again"};
  if (host_.effects() != nullptr) host_.effects()->set_ignores_expiry();
  Status stored = store();
  advance_clocks(host_.held());
  return stored;
}

// Loads a function library. It replaces neither a library of the same name, whatever its code, nor
// the functions of other libraries.
void IncomingKeys::add_library(Bytes code) {
  const Bytes argv[] = {"function", "load", code};
  Result<std::string> ran = replay_.run_request(argv, 0, host_.effects());
  const std::string error = ran.ok() ? *ran : ran.error();
  if (!error.empty() && error.find("ERR Library") == std::string::npos)
    log::warning("cluster",
                 "the source of a slot migration has a library that cannot be loaded: {}",
                 printable(error, kShownBytes));
}

Status IncomingKeys::apply(std::span<const Bytes> argv) {
  constexpr Bytes kMark = replication::Converter::kHiddenMark;
  const auto is = [&](Bytes name) { return equal_ignore_case(argv[0], name); };
  const bool gives_map_ttl =
      std::exchange(gives_map_ttl_, replication::Converter::announces_map_ttl(argv));
  if (is("multi") || is("exec")) {
    is_in_transaction_ = is("multi");
  } else if (is("select") && argv.size() == 2) {
    is_in_other_database_ = argv[1] != "0";
  } else if (is("echo") && argv.size() == 2 && argv[1].starts_with(kMark)) {
    std::optional<Status> ran;
    replication::with_hidden_command(argv, [&](auto hidden) { ran = run(hidden); });
    return ran ? std::move(*ran) : Error{"The source has sent a malformed command"};
  } else if (is("echo") && argv.back() == replication::Converter::kStreamMark) {
    return Ok{};  // A source of 0.7.0 sends this mark after an extended stream.
  } else if (!is("ping") && !is("spublish")) {
    return run(argv, gives_map_ttl);
  }
  return Ok{};
}

Status IncomingKeys::run(std::span<const Bytes> argv, bool gives_map_ttl) {
  const auto failure = [&](const std::string& why) {
    return Error{"The command " + printable(argv[0], kShownBytes) + " of the source " + why};
  };
  const CommandSpec* const spec = replayed_row(argv);
  if (spec == nullptr || spec->route == Route::kLoop || !routable(spec, argv))
    return failure("cannot run here");
  if (is_in_other_database_) return failure("is not for database 0, the only one here");
  const KeyRange range = spec->keys.first == 0 ? KeyRange{} : key_range(*spec, argv);
  if (range.count == 0) return failure("names no key");
  keys_.clear();
  for (size_t i = 0; i < range.count; i++) {
    const uint32_t slot = slot_of(keys_.emplace_back(argv[range.arg_index(i)]).position);
    if (!slots_[slot] || server_.cluster.slots.state(slot) != SlotState::kElsewhere)
      return failure(formatted("names a key in slot {}, which does not move", slot));
  }
  if (leaves_out_followed(*spec) || !may_run(*spec, argv)) return Ok{};
  Result<std::string> ran = gives_map_ttl ? replay_.run_with_map_ttl(argv, 0, host_.effects())
                                          : replay_.run_request(argv, 0, host_.effects());
  if (!ran.ok()) return failure("cannot run here");
  return ran->empty() ? Status(Ok{}) : failure("replied " + log::error_reply(*ran, kShownBytes));
}

// Returns whether the command is skipped because it names a key of a map that follows its database.
// Its other keys then become stale. A command that only removes keys is not skipped.
bool IncomingKeys::leaves_out_followed(const CommandSpec& spec) {
  const auto is_followed = [&](const Key& key) { return server_.maps.is_followed(0, key.bytes); };
  if (spec.key_flags.has(KeyFlags::kReplacesRow) || std::ranges::none_of(keys_, is_followed))
    return false;
  if (maps_digest_.empty()) maps_digest_ = server_.maps.digest();
  const MutexLock lock(mutex_);
  for (const Key& key : keys_) {
    if (is_followed(key)) continue;
    gone_[key.position] = Gone::kExpired;
    stale_.emplace(key.bytes);
  }
  return true;
}

bool IncomingKeys::may_run(const CommandSpec& spec, std::span<const Bytes> argv) {
  const MutexLock lock(mutex_);
  if (gone_.empty()) return true;
  if (replaces_key(spec, argv)) {
    for (const Key& key : keys_) {
      if (gone_.erase(key.position) > 0) stale_.erase(std::string(key.bytes));
    }
    return true;
  }
  bool misses = false;
  for (const Key& key : keys_) {
    const auto found = gone_.find(key.position);
    misses |=
        found != gone_.end() && (found->second != Gone::kMembers || !replaces_members(spec, argv));
  }
  if (!misses) return true;
  // After a rename, neither name stands for the value that was evicted here.
  const bool renames = (spec.flags & kMovesKey) && keys_.size() > 1;
  for (const Key& key : keys_) {
    Gone& how = gone_.try_emplace(key.position, Gone::kExpired).first->second;
    if (renames) how = Gone::kExpired;
    if (how != Gone::kEvicted) stale_.emplace(key.bytes);
  }
  return false;
}

void IncomingKeys::on_changes(const Effects& effects) {
  for (const Effects::Change& change : effects.changes()) {
    const Event event = change.event;
    if (event == Event::kOutdated) continue;  // a store may report millions of absent keys
    const bool is_of_members =
        event == Event::kHexpired || event == Event::kSexpired || event == Event::kZexpired;
    // A key is also removed when its last member expires, without any command of the source.
    const bool is_removed = change.kind == Mutation::Kind::kRemoved && !effects.ignores_expiry();
    if (!is_of_members && !is_removed && !change.is_whole()) continue;
    const MutexLock lock(mutex_);
    if (change.is_whole()) problem_ = "Data was flushed";
    if (gone_.size() >= kGoneMax) problem_ = "Too many keys were evicted or have expired here";
    if (!problem_.empty() || !slots_[slot_of(change.key.position)]) continue;
    const Gone how = event == Event::kEvicted ? Gone::kEvicted
                     : is_removed             ? Gone::kExpired
                                              : Gone::kMembers;
    Gone& noted = gone_[change.key.position];
    noted = std::max(noted, how);
  }
}

std::string IncomingKeys::problem() {
  const MutexLock lock(mutex_);
  return problem_;
}

}  // namespace cobnut::cluster
