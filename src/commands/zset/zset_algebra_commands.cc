// Unions, intersections and differences of sorted sets, replied, stored or counted.
#include <algorithm>
#include <cmath>
#include <vector>

#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/zset/zset_commands.h"
#include "server_state/server.h"
#include "types/listpack/entry_set.h"
#include "types/set/set.h"

namespace cobnut {
namespace {

enum class Operation : uint8_t { kUnion, kIntersection, kDifference };
// kCount (Redis 8.8): the sum of the weights, whatever the scores.
enum class Aggregate : uint8_t { kSum, kMin, kMax, kCount };

// One input: a sorted set, a set, whose members have the score 1, or a key that is not there.
struct Operand {
  Key key;
  Zset zset;
  std::optional<SetView> set;
  double weight = 1;
  bool replays_redis;  // the command comes from a Redis master or its AOF

  Operand(Context& cx, Bytes name, Found found)
      : key(name),
        zset(cx.keys.at(key), cx.keys.db(), key, {}),
        replays_redis(cx.client.replays && !cx.client.speaks_valkey) {
    open(cx, found);
  }
  void open(Context& cx, Found found) {
    const bool is_set = found && found->type() == Type::kSet;
    zset = Zset(cx.keys.at(key), cx.keys.db(), key, is_set ? Found() : found);
    set.reset();
    if (is_set) set.emplace(*found.entry, cx.keys.expiry_cutoff_ms());
  }
  size_t size() const { return set ? set->size() : zset.size(); }
  std::optional<double> score(Bytes member) const {
    if (!set) return zset.score(member);
    return set->contains(member) ? std::optional(1.0) : std::nullopt;
  }
  // Calls visit(Bytes member, double score) for each. An integer is valid only during the call.
  template <typename Visit>
  void visit_all(const Visit& visit) const {
    if (!set) return zset.visit_all(visit);
    char digits[kIntTextMax];
    set->for_each([&](const SetMember& member) { visit(member.text(digits), 1.0); });
  }
  // The same until `visit` returns false.
  template <typename Visit>
  void visit_while(const Visit& visit) const {
    if (!set) return zset.visit_all(visit);
    char digits[kIntTextMax];
    set->visit_while([&](const SetMember& member) { return visit(member.text(digits), 1.0); });
  }
};

struct AlgebraOptions {
  size_t inputs_at = 0;  // argument of the first key
  size_t inputs = 0;
  std::vector<double> weights;
  Aggregate aggregate = Aggregate::kSum;
  bool with_scores = false;
  int64_t limit = 0;  // ZINTERCARD; 0: none
};

enum class Form : uint8_t { kReplied, kStored, kCounted };

// "numkeys key ..." from argument `at` on. False: an error is replied.
bool parse_inputs(Context& cx, Args args, size_t at, AlgebraOptions* parsed) {
  const auto count = integer_argument(cx, args[at]);
  if (!count) return false;
  if (*count < 1) {
    cx.reply.error_format(err::kNoInputKeys, static_cast<int>(cx.spec.name.size()),
                          cx.spec.name.data());
    return false;
  }
  if (static_cast<uint64_t>(*count) > args.size() - (at + 1)) return failed(cx, err::kSyntax);
  parsed->inputs_at = at + 1;
  parsed->inputs = static_cast<size_t>(*count);
  return true;
}

// False: WRONGTYPE is replied.
bool open_inputs(Context& cx, Args args, const AlgebraOptions& parsed,
                 std::vector<Operand>* inputs) {
  inputs->reserve(parsed.inputs);
  for (size_t i = 0; i < parsed.inputs; i++) {
    const Bytes name = args[parsed.inputs_at + i];
    const Found found = cx.keys.find(Key(name));
    if (found && found->type() != Type::kZset && found->type() != Type::kSet)
      return failed(cx, err::kWrongType);
    inputs->emplace_back(cx, name, found);
  }
  return true;
}

bool parse_weights(Context& cx, std::span<const Bytes> texts, AlgebraOptions* parsed) {
  parsed->weights.clear();
  for (const Bytes text : texts) {
    const auto weight = parse_double(text);
    if (!weight) return failed(cx, err::kWeightNotFloat);
    parsed->weights.push_back(*weight);
  }
  return true;
}

bool parse_aggregate(Bytes text, AlgebraOptions* parsed) {
  if (equal_ignore_case(text, "sum"))
    parsed->aggregate = Aggregate::kSum;
  else if (equal_ignore_case(text, "min"))
    parsed->aggregate = Aggregate::kMin;
  else if (equal_ignore_case(text, "max"))
    parsed->aggregate = Aggregate::kMax;
  else if (equal_ignore_case(text, "count"))
    parsed->aggregate = Aggregate::kCount;
  else
    return false;
  return true;
}

// The arguments after the keys. False: an error is replied.
bool parse_options(Context& cx, std::span<const Bytes> options, Operation operation, Form form,
                   AlgebraOptions* parsed) {
  const bool weighs = operation != Operation::kDifference && form != Form::kCounted;
  for (size_t i = 0; i < options.size(); ++i) {
    const Bytes arg = options[i];
    const size_t behind = options.size() - i - 1;
    if (weighs && behind >= parsed->inputs && equal_ignore_case(arg, "weights")) {
      if (!parse_weights(cx, options.subspan(i + 1, parsed->inputs), parsed)) return false;
      i += parsed->inputs;
    } else if (weighs && behind >= 1 && equal_ignore_case(arg, "aggregate")) {
      if (!parse_aggregate(options[++i], parsed)) return failed(cx, err::kSyntax);
    } else if (form == Form::kReplied && equal_ignore_case(arg, "withscores")) {
      parsed->with_scores = true;
    } else if (form == Form::kCounted && behind >= 1 && equal_ignore_case(arg, "limit")) {
      const auto limit = parse_int(options[++i]);
      if (!limit || *limit < 0) return failed(cx, err::kLimitNegative);
      parsed->limit = *limit;
    } else {
      return failed(cx, err::kSyntax);
    }
  }
  return true;
}

// Sums of opposite infinities count as 0.
double aggregated(double a, double b, Aggregate aggregate) {
  if (aggregate == Aggregate::kMin) return b < a ? b : a;
  if (aggregate == Aggregate::kMax) return b > a ? b : a;
  const double sum = a + b;
  return std::isnan(sum) ? 0 : sum;
}

double weighed(double score, double weight, Aggregate aggregate) {
  if (aggregate == Aggregate::kCount) return weight;
  const double product = score * weight;
  return std::isnan(product) ? 0 : product;
}

// REQUIRES: the largest input is the last.
void unite(const std::vector<Operand>& inputs, Aggregate aggregate, CommandMemory& memory,
           ZsetResult* result) {
  size_t expected = 0;
  for (const Operand& input : inputs) expected += input.size();
  expected = std::min(expected, 2 * inputs.back().size());  // many inputs may well overlap
  if (!memory.take(expected * kZsetResultBytes)) return;
  result->reserve(expected);
  listpack::EntrySet members(expected);  // a member's place is its index in the result, plus 1
  for (const Operand& input : inputs) {
    input.visit_all([&](Bytes member, double score) {
      if (result->size() >= expected && !memory.take(kZsetResultBytes)) return;
      const double value = weighed(score, input.weight, aggregate);
      ASSERT(result->size() < UINT32_MAX);
      const auto is_equal = [&](uint32_t at) { return (*result)[at - 1].member == member; };
      const auto next = static_cast<uint32_t>(result->size() + 1);
      const uint32_t place = members.find_or_add(member, next, is_equal);
      if (place == next) return result->add(member, value);
      if (result->size() >= expected) memory.put_back(kZsetResultBytes);
      double& total = (*result)[place - 1].score;
      total = aggregated(total, value, aggregate);
    });
  }
}

// Returns the term of an input of an intersection other than the smallest. Redis leaves 0 * inf as
// NaN there, and a replica must store what its master has stored.
double later_term(double score, const Operand& input, Aggregate aggregate) {
  if (input.replays_redis && aggregate != Aggregate::kCount) return score * input.weight;
  return weighed(score, input.weight, aggregate);
}

// Calls found(member, score) for what is in all inputs, until it returns false.
template <typename Found>
void intersect(const std::vector<Operand>& inputs, Aggregate aggregate, Found found) {
  const std::span<const Operand> others = std::span(inputs).subspan(1);
  inputs[0].visit_while([&](Bytes member, double first_score) {
    double score = weighed(first_score, inputs[0].weight, aggregate);
    for (const Operand& input : others) {
      const auto other = input.score(member);
      if (!other) return true;
      score = aggregated(score, later_term(*other, input, aggregate), aggregate);
    }
    return found(member, score);
  });
}

void subtract(const std::vector<Operand>& inputs, CommandMemory& memory, ZsetResult* result) {
  const std::span<const Operand> others = std::span(inputs).subspan(1);
  inputs[0].visit_all([&](Bytes member, double score) {
    for (const Operand& input : others) {
      if (input.score(member)) return;
    }
    if (memory.take(kZsetResultBytes)) result->add(member, score);
  });
}

void compute(const std::vector<Operand>& inputs, Operation operation, Aggregate aggregate,
             CommandMemory& memory, ZsetResult* result) {
  if (operation == Operation::kDifference) return subtract(inputs, memory, result);
  if (operation == Operation::kUnion) return unite(inputs, aggregate, memory, result);
  intersect(inputs, aggregate, [&](Bytes member, double score) {
    if (!memory.take(kZsetResultBytes)) return false;
    result->add(member, score);
    return true;
  });
}

void reply_result(Context& cx, ZsetResult& result, bool with_scores) {
  reply_elements_header(cx, result.size(), with_scores);
  for (const auto& [member, score] : result.sorted()) reply_element(cx, member, score, with_scores);
}

// The smallest input first: as Redis adds up scores, and least work for an intersection.
void sort_by_size(std::vector<Operand>* inputs) {
  std::stable_sort(inputs->begin(), inputs->end(),
                   [](const Operand& a, const Operand& b) { return a.size() < b.size(); });
}

// Looks everything up again: finding an expired key deletes it, which invalidates earlier Found
// handles.
void reopen(Context& cx, std::vector<Operand>* inputs) {
  for (Operand& input : *inputs) input.open(cx, cx.keys.peek(input.key));
}

void reply_counted(Context& cx, const std::vector<Operand>& inputs, int64_t limit) {
  int64_t count = 0;
  intersect(inputs, Aggregate::kSum, [&](Bytes, double) {
    count++;
    return limit == 0 || count < limit;
  });
  cx.reply.integer(count);
}

// `at`: the argument that says how many keys follow.
void run(Context& cx, Args args, size_t at, Operation operation, Form form, Event event) {
  AlgebraOptions parsed;
  if (!parse_inputs(cx, args, at, &parsed)) return;
  std::vector<Operand> inputs;
  if (!open_inputs(cx, args, parsed, &inputs)) return;
  const auto options = args.argv().subspan(parsed.inputs_at + parsed.inputs);
  if (!parse_options(cx, options, operation, form, &parsed)) return;
  for (size_t i = 0; i < parsed.weights.size(); i++) inputs[i].weight = parsed.weights[i];
  reopen(cx, &inputs);
  if (operation != Operation::kDifference) sort_by_size(&inputs);
  if (form == Form::kCounted) return reply_counted(cx, inputs, parsed.limit);
  CommandMemory memory(cx);
  ZsetResult result;
  compute(inputs, operation, parsed.aggregate, memory, &result);
  result.sorted();  // The sort needs a buffer.
  if (!memory.finish()) return;
  if (form == Form::kStored) return reply_stored(cx, Key(args[1]), result, event);
  reply_result(cx, result, parsed.with_scores);
}

template <Operation kOperation, Form kForm, Event kEvent = Event::kNone>
void cmd_combine(Context& cx, Args args) {
  run(cx, args, kForm == Form::kStored ? 2 : 1, kOperation, kForm, kEvent);
}

constexpr KeyUse kStoreKeys[] = {{{1, 1, 1}, "OW update"},
                                 {{.first = 3, .last = -1, .step = 1, .count_at = 2}, "RO access"}};
constexpr std::string_view kUnionCost =
    "O(N)+O(M*log(M)), where N is the sum of the sizes of the inputs and M the size of the result.";
constexpr std::string_view kInterCost =
    "O(N*K)+O(M*log(M)), where N is the size of the smallest input, K the number of inputs and M "
    "the size of the result.";
constexpr std::string_view kDiffCost =
    "O(N*K)+O(M*log(M)), where N is the size of the first input, K the number of inputs and M the "
    "size of the result.";

constexpr CommandSpec kZsetAlgebraRows[] = {
    {.name = "zdiff",
     .run = cmd_combine<Operation::kDifference, Form::kReplied>,
     .arity = -3,
     .flags = kReadonly | kMovableKeys,
     .keys = {.first = 2, .last = -1, .step = 1, .count_at = 1},
     .key_flags = "RO access",
     .since = "6.2.0",
     .complexity = kDiffCost,
     .summary = "Returns what is in the first sorted set and in none of the others.",
     .syntax = "numkeys key... [WITHSCORES]"},
    {.name = "zdiffstore",
     .run = cmd_combine<Operation::kDifference, Form::kStored, Event::kZdiffstore>,
     .arity = -4,
     .flags = kWrite | kDenyOom | kMovableKeys,
     .keys = {1, 1, 1},
     .key_uses = kStoreKeys,
     .route = Route::kCustom,
     .since = "6.2.0",
     .complexity = kDiffCost,
     .summary = "Stores what is in the first sorted set and in none of the others.",
     .syntax = "destination:key numkeys key#1..."},
    {.name = "zinter",
     .run = cmd_combine<Operation::kIntersection, Form::kReplied>,
     .arity = -3,
     .flags = kReadonly | kMovableKeys,
     .keys = {.first = 2, .last = -1, .step = 1, .count_at = 1},
     .key_flags = "RO access",
     .since = "6.2.0",
     .complexity = kInterCost,
     .summary = "Returns what is in all of the sorted sets.",
     .syntax = "numkeys key... [WEIGHTS weight:integer...] [AGGREGATE aggregate{SUM | MIN | MAX}] "
               "[WITHSCORES]"},
    {.name = "zintercard",
     .run = cmd_combine<Operation::kIntersection, Form::kCounted>,
     .arity = -3,
     .flags = kReadonly | kMovableKeys,
     .keys = {.first = 2, .last = -1, .step = 1, .count_at = 1},
     .key_flags = "RO access",
     .since = "7.0.0",
     .complexity = "O(N*K), where N is the size of the smallest input and K the number of inputs.",
     .summary = "Counts what is in all of the sorted sets.",
     .syntax = "numkeys key... [LIMIT limit:integer]"},
    {.name = "zinterstore",
     .run = cmd_combine<Operation::kIntersection, Form::kStored, Event::kZinterstore>,
     .arity = -4,
     .flags = kWrite | kDenyOom | kMovableKeys,
     .keys = {1, 1, 1},
     .key_uses = kStoreKeys,
     .route = Route::kCustom,
     .since = "2.0.0",
     .complexity = kInterCost,
     .summary = "Stores what is in all of the sorted sets.",
     .syntax = "destination:key numkeys key#1... [WEIGHTS weight:integer...] [AGGREGATE "
               "aggregate{SUM | MIN | MAX}]"},
    {.name = "zunion",
     .run = cmd_combine<Operation::kUnion, Form::kReplied>,
     .arity = -3,
     .flags = kReadonly | kMovableKeys,
     .keys = {.first = 2, .last = -1, .step = 1, .count_at = 1},
     .key_flags = "RO access",
     .since = "6.2.0",
     .complexity = kUnionCost,
     .summary = "Returns what is in any of the sorted sets.",
     .syntax = "numkeys key... [WEIGHTS weight:integer...] [AGGREGATE aggregate{SUM | MIN | MAX}] "
               "[WITHSCORES]"},
    {.name = "zunionstore",
     .run = cmd_combine<Operation::kUnion, Form::kStored, Event::kZunionstore>,
     .arity = -4,
     .flags = kWrite | kDenyOom | kMovableKeys,
     .keys = {1, 1, 1},
     .key_uses = kStoreKeys,
     .route = Route::kCustom,
     .since = "2.0.0",
     .complexity = kUnionCost,
     .summary = "Stores what is in any of the sorted sets.",
     .syntax = "destination:key numkeys key#1... [WEIGHTS weight:integer...] [AGGREGATE "
               "aggregate{SUM | MIN | MAX}]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kZsetAlgebraCommands =
    command_rows<kZsetAlgebraRows, kZsetGroup>();

}  // namespace cobnut
