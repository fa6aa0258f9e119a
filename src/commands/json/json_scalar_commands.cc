// The JSON commands that change numbers, booleans and strings.
#include <algorithm>
#include <cmath>

#include "commands/families.h"
#include "commands/json/json_write.h"
#include "types/json/writer.h"

namespace cobnut {
namespace {

using json::Integer;
using json::Kind;
using json::Node;

// ---- numbers. The event names the operation.

// Nothing: the result is below -2^63, above `most`, or no integer.
std::optional<Integer> exact_result(Event operation, Integer a, Integer b, Integer most) {
  Integer result = 1;
  bool overflows = false;
  if (operation == Event::kJsonNumincrby) {
    result = a + b;
  } else if (operation == Event::kJsonNummultby) {
    overflows = __builtin_mul_overflow(a, b, &result);
  } else {
    overflows = b < 0;
    // Beyond 64 factors only their parity matters, or the result has overflowed.
    for (Integer left = b > 64 ? 64 + b % 2 : b; left > 0 && !overflows; left--)
      overflows = __builtin_mul_overflow(result, a, &result);
  }
  return overflows || result < INT64_MIN || result > most ? std::nullopt : std::optional(result);
}

bool is_integer_up_to(Integer most, Node number) {
  return number.is(Kind::kInteger) && number.integer() <= most;
}

// No value: the call has failed. Redis computes with unsigned integers only in arrays.
Node add_result(JsonCall& call, JsonResults& results, Event operation,
                const json::Location& location, Node operand) {
  const Node old = location.value;
  const bool as_valkey = call.cx.client.speaks_valkey;
  const bool is_element = location.parent != nullptr && location.parent->value.is(Kind::kArray);
  const Integer most = is_element && !as_valkey ? UINT64_MAX : uint64_t{INT64_MAX};
  if (is_integer_up_to(most, old) && is_integer_up_to(most, operand)) {
    if (const auto exact = exact_result(operation, old.integer(), operand.integer(), most))
      return results.add_integer(*exact);
    if (!as_valkey) {
      call.refuse("ERR numeric overflow");
      return Node();
    }
  }
  const double a = old.real(), b = operand.real();
  const double result = operation == Event::kJsonNumincrby   ? a + b
                        : operation == Event::kJsonNummultby ? a * b
                                                             : std::pow(a, b);
  if (std::isfinite(result)) return results.add_double(result);
  call.refuse("ERR result is not a number");
  return Node();
}

void reply_numbers(JsonCall& call, const json::Path& path, JsonResults& results) {
  if (call.has_resp3_forms()) return results.reply_all(JsonFormat::kExpand);
  if (path.is_legacy && !results.last())
    return call.refuse("ERR Path does not exist or does not contains a number");
  if (path.is_legacy) return call.reply_value(results.last(), JsonFormat::kText);
  json::Buffer text;
  json::Printer printer(text, {});
  printer.open('[');
  for (const Node result : results.all()) {
    printer.begin_element();
    printer.value(result ? result : Node(json::kPackedNull.begin()));
  }
  printer.close(']');
  call.reply_text(text);
}

template <Event kOperation>
void cmd_json_compute(JsonCall& call) {
  JsonWrite write(call);
  const Node operand = call.value(3).first();
  JsonResults results(call);
  write.each_match([&](const json::Location& match) {
    if (!match.value.is_number()) return results.add();
    if (!operand.is_number()) return call.refuse("bad input number");
    const Node result = add_result(call, results, kOperation, match, operand);
    if (!result) return;
    write.change.replace(match, result.bytes());
    write.has_plain_args = kOperation == Event::kJsonNumincrby &&
                           is_integer_up_to(INT64_MAX, result) &&
                           std::max(match.value.integer(), operand.integer()) <= INT64_MAX;
  });
  if (write.commit(kOperation)) reply_numbers(call, write.path, results);
}

// ---- booleans and strings

void cmd_json_toggle(JsonCall& call) {
  JsonWrite write(call);
  JsonResults results(call);
  write.each_match([&](const json::Location& match) {
    if (match.value.is(Kind::kBoolean)) {
      results.add_integer(!match.value.boolean());
      write.change.replace(match, match.value.boolean() ? json::kPackedFalse : json::kPackedTrue);
    } else {
      results.add();
    }
  });
  write.has_plain_args = call.args.size() == 3;
  if (!write.commit(Event::kJsonToggle)) return;
  if (write.path.is_legacy && results.last())
    return call.cx.reply.bulk(results.last().integer() != 0 ? "true" : "false");
  results.reply(write.path, "ERR Path does not exist or not a bool");
}

void cmd_json_strappend(JsonCall& call) {
  const size_t argc = call.args.size();
  if (argc > 4) return call.refuse_arity();
  JsonWrite write(call, argc == 4 ? 2 : argc);
  const Node suffix = call.value(argc - 1).first();
  JsonResults results(call);
  write.each_match([&](const json::Location& match) {
    if (!match.value.is(Kind::kString)) return results.add();
    if (!suffix.is(Kind::kString)) return call.refuse_kind(Kind::kString, suffix);
    results.add_integer(match.value.text().size() + suffix.text().size());
    write.change.extend(match, suffix);
  });
  write.has_plain_args = true;
  if (write.commit(Event::kJsonStrappend))
    results.reply(write.path, "ERR Path does not exist or not a string");
}

constexpr KeyFlags kChangesScalar{"RW access update", KeyFlags::kIfExists};

constexpr CommandSpec kJsonScalarRows[] = {
    {.name = "json.numincrby",
     .run = run_json<cmd_json_compute<Event::kJsonNumincrby>>,
     .arity = 4,
     .flags = kWrite,
     .key_flags = kChangesScalar,
     .record = record_value,
     .summary = "Adds to JSON numbers.",
     .syntax = "key path value:double"},
    {.name = "json.nummultby",
     .run = run_json<cmd_json_compute<Event::kJsonNummultby>>,
     .arity = 4,
     .flags = kWrite,
     .key_flags = kChangesScalar,
     .record = record_value,
     .summary = "Multiplies JSON numbers.",
     .syntax = "key path value:double"},
    {.name = "json.numpowby",
     .run = run_json<cmd_json_compute<Event::kJsonNumpowby>>,
     .arity = 4,
     .flags = kWrite,
     .key_flags = kChangesScalar,
     .record = record_value,
     .summary = "Raises JSON numbers to a power.",
     .syntax = "key path value:double"},
    {.name = "json.strappend",
     .run = run_json<cmd_json_strappend>,
     .arity = -3,
     .flags = kWrite | kDenyOom,
     .key_flags = kChangesScalar,
     .record = record_value,
     .summary = "Appends to JSON strings.",
     .syntax = "key [path] value"},
    {.name = "json.toggle",
     .run = run_json<cmd_json_toggle>,
     .arity = -2,
     .flags = kWrite,
     .key_flags = kChangesScalar,
     .record = record_value,
     .summary = "Inverts JSON booleans.",
     .syntax = "key [path]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kJsonScalarCommands =
    command_rows<kJsonScalarRows, kJsonGroup>();

}  // namespace cobnut
