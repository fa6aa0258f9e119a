// What the families of sorted sets and of geo share: the look at a key, and replies of elements.
#pragma once

#include <optional>
#include <span>

#include "command_api/command.h"
#include "types/zset/zset.h"
#include "types/zset/zset_result.h"

namespace cobnut {

ZsetLimits zset_limits(const Context& cx);
// The sorted set of a key, perhaps one that is not there; nothing: WRONGTYPE is replied.
std::optional<ZsetView> zset_to_read(Context& cx, const Key& key);
std::optional<ZsetView> zset_to_peek(Context& cx, const Key& key);  // touches nothing
std::optional<Zset> zset_to_edit(Context& cx, const Key& key);

// Arguments first, first + step, ... of a request.
struct StridedArgs {
  Args args;
  size_t first, step;
  Bytes operator[](size_t i) const { return args[first + step * i]; }
};
// ZADD and GEOADD: adds a member for each score, and replies how many are new (or changed as well).
void add_and_reply_count(Context& cx, const Key& key, const StridedArgs& members,
                         std::span<double> scores, const Zset::AddRules& rules, bool count_changes);

// How many replies `elements` of them are, and one of them: with scores RESP3 has pairs.
void reply_elements_header(Context& cx, size_t elements, bool with_scores);
void reply_element(Context& cx, Bytes member, double score, bool with_scores);

enum class ZsetEnd : uint8_t { kLow, kHigh };
Zset::Slice slice_at_end(const ZsetView& zset, ZsetEnd end, size_t count);
// Replies the elements of such a slice, without the header of an array, and removes them.
void reply_and_erase(Context& cx, Zset& zset, ZsetEnd end, const Zset::Slice& slice, bool in_pairs);
// Both, with the header.
void reply_popped(Context& cx, Zset& zset, ZsetEnd end, size_t count, bool in_pairs);
// "numkeys key ... MIN|MAX [COUNT count]" from argument `first` on; nothing: an error is replied.
struct ZsetMultiPop {
  size_t keys = 0;
  ZsetEnd end = ZsetEnd::kLow;
  size_t count = 1;
};
std::optional<ZsetMultiPop> parse_zset_multi_pop(Context& cx, Args args, size_t first);
// Whether it has elements that have not expired.
bool has_living(const ZsetView& zset);

// Bytes for each element of a ZsetResult, with its share of the vector's growth and of the sort.
constexpr size_t kZsetResultBytes = 96;
// Stores what `result` holds, and replies its size. An empty result removes the key.
void reply_stored(Context& cx, const Key& destination, ZsetResult& result, Event event);

// Removes elements that the command has chosen by their ranks: a replay is told their names.
void erase_ranks_by_name(Context& cx, Zset& zset, size_t first, size_t count, Event event);

}  // namespace cobnut
