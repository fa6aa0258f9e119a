// The definitions of maps and their metrics: MAP.LIST, GET, SET, DEL, STATS and ENTRY.
#include <algorithm>
#include <array>
#include <functional>

#include "base/errors.h"
#include "base/log.h"
#include "commands/families.h"
#include "config/map_fields.h"
#include "keyspace/maps/shard_maps.h"
#include "server_state/mirror.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void reply_figure(Reply& reply, Bytes name, uint64_t value) {
  reply.bulk(name);
  reply.integer(static_cast<int64_t>(value));
}

// Nothing: the error is replied.
std::optional<MapStats> stats_of(Context& cx, Bytes name) {
  std::vector<MapStats> found = cx.server.maps.stats(name);
  if (!found.empty()) return std::move(found.front());
  cx.reply.error(err::kNoSuchMap);
  return std::nullopt;
}

void cmd_map_list(Context& cx, Args) {
  const std::vector<MapDefinition>& maps = cx.server.options.current().maps;
  cx.reply.array(maps.size());
  for (const MapDefinition& map : maps) cx.reply.bulk(map.name);
}

void cmd_map_get(Context& cx, Args args) {
  const MapDefinition* const map = find_map(cx.server.options.current(), args[1]);
  if (map == nullptr) return cx.reply.error(err::kNoSuchMap);
  const std::optional<MapStats> stats = stats_of(cx, args[1]);
  if (!stats) return;
  cx.reply.map(map_fields().size() + 1);
  for (const MapField& field : map_fields()) {
    cx.reply.bulk(field.name);
    const std::string text = field.text(*map);
    cx.reply.bulk(field.secret && !text.empty() ? "(hidden)" : text);
  }
  reply_figure(cx.reply, "keys-to-sort", stats->keys_to_reassign);
}

void cmd_map_stats(Context& cx, Args args) {
  const std::optional<MapStats> stats = stats_of(cx, args[1]);
  if (!stats) return;
  std::vector<std::pair<Bytes, uint64_t>> figures = {
      {"keys", stats->keys},           {"bytes", stats->bytes},     {"max-keys", stats->max_keys},
      {"max-bytes", stats->max_bytes}, {"hits", stats->hits},       {"misses", stats->misses},
      {"evicted", stats->evicted},     {"expired", stats->expired}, {"refused", stats->refused}};
  if (const std::optional<CompressionStats>& compression = stats->compression) {
    figures.insert(figures.end(), {{"compressed-values", compression->values},
                                   {"compressed-bytes", compression->stored_bytes},
                                   {"compression-saved-bytes", compression->saved_bytes},
                                   {"compression-ratio-percent", compression->ratio_percent()},
                                   {"compression-dictionaries", compression->dictionaries}});
  }
  if (const std::optional<MapTierStats>& tier = stats->tier) {
    figures.insert(figures.end(), {{"cold-keys", tier->cold_keys},
                                   {"cold-bytes", tier->cold_bytes},
                                   {"tierable-bytes", tier->tierable_bytes}});
  }
  cx.reply.map(figures.size());
  for (const auto& [name, value] : figures) reply_figure(cx.reply, name, value);
}

void cmd_map_entry(Context& cx, Args args) {
  const Found found = cx.keys.peek(args.key());
  if (!found) return cx.reply.null();
  const Keyspace& keyspace = cx.keys.at(args.key());
  const MapPolicy& map = keyspace.map_table().policy_of(cx.keys.db(), args[1]);
  const bool may_be_cold = map.is_tiered || found->is_cold();
  cx.reply.map(4 + size_t{found->is_compressed()} + size_t{may_be_cold});
  cx.reply.bulk("map");
  map.name.empty() ? cx.reply.null() : cx.reply.bulk(map.name);
  cx.reply.bulk("ttl-ms");
  cx.reply.integer(found->has_expiry() ? std::max<int64_t>(found->expiry_ms() - cx.keys.now_ms(), 0)
                                       : -1);
  reply_figure(cx.reply, "idle-seconds", keyspace.maps().idle_seconds(cx.keys.db(), *found.entry));
  reply_figure(cx.reply, "bytes", keyspace.memory_of(cx.keys.db(), found));
  if (found->is_compressed()) reply_figure(cx.reply, "compressed-bytes", found->stored().size());
  if (may_be_cold) reply_figure(cx.reply, "cold", found->is_cold());
}

// A key that has got another store, or none, is no copy of its row any more. This looks at every
// key at once, but only if the map that has changed has a store, or takes keys from one.
void drop_keys_of_other_stores(Context& cx, const MapTable& before,
                               std::span<const StorePointer> stores_before) {
  Server& server = cx.server;
  const MapTable& after = server.maps.in_force();
  std::array<const Store*, kMapNumbers> had{};
  bool has_changed = stores_before.size() != server.stores.all().size();
  for (const StorePointer& store : stores_before) {
    const MapNumber was = before.find(store->name), is = after.find(store->name);
    had[was] = store.get();
    const bool has_other_keys = server.stores.of(is) != store.get() ||
                                before.stronger_prefixes(was) != after.stronger_prefixes(is);
    if (has_other_keys && store->mirror != nullptr) store->mirror->note_gap();
    has_changed |= has_other_keys;
  }
  if (!has_changed) return;
  const auto has_other_store = [&](Bytes key) {
    return had[before.match(0, key)] != server.stores.of_key(0, key);
  };
  for (Shard* shard : cx.keys.shards()) {
    shard->fetches.cancel_if(has_other_store);
    std::vector<std::string> names;
    shard->keyspace.reader(0).for_each([&](Bytes key, const Entry&) {
      if (has_other_store(key)) names.emplace_back(key);
    });
    if (server.replication.is_replica.load()) continue;  // it keeps what its master has
    for (const std::string& name : names) {
      const Key key(name);
      shard->keyspace.remove(0, key, shard->keyspace.peek(0, key), Event::kEvicted);
    }
  }
}

// Edits the definitions and puts them into force. False: nothing has changed, and the error is
// replied.
bool change_maps(Context& cx, const std::function<Status(std::vector<MapDefinition>&)>& edit) {
  Server& server = cx.server;
  const std::vector<std::string> known_warnings = map_warnings(server.options.current());
  const std::vector<MapDefinition> maps_before = server.options.current().maps;
  const Status changed = server.options.update([&](Options& options) -> Status {
    RETURN_IF_ERROR(edit(options.maps));
    RETURN_IF_ERROR(check_maps(options));
    return server.maps.prepare(options);
  });
  if (!changed.ok()) {
    cx.reply.error("ERR " + changed.error());
    return false;
  }
  const MapTablePointer before = server.maps.table();
  const std::vector<StorePointer> stores_before = server.stores.all();
  server.maps.follow(server.options.current());
  drop_keys_of_other_stores(cx, *before, stores_before);
  for (const std::string& warning : map_warnings(server.options.current())) {
    if (std::ranges::count(known_warnings, warning) == 0)
      log::warning("config", "%s", warning.c_str());
  }
  for (const std::string& warning : map_change_warnings(maps_before, server.options.current().maps))
    log::warning("config", "%s", warning.c_str());
  return true;
}

void cmd_map_set(Context& cx, Args args) {
  if (args.size() % 2 != 0) return cx.reply.error(err::kSyntax);
  const auto set_fields = [&](std::vector<MapDefinition>& maps) -> Status {
    RETURN_IF_ERROR(check_map_name(args[1]));
    auto map = std::ranges::find(maps, args[1], &MapDefinition::name);
    if (map == maps.end()) map = maps.insert(map, {.name = std::string(args[1])});
    for (size_t i = 2; i < args.size(); i += 2) {
      const MapField* const field = find_map_field(args[i]);
      if (field != nullptr && field->guarded &&
          !allows(cx.server.options.current().enable_protected_configs, cx.client.local))
        return Error{std::string(field->name) +
                     " can be set at run time only with enable-protected-configs"};
      RETURN_IF_ERROR(set_map_field(*map, args[i], args[i + 1]));
    }
    return Ok{};
  };
  if (!change_maps(cx, set_fields)) return;
  for (size_t i = 2; i < args.size(); i += 2) {
    const std::string warning = map_field_warning(args[1], args[i], args[i + 1]);
    if (!warning.empty()) log::warning("config", "%s", warning.c_str());
  }
  cx.reply.ok();
}

// After a typo or missing quotes, an unknown field or its value may be a password too.
bool is_secret_value(Args args, size_t arg_index) {
  if (arg_index < 2) return false;
  const bool is_value = arg_index % 2 == 1;
  const MapField* const field = find_map_field(args[is_value ? arg_index - 1 : arg_index]);
  return field == nullptr || (is_value && (field->secret || may_hold_password(args[arg_index])));
}

void cmd_map_del(Context& cx, Args args) {
  size_t deleted = 0;
  const auto erase = [&](std::vector<MapDefinition>& maps) -> Status {
    deleted = std::erase_if(maps, [&](const MapDefinition& map) { return map.name == args[1]; });
    return Ok{};
  };
  if (change_maps(cx, erase)) cx.reply.integer(static_cast<int64_t>(deleted));
}

constexpr uint64_t kShowsMaps = kAdmin | kNoscript | kLoading | kStale;
constexpr uint64_t kChangesMaps = kAdmin | kNoscript | kNoMulti | kStale;

constexpr CommandSpec kMapRows[] = {
    {.name = "map.del",
     .run = cmd_map_del,
     .arity = 2,
     .flags = kChangesMaps,
     .route = Route::kAll,
     .since = "7.2.0",
     .complexity = "O(1). A walk in the background then looks at every key",
     .summary = "Deletes the definition of a map. Its keys stay.",
     .syntax = "name",
     .tips = "request_policy:all_nodes response_policy:agg_max"},
    {.name = "map.entry",
     .run = cmd_map_entry,
     .arity = 2,
     .flags = kReadonly | kFast | kBypassesStores,
     .key_flags = {"RO access", KeyFlags::kIgnoresValue},
     .acl = "@keyspace",
     .since = "7.2.0",
     .complexity = "O(1)",
     .summary = "Returns the map, the TTL, the idle time and the size of a key.",
     .syntax = "key",
     .tips = "nondeterministic_output"},
    {.name = "map.get",
     .run = cmd_map_get,
     .arity = 2,
     .flags = kShowsMaps,
     .since = "7.2.0",
     .complexity = "O(1)",
     .summary = "Returns the definition of a map.",
     .syntax = "name"},
    {.name = "map.list",
     .run = cmd_map_list,
     .arity = 1,
     .flags = kShowsMaps,
     .since = "7.2.0",
     .complexity = "O(1)",
     .summary = "Returns the names of all maps."},
    {.name = "map.set",
     .run = cmd_map_set,
     .arity = -2,
     .flags = kChangesMaps,
     .route = Route::kAll,
     .since = "7.2.0",
     .complexity = "O(1). For a new map, a walk in the background then looks at every key",
     .summary = "Defines a map, or changes fields of its definition.",
     .syntax = "name [data{field value}...]",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .secret = is_secret_value},
    {.name = "map.stats",
     .run = cmd_map_stats,
     .arity = 2,
     .flags = kShowsMaps,
     .since = "7.2.0",
     .complexity = "O(1)",
     .summary = "Returns the size of a map and its hits, misses and evictions.",
     .syntax = "name",
     .tips = "nondeterministic_output request_policy:all_shards response_policy:special"},
};

}  // namespace

constinit const std::span<const CommandSpec> kMapCommands = command_rows<kMapRows, kMapGroup>();

}  // namespace cobnut
