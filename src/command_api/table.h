// All commands by name. It is built once, from copies of the families' rows, and commands are
// renamed before the first client connects. Any thread may read it.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "command_api/command.h"

namespace cobnut {

struct CommandFamily {
  const std::span<const CommandSpec>* rows;
  Type type = Type::kEnd;  // the value type of its commands; kEnd: any, or none
};

class CommandTable {
 public:
  explicit CommandTable(std::span<const CommandFamily> families);

  // rename-command: from now on clients write `to`; an empty one disables the command. The row
  // keeps its name, which COMMAND, errors and statistics show, as on Redis. REQUIRES: no client has
  // connected yet.
  Status rename(Bytes from, Bytes to);

  // Finds a top-level command, ignoring case. Returns nullptr if it is unknown.
  const CommandSpec* find(Bytes name) const;
  // The same for a name in a log or from another server, which may be the one before
  // rename-command. If both fit, the original name wins.
  const CommandSpec* find_by_either_name(Bytes name) const;
  // The rows that rename-command has changed, with their new names.
  const std::map<const CommandSpec*, std::string>& renamed() const { return renamed_; }
  // The row that runs for these arguments: a subcommand's where the command is a container. For an
  // unknown subcommand the container's row (its run is null).
  const CommandSpec* resolve(std::span<const Bytes> argv) const;
  // Finds a subcommand, ignoring case. Returns the container's row if it is unknown.
  static const CommandSpec* subcommand(const CommandSpec& container, Bytes name);
  // Top-level rows, in the order of their names.
  std::span<const CommandSpec* const> all() const { return sorted_; }
  // Every row, subcommands too, by its number.
  std::span<const CommandSpec> rows() const { return rows_; }

 private:
  // The first and the last eight bytes of a name in lower case, and its size. Names are compared by
  // these, without a step for each letter. If a name has more than 16 bytes, the bytes between them
  // are compared as text.
  struct Packed {
    uint64_t head = 0, tail = 0;
    size_t size = 0;
    bool operator==(const Packed&) const = default;
  };
  static Packed pack(Bytes name);
  static size_t bucket(const Packed& packed);

  struct Bucket {
    Packed name;
    const CommandSpec* spec = nullptr;
  };
  static constexpr size_t kBuckets = 1024;  // about 250 names: collisions are rare
  void add(Bytes name, const CommandSpec* spec);
  Bytes called(const CommandSpec* spec) const;  // after rename-command
  const CommandSpec* probe(Bytes name, const Packed& packed, size_t at) const;  // from bucket `at`

  std::vector<CommandSpec> rows_;  // never grows after construction
  std::vector<Bucket> buckets_;
  std::vector<const CommandSpec*> sorted_;
  std::map<const CommandSpec*, std::string> renamed_;
};

// The table of this process. Set by the composition root (or a test) before the first command.
const CommandTable& command_table();
void set_command_table(const CommandTable* table);

inline bool arity_matches(const CommandSpec& spec, size_t argc) {
  if (spec.arity >= 0) return argc == static_cast<size_t>(spec.arity);
  return argc >= static_cast<size_t>(-spec.arity);
}

// The keys of a request that has the right arity.
KeyRange key_range_by_rule(const KeySpec& keys, std::span<const Bytes> argv);
// True for most rows: their only key is the first argument. False for all containers and
// subcommands.
inline bool is_key_first(const CommandSpec& spec) {
  return spec.keys.first == 1 && spec.keys.last == 1;
}
inline KeyRange key_range(const CommandSpec& spec, std::span<const Bytes> argv) {
  if (is_key_first(spec)) return {1, 1, 1};
  return key_range_by_rule(spec.keys, argv);
}

}  // namespace cobnut
