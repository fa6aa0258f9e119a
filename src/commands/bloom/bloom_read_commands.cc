// The BF commands that read. Their errors have Redis's words.
#include <algorithm>

#include "base/format.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/bloom/bloom_support.h"
#include "commands/families.h"
#include "types/bloom/chunks.h"
#include "types/bloom/large_filter.h"

namespace cobnut {
namespace {

// Nothing: the error is replied.
std::optional<bloom::Filter> existing_filter(Context& cx, const Key& key) {
  const Entry* const entry = cx.keys.read(key);
  if (entry == nullptr) return nothing(cx, err::kBloomAbsent);
  if (!type_or_absent(cx, entry, Type::kBloom)) return std::nullopt;
  return bloom::filter_of(*entry);
}

// As on Redis, a key of another type has no item.
void cmd_bf_exists(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  const bool is_filter = entry != nullptr && entry->type() == Type::kBloom;
  const bloom::Filter filter = is_filter ? bloom::filter_of(*entry) : bloom::Filter(Bytes());
  for (const Bytes item : args.argv().subspan(2))
    cx.reply.boolean(is_filter && filter.has(filter.hashes_of(item)));
}

void cmd_bf_mexists(Context& cx, Args args) {
  cx.reply.array(args.size() - 2);
  cmd_bf_exists(cx, args);
}

void cmd_bf_card(Context& cx, Args args) {
  const Entry* const entry = cx.keys.read(args.key());
  if (!type_or_absent(cx, entry, Type::kBloom)) return;
  const uint64_t items = entry == nullptr ? 0 : bloom::filter_of(*entry).sum(&bloom::Layer::items);
  cx.reply.integer(static_cast<int64_t>(items));
}

void cmd_bf_info(Context& cx, Args args) {
  constexpr uint64_t kRedisHeadBytes = 32, kRedisLayerBytes = 64;
  if (args.size() > 3) return reply_wrong_arity(cx);
  const std::optional<bloom::Filter> filter = existing_filter(cx, args.key());
  if (!filter) return;
  const bloom::Head head = filter->head();
  const struct Figure {
    Bytes option, title;
    std::optional<uint64_t> value;
  } figures[] = {
      {"capacity", "Capacity", filter->sum(&bloom::Layer::capacity)},
      {"size", "Size",
       kRedisHeadBytes + kRedisLayerBytes * head.layers + filter->sum(&bloom::Layer::bits) / 8},
      {"filters", "Number of filters", head.layers},
      {"items", "Number of items inserted", filter->sum(&bloom::Layer::items)},
      {"expansion", "Expansion rate", head.scales ? std::optional(head.expansion) : std::nullopt},
  };
  const auto is_wanted = [&](const Figure& each) {
    return args.size() == 2 || equal_ignore_case(args[2], each.option);
  };
  const auto count = static_cast<size_t>(std::ranges::count_if(figures, is_wanted));
  if (count == 0) return cx.reply.error("Invalid information value");
  const bool has_titles = count > 1 || cx.reply.resp() > 2;
  has_titles ? cx.reply.map(count) : cx.reply.array(count);
  for (const Figure& figure : figures) {
    if (!is_wanted(figure)) continue;
    if (has_titles) cx.reply.simple(figure.title);
    figure.value ? cx.reply.integer(static_cast<int64_t>(*figure.value)) : cx.reply.null();
  }
}

void cmd_bf_debug(Context& cx, Args args) {
  const std::optional<bloom::Filter> filter = existing_filter(cx, args.key());
  if (!filter) return;
  cx.reply.array(size_t{1} + filter->head().layers);
  cx.reply.bulk("size:" + std::to_string(filter->sum(&bloom::Layer::items)));
  int number = 0;
  filter->each_layer([&](const bloom::Layer& layer, Bytes bits) {
    const bool is_of_redis = filter->head().kind == bloom::Flavor::kRedis;
    cx.reply.bulk(
        formatted("bytes:{} bits:{} hashes:{} hashwidth:64 capacity:{} size:{} ratio:{:g}",
                  bits.size(), layer.bits, layer.hashes, layer.capacity, layer.items,
                  is_of_redis ? layer.error_rate : filter->seeding().rate_of_layer(number++)));
  });
}

void cmd_bf_scandump(Context& cx, Args args) {
  constexpr size_t kChunkBytesMax = 16 << 20;
  const std::optional<bloom::Filter> filter = existing_filter(cx, args.key());
  if (!filter) return;
  if (filter->head().kind == bloom::Flavor::kValkey) return cx.reply.error(err::kBloomOfValkey);
  const std::optional<int64_t> cursor =
      integer_argument(cx, args[2], "Second argument must be numeric");
  if (!cursor) return;
  cx.reply.array(2);
  if (*cursor == 0) {
    cx.reply.integer(1);
    return cx.reply.bulk(header_of(*filter));
  }
  const Bytes chunk =
      bits_from(*filter, static_cast<uint64_t>(*cursor) - 1).substr(0, kChunkBytesMax);
  cx.reply.integer(chunk.empty() ? 0 : *cursor + std::ssize(chunk));
  cx.reply.bulk(chunk);
}

constexpr Bytes kOfLayers = "O(N) where N is the number of layers";

constexpr CommandSpec kBloomReadRows[] = {
    {.name = "bf.card",
     .run = cmd_bf_card,
     .arity = 2,
     .flags = kReadonly | kFast | kShares,
     .key_flags = "RO access",
     .complexity = kOfLayers,
     .summary = "Returns how many items were added to a Bloom filter.",
     .syntax = "key"},
    {.name = "bf.debug",
     .run = cmd_bf_debug,
     .arity = 2,
     .flags = kReadonly | kFast | kShares,
     .key_flags = "RO access",
     .complexity = kOfLayers,
     .summary = "Describes each layer of a Bloom filter.",
     .syntax = "key"},
    {.name = "bf.exists",
     .run = cmd_bf_exists,
     .arity = 3,
     .flags = kReadonly | kFast | kShares,
     .key_flags = "RO access",
     .summary = "Tells whether a Bloom filter may have an item.",
     .syntax = "key item"},
    {.name = "bf.info",
     .run = cmd_bf_info,
     .arity = -2,
     .flags = kReadonly | kFast | kShares,
     .key_flags = "RO access",
     .complexity = kOfLayers,
     .summary = "Returns the capacity and the size of a Bloom filter.",
     .syntax = "key [figure{CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION}]"},
    {.name = "bf.mexists",
     .run = cmd_bf_mexists,
     .arity = -3,
     .flags = kReadonly | kFast | kShares,
     .key_flags = "RO access",
     .summary = "Tells for several items whether a Bloom filter may have them.",
     .syntax = "key item..."},
    {.name = "bf.scandump",
     .run = cmd_bf_scandump,
     .arity = 3,
     .flags = kReadonly | kSolo,
     .key_flags = "RO access",
     .complexity = "O(N) where N is the size of the chunk",
     .summary = "Returns the next piece of a Bloom filter.",
     .syntax = "key cursor"},
};

}  // namespace

constinit const std::span<const CommandSpec> kBloomReadCommands =
    command_rows<kBloomReadRows, kBloomGroup>();

}  // namespace cobnut
