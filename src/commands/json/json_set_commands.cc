// The JSON commands that store and delete values of any kind.
#include <algorithm>
#include <map>

#include "base/errors.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "commands/json/json_write.h"
#include "server_state/server.h"
#include "server_state/store.h"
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
  const json::PathSelector& last = *wanted.path.last->selectors;
  if (wanted.path.last->descends || last.next != nullptr ||
      last.kind != json::PathSelector::Kind::kName)
    return;
  const auto add_to = [&](const json::Location& parent) {
    if (!parent.value.is(Kind::kObject) || call.member(parent.value, last.name)) return;
    change.add(parent, last.name, wanted.value.packed);
    change.note_depth(parent.depth + 1 + wanted.value.depth);
  };
  json::each_match(wanted.path, root, call, json::Keep::kDistinct, add_to, wanted.path.last);
}

// Adds the edits to `change`. Returns an error, or nothing.
Bytes assign(JsonCall& call, json::Change& change, Node root, const Assignment& wanted) {
  bool has_match = false;
  json::each_match(wanted.path, root, call, json::Keep::kOutermost,
                   [&](const json::Location& match) {
                     has_match = true;
                     if (!wanted.may_replace) return;
                     change.replace(match, wanted.value.packed);
                     change.note_depth(match.depth + wanted.value.depth);
                   });
  if (!wanted.may_add || wanted.path.is_root()) return {};
  if (!call.cx.client.speaks_valkey) {
    if (!change.edits().empty()) return {};
    if (!wanted.path.is_singular) return "Err wrong static path";
    if (!has_match && wanted.path.last->selectors->kind == json::PathSelector::Kind::kIndex)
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
  if (const Bytes error = assign(call, write.change, write.root, wanted); !error.empty()) {
    call.refuse_names_operator(wanted.path, call.args[2], write.root);
    return call.refuse(error);
  }
  if (write.commit(event)) write.change.edit_count() == 0 ? reply.null() : reply.ok();
}

json::FloatWidth width_named(JsonCall& call, Bytes name) {
  constexpr std::pair<Bytes, json::FloatWidth> kWidths[] = {{"fp16", json::kFloat16},
                                                            {"bf16", json::kBrainFloat},
                                                            {"fp32", json::kFloat32},
                                                            {"fp64", json::kFloat64}};
  for (const auto& [its_name, width] : kWidths) {
    if (equal_ignore_case(name, its_name)) return width;
  }
  call.refuse("ERR invalid FPHA type");
  return json::kFloat64;
}

void cmd_json_set(JsonCall& call) {
  const Args& args = call.args;
  Assignment wanted{call.path(2)};
  std::optional<json::FloatWidth> width;
  for (size_t i = 4; i < args.size(); i++) {
    const auto is = [&](Bytes option) { return equal_ignore_case(args[i], option); };
    const auto next = [&] {
      if (++i < args.size()) return args[i];
      call.refuse_arity();
      return Bytes();
    };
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
  wanted.value = call.values(args.argv().subspan(3, 1), args.key(), width);
  JsonWrite write(call, args.key(), wanted.path, args[2]);
  write.has_plain_args = args.size() <= 5;
  set_and_reply(call, write, wanted, Event::kJsonSet);
}

KeyFlags json_set_flags(const Args& args) {
  const bool has_xx = args.size() > 4 && has_option(args.argv().subspan(4), {"xx"});
  return reads_if_filtered<kJsonUpdates.bits>(args).bits | (has_xx ? KeyFlags::kIfExists : 0);
}

// As on Redis, a patch keeps its nulls where the path names a new key or a new member.
void cmd_json_merge(JsonCall& call) {
  if (call.args.size() > 4) return call.refuse(err::kSyntax);
  const JsonValues patch = call.value(3);
  JsonWrite write(call);
  const json::Matches matches =
      write.root ? json::select(write.path, write.root, call, json::Keep::kDistinct)
                 : json::Matches();
  if (matches.empty()) return set_and_reply(call, write, {write.path, patch}, Event::kJsonMerge);
  for (const json::Location* match : matches) write.change.note_depth(match->depth + patch.depth);
  json::merge(write.change, matches, patch.first(), call);
  if (write.commit(Event::kJsonMerge)) call.cx.reply.ok();
}

// ---- JSON.MSET

using Assignments = std::vector<const Assignment*>;

// Makes them on a copy. As on Redis, it is no error if one takes away the place of a later one.
bool dry_run(JsonCall& call, const Key& key, Node root, const Assignments& all) {
  constexpr size_t kCopiedPerStep = 64;
  if (!call.reserve(3 * root.whole_size(), 0)) return false;  // a copy, and a buffer that doubles
  json::Buffer copy;
  json::write_flat(copy, root);
  for (const Assignment* each : all) {
    if (copy.failed()) return written(call.cx, WriteResult::kNoMemory);
    json::Change change(Node(copy.data()), {}, call);
    assign(call, change, Node(copy.data()), *each);
    if (!call.spend(copy.size() / kCopiedPerStep) || !may_apply(call, key, change)) return false;
    json::Buffer changed;
    if (change.edits().empty() || change.apply(nullptr, changed)) continue;
    if (changed.failed()) return written(call.cx, WriteResult::kNoMemory);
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
    for (const json::PathSegment* at = each->path.segments; at != nullptr; at = at->next, depth++)
      bytes += at->selectors->name.size() + 2 * json::kHeadBytesMax;
    if (!each->path.is_singular || depth > call.depth_max()) return dry_run(call, key, root, all);
  }
  return may_store_document(call, key, bytes);
}

bool may_assign(JsonCall& call, const Key& key, Node root, const Assignment& wanted,
                Bytes path_text) {
  if (wanted.path.is_root()) return may_store_document(call, key, wanted.value.packed.size());
  json::Change change(root, {}, call);
  Bytes error = kOnlyAtRoot;
  const auto try_it = [&] { error = assign(call, change, root, wanted); };
  // A singular path walks one run for each segment, so the size of the request bounds its cost.
  if (root) wanted.path.is_singular ? call.refunded(try_it) : try_it();
  if (change.edits().empty()) call.refuse_names_operator(wanted.path, path_text, root);
  if (!error.empty()) call.refuse(error);
  return may_apply(call, key, change);
}

// Nothing changes unless each assignment can be made.
bool may_assign_all(JsonCall& call, std::span<const Assignment> all) {
  std::map<Bytes, Assignments> by_key;
  for (size_t i = 0; i < all.size(); i++) by_key[call.args.key(i).bytes].push_back(&all[i]);
  for (size_t i = 0; i < all.size(); i++) {
    const Key key = call.args.key(i);
    const Assignments& of_key = by_key[key.bytes];
    const Entry* const entry = call.cx.keys.peek(key).entry;
    const bool is_counted = entry != nullptr && of_key.front() != &all[i];  // in the budget
    const Node root = is_counted ? json::root_of(*entry) : call.root_of(entry);
    if (!may_assign(call, key, root, all[i], call.args[3 * i + 2])) return false;
    const bool is_last_of_several = of_key.size() > 1 && of_key.back() == &all[i];
    if (root && is_last_of_several && !may_assign_together(call, key, root, of_key)) return false;
  }
  return true;
}

// Whether a path may meet what another one of the command has changed. Redis looks up all paths
// before the first change.
bool may_overlap(const Args& args, std::span<const Assignment> all) {
  std::vector<std::string> places;  // A path that is not plain stands for its whole key.
  for (size_t i = 0; i < all.size(); i++) {
    std::string& place = places.emplace_back();
    const auto add = [&](Bytes step) {
      place.append(std::to_string(step.size()) + ':').append(step);
    };
    add(args.key(i).bytes);
    if (!all[i].path.is_plain) continue;
    for (const json::PathSegment* at = all[i].path.segments; at != nullptr; at = at->next) {
      const json::PathSelector& step = *at->selectors;
      step.start ? add(std::to_string(*step.start)) : add(step.name);
    }
  }
  std::ranges::sort(places);
  const auto contains_next = [](Bytes outer, Bytes next) { return next.starts_with(outer); };
  return std::ranges::adjacent_find(places, contains_next) != places.end();
}

void cmd_json_mset(JsonCall& call) {
  const Args& args = call.args;
  if (args.size() % 3 != 1) return call.refuse_arity();
  std::vector<Assignment> all;
  for (size_t i = 0; i < args.key_count() && !call.failed(); i++) {
    const JsonValues value = call.values(args.argv().subspan(3 * i + 3, 1), args.key(i));
    call.allow_for(value.packed.size());
    all.push_back({call.path(3 * i + 2), {call.keep(value.packed), value.depth}});
  }
  if (call.failed() || (!call.cx.client.replays && !may_assign_all(call, all))) return;
  if (call.cx.client.replays && !call.cx.client.speaks_valkey && may_overlap(args, all))
    call.note_doubt();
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

KeyFlags json_mset_flags(const Args& args) {
  for (size_t i = 2; i < args.size(); i += 3) {
    if (json::has_filter(args[i])) return kJsonUpdates.bits | KeyFlags::kAccess;
  }
  return {};
}

// ---- deleting

// Redis removes the key. In a map that writes, that would delete a row.
bool keeps_emptied_document(const Context& cx, const Key& key) {
  if (cx.client.speaks_valkey) return true;
  const Store* const store = cx.server.maps.store_of_key(cx.keys.db(), key.bytes);
  return store != nullptr && store->writes() && !cx.client.replays;
}

void cmd_json_del(JsonCall& call) {
  JsonWrite write(call);
  if (call.failed()) return;
  if (!write.root) return call.cx.reply.integer(0);
  if (write.path.is_root()) {
    write.remove_key();
    return call.cx.reply.integer(1);
  }
  write.each_match([&](const json::Location& match) { write.change.remove(match); },
                   json::Keep::kOutermost);
  if (call.failed()) return;
  write.has_plain_args = call.args.size() == 3;
  if (write.change.empties_root() && !keeps_emptied_document(call.cx, call.args.key())) {
    write.remove_key();
  } else if (!write.commit(Event::kJsonDel)) {
    return;
  }
  call.cx.reply.integer(static_cast<int64_t>(write.change.edit_count()));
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
  const auto clear = [&](const json::Location& match) {
    const Bytes value = cleared(match.value, call.cx.client.speaks_valkey);
    if (!value.empty()) write.change.replace(match, value);
  };
  write.each_match(clear, json::Keep::kOutermost);
  if (write.commit(Event::kJsonClear))
    call.cx.reply.integer(static_cast<int64_t>(write.change.edit_count()));
}

constexpr CommandSpec kJsonSetRows[] = {
    {.name = "json.clear",
     .run = run_json<cmd_json_clear>,
     .arity = -2,
     .flags = kWrite,
     .key_flags = kJsonDeletes,
     .key_flags_of = reads_if_filtered<kJsonDeletes.bits>,
     .record = record_value,
     .summary = "Empties JSON arrays and objects, and sets numbers to 0.",
     .syntax = "key [path]"},
    {.name = "json.del",
     .run = run_json<cmd_json_del>,
     .arity = -2,
     .flags = kWrite,
     .key_flags = kJsonDeletes,
     .key_flags_of = reads_if_filtered<kJsonDeletes.bits>,
     .record = record_value,
     .summary = "Deletes JSON values. The key goes with its last one.",
     .syntax = "key [path]"},
    {.name = "json.forget",
     .run = run_json<cmd_json_del>,
     .arity = -2,
     .flags = kWrite,
     .key_flags = kJsonDeletes,
     .key_flags_of = reads_if_filtered<kJsonDeletes.bits>,
     .record = record_value,
     .summary = "Another name of JSON.DEL.",
     .syntax = "key [path]"},
    {.name = "json.merge",
     .run = run_json<cmd_json_merge>,
     .arity = -4,
     .flags = kWrite | kDenyOom,
     .key_flags = kJsonUpdates,
     .key_flags_of = reads_if_filtered<kJsonUpdates.bits>,
     .record = record_value,
     .summary = "Merges a patch into JSON values.",
     .syntax = "key path value"},
    {.name = "json.mset",
     .run = run_json<cmd_json_mset>,
     .arity = -4,
     .flags = kWrite | kDenyOom,
     .keys = {1, -1, 3},
     .key_flags = kJsonUpdates,
     .key_flags_of = json_mset_flags,
     .record = record_value,
     .summary = "Sets values in several JSON documents at once.",
     .syntax = "triplet{key path value}..."},
    {.name = "json.set",
     .run = run_json<cmd_json_set>,
     .arity = -4,
     .flags = kWrite | kDenyOom,
     .key_flags = kJsonUpdates,
     .key_flags_of = json_set_flags,
     .record = record_value,
     .summary = "Sets the values at a path of a JSON document.",
     .syntax = "key path value [condition{NX | XX}] [FPHA width{BF16 | FP16 | FP32 | FP64}]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kJsonSetCommands =
    command_rows<kJsonSetRows, kJsonGroup>();

}  // namespace cobnut
