// Completes and checks the table of a family of commands at compile time. A row leaves out what
// follows from its group or from its other fields:
//
//   field            default
//   keys             with key_flags: one key, right after the name of the command
//   route            with keys: Route::kKeys. Shard channels ("not_key") need no shard
//   group, since     those of the CommandGroup
//   acl, complexity  the same. A container of subcommands inherits neither, as in Redis
#pragma once

#include <algorithm>
#include <array>
#include <iterator>
#include <span>
#include <string_view>

#include "command_api/command.h"

namespace cobnut {

// A group of COMMAND DOCS, with the defaults of its rows. A value in a row replaces the default.
struct CommandGroup {
  std::string_view name;
  std::string_view acl = {};
  std::string_view since = {};
  std::string_view complexity = {};
};

namespace row_defaults {

constexpr CommandSpec complete(CommandSpec row, const CommandGroup& group, int16_t first_arg) {
  if (row.key_flags.bits != 0 && row.keys.first == 0) row.keys = {first_arg, first_arg, 1};
  const bool has_keys = row.keys.first != 0 && !row.key_flags.has(KeyFlags::kNotKey);
  if (has_keys && row.route == Route::kLoop) row.route = Route::kKeys;

  const bool is_container = !row.subcommands.empty();
  if (row.group.empty()) row.group = group.name;
  if (row.since.empty()) row.since = group.since;
  if (row.acl.empty() && !is_container) row.acl = group.acl;
  if (row.complexity.empty())
    row.complexity = is_container ? "Depends on subcommand." : group.complexity;
  return row;
}

constexpr size_t count_subcommands(std::span<const CommandSpec> rows) {
  size_t count = 0;
  for (const CommandSpec& row : rows) count += row.subcommands.size();
  return count;
}

// The subcommands of all containers in kTable, one container after the other.
template <const auto& kTable, const CommandGroup& kGroup>
constexpr auto kCompleteSubcommands = [] {
  std::array<CommandSpec, count_subcommands(kTable)> all{};
  size_t count = 0;
  for (const CommandSpec& row : kTable) {
    for (const CommandSpec& sub : row.subcommands) all[count++] = complete(sub, kGroup, 2);
  }
  return all;
}();

template <const auto& kTable, const CommandGroup& kGroup>
constexpr auto kCompleteRows = [] {
  std::array<CommandSpec, std::size(kTable)> rows{};
  std::span<const CommandSpec> subcommands = kCompleteSubcommands<kTable, kGroup>;
  for (size_t i = 0; i < rows.size(); i++) {
    rows[i] = complete(kTable[i], kGroup, 1);
    rows[i].subcommands = subcommands.first(kTable[i].subcommands.size());
    subcommands = subcommands.subspan(rows[i].subcommands.size());
  }
  return rows;
}();

}  // namespace row_defaults

constexpr bool lower_case(std::string_view name) {
  for (char c : name) {
    if (c >= 'A' && c <= 'Z') return false;
  }
  return !name.empty();
}

// The groups in which Redis 7.2 or its modules have commands that write.
constexpr bool redis_writes_in(std::string_view group) {
  constexpr std::string_view kGroups[] = {"bitmap", "generic",   "geo",    "hash", "hyperloglog",
                                          "list",   "scripting", "server", "set",  "sorted-set",
                                          "stream", "string",    "json",   "bf",   "suggestion"};
  return std::ranges::find(kGroups, group) != std::end(kGroups);
}

// A reader runs in a batch, changes nothing, and uses only the keys that it names.
constexpr bool may_share(const CommandSpec& spec) {
  constexpr uint64_t kNeedsMore =
      kSolo | kBlocking | kAtHome | kMayYield | kMayReplicate | kUsesOtherKeys;
  return spec.route == Route::kKeys && (spec.flags & kReadonly) && !(spec.flags & kNeedsMore);
}

// Documented, routed as its keys say, and with flags that do not contradict each other.
constexpr bool well_formed(const CommandSpec& spec) {
  if (!lower_case(spec.name) || spec.arity == 0) return false;
  if (spec.since.empty() || spec.complexity.empty() || spec.summary.empty() || spec.group.empty())
    return false;
  if ((spec.flags & kWrite) && (spec.flags & kReadonly)) return false;
  if ((spec.flags & kWrite) && !(spec.flags & kNotInRedis) && !redis_writes_in(spec.group))
    return false;
  if ((spec.flags & kShares) && !may_share(spec)) return false;
  if (spec.run == nullptr && spec.subcommands.empty()) return false;
  const bool has_keys = spec.keys.first != 0;
  if (has_keys != (spec.key_flags.bits != 0 || !spec.key_uses.empty())) return false;
  if (spec.key_flags.bits != 0 && !spec.key_uses.empty()) return false;
  // Keys that no KeySpec describes take Route::kCustom to their shards. Shard channels are named
  // like keys, but have no shard here.
  const bool routes_keys = spec.route == Route::kKeys || spec.route == Route::kCustom ||
                           spec.key_flags.has(KeyFlags::kNotKey);
  if (spec.keys.first != 0 && (spec.keys.step <= 0 || !routes_keys)) return false;
  if ((spec.keys.keyword != nullptr) != (spec.keys.find != nullptr)) return false;
  if (spec.key_flags.has(KeyFlags::kVariable) && spec.key_flags_of == nullptr) return false;
  if (spec.deprecated_since.empty() != spec.replaced_by.empty()) return false;
  if (!spec.history.empty() && spec.history.back() != '\n') return false;
  if (spec.route != Route::kCustom && spec.shards != nullptr) return false;
  if (spec.route == Route::kCustom && spec.shards == nullptr && spec.key_uses.empty()) return false;
  if (spec.route == Route::kKeys && spec.keys.first == 0) return false;
  for (const CommandSpec& sub : spec.subcommands) {
    if (!sub.name.starts_with(spec.name) || sub.name.substr(spec.name.size(), 1) != "|")
      return false;
    if (!well_formed(sub)) return false;
  }
  return true;
}

// All rows well formed, and sorted by name.
constexpr bool well_formed(std::span<const CommandSpec> table) {
#ifdef COBNUT_TABLES_UNCHECKED
  return !table.empty();
#endif
  for (size_t i = 0; i < table.size(); ++i) {
    if (!well_formed(table[i])) return false;
    if (i > 0 && !(table[i - 1].name < table[i].name)) return false;
  }
  return !table.empty();
}

// Returns the rows of the array kTable, and their subcommands, with all defaults filled in.
template <const auto& kTable, const CommandGroup& kGroup>
constexpr std::span<const CommandSpec> command_rows() {
  static_assert(well_formed(row_defaults::kCompleteRows<kTable, kGroup>));
  return row_defaults::kCompleteRows<kTable, kGroup>;
}

}  // namespace cobnut
