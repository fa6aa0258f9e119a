#include "executor/slot_purge.h"

#include <string>

#include "base/assert.h"
#include "base/numbers.h"
#include "base/text.h"
#include "keyspace/scopes.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

constexpr size_t kPurgedAtOnce = 64;  // keys of each database

}  // namespace

std::optional<SlotPurge::Range> SlotPurge::range_of(Bytes first, Bytes last) {
  const std::optional<uint64_t> from = parse_uint(first), to = parse_uint(last);
  if (!from || !to || *from > *to || *to >= kSlots) return std::nullopt;
  return Range{static_cast<uint32_t>(*from), static_cast<uint32_t>(*to)};
}

// Valkey sends a keyspace notification for each key, and Redis sends none.
std::optional<SlotPurge> SlotPurge::of(std::span<const Bytes> argv) {
  const auto is = [argv](Bytes command, Bytes keyword) {
    return argv.size() >= 3 && equal_ignore_case(argv[0], command) &&
           equal_ignore_case(argv[1], keyword);
  };
  if (is("cluster", "flushslot")) {
    const std::optional<Range> slot = range_of(argv[2], argv[2]);
    return slot ? std::optional(SlotPurge({*slot}, Notifies::kYes)) : std::nullopt;
  }
  if (!is("trimslots", "ranges")) return std::nullopt;
  const std::span<const Bytes> bounds = argv.subspan(3);
  if (bounds.size() % 2 != 0 || parse_uint(argv[2]) != bounds.size() / 2) return std::nullopt;
  std::vector<Range> ranges;
  for (size_t i = 0; i < bounds.size(); i += 2) {
    const std::optional<Range> range = range_of(bounds[i], bounds[i + 1]);
    if (!range) return std::nullopt;
    ranges.push_back(*range);
  }
  return SlotPurge(std::move(ranges), Notifies::kNo);
}

bool SlotPurge::step(Server& server, Effects* effects) {
  DEBUG_ASSERT(server.shards.are_all_held());
  if (ranges_.empty()) return false;
  Range& range = ranges_.back();
  Keyspace& keyspace = server.shards[server.shards.index_of_slot(range.first)]->keyspace;
  const IgnoreExpiry still(keyspace);
  bool has_more = false;
  for (int db = 0; db < keyspace.databases(); db++) {
    std::vector<std::string> names;
    keyspace.reader(db).for_each_in_slot(
        range.first, kPurgedAtOnce, [&](Bytes name, const Entry&) { names.emplace_back(name); });
    for (const std::string& name : names) remove_key(server, db, Key(name), effects, notifies_);
    has_more |= names.size() == kPurgedAtOnce;
  }
  if (!has_more && range.first++ == range.last) ranges_.pop_back();
  return !ranges_.empty();
}

}  // namespace cobnut
