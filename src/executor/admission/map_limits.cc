#include "executor/admission/map_limits.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/numbers.h"
#include "base/text.h"
#include "executor/admission/eviction.h"
#include "executor/admission/map_round.h"
#include "executor/admission/request_keys.h"
#include "executor/admission/request_shards.h"
#include "executor/admission/write_conditions.h"

namespace cobnut {
namespace {

// The database that an argument names. If it names none, the command will fail by itself.
int database_in(Bytes word, int otherwise, const Server& server) {
  const int64_t db = parse_int(word).value_or(-1);
  return db >= 0 && db < server.shards[0]->keyspace.databases() ? static_cast<int>(db) : otherwise;
}

// A key to which a command may add something.
struct WrittenKey {
  int db;
  Key key;
  MapNumber map;
  size_t bytes;  // its share of the request
  const CommandSpec& spec;
  const Args& args;
  int selected_db;  // when the command runs
};

bool moves_list_element(const CommandSpec& spec) {
  return spec.name.ends_with("lmove") || spec.name.ends_with("rpoplpush");
}

bool moves_key(const CommandSpec& spec) {
  return spec.name == "rename" || spec.name == "renamenx" || spec.name == "move";
}

// Calls f(const WrittenKey&) for the keys of limited maps among them. It reads the maps only for a
// key, because an EXEC without keys holds no shard.
template <typename F>
void for_each_written_key(const AdmissionRequest& q, F f) {
  int db = q.client.db;
  for_each_command(q.request, [&](const CommandSpec& spec, const Args& args) {
    const auto note = [&](int its_db, const Key& key, size_t bytes = 1) {
      const MapTable& table = q.server.maps.in_force();
      const MapNumber map = table.match(its_db, key.bytes);
      if (table.sets().limited & map_bit(map)) f({its_db, key, map, bytes, spec, args, db});
    };
    // A key or member that moves within its map adds nothing to it.
    const auto note_move = [&](int to_db, const Key& to) {
      const MapTable& table = q.server.maps.in_force();
      if (table.match(db, args[1]) != table.match(to_db, to.bytes))
        note(to_db, to, word_bytes(args));
    };
    if (!(spec.flags & kDenyOom)) {
      if (spec.name == "select") db = database_in(args[1], db, q.server);
      if (spec.name == "rename" || spec.name == "renamenx" || spec.name == "smove")
        note_move(db, Key(args[2]));
      if (spec.name == "move") note_move(database_in(args[2], db, q.server), Key(args[1]));
    } else if (spec.route == Route::kKeys && spec.key_uses.empty()) {
      const size_t count = args.key_count();
      const size_t share = word_bytes(args) / std::max<size_t>(count, 1) + 1;
      for (size_t i = 0; i < count; i++) {
        const size_t word = static_cast<size_t>(spec.keys.first) + 2 * i;
        const bool has_own_value = spec.keys.step == 2 && word + 1 < args.size();  // MSET
        note(db, args.key(i),
             has_own_value ? args[word].size() + args[word + 1].size() + 1 : share);
      }
    } else if (moves_list_element(spec)) {
      note_move(db, Key(args[2]));
    } else if (spec.name == "copy") {
      int to_db = db;
      for (size_t i = 3; i + 1 < args.size(); i++) {
        if (equal_ignore_case(args[i], "db")) to_db = database_in(args[i + 1], db, q.server);
      }
      note(to_db, Key(args[2]));
    } else {
      for (const KeyUse& use : spec.key_uses) {
        if (use.flags.find("insert") == Bytes::npos && use.flags.find("update") == Bytes::npos)
          continue;
        const KeyRange range = key_range_by_rule(use.keys, args.words());
        for (size_t i = 0; i < range.count; i++) note(db, Key(args[range.first + i * range.step]));
      }
    }
  });
}

// Nothing: the shard of the key is not held.
std::optional<Found> peek_if_held(Keys& keys, int db, const Key& key) {
  if (keys.held() != nullptr && !keys.holds(keys.shard_index(key.position))) return std::nullopt;
  return keys.at(key).peek(db, key);
}

// Whether the condition of the command fails. A store may still load an absent key. In a
// transaction, an earlier command may make a source or delete the key. If it makes the key, it has
// a demand of its own.
bool adds_nothing(const AdmissionRequest& q, const WrittenKey& written) {
  const WritesIf condition = condition_of(written.spec, written.args);
  const bool is_alone = q.request.spec->route != Route::kQueued;
  if (condition == WritesIf::kAlways || (!is_alone && condition != WritesIf::kKeyExists))
    return false;
  const bool is_of_source = condition == WritesIf::kSourceExists;
  const int db = is_of_source ? written.selected_db : written.db;
  const Key key = is_of_source ? Key(written.args[1]) : written.key;
  const std::optional<Found> found = peek_if_held(*q.keys, db, key);
  if (!found) return false;
  if (condition == WritesIf::kKeyIsAbsent) return static_cast<bool>(*found);
  return !*found && q.server.stores.of_key(db, key.bytes) == nullptr;
}

// The size of the value that the command will make, if its source or its offset tells; else 0.
uint64_t foreseen_bytes(const AdmissionRequest& q, const WrittenKey& written) {
  const Bytes name = written.spec.name;
  if (name == "setrange" && !written.args[3].empty())
    return parse_uint(written.args[2]).value_or(0);
  if (name == "setbit") return parse_uint(written.args[2]).value_or(0) / 8;
  if (name != "copy" && !moves_key(written.spec)) return 0;
  const Key source(written.args[1]);
  const Found found = peek_if_held(*q.keys, written.selected_db, source).value_or(Found());
  return found ? q.keys->at(source).memory_of(written.selected_db, found) : 0;
}

// Gives the keys that are absent, each once. It looks only at keys whose shard is held.
class AbsentKeys {
 public:
  explicit AbsentKeys(Keys& keys) : keys_(keys) {}
  bool is_another(int db, const Key& key) {
    const std::optional<Found> found = peek_if_held(keys_, db, key);
    if (!found || *found) return false;
    const std::pair place(db, key.position);
    if (!first_) return first_ = place, true;
    return place != *first_ && others_.insert(place).second;
  }

 private:
  Keys& keys_;
  std::optional<std::pair<int, Position>> first_;  // most requests have no second
  std::set<std::pair<int, Position>> others_;
};

// False: no key may go.
bool make_room(const AdmissionRequest& q, const MapTable& table, MapNumber map,
               const MapDemand& demand, Shard* written) {
  const EvictionSpike spike(q.server);
  const NamedKeys named(q.request);
  MapRound round(q.server, table, map, demand, eviction_budget_us(q.server.options.current()),
                 named.positions());
  const ShardsOfRequest held(q.request, q.keys, q.server);
  const auto evict = [&](Shard& shard) { round.evict_from(shard); };
  if (written != nullptr && round.has_its_share(*written))
    evict_in_shard(*written, held, q.server, evict);
  return round.done() || round.visit_fullest_first([&](Shard& shard) {
    return evict_in_shard(shard, held, q.server, evict);
  });
}

// False: the map refuses the request.
[[gnu::noinline]] bool admits(const AdmissionRequest& q, const MapTable& table, MapNumber map) {
  const MapPolicy& policy = table[map];
  MapDemand demand;
  AbsentKeys absent(*q.keys);
  Shard* written = nullptr;
  for_each_written_key(q, [&](const WrittenKey& key) {
    if (key.map != map || adds_nothing(q, key)) return;
    demand.bytes += key.bytes;
    demand.keys += policy.max_keys > 0 && absent.is_another(key.db, key.key);
    written = &q.server.shards.of(key.key.position);
  });
  if (written == nullptr) return true;
  if (policy.max_bytes > 0 ? demand.bytes > policy.max_bytes : demand.keys > policy.max_keys)
    return false;
  if (has_room(table, map, demand)) return true;
  if (!policy.evicts()) return false;
  return q.script != nullptr ? has_candidates(q.server, map)
                             : make_room(q, table, map, demand, written);
}

}  // namespace

// The first look is quick: it counts every key as new, and adds up the demand of all maps. A
// command refuses too large a value by itself (commands/map_room.h). An EXEC is refused here if
// that can be foreseen, so that none of it runs.
std::string map_refusal(const AdmissionRequest& q) {
  if (q.server.replication.is_replica.load()) return {};
  MapSet written = 0;
  MapDemand most;
  MapNumber full = kNoMap;
  for_each_written_key(q, [&](const WrittenKey& key) {
    if (q.request.spec->route == Route::kQueued) {
      const uint64_t max_bytes = q.server.maps.in_force()[key.map].max_bytes;
      if (max_bytes > 0 && foreseen_bytes(q, key) > max_bytes) full = key.map;
    }
    written |= map_bit(key.map);
    most = {most.keys + 1, most.bytes + key.bytes};
  });
  if (written == 0) return {};
  const MapTable& table = q.server.maps.in_force();
  for_maps(written, [&](MapNumber map) {
    const bool may_be_too_large = table[map].max_bytes > 0 && most.bytes > table[map].max_bytes;
    if (full == kNoMap && (may_be_too_large || !has_room(table, map, most)) &&
        !admits(q, table, map))
      full = map;
  });
  return full == kNoMap ? std::string() : refuse_by_map(q.server, full);
}

std::string refuse_by_map(Server& server, MapNumber map) {
  server.maps.count_refusal(map);
  return "OOM command not allowed when map '" + printable(server.maps.in_force()[map].name) +
         "' has reached its max-size";
}

void make_room_for_scripts(const Request& request, Keys& keys, Server& server) {
  if (!server.maps.any_limit() || server.replication.is_replica.load()) return;
  const AdmissionRequest q{request, request.session->client, server, &keys};
  const auto for_each_script = [&](const auto& f) {
    for_each_command(request, [&](const CommandSpec& spec, const Args& args) {
      if ((spec.flags & kRests) && !(spec.flags & kReadonly)) f(spec, args);
    });
  };
  uint64_t keys_most = 0;
  for_each_script([&](const CommandSpec&, const Args& args) { keys_most += args.size(); });
  if (keys_most == 0) return;  // an EXEC without scripts may hold no shard
  const MapTable& table = server.maps.in_force();
  for_maps(table.sets().evicted_last, [&](MapNumber map) {
    if (has_room(table, map, {.keys = keys_most, .bytes = 1})) return;
    MapDemand demand;
    AbsentKeys absent(keys);
    Shard* written = nullptr;
    for_each_script([&](const CommandSpec& spec, const Args& args) {
      for_each_key(spec, args, [&](const Key& key) {
        if (table.match(keys.db(), key.bytes) != map) return;
        demand = {demand.keys + absent.is_another(keys.db(), key), word_bytes(args)};
        written = &server.shards.of(key.position);
      });
    });
    if (!has_room(table, map, demand)) make_room(q, table, map, demand, written);
  });
}

}  // namespace cobnut
