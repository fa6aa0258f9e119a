// The whole command table, made safe for random requests. Each row keeps its arity, flags, keys and
// route, so a request is gathered, admitted and queued as always. Only the functions of some rows
// are replaced, which also covers calls from transactions and scripts.
#pragma once

#include <algorithm>
#include <deque>
#include <span>
#include <vector>

#include "base/text.h"
#include "command_api/table.h"
#include "commands/families.h"

namespace cobnut::testing {

// Whether the row, or its container, has one of these names.
inline bool is_named(const CommandSpec& row, std::span<const Bytes> names) {
  const Bytes container = row.name.substr(0, row.name.find('|'));
  return std::ranges::any_of(names,
                             [&](Bytes name) { return name == row.name || name == container; });
}

class GuardedTable {
 public:
  // CONFIG SET may change only these options. Others name ports, files and peers.
  static constexpr Bytes kOptions[] = {"maxmemory", "notify-keyspace-events", "import-mode",
                                       "hash-max-listpack-entries"};

  static const CommandTable& get() { return instance().table_; }

 private:
  // An administrative command runs only if it is listed here. The others can reach an address, a
  // file or the process, and so might a new one.
  static constexpr Bytes kHarmless[] = {"acl|deluser", "acl|dryrun",  "acl|getuser", "acl|list",
                                        "acl|log",     "acl|setuser", "acl|users",   "client",
                                        "commandlog",  "config|get",  "config|set",  "latency",
                                        "map.get",     "map.list",    "monitor",     "slowlog"};
  // No index is made, because other threads would fill it at their own pace.
  static constexpr Bytes kMakingIndexes[] = {"ft.create", "ft._createifnx"};
  // These run, and only their errors are compared.
  static constexpr Bytes kVarying[] = {
      // They reply random choices.
      "acl|genpass", "hrandfield", "lolwut", "randomkey", "srandmember", "zrandmember",
      "object|freq",
      // They show durations, or when the allocator and the buffers were last used.
      "acl|log", "client|info", "client|list", "commandlog", "info", "latency", "memory",
      "map.entry", "object|idletime", "slowlog",
      // A step ends after some microseconds, or at a shard that is busy at that moment.
      "scan"};

  static const GuardedTable& instance() {
    static const GuardedTable table;
    return table;
  }
  GuardedTable() : table_(guarded_families()) {}

  static void run_original(Context& cx, Args args) {
    instance().original_.rows()[cx.spec.number].run(cx, args);
  }
  static void run_nothing(Context& cx, Args) { cx.reply.simple("not run"); }
  static void run_config_set(Context& cx, Args args) {
    for (size_t i = 2; i < args.size(); i += 2) {
      if (std::ranges::count(kOptions, args[i]) == 0) return run_nothing(cx, args);
    }
    run_original(cx, args);
  }
  static void run_varying(Context& cx, Args args) {
    Output output;
    output.open(nullptr);
    Reply reply(output, cx.reply.resp());
    Context quiet{cx.spec, cx.client, cx.keys, reply, cx.server, cx.session};
    run_original(quiet, args);
    output.close();
    if (output.empty()) return;  // the reply comes later
    const Bytes text = output.joined();
    reply.failed() ? cx.reply.error(text.substr(1, text.size() - 3)) : cx.reply.simple("varies");
  }

  static CommandSpec guarded(CommandSpec row) {
    if (row.run == nullptr) return row;
    if ((row.flags & kMigrates) || is_named(row, kMakingIndexes) ||
        ((row.flags & kAdmin) && !is_named(row, kHarmless))) {
      row.run = run_nothing;
    } else if (row.name == "config|set") {
      row.run = run_config_set;
    } else if (is_named(row, kVarying)) {
      row.run = run_varying;
    }
    return row;
  }

  std::span<const CommandSpec> guarded_rows(std::span<const CommandSpec> rows) {
    std::vector<CommandSpec>& copies = rows_.emplace_back();
    for (const CommandSpec& row : rows) {
      copies.push_back(guarded(row));
      if (!row.subcommands.empty()) copies.back().subcommands = guarded_rows(row.subcommands);
    }
    return copies;
  }

  std::vector<CommandFamily> guarded_families() {
    std::vector<CommandFamily> families;
    for (const CommandFamily& family : command_families())
      families.push_back({&spans_.emplace_back(guarded_rows(*family.rows)), family.type});
    return families;
  }

  std::deque<std::vector<CommandSpec>> rows_;
  std::deque<std::span<const CommandSpec>> spans_;
  const CommandTable original_{command_families()};  // its rows have the same numbers
  const CommandTable table_;
};

}  // namespace cobnut::testing
