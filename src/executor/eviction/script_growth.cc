#include "executor/eviction/script_growth.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cctype>
#include <initializer_list>
#include <span>

#include "base/hash.h"
#include "base/mutex.h"
#include "base/numbers.h"
#include "executor/admission/request_keys.h"
#include "executor/eviction/eviction_round.h"
#include "executor/eviction/map_eviction_round.h"
#include "executor/eviction/map_limits.h"
#include "keyspace/hashes/packed_hash.h"
#include "keyspace/maps/shard_maps.h"
#include "keyspace/values/collection.h"
#include "types/listpack/listpack.h"
#include "types/set/intset.h"

namespace cobnut {
namespace {

// ---- the histories of all maps

class MapHistories {
 public:
  bool admits(const Server& server, MapNumber map, const ScriptKind& kind) {
    if (!(in_use_.load(std::memory_order_relaxed) & map_bit(map))) return true;
    const MapTable& table = server.maps.in_force();
    const bool may_overdraw = map_may_overdraw(server, map);
    Slot& slot = slots_[map];
    const MutexLock lock(slot.mutex);
    return slot.history_of(table[map]).admits(kind, size_of_map(table, map), may_overdraw);
  }
  void record(const MapTable& table, MapNumber map, const ScriptKind& kind, const ScriptUse& use) {
    Slot& slot = slots_[map];
    const MutexLock lock(slot.mutex);
    slot.history_of(table[map]).record(kind, use, size_of_map(table, map));
    in_use_.fetch_or(map_bit(map), std::memory_order_relaxed);
  }
  void keep_only(MapSet maps) {
    for_maps(in_use_.load(std::memory_order_relaxed) & ~maps, [this](MapNumber map) {
      Slot& slot = slots_[map];
      const MutexLock lock(slot.mutex);
      slot.name.clear();
      slot.history = {};
      in_use_.fetch_and(~map_bit(map), std::memory_order_relaxed);
    });
  }

 private:
  struct Slot {
    // Another map with this number, or another limit, begins a new history.
    ScriptHistory& history_of(const MapPolicy& policy) NEEDS(mutex) {
      if (name == policy.name && limit == limit_of_map(policy)) return history;
      name = policy.name;
      limit = limit_of_map(policy);
      return history = ScriptHistory(limit, policy.max_bytes > 0 ? ScriptHistory::kUnitBytes : 1);
    }

    Mutex mutex;
    std::string name GUARDED_BY(mutex);
    int64_t limit GUARDED_BY(mutex) = 0;
    ScriptHistory history GUARDED_BY(mutex);
  };

  std::atomic<MapSet> in_use_{0};
  std::array<Slot, kMapNumbers> slots_;
};

MapHistories& map_histories() {
  static MapHistories histories;
  return histories;
}

// ---- the kind of a call

uint64_t hash_of_numbers(std::initializer_list<uint64_t> numbers) {
  return keyed_hash(
      Bytes(reinterpret_cast<const char*>(numbers.begin()), numbers.size() * sizeof(uint64_t)));
}

// One script may serve producers and workers, and an argument then names the operation. An id or a
// time is different in each call, and is known by its length or its digits.
bool may_name_operation(Bytes argument) {
  constexpr size_t kNameBytesMax = 32;
  const auto is_of_name = [](unsigned char c) { return std::isgraph(c) && !std::isdigit(c); };
  return argument.size() == 1 || (!argument.empty() && argument.size() <= kNameBytesMax &&
                                  std::ranges::all_of(argument, is_of_name));
}

// Returns a bit for each word of the prefix at which one of the arguments fits. A script may build
// the key "jobs:mail" from the argument "mail". Its calls for other queues are then another kind.
uint64_t words_in_arguments(Bytes prefix, std::span<const Bytes> arguments) {
  const auto is_in_word = [&](size_t at) {
    return std::isalnum(static_cast<unsigned char>(prefix[at])) != 0;
  };
  uint64_t words = 0;
  for (size_t at = 0; at < prefix.size(); at++) {
    if (at > 0 && (is_in_word(at - 1) || !is_in_word(at))) continue;
    const Bytes rest = prefix.substr(at);
    const bool fits = std::ranges::any_of(arguments, [rest](Bytes argument) {
      return !argument.empty() && (rest.starts_with(argument) || argument.starts_with(rest));
    });
    words = words << 1 | uint64_t{fits};
  }
  return words;
}

// ---- workers

// Returns the hash of the call's script and of its first argument that looks like a UUID, or 0.
uint64_t sender_of_call(const Args& call) {
  constexpr size_t kIdBytesMin = 32, kIdBytesMax = 36;
  const std::span<const Bytes> arguments = call.argv().subspan(2);
  const auto id = std::ranges::find_if(arguments, [](Bytes argument) {
    return argument.size() >= kIdBytesMin && argument.size() <= kIdBytesMax &&
           argument.find_first_not_of("0123456789abcdefABCDEF-") == Bytes::npos;
  });
  return id == arguments.end() ? 0 : hash_of_numbers({keyed_hash(call[1]), keyed_hash(*id)});
}

// The senders that have tried to pop an element. Each has four places, which later ones may take.
auto places_of_worker(uint64_t sender) {
  static constinit std::array<std::atomic<uint64_t>, 1 << 16> workers{};
  const auto place = [sender](int shift) {
    return &workers[static_cast<uint16_t>(sender >> shift)];
  };
  return std::array{place(0), place(16), place(32), place(48)};
}

bool is_call_of_worker(const Args& call) {
  const uint64_t sender = sender_of_call(call);
  return sender != 0 && std::ranges::any_of(places_of_worker(sender), [sender](const auto* place) {
           return place->load(std::memory_order_relaxed) == sender;
         });
}

// Returns true if the write shows that the call is one of a worker. A pop from an empty queue
// counts too, so that a restarted server soon knows its workers again.
bool note_worker(const Args& call, const CommandSpec& write) {
  if (!(write.flags & kMovesElement) && !write.name.contains("pop")) return false;
  const uint64_t sender = sender_of_call(call);
  if (sender == 0) return false;
  for (std::atomic<uint64_t>* const place : places_of_worker(sender))
    place->store(sender, std::memory_order_relaxed);
  return true;
}

// ---- a call

// A call of EVAL, FCALL or their kin. Inside EXEC, its number of keys may still be wrong.
class CallOfScript {
 public:
  CallOfScript(const Server& server, const Args& call, int db, const AdmissionRequest* first_write)
      : table_(server.maps.in_force()),
        rest_(call.argv().subspan(3)),
        keys_(rest_.first(std::min<size_t>(parse_uint(call[2]).value_or(0), rest_.size()))),
        db_(db),
        first_write_(first_write),
        script_(keyed_hash(call[1])),
        is_of_worker_(is_call_of_worker(call)) {
    for (const Bytes key : keys_) maps_of_keys_ |= map_bit(table_.match(db, key));
    if (first_write == nullptr) return;
    for_each_access(*first_write, [this](const KeyAccess& access) {
      maps_of_write_ |= map_bit(table_.match(access.db, access.name()));
    });
  }

  ScriptKind kind_for(MapNumber map) const {
    const bool is_declared = (maps_of_keys_ & map_bit(map)) != 0;
    const uint64_t detail = is_declared
                                ? uint64_t{declares_new_key(map)}
                                : words_in_arguments(prefix_of_map(table_[map].name), rest_);
    const uint64_t command =
        first_write_ == nullptr ? 0 : keyed_hash(first_write_->request.spec->name);
    const auto operation = std::ranges::find_if(rest_.subspan(keys_.size()), may_name_operation);
    return {.names_map =
                is_declared || (maps_of_write_ & map_bit(map)) || table_.of_database(db_) == map,
            .place = hash_of_numbers({static_cast<uint64_t>(db_), maps_of_keys_, maps_of_write_,
                                      detail, command, is_of_worker_}),
            .script = script_,
            .operation = operation == rest_.end() ? 0 : keyed_hash(*operation),
            .is_of_worker = is_of_worker_};
  }

 private:
  // A limit in keys does not stop the calls for keys that exist.
  bool declares_new_key(MapNumber map) const {
    if (table_[map].max_keys == 0 || first_write_ == nullptr) return false;
    return std::ranges::any_of(keys_, [&](Bytes key) {
      return table_.match(db_, key) == map &&
             !peek_if_held(*first_write_->keys, db_, Key(key)).value_or(Found());
    });
  }

  const MapTable& table_;
  const std::span<const Bytes> rest_, keys_;  // KEYS and ARGV; only KEYS
  const int db_;
  const AdmissionRequest* const first_write_;
  const uint64_t script_;
  const bool is_of_worker_;
  MapSet maps_of_keys_ = 0, maps_of_write_ = 0;
};

// A consumer takes an entry of a stream by making it pending, so the stream gets no shorter.
bool claims_entries(const CommandSpec& spec) {
  return spec.name == "xreadgroup" || spec.name == "xclaim" || spec.name == "xautoclaim";
}

// A string and a cold value count as empty.
int64_t elements_in(const Found& found) {
  if (!found) return 0;
  if (const Collection* const collection = found->collection())
    return static_cast<int64_t>(collection->elements());
  switch (found->encoding()) {
    case Encoding::kListpack:
      return static_cast<int64_t>(listpack::View(found->bytes()).count()) /
             (found->type() == Type::kZset ? 2 : 1);
    case Encoding::kIntset:
      return intset::IntsetView(found->bytes()).count();
    case Encoding::kPackedHash:
      return found->hash_header().fields;
    default:
      return 0;
  }
}

}  // namespace

bool ScriptGrowth::begin(const AdmissionRequest* first_write) {
  full_maps_.clear();
  MapSet full = 0;
  for_maps(server_.maps.in_force().sets().limited,
           [&](MapNumber map) { full |= is_out_of_room(server_, map) ? map_bit(map) : 0; });
  map_histories().keep_only(full);
  if (full == 0) return false;
  const CallOfScript call(server_, call_, db_, first_write);
  for_maps(full, [&](MapNumber map) { full_maps_.push_back({map, call.kind_for(map)}); });
  return true;
}

std::string ScriptGrowth::refusal() const {
  for (const FullMap& full : full_maps_) {
    if (!map_histories().admits(server_, full.map, full.kind))
      return refuse_by_map(server_, full.map);
  }
  return {};
}

// Other threads change the map too, but not in the shards that this script holds.
int64_t ScriptGrowth::size_in_shards(MapNumber map) const {
  const bool counts_bytes = server_.maps.in_force()[map].max_bytes > 0;
  uint64_t size = 0;
  for (const Shard* shard : shards_) {
    const MapWeight& weight = shard->keyspace.maps().weight(map);
    size += counts_bytes ? weight.bytes : weight.keys;
  }
  return static_cast<int64_t>(size);
}

void ScriptGrowth::before_write(const AdmissionRequest& write) {
  keys_.clear();
  shards_.clear();
  polls_ |= note_worker(call_, *write.request.spec);
  if (full_maps_.empty()) return;
  for_each_access(write, [&](const KeyAccess& access) {
    const int db = database_or(access.db, access.selected_db, server_);
    const MapNumber map = server_.maps.in_force().match(db, access.name());
    const auto full = std::ranges::find(full_maps_, map, &FullMap::map);
    if (full == full_maps_.end()) return;
    const Key key = access.key();
    const std::optional<Found> found = peek_if_held(*write.keys, db, key);
    if (!found) return;  // Admission will refuse this key.
    keys_.push_back({&*full, db, key, static_cast<bool>(*found), elements_in(*found)});
    shards_.push_back(&server_.shards.of(key.position));
  });
  std::ranges::sort(shards_);
  shards_.erase(std::unique(shards_.begin(), shards_.end()), shards_.end());
  for (FullMap& full : full_maps_) full.size_before = size_in_shards(full.map);
}

void ScriptGrowth::after_write(const AdmissionRequest& write) {
  if (keys_.empty()) return;
  const CommandSpec& spec = *write.request.spec;
  // To delete, replace or trim a key while writing to it is not to take a job.
  const bool may_take =
      spec.type != Type::kEnd && (!(spec.flags & kDenyOom) || (spec.flags & kMovesElement));
  for (const WrittenKey& written : keys_) {
    const Found found = write.keys->at(written.key).peek(written.db, written.key);
    const int64_t gained = elements_in(found) - written.elements_before;
    written.full->use.items +=
        gained + int64_t{static_cast<bool>(found)} - int64_t{written.existed};
    if (gained > 0 || (gained < 0 && may_take))
      written.full->elements[written.key.position] += gained;
    written.full->use.taken += claims_entries(spec);
  }
  // Growth counts only if a full map would refuse the command to a client.
  const MapSet growing = growing_maps(write);
  for (FullMap& full : full_maps_) {
    const int64_t growth = size_in_shards(full.map) - full.size_before;
    if (growth < 0 || (growing & map_bit(full.map))) full.use.growth += growth;
  }
}

ScriptGrowth::~ScriptGrowth() {
  for (FullMap& full : full_maps_) {
    for (const auto& [key, gained] : full.elements) full.use.taken += std::max<int64_t>(-gained, 0);
    // The first poll of a new worker adds a heartbeat, and may find no job.
    if (polls_ && full.use.taken == 0 && full.use.growth > 0) full.use.taken = 1;
    if (full.use.growth != 0 || full.use.taken != 0 || full.use.items != 0)
      map_histories().record(server_.maps.in_force(), full.map, full.kind, full.use);
  }
}

std::string refusal_of_queued_scripts(const AdmissionRequest& exec) {
  if (!(exec.queued & kMayYield) || !exec.server.maps.any_limit()) return {};
  std::string error;
  int db = exec.client.db;
  for_each_command(exec.request, [&](const CommandSpec& spec, const Args& args) {
    if (spec.flags & kSelects) db = database_or(parse_int(args[1]).value_or(-1), db, exec.server);
    const bool is_script_that_writes =
        (spec.flags & kMayYield) && (flags_of(spec, args.argv()) & kMayReplicate);
    if (!error.empty() || !is_script_that_writes) return;
    ScriptGrowth script(exec.server, args, db);
    if (script.begin(nullptr)) error = script.refusal();
  });
  return error;
}

}  // namespace cobnut
