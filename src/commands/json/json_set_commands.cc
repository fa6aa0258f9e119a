// The JSON commands that store and delete values of any kind.
#include <algorithm>
#include <map>

#include "base/errors.h"
#include "base/text.h"
#include "command/arguments.h"
#include "command/well_formed.h"
#include "commands/families.h"
#include "commands/json/json_write.h"
#include "types/json/writer.h"

namespace cobnut {
namespace {

using json::Kind;
using json::Node;

constexpr Bytes kOnlyAtRoot = "ERR new objects must be created at the root";

struct Assignment {
  json::Path path;
  JsonValues value = {};
  bool may_replace = true, may_add = true;
};

// Adds the last name of the path to each object before it that lacks the name.
void add_members(JsonCall& call, json::Change& change, Node root, const Assignment& wanted) {
  const json::Selector& last = *wanted.path.last->selectors;
  if (wanted.path.last->descends || last.next != nullptr ||
      last.kind != json::Selector::Kind::kName)
    return;
  json::Matches parents = json::select(wanted.path, root, call, wanted.path.last);
  json::drop_repeats(parents);
  for (const json::Place* parent : parents) {
    if (!parent->value.is(Kind::kObject) || call.member(parent->value, last.name)) continue;
    change.add(*parent, last.name, wanted.value.packed);
    change.note_depth(parent->depth + 1 + wanted.value.depth);
  }
}

// Adds the edits to `change`. Returns an error, or nothing.
Bytes assign(JsonCall& call, json::Change& change, Node root, const Assignment& wanted) {
  json::Matches matches = json::select(wanted.path, root, call);
  json::drop_repeats(matches);
  json::drop_inner(matches);
  for (size_t i = 0; i < matches.size() && wanted.may_replace; i++) {
    change.replace(*matches[i], wanted.value.packed);
    change.note_depth(matches[i]->depth + wanted.value.depth);
  }
  if (!wanted.may_add || wanted.path.is_root()) return {};
  if (!call.cx.client.speaks_valkey) {
    if (!change.edits().empty()) return {};
    if (!wanted.path.is_singular) return "Err wrong static path";
    if (matches.empty() && wanted.path.last->selectors->kind == json::Selector::Kind::kIndex)
      return "ERR array index out of range";
  }
  add_members(call, change, root, wanted);
  return {};
}

void set_and_reply(JsonCall& call, JsonWrite& write, const Assignment& wanted, Event event) {
  Reply& reply = call.cx.reply;
  if (call.failed()) return;
  if (!write.root || wanted.path.is_root()) {
    if (!(write.root ? wanted.may_replace : wanted.may_add)) return reply.null();
    if (!wanted.path.is_root()) return call.refuse(kOnlyAtRoot);
    if (write.put(wanted.value.packed, event)) reply.ok();
    return;
  }
  if (const Bytes error = assign(call, write.change, write.root, wanted); !error.empty())
    return call.refuse(error);
  if (write.commit(event)) write.change.edits().empty() ? reply.null() : reply.ok();
}

json::FloatWidth width_named(JsonCall& call, Bytes name) {
  constexpr std::pair<Bytes, json::FloatWidth> kWidths[] = {{"fp16", json::kFloat16},
                                                            {"bf16", json::kBrainFloat},
                                                            {"fp32", json::kFloat32},
                                                            {"fp64", json::kFloat64}};
  for (const auto& [its_name, width] : kWidths) {
    if (equal_ignore_case(name, its_name)) return width;
  }
  return call.refuse("ERR invalid FPHA type"), json::kFloat64;
}

void cmd_json_set(JsonCall& call) {
  const Args& args = call.args;
  Assignment wanted{call.path(2)};
  json::FloatWidth width = json::kFloat64;
  for (size_t i = 4; i < args.size(); i++) {
    const auto is = [&](Bytes option) { return equal_ignore_case(args[i], option); };
    const auto next = [&] { return ++i < args.size() ? args[i] : (call.refuse_arity(), Bytes()); };
    if ((is("nx") || is("xx")) && wanted.may_add && wanted.may_replace) {
      (is("nx") ? wanted.may_replace : wanted.may_add) = false;
    } else if (is("fpha")) {
      width = width_named(call, next());
    } else if (!is("format")) {
      return call.refuse(err::kSyntax);
    } else if (const Bytes name = next(); !has_option({&name, 1}, {"json", "string"})) {
      return call.refuse("ERR wrong format");
    }
  }
  wanted.value = call.values(args.words().subspan(3, 1), args.key(), width);
  JsonWrite write(call, args.key(), wanted.path);
  write.has_plain_words = args.size() <= 5;
  set_and_reply(call, write, wanted, Event::kJsonSet);
}

KeyFlags json_set_flags(const Args& args) {
  return args.size() > 4 && has_option(args.words().subspan(4), {"xx"}) ? KeyFlags::kIfExists : 0;
}

void cmd_json_merge(JsonCall& call) {
  if (call.args.size() > 4) return call.refuse(err::kSyntax);
  const JsonValues patch = call.value(3);
  JsonWrite write(call);
  const json::Matches matches = write.root ? write.matches() : json::Matches();
  if (matches.empty()) return set_and_reply(call, write, {write.path, patch}, Event::kJsonMerge);
  for (const json::Place* match : matches) write.change.note_depth(match->depth + patch.depth);
  json::merge(write.change, matches, patch.first(), call);
  if (write.commit(Event::kJsonMerge)) call.cx.reply.ok();
}

// ---- JSON.MSET

using Assignments = std::vector<const Assignment*>;

// Makes them on a copy. As on Redis, it is no error if one takes away the place of a later one.
bool rehearse(JsonCall& call, const Key& key, Node root, const Assignments& all) {
  json::Buffer copy;
  json::write_flat(copy, root);
  for (const Assignment* each : all) {
    if (copy.failed()) return written(call.cx, Written::kNoMemory);
    json::Change change(Node(copy.data()), {}, call);
    assign(call, change, Node(copy.data()), *each);
    if (!call.spend(copy.size()) || !may_apply(call, key, change)) return false;
    json::Buffer changed;
    if (change.edits().empty() || change.apply(nullptr, changed)) continue;
    if (changed.failed()) return written(call.cx, Written::kNoMemory);
    copy.cut(0);
    copy.append(changed.bytes());
  }
  return true;
}

// Several assignments to one key. Those by singular paths need no copy, since each adds at most
// one member, at a known depth.
bool may_assign_together(JsonCall& call, const Key& key, Node root, const Assignments& all) {
  size_t bytes = root.whole_size();
  for (const Assignment* each : all) {
    uint32_t depth = each->value.depth;
    bytes += each->value.packed.size();
    for (const json::Segment* at = each->path.segments; at != nullptr; at = at->next, depth++)
      bytes += at->selectors->name.size() + 2 * json::kHeadBytesMax;
    if (!each->path.is_singular || depth > call.depth_max()) return rehearse(call, key, root, all);
  }
  return may_store_document(call, key, bytes);
}

bool may_assign(JsonCall& call, const Key& key, Node root, const Assignment& wanted) {
  if (wanted.path.is_root()) return may_store_document(call, key, wanted.value.packed.size());
  json::Change change(root, {}, call);
  if (const Bytes error = root ? assign(call, change, root, wanted) : kOnlyAtRoot; !error.empty())
    call.refuse(error);
  return may_apply(call, key, change);
}

// Nothing changes unless each assignment can be made.
bool may_assign_all(JsonCall& call, std::span<const Assignment> all) {
  std::map<Bytes, Assignments> by_key;
  for (size_t i = 0; i < all.size(); i++) by_key[call.args.key(i).bytes].push_back(&all[i]);
  for (size_t i = 0; i < all.size(); i++) {
    const Key key = call.args.key(i);
    const Node root = call.root_of(call.cx.keys.peek(key).entry);
    if (!may_assign(call, key, root, all[i])) return false;
    const Assignments& of_key = by_key[key.bytes];
    const bool is_last_of_several = of_key.size() > 1 && of_key.back() == &all[i];
    if (root && is_last_of_several && !may_assign_together(call, key, root, of_key)) return false;
  }
  return true;
}

void cmd_json_mset(JsonCall& call) {
  const Args& args = call.args;
  if (args.size() % 3 != 1) return call.refuse_arity();
  std::vector<Assignment> all;
  for (size_t i = 0; i < args.key_count() && !call.failed(); i++) {
    const JsonValues value = call.values(args.words().subspan(3 * i + 3, 1), args.key(i));
    call.allow_for(value.packed.size());
    all.push_back({call.path(3 * i + 2), {call.keep(value.packed), value.depth}});
  }
  if (call.failed() || (!call.cx.client.replays && !may_assign_all(call, all))) return;
  call.lift_limits();
  for (size_t i = 0; i < all.size(); i++) {
    JsonWrite write(call, args.key(i), all[i].path);
    const bool is_root = write.path.is_root();
    if (!is_root && write.root) assign(call, write.change, write.root, all[i]);
    if (!(is_root ? write.put(all[i].value.packed, Event::kJsonMset)
                  : write.commit(Event::kJsonMset)))
      return;
  }
  call.cx.reply.ok();
}

// ---- deleting

void cmd_json_del(JsonCall& call) {
  JsonWrite write(call);
  if (call.failed()) return;
  if (!write.root) return call.cx.reply.integer(0);
  if (write.path.is_root()) return write.remove_key(), call.cx.reply.integer(1);
  json::Matches matches = write.matches();
  json::drop_inner(matches);
  for (const json::Place* match : matches) write.change.remove(*match);
  write.has_plain_words = call.args.size() == 3;
  if (write.change.empties_root() && !call.cx.client.speaks_valkey) {
    write.remove_key();
  } else if (!write.commit(Event::kJsonDel)) {
    return;
  }
  call.cx.reply.integer(std::ssize(matches));
}

// Empty: the value stays.
Bytes cleared(Node value, bool as_valkey) {
  if (value.is_number()) return value.real() == 0 ? Bytes() : json::kPackedZero;
  if (value.is_container() && value.count() > 0)
    return value.is(Kind::kArray) ? json::kPackedEmptyArray : json::kPackedEmptyObject;
  if (as_valkey && value.is(Kind::kString)) return json::kPackedEmptyString;
  return as_valkey && value.is(Kind::kBoolean) ? json::kPackedFalse : Bytes();
}

void cmd_json_clear(JsonCall& call) {
  if (call.args.size() > 3) return call.refuse_arity();
  JsonWrite write(call);
  json::Matches matches = write.matches();
  json::drop_inner(matches);
  for (const json::Place* match : matches) {
    const Bytes value = cleared(match->value, call.cx.client.speaks_valkey);
    if (!value.empty()) write.change.replace(*match, value);
  }
  if (write.commit(Event::kJsonClear)) call.cx.reply.integer(std::ssize(write.change.edits()));
}

constexpr CommandSpec kJsonSetRows[] = {
    json_write_row({.name = "json.clear",
                    .run = run_json<cmd_json_clear>,
                    .arity = -2,
                    .key_flags = "RW delete",
                    .summary = "Empties JSON arrays and objects, and sets numbers to 0.",
                    .syntax = "key [path]"}),
    json_write_row({.name = "json.del",
                    .run = run_json<cmd_json_del>,
                    .arity = -2,
                    .key_flags = "RW delete",
                    .summary = "Deletes JSON values. The key goes with its last one.",
                    .syntax = "key [path]"}),
    json_write_row({.name = "json.forget",
                    .run = run_json<cmd_json_del>,
                    .arity = -2,
                    .key_flags = "RW delete",
                    .summary = "Another name of JSON.DEL.",
                    .syntax = "key [path]"}),
    json_write_row({.name = "json.merge",
                    .run = run_json<cmd_json_merge>,
                    .arity = -4,
                    .flags = kDenyOom,
                    .key_flags = "RW update",
                    .summary = "Merges a patch into JSON values.",
                    .syntax = "key path value"}),
    json_write_row({.name = "json.mset",
                    .run = run_json<cmd_json_mset>,
                    .arity = -4,
                    .flags = kDenyOom,
                    .keys = {1, -1, 3},
                    .key_flags = "RW update",
                    .summary = "Sets values in several JSON documents at once.",
                    .syntax = "triplet{key path value}..."}),
    json_write_row(
        {.name = "json.set",
         .run = run_json<cmd_json_set>,
         .arity = -4,
         .flags = kDenyOom,
         .key_flags = "RW update",
         .key_flags_of = json_set_flags,
         .summary = "Sets the values at a path of a JSON document.",
         .syntax = "key path value [condition{NX | XX}] [FPHA width{BF16 | FP16 | FP32 | FP64}]"}),
};
static_assert(well_formed(kJsonSetRows));

}  // namespace

constinit const std::span<const CommandSpec> kJsonSetCommands{kJsonSetRows};

}  // namespace cobnut
