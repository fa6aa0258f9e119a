#include "executor/stores/store_keys.h"

#include <algorithm>
#include <initializer_list>

#include "base/numbers.h"
#include "base/text.h"
#include "rdb/format.h"

namespace cobnut {
namespace {

bool is_one_of(Bytes name, std::initializer_list<Bytes> names) {
  return std::ranges::find(names, name) != names.end();
}

bool has_word(const Args& args, size_t from, std::initializer_list<Bytes> options) {
  return std::ranges::any_of(args.words().subspan(from), [&](Bytes word) {
    return std::ranges::any_of(options, [&](Bytes each) { return equal_ignore_case(word, each); });
  });
}

// These tell what is in memory.
bool inspects_memory(const CommandSpec& spec) {
  return spec.group == "map" || spec.name.starts_with("object|") ||
         spec.name.starts_with("memory|");
}

// `flags`: those of the key, as COMMAND INFO shows them.
bool needs_row(const CommandSpec& spec, const Args& args, Bytes flags) {
  if (is_one_of(spec.name, {"del", "unlink"})) return false;
  if (is_one_of(spec.name, {"set", "msetex"}))
    return has_word(args, 3, {"nx", "xx", "get", "keepttl", "ifeq", "ifne", "ifdeq", "ifdne"});
  if (!flags.starts_with("OW")) return true;
  if (is_one_of(spec.name, {"copy", "restore"})) return !has_word(args, 3, {"replace"});
  return spec.name.ends_with("nx");
}

int database_after(const Args& args, size_t word, int otherwise) {
  return static_cast<int>(
      std::clamp<int64_t>(parse_int(args[word]).value_or(otherwise), -1, INT32_MAX));
}

// COPY and RESTORE count as SET.
bool brings_string(const Stores& stores, const CommandSpec& spec, const Args& args, Keys& keys) {
  if (spec.name == "restore")
    return args[3].empty() || static_cast<rdb::ValueType>(args[3][0]) == rdb::ValueType::kString;
  if (const Found source = keys.peek(Key(args[1]))) return source->type() == Type::kString;
  const Store* const of_source = stores.of_key(keys.db(), args[1]);
  return of_source == nullptr || !of_source->source.has_hashes();
}

}  // namespace

bool speaks_for_client(const CommandSpec& spec) {
  const bool names_keys = !spec.key_flags.empty() || !spec.key_uses.empty();
  return names_keys && !(spec.flags & (kAsking | kPubsub)) && spec.name != "migrate" &&
         !inspects_memory(spec);
}

bool deletes_rows(const CommandSpec& spec) {
  return is_one_of(spec.name, {"del", "unlink", "getdel", "delex", "delifeq"});
}

bool replaces_rows(const CommandSpec& spec, const Args& args) {
  return is_one_of(spec.name, {"del", "unlink", "set", "msetex"}) && !needs_row(spec, args, {});
}

std::vector<Bytes> fields_written_by(const CommandSpec& spec, const Args& args) {
  size_t first = 2, step = 1, end = args.size();
  if (is_one_of(spec.name, {"hset", "hmset"})) {
    step = 2;
  } else if (is_one_of(spec.name, {"hsetnx", "hincrby", "hincrbyfloat"})) {
    end = 3;
  } else if (spec.name == "hgetdel") {
    first = 4;
  } else if (spec.name != "hdel") {
    return {};
  }
  std::vector<Bytes> fields;
  for (size_t i = first; i < end; i += step) fields.push_back(args[i]);
  return fields;
}

void for_each_access(const CommandSpec& spec, const Args& args, int db,
                     const std::function<void(const KeyAccess&)>& f) {
  if (!speaks_for_client(spec)) return;
  const bool may_write =
      (flags_of(spec, args.words()) & (kWrite | kMayReplicate)) != 0 && !(spec.flags & kReadonly);
  const KeyUse only{spec.keys, spec.key_flags};
  for (const KeyUse& use : spec.key_uses.empty() ? std::span(&only, 1) : spec.key_uses) {
    const KeyRange range = key_range_by_rule(use.keys, args.words());
    const bool needs = range.count > 0 && needs_row(spec, args, use.flags);
    const bool writes = may_write && !use.flags.starts_with("RO");
    for (size_t i = 3; spec.name == "copy" && writes && i + 1 < args.size(); i++) {
      if (equal_ignore_case(args[i], "db")) db = database_after(args, i + 1, db);
    }
    const bool is_hashed = spec.key_uses.empty() && args.key_count() == range.count;
    for (size_t i = 0; i < range.count; i++)
      f({db, is_hashed ? args.key(i) : Key(args[range.first + i * range.step]), needs, writes});
  }
  if (spec.name == "move") f({database_after(args, 2, db), Key(args[1]), true, true});
}

std::string refusal_by_store(const Stores& stores, const Store& store, const CommandSpec& spec,
                             const Args& args, const KeyAccess& access, Keys& keys) {
  if (!access.writes || (spec.flags & kRests)) return {};
  if (is_one_of(spec.name, {"rename", "renamenx", "move"}))
    return "ERR " + to_upper(spec.name) +
           " is not allowed for a key of a map that writes to a store";
  const bool has_hashes = store.source.has_hashes();
  bool fits = has_hashes ? spec.group == "hash"
                         : is_one_of(spec.group, {"string", "bitmap", "hyperloglog"});
  if (is_one_of(spec.name, {"copy", "restore"})) {
    fits = !has_hashes && brings_string(stores, spec, args, keys);
  } else if (spec.group == "generic") {
    fits = spec.name != "sort";
  }
  if (!fits) {
    return std::string("WRONGTYPE the store of this map holds only ") +
           (has_hashes ? "hashes, which only commands for hashes may write" : "strings");
  }
  if (spec.name.starts_with("hexpire") || spec.name.starts_with("hpexpire") ||
      is_one_of(spec.name, {"hsetex", "hgetex"}))
    return "ERR a field of a map that writes to a store cannot have a TTL";
  return {};
}

}  // namespace cobnut
