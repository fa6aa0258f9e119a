// Strings: reading them, and changing their bytes in place. What replaces a whole value stands in
// string_set_commands.cc, what counts in counter_commands.cc.
#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/map_room.h"
#include "commands/string/comparison.h"
#include "commands/values.h"
#include "server_state/server.h"
#include "types/string/lcs.h"

namespace cobnut {
namespace {

void reply_value(Context& cx, const Entry* entry) {
  if (entry == nullptr) return cx.reply.null();
  reply_string(cx, *entry);
}

[[gnu::flatten]] void cmd_get(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  if (string_or_absent(cx, entry)) reply_value(cx, entry);
}

void cmd_getdel(Context& cx, Args args) {
  const Found found = cx.keys.find(args.key());
  if (!string_or_absent(cx, found)) return;
  reply_value(cx, found.entry);
  if (!found) return cx.keys.at(args.key()).note_absent_delete(cx.keys.db(), args.key());
  cx.keys.remove(args.key(), found, Event::kDel);
}

void cmd_mget(Context& cx, Args args) {
  cx.reply.array(args.key_count());
  for (size_t i = 0; i < args.key_count(); ++i) {
    const Entry* const entry = cx.keys.read(args.key(i));
    reply_value(cx, entry != nullptr && entry->type() == Type::kString ? entry : nullptr);
  }
}

size_t string_bytes(const Entry* entry) { return entry != nullptr ? entry->text_size() : 0; }

void cmd_strlen(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  if (string_or_absent(cx, entry)) cx.reply.integer(static_cast<int64_t>(string_bytes(entry)));
}

// The bytes first..last, both counted from the end when negative, clipped to the string.
Bytes slice(Bytes text, int64_t first, int64_t last) {
  const auto size = static_cast<int64_t>(text.size());
  if (first < 0 && last < 0 && first > last) return {};
  if (first < 0) first = std::max<int64_t>(first + size, 0);
  if (last < 0) last = std::max<int64_t>(last + size, 0);
  last = std::min(last, size - 1);
  if (first > last) return {};
  return text.substr(static_cast<size_t>(first), static_cast<size_t>(last - first + 1));
}

void cmd_getrange(Context& cx, Args args) {
  const std::optional<int64_t> first = integer_argument(cx, args[2]);
  if (!first) return;
  const std::optional<int64_t> last = integer_argument(cx, args[3]);
  if (!last) return;
  const Entry* const entry = cx.keys.read(args.key());
  if (!string_or_absent(cx, entry)) return;
  if (entry == nullptr) return cx.reply.bulk(Bytes());
  TextBuffer buffer;
  reply_from_block(cx, *entry, slice(entry->text(buffer), *first, *last));
}

// False: offset + bytes goes beyond proto-max-bulk-len, the error is replied.
bool size_allowed(Context& cx, int64_t offset, size_t bytes) {
  int64_t total = 0;
  const bool overflow = __builtin_add_overflow(offset, static_cast<int64_t>(bytes), &total);
  if (!overflow && (cx.client.replays || total <= cx.server.options.current().proto_max_bulk_len))
    return true;
  return failed(cx, err::kStringTooLong);
}

// The string grown to hold `bytes` at `offset`, with them written there. Its encoding is raw from
// now on, as on Redis.
bool write_bytes(Context& cx, const Key& key, Found found, size_t offset, Bytes bytes, size_t size,
                 Event event) {
  if (!string_fits_map(cx, key, found, size) || !reserve_for_string(cx, found, size)) return false;
  Keyspace& keyspace = cx.keys.at(key);
  char* data = keyspace.resize_string(cx.keys.db(), key, found, size);
  if (data == nullptr) return failed(cx, err::kOutOfMemory);
  std::copy(bytes.begin(), bytes.end(), data + offset);
  keyspace.committed(cx.keys.db(), key, event);
  return true;
}

void cmd_append(Context& cx, Args args) {
  const Key key = args.key();
  const Bytes tail = args[2];
  const Found found = cx.keys.edit(key);
  if (!found) {
    if (!written(cx, put_string(cx, args, key, found, tail, kNoExpiry, Event::kAppend))) return;
    return cx.reply.integer(static_cast<int64_t>(tail.size()));
  }
  if (!string_or_absent(cx, found)) return;
  const size_t before = string_bytes(found.entry);
  if (!size_allowed(cx, static_cast<int64_t>(before), tail.size())) return;
  if (!write_bytes(cx, key, found, before, tail, before + tail.size(), Event::kAppend)) return;
  cx.reply.integer(static_cast<int64_t>(before + tail.size()));
}

void cmd_setrange(Context& cx, Args args) {
  const Key key = args.key();
  const Bytes bytes = args[3];
  const std::optional<int64_t> offset = integer_argument(cx, args[2]);
  if (!offset) return;
  if (*offset < 0) return cx.reply.error(err::kOffsetRange);
  const Found found = cx.keys.edit(key);
  if (!string_or_absent(cx, found)) return;
  const size_t before = string_bytes(found.entry);
  if (bytes.empty())
    return cx.reply.integer(static_cast<int64_t>(before));  // changes nothing, creates nothing
  if (!size_allowed(cx, *offset, bytes.size())) return;
  const size_t size = std::max(before, static_cast<size_t>(*offset) + bytes.size());
  if (!write_bytes(cx, key, found, static_cast<size_t>(*offset), bytes, size, Event::kSetrange))
    return;
  cx.reply.integer(static_cast<int64_t>(size));
}

// -- digests and conditional deletes (Redis 8.4, Valkey 9.0)

void cmd_digest(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  if (entry == nullptr) return cx.reply.null();
  if (!string_or_absent(cx, entry)) return;
  TextBuffer buffer;
  cx.reply.bulk(string_digest(entry->text(buffer)));
}

void delete_if(Context& cx, const Key& key, Found found, const Comparison& comparison) {
  const std::optional<bool> holds = comparison.holds(cx, found);
  if (!holds.has_value()) return;
  if (*holds) cx.keys.remove(key, found, Event::kDel);
  cx.reply.integer(*holds ? 1 : 0);
}

void cmd_delifeq(Context& cx, Args args) {
  delete_if(cx, args.key(), cx.keys.edit(args.key()), {.operand = args[2]});
}

void cmd_delex(Context& cx, Args args) {
  if (args.size() != 2 && args.size() != 4) return reply_wrong_arity(cx);
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!found) return cx.reply.integer(0);
  if (args.size() == 2) {  // plain DEL of a key of any type
    cx.keys.remove(key, found, Event::kDel);
    return cx.reply.integer(1);
  }
  if (found->type() != Type::kString) return cx.reply.error(err::kDelexType);
  const std::optional<Comparison> comparison = Comparison::parse(args[2], args[3]);
  if (!comparison) return cx.reply.error(err::kDelexCondition);
  delete_if(cx, key, found, *comparison);
}

// -- LCS

struct LcsOptions {
  bool length = false;
  bool indexes = false;
  bool match_lengths = false;
  int64_t match_bytes_min = 0;
};

// False: an error is replied.
bool parse_lcs_options(Context& cx, std::span<const Bytes> argv, LcsOptions* options) {
  for (size_t i = 0; i < argv.size(); ++i) {
    if (equal_ignore_case(argv[i], "idx")) {
      options->indexes = true;
    } else if (equal_ignore_case(argv[i], "len")) {
      options->length = true;
    } else if (equal_ignore_case(argv[i], "withmatchlen")) {
      options->match_lengths = true;
    } else if (equal_ignore_case(argv[i], "minmatchlen") && i + 1 < argv.size()) {
      const std::optional<int64_t> least = integer_argument(cx, argv[++i]);
      if (!least) return false;
      options->match_bytes_min = *least;
    } else {
      return failed(cx, err::kSyntax);
    }
  }
  if (!options->indexes || !options->length) return true;
  return failed(cx, err::kLcsLengthAndIndexes);
}

// Redis keeps a table of 4 bytes a cell and refuses one above proto-max-bulk-len. Our table is
// smaller, the limit on the time that one command may take is the same.
bool lcs_size_allowed(Context& cx, Bytes a, Bytes b) {
  if (a.size() >= UINT32_MAX - 1 || b.size() >= UINT32_MAX - 1) return failed(cx, err::kLcsTooLong);
  size_t table_bytes = 0;
  const bool overflow =
      __builtin_mul_overflow((a.size() + 1) * sizeof(uint32_t), b.size() + 1, &table_bytes);
  if (!overflow &&
      table_bytes <= static_cast<size_t>(cx.server.options.current().proto_max_bulk_len))
    return true;
  return failed(cx, err::kLcsMemory);
}

void reply_lcs_indexes(Context& cx, const Lcs& lcs, const LcsOptions& options) {
  const auto long_enough = [&](const LcsRange& range) {
    return range.length() >= options.match_bytes_min;
  };
  cx.reply.map(2);
  cx.reply.bulk("matches");
  cx.reply.array(
      static_cast<size_t>(std::count_if(lcs.ranges.begin(), lcs.ranges.end(), long_enough)));
  for (const LcsRange& range : lcs.ranges) {
    if (!long_enough(range)) continue;
    cx.reply.array(options.match_lengths ? 3 : 2);
    cx.reply.array(2);
    cx.reply.integer(range.a_first);
    cx.reply.integer(range.a_last);
    cx.reply.array(2);
    cx.reply.integer(range.b_first);
    cx.reply.integer(range.b_last);
    if (options.match_lengths) cx.reply.integer(range.length());
  }
  reply_pair(cx.reply, "len", lcs.length);
}

void cmd_lcs(Context& cx, Args args) {
  cx.keys.find(args.key(0));  // an expired key is removed, which would invalidate the other's entry
  const Found found_b = cx.keys.find(args.key(1));
  const Found found_a = cx.keys.peek(args.key(0));
  for (const Found& found : {found_a, found_b}) {
    if (found && found->type() != Type::kString) return cx.reply.error(err::kLcsNotStrings);
  }
  LcsOptions options;
  if (!parse_lcs_options(cx, args.argv().subspan(3), &options)) return;
  TextBuffer buffer_a, buffer_b;
  const Bytes a = found_a ? found_a->text(buffer_a) : Bytes();
  const Bytes b = found_b ? found_b->text(buffer_b) : Bytes();
  if (!lcs_size_allowed(cx, a, b)) return;
  // The table has a word for each byte of `a` and each 64 bytes of `b`.
  const size_t path_bytes = a.size() * ((b.size() + 63) / 64) * sizeof(uint64_t) +
                            std::min(a.size(), b.size()) * 2 * sizeof(LcsRange);
  CommandMemory memory(cx);
  if (!memory.reserve(a.size() + (options.length ? 0 : path_bytes))) return;
  const Lcs lcs =
      longest_common_subsequence(a, b, options.length ? LcsOutput::kLength : LcsOutput::kPath);
  if (!memory.finish()) return;
  if (options.indexes) return reply_lcs_indexes(cx, lcs, options);
  if (options.length) return cx.reply.integer(lcs.length);
  cx.reply.bulk(lcs.common);
}

// Only with a condition is the value looked at.
KeyFlags delex_key_flags(const Args& args) {
  return args.size() > 2 ? KeyFlags("RW access delete", KeyFlags::kDeletes)
                         : KeyFlags("RM delete", KeyFlags::kNeedsOld);
}

constexpr CommandSpec kStringRows[] = {
    {.name = "append",
     .run = cmd_append,
     .arity = 3,
     .flags = kWrite | kDenyOom | kFast,
     .key_flags = "RW insert",
     .since = "2.0.0",
     .complexity = "O(1) amortized, as the string keeps room to grow",
     .summary = "Appends bytes to the string of a key, or creates it.",
     .syntax = "key value"},
    {.name = "delex",
     .run = cmd_delex,
     .arity = -2,
     .flags = kWrite | kFast,
     .key_flags = {"RW delete variable_flags", KeyFlags::kDeletes},
     .key_flags_of = delex_key_flags,
     .record = record_value,
     .since = "8.4.0",
     .complexity = "O(N) where N is the length of the value that is compared",
     .summary = "Deletes a key if its value or digest equals, or differs from, the given one.",
     .syntax = "key [condition{IFEQ value | IFNE value | IFDEQ digest | IFDNE digest}]"},
    {.name = "delifeq",
     .run = cmd_delifeq,
     .arity = 3,
     .flags = kWrite | kFast,
     .key_flags = {"RW access delete", KeyFlags::kDeletes},
     .record = record_value,
     .since = "9.0.0",
     .complexity = "O(N) where N is the length of the value that is compared",
     .summary = "Deletes a key if its value equals the given one.",
     .syntax = "key value"},
    {.name = "digest",
     .run = cmd_digest,
     .arity = 2,
     .flags = kReadonly | kFast | kShares,
     .key_flags = "RO access",
     .since = "8.4.0",
     .complexity = "O(N) where N is the length of the string",
     .summary = "Returns the digest of the string of a key, for IFDEQ and IFDNE.",
     .syntax = "key"},
    {.name = "get",
     .run = cmd_get,
     .arity = 2,
     .flags = kReadonly | kFast | kShares,
     .key_flags = "RO access",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Returns the string of a key.",
     .syntax = "key"},
    {.name = "getdel",
     .run = cmd_getdel,
     .arity = 2,
     .flags = kWrite | kFast,
     .key_flags = {"RW access delete", KeyFlags::kDeletes},
     .record = record_value,
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Returns the string of a key and deletes the key.",
     .syntax = "key"},
    {.name = "getrange",
     .run = cmd_getrange,
     .arity = 4,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "2.4.0",
     .complexity = "O(N) where N is the length of the part that is returned",
     .summary = "Returns a part of the string of a key.",
     .syntax = "key start:integer end:integer"},
    {.name = "lcs",
     .run = cmd_lcs,
     .arity = -3,
     .flags = kReadonly | kSolo,
     .keys = {1, 2, 1},
     .key_flags = "RO access",
     .since = "7.0.0",
     .complexity = "O(N*M) where N and M are the lengths of the strings",
     .summary = "Finds the longest common subsequence of two strings.",
     .syntax = "key1:key key2:key [LEN] [IDX] [MINMATCHLEN min-match-len:integer] [WITHMATCHLEN]"},
    {.name = "mget",
     .run = cmd_mget,
     .arity = -2,
     .flags = kReadonly | kFast | kShares,
     .keys = {1, -1, 1},
     .key_flags = "RO access",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Returns the strings of several keys.",
     .syntax = "key...",
     .tips = "request_policy:multi_shard"},
    {.name = "setrange",
     .run = cmd_setrange,
     .arity = 4,
     .flags = kWrite | kDenyOom,
     .key_flags = "RW update",
     .key_flags_of = [](const Args& a) { return KeyFlags(a[3].empty() ? KeyFlags::kIfExists : 0); },
     .least_bytes = [](const Args& a) { return a[3].empty() ? 0 : parse_uint(a[2]).value_or(0); },
     .since = "2.2.0",
     .complexity = "O(N) where N is the length of the value, if the string need not move",
     .summary = "Overwrites a part of a string from an offset on; gaps become zero bytes.",
     .syntax = "key offset value"},
    {.name = "strlen",
     .run = cmd_strlen,
     .arity = 2,
     .flags = kReadonly | kFast | kShares,
     .key_flags = {"RO", KeyFlags::kIgnoresValue},
     .since = "2.2.0",
     .complexity = "O(1)",
     .summary = "Returns the length of the string of a key.",
     .syntax = "key"},
    {.name = "substr",
     .run = cmd_getrange,
     .arity = 4,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "1.0.0",
     .complexity = "O(N) where N is the length of the part that is returned",
     .summary = "Returns a part of the string of a key; the old name of GETRANGE.",
     .syntax = "key start:integer end:integer",
     .deprecated_since = "2.0.0",
     .replaced_by = "`GETRANGE`"},
};

}  // namespace

constinit const std::span<const CommandSpec> kStringCommands =
    command_rows<kStringRows, kStringGroup>();

}  // namespace cobnut
