#include "persist/snapshot/skipped_commands.h"

#include <algorithm>
#include <string>

#include "base/numbers.h"
#include "base/text.h"
#include "command_api/table.h"
#include "executor/replay.h"
#include "rdb/codec.h"

namespace cobnut {
namespace {

// The writes of arrays and vector sets.
constexpr Bytes kUnsupportedWrites[] = {"ardel",  "ardelrange", "arinsert", "armset", "arring",
                                        "arseek", "arset",      "vadd",     "vrem",   "vsetattr"};
// Time series, cuckoo filters, count-min sketches, top-k lists, t-digests and graphs.
constexpr Bytes kUnsupportedFamilies[] = {"ts.", "cf.", "cms.", "topk.", "tdigest.", "graph."};

bool writes_unsupported_type(Bytes command) {
  const std::string name = to_lower(command);
  return std::ranges::count(kUnsupportedWrites, name) > 0 ||
         std::ranges::any_of(kUnsupportedFamilies,
                             [&](Bytes family) { return name.starts_with(family); });
}

bool has_unsupported_type(Bytes payload) {
  rdb::Reader in(payload);
  const uint8_t type = in.byte();
  return !in.failed() && !rdb::is_known_type(type, in);
}

bool is_absent(Server& server, int db, Bytes name) {
  const Key key(name);
  return !server.shards.of(key.position).keyspace.stored(db, key);
}

// COPY source destination [DB number] [REPLACE]
std::optional<SkippedCommand> as_skipped_copy(const Server& server, std::span<const Bytes> argv,
                                              int db) {
  int64_t target_db = db;
  for (size_t i = 3; i + 1 < argv.size(); i++) {
    if (equal_ignore_case(argv[i], "db")) target_db = parse_int(argv[i + 1]).value_or(-1);
  }
  if (target_db < 0 || target_db >= server.shards[0]->keyspace.databases()) return std::nullopt;
  return SkippedCommand{argv[2], static_cast<int>(target_db)};
}

}  // namespace

// A master passes on only the commands that took effect. So the source of a RENAME or COPY existed
// there, and its destination has been replaced.
std::optional<SkippedCommand> as_skipped_command(Server& server, std::span<const Bytes> argv,
                                                 int db) {
  if (!server.options.current().skip_unsupported_keys) return std::nullopt;
  const CommandSpec* const spec = replayed_row(argv);
  if (spec == nullptr)
    return writes_unsupported_type(argv[0]) ? std::optional(SkippedCommand()) : std::nullopt;
  const Bytes name = spec->name;
  const bool restores = (name == "restore" || name == "restore-asking") && argv.size() >= 4;
  if (restores && has_unsupported_type(argv[3])) return SkippedCommand{argv[1], db};
  const bool renames = (name == "rename" || name == "renamenx") && argv.size() == 3;
  if (renames && is_absent(server, db, argv[1])) return SkippedCommand{argv[2], db};
  const bool copies = name == "copy" && argv.size() >= 3;
  if (copies && is_absent(server, db, argv[1])) return as_skipped_copy(server, argv, db);
  return std::nullopt;
}

}  // namespace cobnut
