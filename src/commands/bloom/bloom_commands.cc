// The BF commands that make a filter and add to it. Their errors have Redis's words.
#include <algorithm>
#include <vector>

#include "base/numbers.h"
#include "base/random.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/bloom/bloom_support.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/module_types.h"
#include "server_state/server.h"
#include "types/bloom/chunks.h"
#include "types/bloom/large_filter.h"

namespace cobnut {
namespace {

constexpr int64_t kBloomCapacityMax = 1 << 30, kBloomExpansionMax = 32768;
constexpr double kRedisErrorRateMax = 0.25;

// A filter that may have to be made. The options give what its request does not say. In a record,
// only SEED means Valkey's kind.
struct FilterPlan {
  explicit FilterPlan(const Context& cx) {
    const Options& options = cx.server.options.current();
    is_of_valkey = options.bf_kind == BloomKind::kValkey && !cx.client.replays;
    seeding.error_rate = options.bf_error_rate;
    capacity = options.bf_initial_size;
    expansion = options.bf_expansion_factor;
  }

  bloom::Seeding seeding;
  int64_t capacity, expansion;
  bool is_of_valkey, has_seed = false, may_scale = true;
};

// The filter of one key, which may be absent. A function that returns false has replied.
class FilterEdit {
 public:
  FilterEdit(Context& cx, const Key& key) : cx_(cx), key_(key), found_(cx.keys.edit(key)) {}

  bool has_its_type() const { return type_or_absent(cx_, found_, Type::kBloom); }
  bool exists() const { return static_cast<bool>(found_); }
  bloom::Filter filter() const { return bloom::filter_of(*found_.entry); }
  void committed() { cx_.keys.at(key_).committed(cx_.keys.db(), key_, Event::kNone); }

  bool create(Bytes head, std::span<const bloom::Layer> layers) {
    size_t bytes = head.size();
    for (const bloom::Layer& layer : layers) bytes += sizeof layer + layer.bytes();
    if (!may_store_module_value(cx_, key_, bytes) || !reserve_for_write(cx_, bytes, 0))
      return false;
    if (bytes > bloom::kBlobBytesMax) return store_large(head, layers, bytes);
    char* const blob = cx_.keys.at(key_).resize_blob(cx_.keys.db(), key_, found_, Type::kBloom,
                                                     Encoding::kModule, bytes);
    if (blob == nullptr) return written(cx_, WriteResult::kNoMemory);
    size_t end = head.copy(blob, head.size());
    for (const bloom::Layer& layer : layers) end = put_layer(blob, end, layer);
    committed();
    return true;
  }

  bool create(FilterPlan plan) {
    bloom::Seeding& seeding = plan.seeding;
    bloom::Head head{.scales = plan.may_scale && plan.expansion > 0};
    head.expansion = head.scales ? static_cast<uint32_t>(plan.expansion) : 0;
    if (plan.is_of_valkey) head.kind = bloom::Flavor::kValkey;
    if (!plan.has_seed) seeding.error_rate = std::min(seeding.error_rate, kRedisErrorRateMax);
    if (plan.is_of_valkey && !plan.has_seed) std::ranges::generate(seeding.seed, fast_random);
    const auto layer = first_layer(head, static_cast<uint64_t>(plan.capacity), seeding.error_rate);
    if (!layer) return failed(cx_, "ERR could not create filter");
    if (!create(blob_without_layers(head, seeding), {&*layer, 1})) return false;
    if (cx_.keys.effects() != nullptr) record_creation(head, plan);
    found_ = cx_.keys.peek(key_);
    return true;
  }

  // Replies for each item. `is_verbatim`: the request would repeat just this.
  void add(std::span<const Bytes> items, bool is_verbatim) {
    bool has_changed = false;
    size_t taken = 0;  // up to the first that failed
    for (const Bytes item : items) {
      const bloom::Hashes hashes = filter().hashes_of(item);
      const bool is_new = !filter().has(hashes);
      if (is_new && !add_new(hashes) && !(grow() && add_new(hashes))) continue;
      cx_.reply.boolean(is_new);
      has_changed |= is_new;
      taken += !cx_.reply.failed();
    }
    if (!has_changed) return;
    committed();
    if (cx_.keys.effects() == nullptr || (is_verbatim && taken == items.size())) return;
    std::vector<Bytes> argv = {"BF.MADD", key_.bytes};
    std::ranges::copy(items.first(taken), std::back_inserter(argv));
    cx_.keys.effects()->write(cx_.keys, key_, argv);
  }

  // `bits` is a part of a layer's bits, and as long as `chunk`.
  void overwrite(Bytes bits, Bytes chunk) {
    if (large() != nullptr) large()->before_overwrite(bits);
    std::ranges::copy(chunk, const_cast<char*>(bits.begin()));
    committed();
  }

 private:
  bloom::LargeFilter* large() const {
    return static_cast<bloom::LargeFilter*>(found_->collection());
  }

  // False: the last layer is full.
  bool add_new(bloom::Hashes item) const {
    if (large() != nullptr) large()->before_add(item);
    return filter().add(item);
  }

  // Gives the key a LargeFilter of `bytes`, which consists of `start` and these empty layers.
  bool store_large(Bytes start, std::span<const bloom::Layer> layers, size_t bytes) {
    Keyspace& home = cx_.keys.at(key_);
    auto* const made = new bloom::LargeFilter(home.heap(), start);
    WriteResult result = WriteResult::kNoMemory;
    if (char* const blob = made->grow(bytes)) {
      size_t end = start.size();
      for (const bloom::Layer& layer : layers) end = put_layer(blob, end, layer);
      result = exists() ? home.reform(cx_.keys.db(), key_, found_, value_of(made))
                        : cx_.keys.put(key_, found_, value_of(made), kNoExpiry, Event::kNone);
    }
    if (result != WriteResult::kOk) home.heap().discard(made);
    return written(cx_, result);
  }

  // After one failure it tries no more, so the items that were added are the first ones.
  bool grow() {
    if (!filter().head().scales) return failed(cx_, "ERR non scaling filter is full");
    const std::optional<bloom::Layer> layer = filter().next_layer();
    if (!layer || cx_.reply.failed()) return failed(cx_, "ERR problem inserting into filter");
    const size_t end = filter().blob().size(), bytes = end + sizeof *layer + layer->bytes();
    if (!may_store_module_value(cx_, key_, bytes) || !reserve_for_write(cx_, bytes - end, 0))
      return false;
    if (large() != nullptr) {
      char* const blob = large()->grow(bytes);
      if (blob == nullptr) return written(cx_, WriteResult::kNoMemory);
      put_layer(blob, end, *layer);
      return true;
    }
    if (bytes > bloom::kBlobBytesMax) return store_large(filter().blob(), {&*layer, 1}, bytes);
    std::string blob(bytes, '\0');
    put_layer(blob.data(), filter().blob().copy(blob.data(), end), *layer);
    return written(cx_, cx_.keys.at(key_).reform(
                            cx_.keys.db(), key_, found_,
                            {.type = Type::kBloom, .encoding = Encoding::kModule, .bytes = blob}));
  }

  // With every parameter, as the filter's own make writes it.
  void record_creation(const bloom::Head& head, const FilterPlan& plan) {
    const std::string rate = format_double(plan.seeding.error_rate),
                      capacity = to_text(plan.capacity);
    const std::string tightening = format_double(plan.seeding.tightening),
                      expansion = to_text(plan.expansion);
    std::vector<Bytes> argv = {"BF.RESERVE", key_.bytes, rate, capacity};
    if (plan.is_of_valkey) {
      argv = {"BF.INSERT", key_.bytes,   "CAPACITY", capacity, "ERROR",
              rate,        "TIGHTENING", tightening, "SEED",   plan.seeding.seed_bytes()};
    }
    argv.emplace_back(head.scales ? "EXPANSION" : "NONSCALING");
    if (head.scales) argv.emplace_back(expansion);
    cx_.keys.effects()->write(cx_.keys, key_, argv);
  }

  Context& cx_;
  const Key key_;
  Found found_;
};

bool is_fraction(std::optional<double> number) { return number && *number > 0 && *number < 1; }

// ---- adding

template <bool kHasSeveral>
void add_items(Context& cx, Args args) {
  FilterEdit edit(cx, args.key());
  const bool existed = edit.exists();
  if (!edit.has_its_type() || !(existed || edit.create(FilterPlan(cx)))) return;
  if (kHasSeveral) cx.reply.array(args.size() - 2);
  edit.add(args.argv().subspan(2), existed);
}

void cmd_bf_add(Context& cx, Args args) { add_items<false>(cx, args); }
void cmd_bf_madd(Context& cx, Args args) { add_items<true>(cx, args); }

// Returns an error, or nothing. Valkey allows larger numbers, which its records may bring.
Bytes read_insert_option(Bytes name, Bytes value, bool replays, FilterPlan& plan) {
  const auto is = [&](Bytes option) { return equal_ignore_case(name, option); };
  if (is("capacity")) {
    plan.capacity = parse_int(value).value_or(0);
    if (plan.capacity < 1 || (plan.capacity > kBloomCapacityMax && !replays)) return "Bad capacity";
  } else if (is("expansion")) {
    plan.expansion = parse_int(value).value_or(-1);
    if (plan.expansion < 0 || plan.expansion > (replays ? UINT32_MAX : kBloomExpansionMax))
      return "Bad expansion";
  } else if (is("error")) {
    plan.seeding.error_rate = parse_double(value).value_or(0);
    if (!is_fraction(plan.seeding.error_rate)) return "Bad error rate";
  } else if (is("tightening")) {
    plan.seeding.tightening = parse_double(value).value_or(0);
    plan.is_of_valkey = true;
    if (!is_fraction(plan.seeding.tightening)) return "ERR TIGHTENING must be above 0 and below 1";
  } else if (is("seed")) {
    if (value.size() != plan.seeding.seed.size()) return "ERR SEED must have 32 bytes";
    std::ranges::copy(value, plan.seeding.seed.begin());
    plan.is_of_valkey = plan.has_seed = true;
  } else if (!replays || !is("validatescaleto")) {  // a check that Valkey has passed
    return "Unknown argument received";
  }
  return {};
}

void cmd_bf_insert(Context& cx, Args args) {
  FilterPlan plan(cx);
  bool may_create = true;
  size_t i = 2;
  for (; i < args.size() && !equal_ignore_case(args[i], "items"); i++) {
    if (equal_ignore_case(args[i], "nocreate")) {
      may_create = false;
    } else if (equal_ignore_case(args[i], "nonscaling")) {
      plan.may_scale = false;
    } else if (++i == args.size()) {
      return reply_wrong_arity(cx);
    } else if (const Bytes error =
                   read_insert_option(args[i - 1], args[i], cx.client.replays, plan);
               !error.empty()) {
      return cx.reply.error(error);
    }
  }
  const std::span<const Bytes> items = args.argv().subspan(std::min(i + 1, args.size()));
  if (items.empty() && !plan.is_of_valkey) return reply_wrong_arity(cx);
  FilterEdit edit(cx, args.key());
  if (!edit.exists() && !may_create) return cx.reply.error(err::kBloomAbsent);
  if (!edit.has_its_type() || !(edit.exists() || edit.create(plan))) return;
  cx.reply.array(items.size());
  edit.add(items, false);
}

// ---- making

// Returns an error, or nothing.
Bytes read_reservation(Args args, FilterPlan& plan) {
  const std::optional<double> rate = parse_double(args[2]);
  const std::optional<int64_t> capacity = parse_int(args[3]);
  if (!rate) return "ERR bad error rate";
  if (!is_fraction(rate)) return "ERR error rate must be in the range (0.000000, 1.000000)";
  if (!capacity) return "ERR bad capacity";
  if (*capacity < 1 || *capacity > kBloomCapacityMax)
    return "ERR capacity must be in the range [1, 1073741824]";
  plan.seeding.error_rate = *rate;
  plan.capacity = *capacity;
  std::optional<int64_t> expansion;
  for (size_t i = 4; i < args.size(); i++) {
    if (equal_ignore_case(args[i], "nonscaling")) {
      plan.may_scale = false;
      continue;
    }
    if (!equal_ignore_case(args[i], "expansion")) return err::kSyntax;
    if (++i == args.size()) return "ERR no expansion";
    expansion = parse_int(args[i]);
    if (!expansion) return "ERR bad expansion";
    if (*expansion < 0 || *expansion > kBloomExpansionMax)
      return "ERR expansion must be in the range [0, 32768]";
    plan.expansion = *expansion;
  }
  return expansion > 0 && !plan.may_scale ? "Nonscaling filters cannot expand" : Bytes();
}

void cmd_bf_reserve(Context& cx, Args args) {
  FilterPlan plan(cx);
  if (const Bytes error = read_reservation(args, plan); !error.empty())
    return cx.reply.error(error);
  FilterEdit edit(cx, args.key());
  if (!edit.has_its_type()) return;
  if (edit.exists()) return cx.reply.error("ERR item exists");
  if (edit.create(plan)) cx.reply.ok();
}

// The cursor is that which BF.SCANDUMP has given with the chunk: one more than where it ends.
void cmd_bf_loadchunk(Context& cx, Args args) {
  constexpr Bytes kBadData = "ERR received bad data";
  const std::optional<int64_t> cursor =
      integer_argument(cx, args[2], "ERR Second argument must be numeric");
  const Bytes chunk = args[3];
  FilterEdit edit(cx, args.key());
  if (!cursor || !edit.has_its_type()) return;
  if (!edit.exists()) {
    if (*cursor != 1) return cx.reply.error(err::kBloomAbsent);
    const std::optional<bloom::Outline> outline = bloom::read_header(chunk);
    if (!outline) return cx.reply.error(kBadData);
    if (edit.create(blob_without_layers(outline->head), outline->layers)) cx.reply.ok();
    return;
  }
  if (edit.filter().head().kind == bloom::Flavor::kValkey)
    return cx.reply.error(err::kBloomOfValkey);
  if (*cursor <= std::ssize(chunk)) return cx.reply.error(kBadData);
  const Bytes bits = bits_from(edit.filter(), static_cast<uint64_t>(*cursor) - 1 - chunk.size());
  if (bits.empty()) return cx.reply.error("ERR invalid offset - no link found");
  if (chunk.size() > bits.size())
    return cx.reply.error("ERR invalid chunk - Too big for current filter");
  edit.overwrite(bits.substr(0, chunk.size()), chunk);
  cx.reply.ok();
}

constexpr CommandSpec kBloomRows[] = {
    {.name = "bf.add",
     .run = cmd_bf_add,
     .arity = 3,
     .flags = kWrite | kDenyOom,
     .key_flags = "RW insert",
     .summary = "Adds an item to a Bloom filter.",
     .syntax = "key item"},
    {.name = "bf.insert",
     .run = cmd_bf_insert,
     .arity = -4,
     .flags = kWrite | kDenyOom,
     .key_flags = "RW insert",
     .summary = "Adds items to a Bloom filter, and says how to make it if it is absent.",
     .syntax = "key [CAPACITY capacity:integer] [ERROR error:double] [EXPANSION expansion:integer] "
               "[TIGHTENING tightening:double] [SEED seed] [NOCREATE] [NONSCALING] ITEMS item..."},
    {.name = "bf.loadchunk",
     .run = cmd_bf_loadchunk,
     .arity = 4,
     .flags = kWrite | kDenyOom | kSolo,
     .key_flags = "RW update",
     .complexity = "O(N) where N is the size of the chunk",
     .summary = "Restores a piece of a Bloom filter that BF.SCANDUMP has given.",
     .syntax = "key cursor data"},
    {.name = "bf.madd",
     .run = cmd_bf_madd,
     .arity = -3,
     .flags = kWrite | kDenyOom,
     .key_flags = "RW insert",
     .summary = "Adds several items to a Bloom filter.",
     .syntax = "key item..."},
    {.name = "bf.reserve",
     .run = cmd_bf_reserve,
     .arity = -4,
     .flags = kWrite | kDenyOom | kSolo,
     .key_flags = {"RW insert", KeyFlags::kIfAbsent},
     .complexity = "O(N) where N is the size of the filter",
     .summary = "Makes an empty Bloom filter.",
     .syntax = "key error-rate:double capacity:integer [EXPANSION expansion:integer] [NONSCALING]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kBloomCommands =
    command_rows<kBloomRows, kBloomGroup>();

}  // namespace cobnut
