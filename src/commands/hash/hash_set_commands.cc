// Hashes: what writes fields and takes them away.
#include <cmath>
#include <string>

#include "base/numbers.h"
#include "commands/decimal_columns.h"
#include "commands/families.h"
#include "commands/hash/hash_support.h"
#include "commands/hash/row_defaults.h"
#include "commands/listpack_reply.h"
#include "executor/stores/new_rows.h"

namespace cobnut {
namespace {

// HSET and HMSET. Nothing: an error is replied.
std::optional<size_t> set_fields(Context& cx, Args args) {
  if (args.size() % 2 != 0) {
    reply_wrong_arity(cx);
    return std::nullopt;
  }
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kHash)) return std::nullopt;
  const std::span<const Bytes> argv = args.argv().subspan(2);
  HashEdit hash = hash_edit(cx, key, found);
  const RowDefaults defaults(cx, key, found);
  size_t added = 0;
  if (!found && !defaults) {
    const std::optional<HashEdit::Set> created = hash.create(argv, Event::kHset, &added);
    if (created == HashEdit::Set::kNoMemory) return nothing(cx, err::kOutOfMemory);
    if (created) return added;
  }
  hash.named(argv.size() / 2);
  for (size_t i = 0; i < argv.size(); i += 2) {
    const HashEdit::Set done = hash.set(argv[i], argv[i + 1]);
    if (done == HashEdit::Set::kNoMemory) {
      // What was set until then stays, and is told.
      if (i == 0 || hash.committed(Event::kHset)) cx.reply.error(err::kOutOfMemory);
      return std::nullopt;
    }
    added += done == HashEdit::Set::kAdded;
  }
  if (!defaults.commit(cx, key, hash, Event::kHset)) return std::nullopt;
  return added;
}

void cmd_hset(Context& cx, Args args) {
  const std::optional<size_t> added = set_fields(cx, args);
  if (added) cx.reply.integer(static_cast<int64_t>(*added));
}

void cmd_hmset(Context& cx, Args args) {
  if (set_fields(cx, args)) cx.reply.ok();
}

void cmd_hsetnx(Context& cx, Args args) {
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kHash)) return;
  HashEdit hash = hash_edit(cx, key, found);
  if (hash.value(args[2])) return cx.reply.integer(0);
  const RowDefaults defaults(cx, key, found);
  if (hash.set(args[2], args[3]) == HashEdit::Set::kNoMemory) {
    return cx.reply.error(err::kOutOfMemory);
  }
  if (defaults.commit(cx, key, hash, Event::kHset)) cx.reply.integer(1);
}

void cmd_hdel(Context& cx, Args args) {
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kHash)) return;
  if (!found) return cx.reply.integer(0);
  HashEdit hash = hash_edit(cx, key, found);
  int64_t erased = 0;
  for (Bytes field : args.argv().subspan(2)) erased += hash.erase(field) ? 1 : 0;
  if (erased > 0 && !hash_committed(cx, hash, {Event::kHdel})) return;
  // Only a change reaches the store.
  const bool changes_row = erased == 0 && cx.server.write_guards.has(WriteGuard::kStores) &&
                           row_may_have_field(cx, args);
  if (changes_row && !hash_committed(cx, hash, {Event::kNone})) return;
  cx.reply.integer(erased);
}

// The field's new value, its deadline kept. False: an error is replied.
bool set_count(Context& cx, HashEdit& hash, Bytes field, Bytes value) {
  if (hash.set(field, value, HashEdit::kKeepDeadline) != HashEdit::Set::kNoMemory) return true;
  return failed(cx, err::kOutOfMemory);
}

void cmd_hincrby(Context& cx, Args args) {
  const std::optional<int64_t> increment = integer_argument(cx, args[3]);
  if (!increment) return;
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kHash)) return;
  HashEdit hash = hash_edit(cx, key, found);
  const RowDefaults defaults(cx, key, found);
  std::string start;
  if (defaults && !defaults.find_start(cx, args[2], &start)) return;
  int64_t count = 0;
  if (const std::optional<HashText> value =
          defaults ? HashText{.bytes = start} : hash.value(args[2])) {
    const std::optional<int64_t> number =
        value->is_integer ? value->integer : parse_int(value->bytes);
    if (!number) return cx.reply.error(err::kHashNotInteger);
    count = *number;
  }
  if (__builtin_add_overflow(count, *increment, &count)) {
    return cx.reply.error(err::kIncrementOverflow);
  }
  char digits[kIntTextMax];
  const Bytes text(digits, format_int(count, digits));
  if (set_count(cx, hash, args[2], text) && defaults.commit(cx, key, hash, Event::kHincrby))
    cx.reply.integer(count);
}

void cmd_hincrbyfloat(Context& cx, Args args) {
  const std::optional<long double> increment = parse_long_double(args[3]);
  if (!increment) return cx.reply.error(err::kNotFloat);
  if (std::isinf(*increment)) return cx.reply.error(err::kFloatArgumentInfinite);
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!type_or_absent(cx, found, Type::kHash)) return;
  HashEdit hash = hash_edit(cx, key, found);
  const RowDefaults defaults(cx, key, found);
  std::string start;
  if (defaults && !defaults.find_start(cx, args[2], &start)) return;
  long double count = 0;
  const std::optional<HashText> value = defaults ? HashText{.bytes = start} : hash.value(args[2]);
  if (value) {
    const std::optional<long double> number = value->is_integer
                                                  ? static_cast<long double>(value->integer)
                                                  : parse_long_double(value->bytes);
    if (!number) return cx.reply.error(err::kHashNotFloat);
    count = *number;
  }
  count += *increment;
  if (std::isnan(count) || std::isinf(count)) return cx.reply.error(err::kIncrementNotFinite);
  const std::optional<int> scale = decimal_scale(cx, key, args[2]);
  char digits[kIntTextMax];
  const std::string text =
      scale ? decimal_sum(value ? value->text(digits) : "0", args[3], *scale, count)
            : format_long_double(count);
  if (set_count(cx, hash, args[2], text) && defaults.commit(cx, key, hash, Event::kHincrbyfloat))
    cx.reply.bulk(text);
}

void record_float(Context& cx, Args args, const Key& key, Found found) {
  record_hash_fields(cx, key, found, args.argv().subspan(2, 1));
}

constexpr CommandSpec kHashSetRows[] = {
    {.name = "hdel",
     .run = cmd_hdel,
     .arity = -3,
     .flags = kWrite | kFast | kRemovesMembers,
     .member = 2,
     .key_flags = "RW delete",
     .fields = {2, -1, 1},
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields to remove",
     .summary = "Removes fields from a hash, and the hash with the last of them.",
     .syntax = "key field...",
     .history = "2.4.0 Several fields.\n"},
    {.name = "hincrby",
     .run = cmd_hincrby,
     .arity = 4,
     .flags = kWrite | kDenyOom | kFast,
     .member = 2,
     .key_flags = "RW access update",
     .fields = {2, 2, 1},
     .since = "2.0.0",
     .complexity = "O(1)",
     .summary = "Adds a number to the integer of a field of a hash; 0 if it is absent.",
     .syntax = "key field increment:integer"},
    {.name = "hincrbyfloat",
     .run = cmd_hincrbyfloat,
     .arity = 4,
     .flags = kWrite | kDenyOom | kFast,
     .member = 2,
     .key_flags = "RW access update",
     .record = record_float,
     .fields = {2, 2, 1},
     .since = "2.6.0",
     .complexity = "O(1)",
     .summary = "Adds a number to the floating point number of a field of a hash; 0 if it is "
                "absent.",
     .syntax = "key field increment:double"},
    {.name = "hmset",
     .run = cmd_hmset,
     .arity = -4,
     .flags = kWrite | kDenyOom | kFast | kSetsMembers,
     .member = 2,
     .key_flags = "RW update",
     .fields = {2, -1, 2},
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields to set",
     .summary = "Sets fields of a hash.",
     .syntax = "key data{field value}...",
     .deprecated_since = "4.0.0",
     .replaced_by = "`HSET`"},
    {.name = "hset",
     .run = cmd_hset,
     .arity = -4,
     .flags = kWrite | kDenyOom | kFast | kSetsMembers,
     .member = 2,
     .key_flags = "RW update",
     .fields = {2, -1, 2},
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields to set",
     .summary = "Sets fields of a hash, which is made if it is absent, and tells how many are new.",
     .syntax = "key data{field value}...",
     .history = "4.0.0 Several fields.\n"},
    {.name = "hsetnx",
     .run = cmd_hsetnx,
     .arity = 4,
     .flags = kWrite | kDenyOom | kFast,
     .member = 2,
     .key_flags = "RW insert",
     .fields = {2, 2, 1},
     .since = "2.0.0",
     .complexity = "O(1)",
     .summary = "Sets a field of a hash if it is absent.",
     .syntax = "key field value"},
};

}  // namespace

constinit const std::span<const CommandSpec> kHashSetCommands =
    command_rows<kHashSetRows, kHashGroup>();

}  // namespace cobnut
