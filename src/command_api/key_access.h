// Which keys a request names, in which database, and what it does with each. Permissions, slots,
// eviction, map limits and stores all ask here, so they need to know no command by its name.
//
// The answers follow from the row and the arguments alone, and say what the request may do: it may
// yet fail. Keys that a command finds as it runs are missing (SORT's BY, a script's undeclared
// keys). Shard channels count as keys, since they have slots too. Pure.
#pragma once

#include <utility>

#include "command_api/request.h"

namespace cobnut {

// One key of a request. It is valid only during the call that gets it. Each answer is computed on
// demand, so a caller pays only for what it asks.
struct KeyAccess {
  const CommandSpec& spec;
  const Args& args;
  int selected_db;
  // The key's database. For the target of COPY and MOVE it may be out of range: the command then
  // fails.
  int db;
  size_t arg_index;
  KeyFlags row_flags;
  mutable KeyFlags request_flags{};  // cached by flags()
  mutable bool has_request_flags = false;

  Bytes name() const { return args[arg_index]; }
  // It hashes the name, unless the executor has done so.
  Key key() const {
    if (spec.route != Route::kKeys || args.key_count() == 0) return Key(name());
    return args.key((arg_index - args.key_index()) / static_cast<size_t>(spec.keys.step));
  }
  // Returns the row's flags, adjusted for the options of this request. kAccess says that it reads
  // the value, and kDeletes that it may delete the key.
  KeyFlags flags() const {
    if (spec.key_flags_of == nullptr) return row_flags;
    if (!std::exchange(has_request_flags, true)) request_flags = spec.key_flags_of(args);
    return request_flags.bits | (request_flags.has(KeyFlags::kAnyNamed) ? 0 : row_flags.bits);
  }

  bool writes() const {
    return !row_flags.has(KeyFlags::kRo) && !(spec.flags & (kReadonly | kPubsub)) &&
           (flags_of(spec, args.argv()) & (kWrite | kMayReplicate));
  }
  // The key may take more memory afterwards. For a script, each command that it calls is asked.
  bool grows() const {
    const bool is_target =
        spec.key_uses.empty() || row_flags.has(KeyFlags::kInsert | KeyFlags::kUpdate);
    return ((spec.flags & kDenyOom) && is_target) || row_flags.has(KeyFlags::kGrows);
  }
  // The outcome depends on the value, or on whether the key exists. Only the count that DEL
  // replies is an exception.
  bool needs_old() const { return flags().has(KeyFlags::kNeedsOld); }
  // The command reads the old value, so a cold one is loaded first.
  bool needs_value() const { return needs_old() && !flags().has(KeyFlags::kIgnoresValue); }
};

// Whether the command's changes are a client's, and so reach a store (rule O1). A row that only the
// server itself runs has no key flags.
inline bool speaks_for_client(const CommandSpec& spec) {
  return (spec.key_flags.bits != 0 || !spec.key_uses.empty()) &&
         !(spec.flags & (kBypassesStores | kPubsub));
}

// Calls f(const KeyAccess&) for each key, in the order of COMMAND GETKEYS. A key that is named
// twice comes twice, and so does that of MOVE. Keys that cannot be found in a malformed request are
// skipped.
// `db`: the selected database. REQUIRES: the number of arguments fits the command.
template <typename F>
void for_each_access(const CommandSpec& spec, const Args& args, int db, F f) {
  const auto visit = [&](KeyRange range, KeyFlags flags, int its_db)
      __attribute__((always_inline)) {
    KeyAccess access{spec, args, db, its_db, range.first, flags};
    for (size_t i = 0; i < range.count; i++, access.arg_index += range.step) f(access);
  };
  if (spec.key_uses.empty()) return visit(key_range(spec, args.argv()), spec.key_flags, db);
  for (const KeyUse& use : spec.key_uses) {
    visit(key_range_by_rule(use.keys, args.argv()), use.flags,
          use.database != nullptr ? use.database(args, db) : db);
  }
}

}  // namespace cobnut
