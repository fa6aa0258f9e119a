// For tests: runs commands of a TestServer as a loop does that shares all shards. The test's own
// thread holds the shards, and must change nothing while other threads read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "command_api/changes/effects.h"
#include "command_api/request.h"
#include "command_api/table.h"
#include "commands/testing/test_server.h"
#include "executor/call.h"
#include "keyspace/read_context.h"
#include "metrics/counters.h"
#include "resp/output.h"
#include "shard/awaited_positions.h"
#include "shard/shard_map.h"

namespace cobnut::testing {

constexpr char kNeedsExclusiveReply[] = "runs alone";

class TestReader {
 public:
  TestReader(TestServer& node, LoopCounters& counters) : node_(node), reading_(counters) {}

  // One batch of one request. Returns as TestServer::run() does, or kNeedsExclusiveReply.
  std::string run(std::string_view line) { return run(split_line(line)); }
  std::string run(const std::vector<std::string>& texts) {
    const std::vector<Bytes> argv(texts.begin(), texts.end());
    const CommandSpec* const spec = command_table().resolve(argv);
    ASSERT(routable(spec, argv) && (spec->flags & kShares));
    const KeyRange range = key_range(*spec, argv);
    std::vector<Position> positions;
    positions.reserve(range.count);
    for (size_t i = 0; i < range.count; i++)
      positions.push_back(key_position(argv[range.arg_index(i)]));
    Request request{nullptr, spec, Args(argv)};
    request.args.set_keys(positions.data(), range.count, range.first, range.step);
    prefetch(request);
    Output output;
    output.open(nullptr);
    const Outcome outcome = run_batch(request, output);
    output.close();
    if (outcome != Outcome::kNeedsExclusive) return decode_reply(output.joined());
    ASSERT(output.empty());
    return kNeedsExclusiveReply;
  }

  Client client;
  // How far the reader's monotonic clock is ahead of the node's. Both have the same Unix time.
  int64_t ahead_ms = 0;
  // What the reply to the last batch has to wait for. It is set only if somebody listens to
  // changes.
  AwaitedPositions needs;
  Awaits awaits = kAwaitsAll;

 private:
  void prefetch(const Request& request) const {
    for (size_t i = 0; i < request.args.key_count(); i++) {
      const Key key = request.args.key(i);
      const Keyspace& keyspace = node_.server.shards.of(key.position).keyspace;
      keyspace.prefetch_root(client.db, key.position);
      keyspace.prefetch_line(client.db, key.position);
      const Handle handle = keyspace.likely_entry(client.db, key.position);
      if (handle != kNoHandle) keyspace.prefetch_entry(handle, false);
      keyspace.prefetch_members(client.db, key, request.args.argv().last(2));
    }
  }

  Outcome run_batch(const Request& request, Output& output) {
    Server& server = node_.server;
    const ShardSet shards(server.shards, server.shards.all());
    if (server.change_listeners.any()) {
      effects_.begin(server.change_listeners);
      for (const Shard* shard : server.shards) effects_.attach_reader(*shard);
    }
    reading_.begin({.clock_ms = node_.now_ms + ahead_ms, .unix_ms = node_.now_ms});
    Call call(server, request, client, {node_.now_ms, &shards, effects_.if_begun(), &reading_},
              output);
    const Outcome outcome = client.no_touch ? call.run(CallSite::kRun) : call.run();
    reading_.end();
    needs = effects_.finish();
    awaits = effects_.take_awaits(request);
    return outcome;
  }

  TestServer& node_;
  ReadContext reading_;
  Effects effects_;
};

}  // namespace cobnut::testing
