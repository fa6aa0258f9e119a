#include "executor/admission/write_conditions.h"

#include <algorithm>
#include <initializer_list>

#include "base/text.h"

namespace cobnut {
namespace {

bool is_any_of(Bytes word, std::initializer_list<Bytes> names) {
  return std::ranges::any_of(names, [word](Bytes name) { return equal_ignore_case(word, name); });
}

// The options of SET and MSETEX, from this word on.
WritesIf condition_of_set(const Args& args, size_t first) {
  for (size_t i = first; i < args.size(); i++) {
    if (is_any_of(args[i], {"xx", "ifeq", "ifdeq"})) return WritesIf::kKeyExists;
    if (is_any_of(args[i], {"nx"})) return WritesIf::kKeyIsAbsent;
    if (is_any_of(args[i], {"ifne", "ifdne"})) break;  // the next word is a value
  }
  return WritesIf::kAlways;
}

// Whether the option stands after the key, before any data.
bool has_leading_option(const Args& args, Bytes option) {
  for (size_t i = 2; i < args.size(); i++) {
    if (equal_ignore_case(args[i], option)) return true;
    if (is_any_of(args[i], {"ex", "px", "exat", "pxat"})) {
      i++;
    } else if (!is_any_of(args[i], {"ch", "gt", "lt", "incr", "keepttl"})) {
      break;
    }
  }
  return false;
}

bool needs_its_key(Bytes name, const Args& args) {
  if (name == "zadd" || name == "geoadd") return has_leading_option(args, "xx");
  if (name == "hsetex") return has_leading_option(args, "fxx");
  if (name == "xadd") return has_leading_option(args, "nomkstream");
  if (name == "setrange") return args[3].empty();
  if (name == "xgroup|create") {
    return std::ranges::none_of(args.words().subspan(5),
                                [](Bytes word) { return equal_ignore_case(word, "mkstream"); });
  }
  const bool gives_ttls_to_members = name.find("expire") != Bytes::npos;
  return gives_ttls_to_members || is_any_of(name, {"lpushx", "rpushx", "linsert", "lset", "xsetid",
                                                   "xgroup|createconsumer", "bless|set"});
}

}  // namespace

WritesIf condition_of(const CommandSpec& spec, const Args& args) {
  const Bytes name = spec.name;
  if (name == "set") return condition_of_set(args, 3);
  if (name == "msetex") return condition_of_set(args, 2 + 2 * args.key_count());
  if (name == "setnx" || name == "msetnx") return WritesIf::kKeyIsAbsent;
  if (is_any_of(name, {"rename", "renamenx", "move", "copy", "smove", "lmove", "rpoplpush"}))
    return WritesIf::kSourceExists;
  return needs_its_key(name, args) ? WritesIf::kKeyExists : WritesIf::kAlways;
}

}  // namespace cobnut
