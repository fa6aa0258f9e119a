#include "commands/cluster/cluster_scan.h"

#include <algorithm>
#include <string>
#include <vector>

#include "command_api/arguments.h"
#include "command_api/scan_arguments.h"
#include "command_api/scan_pace.h"
#include "commands/cluster/slot_commands.h"
#include "commands/command_memory.h"
#include "keyspace/table/scan.h"
#include "server_state/cluster_cursor.h"
#include "server_state/cluster_errors.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

constexpr Bytes kFirstAndLastCursor = "0";

struct ClusterScan {
  ScanArguments options;
  std::optional<uint32_t> named_slot;  // SLOT
  uint32_t first = 0, end = kSlots;    // only these slots can have matching keys

  void keep_to(uint32_t slot) {
    first = std::max(first, slot);
    end = std::min(end, slot + 1);
  }
  std::string cursor_at(uint32_t slot) const {
    slot = std::max(slot, first);
    return slot < end ? ClusterCursor{.slot = slot}.text() : std::string(kFirstAndLastCursor);
  }
};

// The slot of all keys that match, if the text before the first wildcard decides it.
std::optional<uint32_t> slot_of_pattern(Bytes pattern) {
  const Bytes literal = pattern.substr(0, pattern.find_first_of("*?[\\"));
  const bool decides = literal == pattern || hash_tag(literal) != literal;
  return decides ? std::optional(key_slot(literal)) : std::nullopt;
}

// False: an error is replied.
bool parse_cluster_scan(Context& cx, Args args, ClusterScan* scan) {
  for (size_t i = 2; i < args.size(); i += 2) {
    const auto option = args.argv().subspan(i, std::min<size_t>(2, args.size() - i));
    if (option.size() == 2 && equal_ignore_case(option[0], "slot")) {
      if (scan->named_slot) return failed(cx, err::kScanSlotTwice);
      scan->named_slot = parse_slot(option[1]);
      if (!scan->named_slot) return failed(cx, err::kSlotOutOfRange);
      scan->keep_to(*scan->named_slot);
    } else if (!parse_scan_arguments(cx, option, ScanExtra::kType, &scan->options)) {
      return false;
    }
  }
  if (const auto slot = slot_of_pattern(scan->options.pattern.text)) scan->keep_to(*slot);
  return true;
}

// The end of the slots that are scanned together with `slot`. A slot that migrates stands alone.
uint32_t end_of_run(const SlotStates& slots, uint32_t slot, uint32_t end_max) {
  const SlotState state = slots.state(slot);
  const bool stays = state == SlotState::kServed || state == SlotState::kOfMaster;
  uint32_t end = slot + 1;
  while (stays && end < end_max && slots.state(end) == state) end++;
  return end;
}

// A place may stand for several slots, of which only those of the run were returned. The origin
// says which, so that they start again if one of them comes or goes.
std::string origin_at(const Server& server, uint64_t inner, uint32_t run_end) {
  const ScanPoint point = scan_point(inner);
  const uint32_t end = point.slot + (1u << std::max(point.width_log2, 0));
  return ClusterCursor::origin_of(server.run_id, std::min(end, run_end));
}

// Returns the next cursor. The keys are views into their entries.
std::string scan_from(const Server& server, const ClusterScan& scan, const ClusterCursor& cursor,
                      CommandMemory& memory, std::vector<Bytes>* keys) {
  const SlotStates& slots = server.cluster.slots;
  const Keyspace& keyspace = server.shards[server.shards.index_of_slot(cursor.slot)]->keyspace;
  const uint32_t end = end_of_run(
      slots, cursor.slot, std::min(scan.end, keyspace.first_slot() + keyspace.slot_count()));
  const bool goes_on = scan_cursor_slot(cursor.inner) == cursor.slot &&
                       cursor.origin == origin_at(server, cursor.inner, end);
  const auto visit = [&](Bytes key, const Entry& entry) {
    if (scan.options.takes(key, entry.type()) && key_slot(key) < end) memory.push(*keys, key);
  };
  uint64_t next = goes_on ? cursor.inner : scan_cursor_at(cursor.slot);
  const auto is_in_run = [&] { return next != kScanEnd && scan_cursor_slot(next) < end; };
  ScanPace pace(scan.options);
  do next = keyspace.reader(0).scan(next, pace.step(), visit);
  while (pace.goes_on(keys->size()) && is_in_run());
  if (is_in_run())
    return ClusterCursor{origin_at(server, next, end), scan_cursor_slot(next), next}.text();
  if (slots.state(cursor.slot) == SlotState::kMigrating)
    return ClusterCursor{ClusterCursor::kForTarget, cursor.slot}.text();
  return scan.cursor_at(end);
}

void reply_page(Context& cx, Bytes cursor, std::span<const Bytes> keys = {}) {
  cx.reply.array(2);
  cx.reply.bulk(cursor);
  reply_bulk_array(cx.reply, keys);
}

}  // namespace

void cmd_clusterscan(Context& cx, Args args) {
  ClusterScan scan;
  if (!parse_cluster_scan(cx, args, &scan)) return;
  if (args[1] == kFirstAndLastCursor) return reply_page(cx, scan.cursor_at(0));
  const std::optional<ClusterCursor> cursor = ClusterCursor::parse(args[1]);
  if (!cursor) return cx.reply.error(err::kClusterCursor);
  if (scan.named_slot && scan.named_slot != cursor->slot)
    return cx.reply.error(err::kCursorOfOtherSlot);
  if (cursor->slot < scan.first || cursor->slot >= scan.end)
    return reply_page(cx, scan.cursor_at(cursor->slot));
  CommandMemory memory(cx);
  std::vector<Bytes> keys;
  const std::string next = scan_from(cx.server, scan, *cursor, memory, &keys);
  if (memory.finish()) reply_page(cx, next, keys);
}

void clusterscan_shard(const Server& server, Args args, ShardSet& wanted) {
  wanted.add_shard(server.shards.index_of_slot(key_slot(args[1])));
}

}  // namespace cobnut
