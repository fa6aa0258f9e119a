// The definitions of maps and their metrics: MAP.LIST, GET, SET, DEL, STATS and ENTRY.
#include <algorithm>
#include <functional>
#include <memory>
#include <set>

#include "base/errors.h"
#include "base/log.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "config/map_fields.h"
#include "keyspace/maps/shard_maps.h"
#include "server_state/server.h"
#include "settings/requests.h"

namespace cobnut {
namespace {

// Nothing: the error is replied.
std::optional<MapStats> stats_of(Context& cx, Bytes name) {
  std::vector<MapStats> found = cx.server.maps.stats(name);
  if (!found.empty()) return std::move(found.front());
  return nothing(cx, err::kNoSuchMap);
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
  reply_pair(cx.reply, "keys-to-sort", stats->keys_to_reassign);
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
  for (const auto& [name, value] : figures) reply_pair(cx.reply, name, value);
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
  reply_pair(cx.reply, "idle-seconds", keyspace.maps().idle_seconds(cx.keys.db(), *found.entry));
  reply_pair(cx.reply, "bytes", keyspace.memory_of(cx.keys.db(), found));
  if (found->is_compressed()) reply_pair(cx.reply, "compressed-bytes", found->stored().size());
  if (may_be_cold) reply_pair(cx.reply, "cold", found->is_cold());
}

void shards_for_maps(const Server& server, Args, ShardSet& wanted) {
  if (!shares_settings(server)) wanted.add_all();
}

// Edits the definition of the map `args[1]`, and puts it into force. After that `then` replies.
void change_map(Context& cx, Args args, const std::function<Status(Options&)>& edit,
                const DeferredReply::Write& then) {
  const SettingName name{SettingKind::kMap, std::string(args[1])};
  const auto edit_and_check = [edit](Options& options) -> Status {
    Status edited = edit(options);
    if (edited.ok()) edited = check_maps(options);
    return edited.ok() ? edited : Error{"ERR " + edited.error()};
  };
  if (shares_settings(cx.server)) {
    const auto edit_draft = [=](SettingsDraft& draft) -> Result<std::set<SettingName>> {
      RETURN_IF_ERROR(edit_and_check(draft.options));
      return std::set{name};
    };
    return share_change(cx, args, edit_draft, then);
  }
  const ChangeScope scope{.has_shards = true, .has_process = false, .effects = cx.keys.effects()};
  const Status changed = change_options(cx.server, scope, edit_and_check);
  if (!changed.ok()) return cx.reply.error(changed.error());
  keep_in_force(cx, {name});
  then(cx.reply);
}

// `words` are the map's name, and then its fields with their values.
Status set_map_fields(Options& options, std::span<const std::string> words, bool is_local_client) {
  RETURN_IF_ERROR(check_map_name(words[0]));
  auto map = std::ranges::find(options.maps, words[0], &MapDefinition::name);
  if (map == options.maps.end()) map = options.maps.insert(map, {.name = words[0]});
  for (size_t i = 1; i < words.size(); i += 2) {
    const MapField* const field = find_map_field(words[i]);
    if (field != nullptr && field->guarded &&
        !allows(options.enable_protected_configs, is_local_client))
      return Error{std::string(field->name) +
                   " can be set at run time only with enable-protected-configs"};
    RETURN_IF_ERROR(set_map_field(*map, words[i], words[i + 1]));
  }
  return Ok{};
}

void cmd_map_set(Context& cx, Args args) {
  if (args.size() % 2 != 0) return cx.reply.error(err::kSyntax);
  const std::vector<std::string> words(args.argv().begin() + 1, args.argv().end());
  const auto edit = [words, is_local = cx.client.local](Options& options) {
    return set_map_fields(options, words, is_local);
  };
  change_map(cx, args, edit, [words](Reply& reply) {
    for (size_t i = 1; i < words.size(); i += 2) {
      const std::string warning = map_field_warning(words[0], words[i], words[i + 1]);
      if (!warning.empty()) log::warning("config", "{}", warning);
    }
    reply.ok();
  });
}

// After a typo or missing quotes, an unknown field or its value may be a password too.
bool is_secret_value(Args args, size_t arg_index) {
  if (arg_index < 2) return false;
  const bool is_value = arg_index % 2 == 1;
  const MapField* const field = find_map_field(args[is_value ? arg_index - 1 : arg_index]);
  return field == nullptr || (is_value && (field->secret || may_hold_password(args[arg_index])));
}

void cmd_map_del(Context& cx, Args args) {
  const auto deleted = std::make_shared<size_t>(0);
  const auto erase = [deleted, name = std::string(args[1])](Options& options) -> Status {
    *deleted =
        std::erase_if(options.maps, [&](const MapDefinition& map) { return map.name == name; });
    return Ok{};
  };
  change_map(cx, args, erase,
             [deleted](Reply& reply) { reply.integer(static_cast<int64_t>(*deleted)); });
}

constexpr uint64_t kShowsMaps = kAdmin | kNoscript | kLoading | kStale;
constexpr uint64_t kChangesMaps = kAdmin | kNoscript | kNoMulti | kStale | kSolo | kAtHome;

constexpr CommandSpec kMapRows[] = {
    {.name = "map.del",
     .run = cmd_map_del,
     .arity = 2,
     .flags = kChangesMaps,
     .route = Route::kCustom,
     .shards = shards_for_maps,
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
     .complexity = "O(1)",
     .summary = "Returns the map, the TTL, the idle time and the size of a key.",
     .syntax = "key",
     .tips = "nondeterministic_output"},
    {.name = "map.get",
     .run = cmd_map_get,
     .arity = 2,
     .flags = kShowsMaps,
     .complexity = "O(1)",
     .summary = "Returns the definition of a map.",
     .syntax = "name"},
    {.name = "map.list",
     .run = cmd_map_list,
     .arity = 1,
     .flags = kShowsMaps,
     .complexity = "O(1)",
     .summary = "Returns the names of all maps."},
    {.name = "map.set",
     .run = cmd_map_set,
     .arity = -2,
     .flags = kChangesMaps,
     .route = Route::kCustom,
     .shards = shards_for_maps,
     .complexity = "O(1). For a new map, a walk in the background then looks at every key",
     .summary = "Defines a map, or changes fields of its definition.",
     .syntax = "name [data{field value}...]",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .secret = is_secret_value},
    {.name = "map.stats",
     .run = cmd_map_stats,
     .arity = 2,
     .flags = kShowsMaps,
     .complexity = "O(1)",
     .summary = "Returns the size of a map and its hits, misses and evictions.",
     .syntax = "name",
     .tips = "nondeterministic_output request_policy:all_shards response_policy:special"},
};

}  // namespace

constinit const std::span<const CommandSpec> kMapCommands = command_rows<kMapRows, kMapGroup>();

}  // namespace cobnut
