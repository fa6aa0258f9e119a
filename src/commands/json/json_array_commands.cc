// The JSON commands that change arrays.
#include <algorithm>

#include "base/errors.h"
#include "base/numbers.h"
#include "base/text.h"
#include "commands/families.h"
#include "commands/json/json_write.h"
#include "types/json/writer.h"

namespace cobnut {
namespace {

// Calls change_one(array, its length) for each match that is an array. That adds one result.
template <typename ChangeOne>
void each_array(JsonWrite& write, JsonResults& results, ChangeOne change_one) {
  write.each_match([&](const json::Location& match) {
    match.value.is(json::Kind::kArray) ? change_one(match, match.value.count()) : results.add();
  });
}

// The nearest element. A negative index counts from the end.
int64_t nearest_index(int64_t index, int64_t length) {
  return std::max<int64_t>(index < 0 ? index + length : std::min(index, length - 1), 0);
}

// No index: at the end.
void insert_elements(JsonCall& call, std::optional<int64_t> index, Event event) {
  const std::span<const Bytes> texts = call.args.argv().subspan(index ? 4 : 3);
  const JsonValues values = call.values(texts, call.args.key());
  JsonWrite write(call);
  JsonResults results(call);
  each_array(write, results, [&](const json::Location& array, int64_t length) {
    int64_t at = index.value_or(length);
    if (at < 0) at = length == 0 && call.cx.client.speaks_valkey ? 0 : at + length;
    if (at < 0 || at > length) return call.refuse("ERR index out of bounds");
    write.change.insert(array, static_cast<uint32_t>(at), values.packed,
                        static_cast<uint32_t>(texts.size()));
    write.change.note_depth(array.depth + 1 + values.depth);
    results.add_integer(length + std::ssize(texts));
  });
  write.has_plain_args = !index;
  if (write.commit(event)) results.reply(write.path, err::kJsonNoArray);
}

void cmd_json_arrappend(JsonCall& call) {
  insert_elements(call, std::nullopt, Event::kJsonArrappend);
}

void cmd_json_arrinsert(JsonCall& call) {
  insert_elements(call, call.integer(3), Event::kJsonArrinsert);
}

void cmd_json_arrtrim(JsonCall& call) {
  const int64_t start = call.integer(3), stop = call.integer(4);
  const bool as_valkey = call.cx.client.speaks_valkey;  // which never counts from the end
  JsonWrite write(call);
  JsonResults results(call);
  each_array(write, results, [&](const json::Location& array, int64_t length) {
    const int64_t first = start >= 0 ? start : as_valkey ? 0 : nearest_index(start, length);
    const int64_t end =
        length == 0 || (as_valkey && stop < 0) ? 0 : nearest_index(stop, length) + 1;
    const int64_t count = std::max<int64_t>(end - first, 0);
    write.change.trim(array, static_cast<uint32_t>(first), static_cast<uint32_t>(count));
    results.add_integer(count);
  });
  if (write.commit(Event::kJsonArrtrim)) results.reply(write.path, err::kJsonNoArray);
}

// It outlasts the change of the document.
json::Node copy_of(JsonCall& call, json::Node value) {
  json::Buffer flat;
  if (call.spend(value.whole_size())) json::write_flat(flat, value);
  if (flat.failed()) call.refuse(err::kOutOfMemory);
  return json::Node(call.keep(flat.bytes()).begin());
}

// As on Redis, an index that is no number means the last element.
void cmd_json_arrpop(JsonCall& call) {
  const Args& args = call.args;
  const size_t at = args.size() > 3 && equal_ignore_case(args[2], "format") ? 4 : 2;
  const JsonFormat format = at == 4 ? call.format(args[3], "strings") : JsonFormat::kText;
  if (args.size() > at + 2) return call.refuse_arity();
  const int64_t index = args.size() > at + 1 ? parse_int(args[at + 1]).value_or(-1) : -1;
  JsonWrite write(call, at);
  if (write.path.is_legacy && format != JsonFormat::kText)
    return call.refuse("ERR FORMAT EXPAND needs a path with $");
  JsonResults results(call);
  bool has_array = false;
  each_array(write, results, [&](const json::Location& array, int64_t length) {
    has_array = true;
    const auto element =
        call.element(array.value, static_cast<uint64_t>(nearest_index(index, length)));
    if (element) write.change.remove(array.below(*element));
    results.add(element ? copy_of(call, element->value) : json::Node());
  });
  if (!write.commit(Event::kJsonArrpop)) return;
  if (!write.path.is_legacy) return results.reply_all(format);
  has_array ? call.reply_value(results.last(), format) : call.refuse(err::kJsonNoArray);
}

constexpr CommandSpec kJsonArrayRows[] = {
    {.name = "json.arrappend",
     .run = run_json<cmd_json_arrappend>,
     .arity = -4,
     .flags = kWrite | kDenyOom,
     .key_flags = kJsonInserts,
     .key_flags_of = reads_if_filtered<kJsonInserts.bits>,
     .record = record_value,
     .summary = "Appends values to JSON arrays.",
     .syntax = "key path value..."},
    {.name = "json.arrinsert",
     .run = run_json<cmd_json_arrinsert>,
     .arity = -5,
     .flags = kWrite | kDenyOom,
     .key_flags = kJsonInserts,
     .key_flags_of = reads_if_filtered<kJsonInserts.bits>,
     .record = record_value,
     .summary = "Inserts values into JSON arrays.",
     .syntax = "key path index value..."},
    {.name = "json.arrpop",
     .run = run_json<cmd_json_arrpop>,
     .arity = -2,
     .flags = kWrite,
     .key_flags = "RW access delete",
     .record = record_value,
     .summary = "Removes an element from JSON arrays, and returns it.",
     .syntax = "key [FORMAT format{STRINGS | EXPAND1 | EXPAND}] [place{path [index]}]"},
    {.name = "json.arrtrim",
     .run = run_json<cmd_json_arrtrim>,
     .arity = 5,
     .flags = kWrite,
     .key_flags = kJsonDeletes,
     .key_flags_of = reads_if_filtered<kJsonDeletes.bits>,
     .record = record_value,
     .summary = "Keeps only a range of the elements of JSON arrays.",
     .syntax = "key path start:integer stop:integer"},
};

}  // namespace

constinit const std::span<const CommandSpec> kJsonArrayCommands =
    command_rows<kJsonArrayRows, kJsonGroup>();

}  // namespace cobnut
