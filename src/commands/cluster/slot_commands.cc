#include "commands/cluster/slot_commands.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cluster/key_migration/mirrored_slots.h"
#include "command_api/arguments.h"
#include "commands/command_memory.h"
#include "server_state/cluster_errors.h"
#include "server_state/flush_log.h"
#include "server_state/server.h"
#include "server_state/slot_migrations.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

Keyspace& keyspace_of(Context& cx, uint32_t slot) {
  return cx.server.shards[cx.server.shards.index_of_slot(slot)]->keyspace;
}

// ---- SLOT-STATS

constexpr std::array<Bytes, 4> kMetrics = {"key-count", "cpu-usec", "network-bytes-in",
                                           "network-bytes-out"};

struct SlotMetrics {
  uint32_t slot;
  std::array<uint64_t, kMetrics.size()> values;
};

std::span<const Bytes> counted_metrics(const Context& cx) {
  return {kMetrics.data(),
          cx.server.options.current().cluster_slot_stats_enabled ? kMetrics.size() : 1};
}

// Only the slots of this node's group get a row.
std::vector<SlotMetrics> slot_rows(Context& cx, uint32_t first, uint32_t last) {
  std::vector<SlotMetrics> rows;
  rows.reserve(last - first + 1);
  std::vector<uint32_t> keys;  // by slot, of the current shard
  for (uint32_t slot = first; slot <= last; slot++) {
    const Keyspace& keyspace = keyspace_of(cx, slot);
    if (slot == first || slot == keyspace.first_slot()) keys = keyspace.reader(0).keys_by_slot();
    const SlotState state = cx.server.cluster.slots.state(slot);
    if (!is_owned(state) && state != SlotState::kOfMaster) continue;
    const SlotUse& use = cx.server.cluster.use[slot];
    rows.push_back({slot,
                    {keys[slot - keyspace.first_slot()], use.cpu_ns.load() / 1000,
                     use.bytes_in.load(), use.bytes_out.load()}});
  }
  return rows;
}

void reply_rows(Context& cx, std::span<const SlotMetrics> rows) {
  const std::span<const Bytes> metrics = counted_metrics(cx);
  cx.reply.array(rows.size());
  for (const SlotMetrics& row : rows) {
    cx.reply.array(2);
    cx.reply.integer(row.slot);
    cx.reply.map(metrics.size());
    for (size_t i = 0; i < metrics.size(); i++) reply_pair(cx.reply, metrics[i], row.values[i]);
  }
}

void slot_stats_of_range(Context& cx, Args args) {
  const std::optional<uint32_t> first = parse_slot(args[3]), last = parse_slot(args[4]);
  if (!first || !last) return cx.reply.error(err::kSlotOutOfRange);
  if (*first > *last) {
    return cx.reply.error(
        formatted("ERR Start slot number {} is greater than end slot number {}", *first, *last));
  }
  reply_rows(cx, slot_rows(cx, *first, *last));
}

struct SlotRanking {
  std::optional<size_t> limit;
  std::optional<bool> ascending;
};

// The error of a malformed request, or nothing.
Bytes read_ranking(Args args, SlotRanking* ranking) {
  for (size_t i = 4; i < args.size(); i++) {
    if (equal_ignore_case(args[i], "limit") && i + 1 < args.size()) {
      const int64_t limit = parse_int(args[++i]).value_or(0);
      if (limit < 1 || limit > kSlots) return err::kSlotLimit;
      if (ranking->limit) return err::kSlotFilterTwice;
      ranking->limit = static_cast<size_t>(limit);
    } else if (equal_ignore_case(args[i], "asc") || equal_ignore_case(args[i], "desc")) {
      if (ranking->ascending) return err::kSlotFilterTwice;
      ranking->ascending = equal_ignore_case(args[i], "asc");
    } else {
      return err::kSyntax;
    }
  }
  return {};
}

void slot_stats_in_order(Context& cx, Args args) {
  constexpr size_t kUsualLimit = 16;
  const std::span<const Bytes> metrics = counted_metrics(cx);
  const auto metric =
      std::ranges::find_if(metrics, [&](Bytes name) { return equal_ignore_case(args[3], name); });
  if (metric == metrics.end()) return cx.reply.error(err::kSlotMetric);
  SlotRanking ranking;
  if (const Bytes error = read_ranking(args, &ranking); !error.empty())
    return cx.reply.error(error);
  const auto by = static_cast<size_t>(metric - metrics.begin());
  const bool ascending = ranking.ascending.value_or(false);
  std::vector<SlotMetrics> rows = slot_rows(cx, 0, kSlots - 1);
  const size_t shown = std::min(rows.size(), ranking.limit.value_or(kUsualLimit));
  const auto end = rows.begin() + static_cast<std::ptrdiff_t>(shown);
  std::ranges::partial_sort(rows, end, [&](const SlotMetrics& a, const SlotMetrics& b) {
    if (a.values[by] == b.values[by]) return a.slot < b.slot;
    return (a.values[by] < b.values[by]) == ascending;
  });
  reply_rows(cx, {rows.data(), shown});
}

}  // namespace

std::optional<uint32_t> parse_slot(Bytes arg) {
  const int64_t slot = parse_int(arg).value_or(-1);
  return slot >= 0 && slot < kSlots ? std::optional(static_cast<uint32_t>(slot)) : std::nullopt;
}

void cmd_cluster_keyslot(Context& cx, Args args) { cx.reply.integer(key_slot(args[2])); }

// Keys that are not in memory, but whose change their store lacks. A tool that migrates the slot
// must name them to MIGRATE, which waits until they are sent.
std::vector<Bytes> unsent_absent_keys(Context& cx, uint32_t slot) {
  Shard& shard = *cx.server.shards[cx.server.shards.index_of_slot(slot)];
  std::vector<Bytes> keys = shard.outbox.keys_in_slot(slot);
  std::erase_if(keys,
                [&](Bytes key) { return static_cast<bool>(shard.keyspace.peek(0, Key(key))); });
  return keys;
}

// A tool that finds a migrating slot empty gives it to the target. So the reply is like ASK: it
// comes after the fence, and waits until the backups have all removals from the outbox.
bool may_list_keys(Context& cx, uint32_t slot) {
  Server& server = cx.server;
  if (server.cluster.slots.state(slot) != SlotState::kMigrating ||
      !server.write_guards.has(WriteGuard::kStores))
    return true;
  if (server.stores.awaits_fence()) return failed(cx, err::kAwaitsFence);
  if (server.backups.replies_wait()) {
    server.shards[server.shards.index_of_slot(slot)]->log_needs.raise(
        AwaitedPositions::both(server.aof.log->appended()));
  }
  return true;
}

void cmd_cluster_countkeysinslot(Context& cx, Args args) {
  if (!integer_argument(cx, args[2])) return;
  const std::optional<uint32_t> slot = parse_slot(args[2]);
  if (!slot) return cx.reply.error(err::kNoSuchSlot);
  if (!may_list_keys(cx, *slot)) return;
  const auto unsent = static_cast<int64_t>(unsent_absent_keys(cx, *slot).size());
  cx.reply.integer(keyspace_of(cx, *slot).reader(0).keys_in_slot(*slot) + unsent);
}

void cmd_cluster_getkeysinslot(Context& cx, Args args) {
  if (!integer_argument(cx, args[2])) return;
  const std::optional<int64_t> count = integer_argument(cx, args[3]);
  if (!count) return;
  const std::optional<uint32_t> slot = parse_slot(args[2]);
  if (!slot || *count < 0) return cx.reply.error(err::kSlotOrCount);
  if (!may_list_keys(cx, *slot)) return;
  CommandMemory memory(cx);
  std::vector<Bytes> names;
  keyspace_of(cx, *slot).reader(0).for_each_in_slot(
      *slot, static_cast<size_t>(*count),
      [&](Bytes name, const Entry&) { memory.push(names, name); });
  if (!memory.finish()) return;
  for (const Bytes name : unsent_absent_keys(cx, *slot)) {
    if (names.size() < static_cast<size_t>(*count)) names.emplace_back(name);
  }
  // The tool will now hand the slot over, which a row that is loaded meanwhile would prevent.
  if (names.empty() && *count > 0 && cx.server.cluster.slots.state(*slot) == SlotState::kMigrating)
    give_up_mirrored_slot(cx.server, *slot);
  reply_bulk_array(cx.reply, names);
}

// The log and replicas get a DEL for each key, in one transaction. Keys that an atomic migration
// hides belong to another group, so they stay.
void cmd_cluster_flushslot(Context& cx, Args args) {
  if (args.size() > 4) return reply_subcommand_syntax(cx, args);
  const std::optional<uint32_t> slot = parse_slot(args[2]);
  if (!slot) return cx.reply.error(err::kSlotOutOfRange);
  if (args.size() == 4 && !has_option(args.argv().subspan(3), {"async", "sync"}))
    return cx.reply.error(err::kSyntax);
  Keyspace& keyspace = keyspace_of(cx, *slot);
  const HiddenSlots hidden(cx.server);
  std::vector<std::string> names;
  keyspace.reader(0).with_expired().for_each_in_slot(*slot, SIZE_MAX,
                                                     [&](Bytes name, const Entry&) {
                                                       if (!hidden.hides(name))
                                                         names.emplace_back(name);
                                                     });
  for (const std::string& name : names) {
    const Key key(name);
    keyspace.remove(0, key, keyspace.stored(0, key), Event::kDel);
  }
  flush_log().add(cx.keys.now_ms(), cx.server.clients, cx.client, "CLUSTER FLUSHSLOT",
                  "slot=" + std::to_string(*slot));
  cx.reply.ok();
}

void cmd_cluster_slot_stats(Context& cx, Args args) {
  if (equal_ignore_case(args[2], "slotsrange") && args.size() == 5)
    return slot_stats_of_range(cx, args);
  if (equal_ignore_case(args[2], "orderby")) return slot_stats_in_order(cx, args);
  cx.reply.error(err::kSyntax);
}

void shard_of_slot(const Server& server, Args args, ShardSet& wanted) {
  wanted.add_shard(server.shards.index_of_slot(parse_slot(args[2]).value_or(0)));
}

}  // namespace cobnut
