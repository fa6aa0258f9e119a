// The JSON commands that read. A `$` path gets an array with a reply for each match, and a legacy
// path the reply for its first one.
#include <algorithm>
#include <map>
#include <unordered_set>

#include "base/text.h"
#include "commands/families.h"
#include "commands/json/json_call.h"

namespace cobnut {
namespace {

using json::Kind;
using json::Node;

// ---- JSON.GET and JSON.MGET

struct GetRequest {
  std::pmr::vector<std::pair<Bytes, json::Path>> paths;
  json::PrintFormat layout = {};
  JsonFormat format = JsonFormat::kText;
  bool is_legacy = true;  // all of its paths are
};

GetRequest get_request(JsonCall& call) {
  const Args& args = call.args;
  GetRequest request{decltype(request.paths)(call.memory())};
  for (size_t i = 2; i < args.size() && !call.failed(); i++) {
    const auto is = [&](Bytes option) {
      return !args[i].starts_with('$') && equal_ignore_case(args[i], option);
    };
    const auto next = [&] {
      if (++i < args.size()) return args[i];
      call.refuse_arity();
      return Bytes();
    };
    if (is("indent")) {
      request.layout.indent = next();
    } else if (is("newline")) {
      request.layout.newline = next();
    } else if (is("space")) {
      request.layout.space = next();
    } else if (is("format")) {
      const Bytes name = next();  // after a path, Redis passes over it in RESP2
      if (request.paths.empty() || call.cx.reply.resp() > 2)
        request.format = call.format(name, "string");
    } else if (!is("noescape")) {
      request.is_legacy &= request.paths.emplace_back(args[i], call.path(i)).second.is_legacy;
    }
  }
  if (request.paths.empty()) request.paths.emplace_back();
  return request;
}

// False: a legacy path has no match.
bool print_matches(json::Printer& printer, const json::Nodes& matches, bool is_legacy) {
  if (is_legacy) {
    if (matches.empty()) return false;
    printer.value(matches[0]);
    return true;
  }
  printer.open('[');
  for (const Node match : matches) {
    printer.begin_element();
    printer.value(match);
  }
  printer.close(']');
  return true;
}

void get_expanded(JsonCall& call, const GetRequest& request, Node root) {
  std::vector<json::Nodes> all;
  for (const auto& [text, path] : request.paths) {
    if (!call.may_reply(all.emplace_back(call.read_matches(path, text, root)))) return;
  }
  call.cx.reply.array(all.size());
  for (const json::Nodes& matches : all) {
    call.cx.reply.array(matches.size());
    for (const Node match : matches) call.reply_value(match, request.format);
  }
}

void cmd_json_get(JsonCall& call) {
  const GetRequest request = get_request(call);
  const Node root = call.root_of(call.cx.keys.read(call.args.key()));
  if (call.failed()) return;
  if (!root) return call.cx.reply.null();
  if (request.format != JsonFormat::kText) return get_expanded(call, request, root);
  json::Buffer text = call.reply_buffer();
  json::Printer printer(text, request.layout);
  const auto print = [&](Bytes name, const json::Path& path) {
    const json::Nodes matches = call.read_matches(path, name, root);
    const bool may_print = request.is_legacy ? !call.failed() : call.may_reply(matches);
    if (may_print && !print_matches(printer, matches, request.is_legacy))
      call.refuse(err::kJsonNoPath);
  };
  if (request.paths.size() == 1) {
    print(request.paths[0].first, request.paths[0].second);
    return call.reply_text(text);
  }
  printer.open('{');
  for (std::unordered_set<Bytes> seen; const auto& [name, path] : request.paths) {
    if (seen.insert(name).second) {
      printer.begin_member(name);
      print(name, path);
    }
  }
  printer.close('}');
  call.reply_text(text);
}

// A path that may be slow runs once for each key, so a repeated key adds nothing to the budget.
void cmd_json_mget(JsonCall& call) {
  const size_t path_index = call.args.size() - 1;
  const json::Path path = call.path(path_index);
  json::Buffer texts = call.reply_buffer();
  json::Printer printer(texts, {});
  std::pmr::vector<std::pair<size_t, size_t>> parts(call.args.key_count(), call.memory());
  std::pmr::map<Bytes, size_t> firsts(call.memory());
  size_t reply_bytes = 0;
  for (size_t i = 0; i < parts.size(); i++) {
    const Key key = call.args.key(i);
    const Entry* const entry = call.cx.keys.read(key);
    if (entry == nullptr || entry->type() != Type::kJson) continue;
    const size_t first = path.is_singular ? i : firsts.try_emplace(key.bytes, i).first->second;
    if (const size_t begin = texts.size(); first == i) {
      const json::Nodes matches =
          call.read_matches(path, call.args[path_index], call.root_of(entry));
      if (call.may_reply(matches)) print_matches(printer, matches, path.is_legacy);
      parts[i] = {begin, texts.size() - begin};
    } else {
      parts[i] = parts[first];
    }
    reply_bytes += parts[i].second;
  }
  if (texts.failed() || reply_bytes > call.reply_bytes_max()) call.refuse_long_reply();
  if (call.failed()) return;
  call.cx.reply.array(parts.size());
  for (const auto& [begin, size] : parts)
    size == 0 ? call.cx.reply.null() : call.cx.reply.bulk(texts.bytes().substr(begin, size));
}

// ---- commands with a reply for each match

// What a command says if it finds nothing to reply about: an error, or a null for an empty text.
struct MissReplies {
  std::optional<Kind> kind = {};  // that it needs
  Bytes no_key = {};
  // These three are for a legacy path. An empty `other_kind` is WRONGTYPE.
  Bytes legacy_no_key = {}, no_match = {}, other_kind = {};
};

struct JsonRead {
  explicit JsonRead(JsonCall& its_call, size_t path_index = 2)
      : call(its_call),
        path(call.path(path_index)),
        root(call.root_of(call.cx.keys.read(call.args.key()))),
        matches(root ? call.read_matches(path, call.path_text(path_index), root) : json::Nodes()) {
    if (path.is_legacy && matches.size() > 1) matches.resize(1);
  }

  template <typename ReplyOne>
  void reply(const MissReplies& misses, ReplyOne reply_one) {
    const auto miss = [&](Bytes error) {
      error.empty() ? call.cx.reply.null() : call.refuse(error);
    };
    if (call.failed()) return;
    if (!root) return miss(path.is_legacy ? misses.legacy_no_key : misses.no_key);
    if (path.is_legacy && matches.empty()) return miss(misses.no_match);
    if (!path.is_legacy) call.cx.reply.array(matches.size());
    for (const Node match : matches) {
      if (!misses.kind || match.is(*misses.kind)) {
        reply_one(match);
      } else if (path.is_legacy && misses.other_kind.empty()) {
        call.refuse_kind(*misses.kind, match);
      } else {
        miss(path.is_legacy ? misses.other_kind : Bytes());
      }
    }
  }

  JsonCall& call;
  const json::Path path;
  const Node root;
  json::Nodes matches;
};

void reply_lengths(JsonCall& call, const MissReplies& misses) {
  JsonRead(call).reply(misses, [&](Node value) {
    call.cx.reply.integer(value.is_container() ? value.count() : std::ssize(value.text()));
  });
}

void cmd_json_strlen(JsonCall& call) {
  reply_lengths(call,
                {.kind = Kind::kString, .no_key = err::kJsonNoKey, .no_match = err::kJsonNoPath});
}

void cmd_json_arrlen(JsonCall& call) {
  reply_lengths(call, {.kind = Kind::kArray,
                       .no_key = err::kJsonNoKey,
                       .no_match = err::kJsonNoPath,
                       .other_kind = err::kJsonNoArray});
}

void cmd_json_objlen(JsonCall& call) {
  reply_lengths(call, {.kind = Kind::kObject, .no_key = err::kJsonNoObject});
}

void cmd_json_objkeys(JsonCall& call) {
  constexpr MissReplies kMisses{
      .kind = Kind::kObject, .no_key = err::kJsonNoKey, .other_kind = err::kJsonNoObject};
  JsonRead read(call);
  call.may_reply(read.matches);
  read.reply(kMisses, [&](Node object) {
    call.cx.reply.array(object.count());
    each_child(object, [&](const json::Child& each) {
      call.cx.reply.bulk(each.name());
      return true;
    });
  });
}

void cmd_json_type(JsonCall& call) {
  JsonRead read(call);
  if (!call.failed() && call.has_resp3_forms()) call.cx.reply.array(1);
  read.reply({}, [&](Node value) { call.cx.reply.bulk(kind_name(value.kind())); });
}

void cmd_json_resp(JsonCall& call) {
  JsonRead read(call);
  call.may_reply(read.matches);
  read.reply({.no_match = err::kJsonNoPath},
             [&](Node value) { call.reply_value(value, JsonFormat::kResp); });
}

// An `end` of 0 is that of the array.
int64_t index_of(Node wanted, Node array, int64_t start, int64_t end, json::Work& work) {
  const int64_t count = array.count();
  start = std::max<int64_t>(start < 0 ? start + count : std::min(start, count - 1), 0);
  if (end <= 0) end += count;
  int64_t found = -1;
  const auto goes_on = [&](const json::Child& each) {
    if (each.index >= end || !work.spend(1)) return false;
    if (each.index >= start && are_equal(each.value, wanted, json::Numbers::kByKind, work))
      found = each.index;
    return found < 0;
  };
  each_child(array, goes_on, run_with(array, static_cast<uint64_t>(start)));
  return found;
}

void cmd_json_arrindex(JsonCall& call) {
  if (call.args.size() > 6) return call.refuse_arity();
  const JsonValues wanted = call.value(3);
  const int64_t start = call.integer(4), end = call.integer(5);
  JsonRead read(call);
  std::pmr::vector<int64_t> indexes(call.memory());
  for (const Node match : read.matches) {
    if (match.is(Kind::kArray))
      indexes.push_back(index_of(wanted.first(), match, start, end, call));
  }
  size_t next = 0;
  read.reply({Kind::kArray, err::kJsonNoPath, err::kJsonNoPath, err::kJsonNoPath},
             [&](Node) { call.cx.reply.integer(indexes[next++]); });
}

// ---- JSON.DEBUG

void cmd_json_debug_memory(JsonCall& call) {
  Reply& reply = call.cx.reply;
  JsonRead read(call, 3);
  if (!read.root && !call.failed()) return read.path.is_legacy ? reply.integer(0) : reply.array(0);
  read.reply({.no_match = err::kJsonNoPath},
             [&](Node value) { reply.integer(static_cast<int64_t>(value.whole_size())); });
}

void cmd_json_debug_help(Context& cx, Args) {
  cx.reply.array(2);
  cx.reply.bulk("MEMORY <key> [path] - reports memory usage");
  cx.reply.bulk("HELP                - this message");
}

constexpr CommandSpec kJsonDebugRows[] = {
    {.name = "json.debug|help",
     .run = cmd_json_debug_help,
     .arity = 2,
     .flags = kLoading | kStale,
     .complexity = "O(1)",
     .summary = "Explains the subcommands of JSON.DEBUG."},
    {.name = "json.debug|memory",
     .run = run_json<cmd_json_debug_memory>,
     .arity = -3,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .summary = "Returns the packed size of JSON values in bytes.",
     .syntax = "key [path]"},
};

constexpr CommandSpec kJsonReadRows[] = {
    {.name = "json.arrindex",
     .run = run_json<cmd_json_arrindex>,
     .arity = -4,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .summary = "Returns where a value first stands in JSON arrays.",
     .syntax = "key path value [range{start:integer [stop:integer]}]"},
    {.name = "json.arrlen",
     .run = run_json<cmd_json_arrlen>,
     .arity = -2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .summary = "Returns the lengths of JSON arrays.",
     .syntax = "key [path]"},
    {.name = "json.debug",
     .arity = -2,
     .acl = "@json",
     .summary = "A container for commands that look into JSON documents.",
     .subcommands = kJsonDebugRows},
    {.name = "json.get",
     .run = run_json<cmd_json_get>,
     .arity = -2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .summary = "Returns the values at some paths of a JSON document.",
     .syntax = "key [INDENT indent] [NEWLINE newline] [SPACE space] [FORMAT "
               "format{STRING | EXPAND1 | EXPAND}] [path...]"},
    {.name = "json.mget",
     .run = run_json<cmd_json_mget>,
     .arity = -3,
     .flags = kReadonly | kShares,
     .keys = {1, -2, 1},
     .key_flags = "RO access",
     .summary = "Returns the values at one path of several JSON documents.",
     .syntax = "key... path"},
    {.name = "json.objkeys",
     .run = run_json<cmd_json_objkeys>,
     .arity = -2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .summary = "Returns the member names of JSON objects.",
     .syntax = "key [path]"},
    {.name = "json.objlen",
     .run = run_json<cmd_json_objlen>,
     .arity = -2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .summary = "Returns how many members JSON objects have.",
     .syntax = "key [path]"},
    {.name = "json.resp",
     .run = run_json<cmd_json_resp>,
     .arity = -2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .summary = "Returns JSON values as nested arrays of the protocol.",
     .syntax = "key [path]"},
    {.name = "json.strlen",
     .run = run_json<cmd_json_strlen>,
     .arity = -2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .summary = "Returns the lengths of JSON strings in bytes.",
     .syntax = "key [path]"},
    {.name = "json.type",
     .run = run_json<cmd_json_type>,
     .arity = -2,
     .flags = kReadonly | kShares,
     .key_flags = "RO access",
     .summary = "Returns the types of JSON values.",
     .syntax = "key [path]"},
};

}  // namespace

constinit const std::span<const CommandSpec> kJsonReadCommands =
    command_rows<kJsonReadRows, kJsonGroup>();

}  // namespace cobnut
