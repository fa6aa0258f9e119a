// A parsed request, with its command and its keys.
#pragma once

#include <cstdint>
#include <span>

#include "command_api/command.h"
#include "command_api/table.h"

namespace cobnut {

// A request that found its row and its keys, and whose shards are held.
struct Request {
  Session* session = nullptr;         // nullptr when it runs on another thread
  const CommandSpec* spec = nullptr;  // nullptr: unknown command
  Args args;
  // It has one key, the same as the request before it in the batch. That is only a hint, except
  // that the shard is the same: SELECT may have changed the database in between.
  bool same_key = false;
  bool shares = false;  // other threads may be reading in its shards (keyspace/read_context.h)
  const char* text = nullptr;  // in a batch: where it begins in the input of its session
};

// A request gets the row of a container only if there is no such subcommand.
inline bool unknown_subcommand(const CommandSpec& spec, size_t argc) {
  return !spec.subcommands.empty() && argc > 1;
}

// Whether the keys of a request can be found: the command exists and has the right number of
// arguments. All others get an error reply, and need no shard.
inline bool routable(const CommandSpec* spec, std::span<const Bytes> argv) {
  return spec != nullptr && spec->run != nullptr && arity_matches(*spec, argv.size()) &&
         !unknown_subcommand(*spec, argv.size());
}

// The flags of the command, without kMayReplicate if this request changes nothing.
inline uint64_t flags_of(const CommandSpec& spec, std::span<const Bytes> argv) {
  const bool only_reads = spec.only_reads != nullptr && spec.only_reads(argv);
  return only_reads ? spec.flags & ~kMayReplicate : spec.flags;
}

// How far a request got.
enum class Outcome : uint8_t {
  kRan,       // its function was called, which may have replied an error
  kRejected,  // it may not run as it stands, or not now
  kUnknown,   // there is no such command
  kWaits,     // it waits for a store or the tier, and has not run or replied (waits/fetch.h)
  // The request needed to write under a shared lock. It has left no trace, and runs again with
  // exclusive locks (keyspace/read_context.h).
  kNeedsExclusive,
};

}  // namespace cobnut
