// Strings as arrays of bits: GETBIT to BITOP. Redis 7.0.15's replies and error texts; BITOP's
// operations DIFF, DIFF1, ANDOR and ONE are Redis 8.2's.
#include <algorithm>
#include <string>
#include <vector>

#include "base/numbers.h"
#include "commands/bitmap/bit_support.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "types/bitmap/bits.h"

namespace cobnut {
namespace {

void cmd_getbit(Context& cx, Args args) {
  const std::optional<uint64_t> offset = bit_offset_argument(cx, parse_int(args[2]));
  if (!offset) return;
  const Entry* const entry = cx.keys.read(args.key());
  if (!string_or_absent(cx, entry)) return;
  TextBuffer buffer;
  cx.reply.integer(entry != nullptr && bit_at(entry->text(buffer), *offset));
}

void cmd_setbit(Context& cx, Args args) {
  const std::optional<uint64_t> offset = bit_offset_argument(cx, parse_int(args[2]));
  if (!offset) return;
  const std::optional<int64_t> bit = bounded_argument(cx, args[3], err::kBitValue, 0, 1);
  if (!bit) return;
  const Key key = args.key();
  const Found found = cx.keys.edit(key);
  if (!string_or_absent(cx, found)) return;
  const size_t bytes = static_cast<size_t>(*offset >> 3) + 1;
  bool changed = false;
  char* data = string_for_bits(cx, key, found, bytes, &changed);
  if (data == nullptr) return;
  const bool before = bit_at({data, bytes}, *offset);
  changed |= before != (*bit != 0);
  set_bit_at(data, *offset, *bit != 0);
  if (changed) cx.keys.at(key).committed(cx.keys.db(), key, Event::kSetbit);
  cx.reply.integer(before);
}

// -- BITCOUNT and BITPOS

// False: neither BYTE nor BIT, the error is replied.
bool range_unit_argument(Context& cx, Bytes arg, bool* in_bits) {
  *in_bits = equal_ignore_case(arg, "bit");
  if (*in_bits || equal_ignore_case(arg, "byte")) return true;
  return failed(cx, err::kSyntax);
}

struct BitRange {
  uint64_t first;
  uint64_t last;
};
// start..end, counted from the end when negative and clipped, as bits; nullopt: nothing is left.
std::optional<BitRange> bit_range(Bytes text, int64_t start, int64_t end, bool in_bits) {
  const auto size = static_cast<int64_t>(text.size()) * (in_bits ? 8 : 1);
  if (start < 0) start = std::max<int64_t>(start + size, 0);
  if (end < 0) end = std::max<int64_t>(end + size, 0);
  end = std::min(end, size - 1);
  if (start > end) return std::nullopt;
  const auto first = static_cast<uint64_t>(start), last = static_cast<uint64_t>(end);
  if (in_bits) return BitRange{first, last};
  return BitRange{first * 8, last * 8 + 7};
}

// [start [end [BYTE | BIT]]], which is checked before the key, as since Redis 7.2.
struct RangeArguments {
  int64_t start = 0;
  int64_t end = -1;
  bool end_given = false;
  bool in_bits = false;
};
// Nothing: the error is replied.
std::optional<RangeArguments> range_arguments(Context& cx, std::span<const Bytes> argv) {
  RangeArguments range;
  if (argv.size() > 3) return nothing(cx, err::kSyntax);
  if (!argv.empty()) {
    const std::optional<int64_t> start = integer_argument(cx, argv[0]);
    if (!start) return std::nullopt;
    range.start = *start;
  }
  if (argv.size() == 3 && !range_unit_argument(cx, argv[2], &range.in_bits)) return std::nullopt;
  if (argv.size() >= 2) {
    const std::optional<int64_t> end = integer_argument(cx, argv[1]);
    if (!end) return std::nullopt;
    range.end = *end;
    range.end_given = true;
  }
  return range;
}

void cmd_bitcount(Context& cx, Args args) {
  const std::optional<RangeArguments> wanted = range_arguments(cx, args.argv().subspan(2));
  if (!wanted) return;
  const Entry* const entry = cx.keys.read(args.key());
  if (!string_or_absent(cx, entry)) return;
  if (entry == nullptr) return cx.reply.integer(0);
  TextBuffer buffer;
  const Bytes text = entry->text(buffer);
  if (args.size() == 2) return cx.reply.integer(static_cast<int64_t>(count_set_bits(text)));
  // Both before the beginning are not clipped to the first byte.
  if (wanted->end_given && wanted->start < 0 && wanted->end < 0 && wanted->start > wanted->end)
    return cx.reply.integer(0);
  const std::optional<BitRange> range =
      bit_range(text, wanted->start, wanted->end, wanted->in_bits);
  cx.reply.integer(range ? static_cast<int64_t>(count_set_bits(text, range->first, range->last))
                         : 0);
}

void cmd_bitpos(Context& cx, Args args) {
  const std::optional<int64_t> bit = integer_argument(cx, args[2]);
  if (!bit) return;
  if (*bit != 0 && *bit != 1) return cx.reply.error(err::kBitArgument);
  const std::optional<RangeArguments> wanted = range_arguments(cx, args.argv().subspan(3));
  if (!wanted) return;
  const Entry* const entry = cx.keys.read(args.key());
  if (!string_or_absent(cx, entry)) return;
  if (entry == nullptr) return cx.reply.integer(*bit == 1 ? -1 : 0);
  TextBuffer buffer;
  const Bytes text = entry->text(buffer);
  const std::optional<BitRange> range =
      bit_range(text, wanted->start, wanted->end, wanted->in_bits);
  if (!range) return cx.reply.integer(-1);
  int64_t position = find_bit(text, *bit != 0, range->first, range->last);
  // Without an end the string goes on in zeros.
  if (position < 0 && *bit == 0 && !wanted->end_given)
    position = static_cast<int64_t>(text.size()) * 8;
  cx.reply.integer(position);
}

// -- BITOP

struct NamedOperation {
  Bytes name;
  BitOperation operation;
};
constexpr NamedOperation kOperations[] = {
    {"AND", BitOperation::kAnd},     {"OR", BitOperation::kOr},     {"XOR", BitOperation::kXor},
    {"NOT", BitOperation::kNot},     {"DIFF", BitOperation::kDiff}, {"DIFF1", BitOperation::kDiff1},
    {"ANDOR", BitOperation::kAndOr}, {"ONE", BitOperation::kOne},
};

const NamedOperation* operation_argument(Context& cx, Bytes arg, size_t sources) {
  for (const NamedOperation& named : kOperations) {
    if (!equal_ignore_case(arg, named.name)) continue;
    const BitOperation operation = named.operation;
    if (operation == BitOperation::kNot && sources != 1) {
      cx.reply.error(err::kBitopNot);
      return nullptr;
    }
    if ((operation == BitOperation::kDiff || operation == BitOperation::kDiff1 ||
         operation == BitOperation::kAndOr) &&
        sources < 2) {
      cx.reply.error_format(err::kBitopSources, static_cast<int>(named.name.size()),
                            named.name.data());
      return nullptr;
    }
    return &named;
  }
  cx.reply.error(err::kSyntax);
  return nullptr;
}

// The target becomes what `combine` writes, or goes when that is nothing. A long result is made in
// the block that it stays in. False: no room, the error is replied.
template <typename Combine>
bool store_result(Context& cx, const Key& target, size_t bytes, const Combine& combine) {
  Keyspace& keyspace = cx.keys.at(target);
  if (bytes > 0 && !string_fits_map(cx, target, {}, bytes)) return false;
  if (!reserve_for_write(cx, bytes, bytes)) return false;
  std::string small;
  Value value{.encoding = Encoding::kRaw, .block_bytes = bytes > kInlineValueMax ? bytes : 0};
  if (value.block_bytes > 0) {
    char* const block = keyspace.new_block(bytes);
    if (block == nullptr) return written(cx, WriteResult::kNoMemory);
    combine(block);
    value.bytes = {block, bytes};
  } else {
    small.resize(bytes);
    combine(small.data());
    value.bytes = small;
  }
  const Found old = cx.keys.edit(target);
  if (bytes == 0) {
    if (old) cx.keys.remove(target, old, Event::kDel);
    return true;
  }
  const WriteResult result = cx.keys.put(target, old, value, kNoExpiry, Event::kSet);
  if (value.block_bytes > 0 &&
      (result != WriteResult::kOk || !keyspace.has_taken_block(cx.keys.db(), target)))
    keyspace.discard_block(const_cast<char*>(value.bytes.data()), bytes);
  return written(cx, result);
}

// Stands for any number of sources after the first. So compressed ones are unpacked one at a time,
// and need not all be in memory.
class FoldedSources {
 public:
  explicit FoldedSources(BitOperation operation) : operation_(operation) {}

  void add(Bytes text) {
    using enum BitOperation;
    if (folded_.empty()) {
      folded_ = text;
      return;
    }
    if (operation_ == kOne) in_several_ = combined(kOr, in_several_, combined(kAnd, folded_, text));
    folded_ = combined(operation_ == kAnd || operation_ == kXor ? operation_ : kOr, folded_, text);
  }
  void append_to(std::vector<Bytes>& sources) const {
    for (const Bytes each : {Bytes(folded_), Bytes(in_several_)}) {
      if (!each.empty()) sources.push_back(each);
    }
  }

 private:
  static std::string combined(BitOperation operation, Bytes a, Bytes b) {
    const Bytes both[] = {a, b};
    std::string result(std::max(a.size(), b.size()), '\0');
    combine_bits(operation, both, result.data(), result.size());
    return result;
  }

  const BitOperation operation_;
  std::string folded_;
  std::string in_several_;  // for ONE: these bits of folded_ count twice
};

void cmd_bitop(Context& cx, Args args) {
  const NamedOperation* named = operation_argument(cx, args[1], args.size() - 3);
  if (named == nullptr) return;
  const Key target = args.key(0);
  const size_t count = args.key_count() - 1;
  for (size_t i = 1; i <= count; i++)
    cx.keys.find(args.key(i));  // those that have expired go first
  // As long as the sources: the command is O(N), and the target may be one of them.
  std::vector<Bytes> sources;
  sources.reserve(count);
  std::vector<TextBuffer> buffers(count);
  TextBuffer reused;
  FoldedSources compressed(named->operation);
  size_t bytes = 0;
  for (size_t i = 0; i < count; i++) {
    const Found found = cx.keys.peek(args.key(i + 1));
    if (!string_or_absent(cx, found)) return;
    if (found) bytes = std::max(bytes, found->text_size());
    if (i > 0 && found && found->is_compressed()) {
      compressed.add(found->text(reused));
    } else {
      sources.push_back(found ? found->text(buffers[i]) : Bytes());
    }
  }
  compressed.append_to(sources);
  const auto combine = [&](char* to) { combine_bits(named->operation, sources, to, bytes); };
  if (!store_result(cx, target, bytes, combine)) return;
  cx.reply.integer(static_cast<int64_t>(bytes));
}

constexpr KeyUse kBitopKeys[] = {{{2, 2, 1}, "OW update"}, {{3, -1, 1}, "RO access"}};

constexpr CommandSpec kBitmapRows[] = {
    {.name = "bitcount",
     .run = cmd_bitcount,
     .arity = -2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "2.6.0",
     .complexity = "O(N) where N is the number of bytes that are looked at",
     .summary = "Counts the bits of a string that are set.",
     .syntax = "key [range{start:integer [end-unit-block{end:integer [unit@7.0.0{BYTE | BIT}]}]}]",
     .history = "7.0.0 BYTE and BIT.\n"},
    {.name = "bitop",
     .run = cmd_bitop,
     .arity = -4,
     .flags = kWrite | kDenyOom | kSolo | kEditsBits,
     .keys = {2, -1, 1},
     .key_uses = kBitopKeys,
     .since = "2.6.0",
     .complexity = "O(N) where N is the length of all strings together",
     .summary = "Combines strings bit by bit and stores the result.",
     .syntax = "operation{AND | OR | XOR | NOT} destkey:key key#1..."},
    {.name = "bitpos",
     .run = cmd_bitpos,
     .arity = -3,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .since = "2.8.7",
     .complexity = "O(N) where N is the number of bytes that are looked at",
     .summary = "Finds the first bit of a string that is set, or that is clear.",
     .syntax = "key bit:integer [range{start:integer [end-unit-block{end:integer [unit@7.0.0{BYTE "
               "| BIT}]}]}]",
     .history = "7.0.0 BYTE and BIT.\n"},
    {.name = "getbit",
     .run = cmd_getbit,
     .arity = 3,
     .flags = kReadonly | kFast | kShares,
     .key_flags = "RO access",
     .since = "2.2.0",
     .complexity = "O(1)",
     .summary = "Returns the bit at an offset of a string.",
     .syntax = "key offset"},
    {.name = "setbit",
     .run = cmd_setbit,
     .arity = 4,
     .flags = kWrite | kDenyOom | kEditsBits,
     .key_flags = "RW access update",
     .least_bytes = [](const Args& args) { return parse_uint(args[2]).value_or(0) / 8; },
     .since = "2.2.0",
     .complexity = "O(1)",
     .summary = "Sets or clears the bit at an offset of a string, which grows as needed.",
     .syntax = "key offset value:integer"},
};

}  // namespace

constinit const std::span<const CommandSpec> kBitmapCommands =
    command_rows<kBitmapRows, kBitmapGroup>();

}  // namespace cobnut
