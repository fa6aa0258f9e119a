// The commands over many keys: MAP.CLEAR and MAP.FCALL. executor/tasks/sliced_command.h runs them.
#include <atomic>
#include <utility>

#include "base/errors.h"
#include "base/text.h"
#include "command_api/table.h"
#include "commands/families.h"
#include "commands/map/entry_query.h"
#include "executor/admission/access_check.h"
#include "executor/admission/client_memory.h"
#include "executor/remove_key.h"
#include "executor/tasks/sliced_command.h"
#include "script/script_running.h"

namespace cobnut {
namespace {

// Whether the client can wait for a reply that comes later. If not, the error is replied.
bool can_wait_for_slices(Context& cx) {
  const bool can = cx.session->info().home != nullptr && !cx.client.never_waits;
  if (!can) cx.reply.error(err::kNotInMulti);
  return can;
}

// ---- MAP.CLEAR

class MapClearing final : public SlicedCommand {
 public:
  MapClearing(Context& cx, Args args, MapTablePointer maps, MapNumber map)
      : SlicedCommand(cx, args, 0, cx.server.shards[0]->keyspace.databases()),
        maps_(std::move(maps)),
        map_(map),
        client_(cx.client) {
    client_.needs_acl_check = false;  // each slice checks the rights for the whole prefix
  }

 private:
  void begin_shard(Shard& shard) override {
    shard.fetches.cancel_if([&](Bytes key) { return maps_->match(0, key) == map_; });
  }
  bool chooses(int db, Bytes key, const Entry&) const override {
    return maps_->match(db, key) == map_;
  }
  void visit(int db, const Key& key, const Entry&) override {
    const Bytes argv[] = {"del", key.bytes};
    client_.db = db;
    call(removal_row(), argv, key, client_);
  }
  void write_reply(Reply& reply) override { reply.integer(static_cast<int64_t>(keys_done())); }

  const MapTablePointer maps_;  // as they were at the start
  const MapNumber map_;
  Client client_;
};

void cmd_map_clear(Context& cx, Args args) {
  MapTablePointer maps = cx.server.maps.table();
  const MapNumber map = maps->find(args[1]);
  if (map == kNoMap) return cx.reply.error(err::kNoSuchMap);
  if (can_wait_for_slices(cx)) (new MapClearing(cx, args, std::move(maps), map))->begin();
}

KeyPrefix prefix_to_clear(std::span<const Bytes> argv) {
  return {1, std::string(prefix_of_map(argv[1])), "RM delete"};
}

// ---- MAP.FCALL

constexpr size_t kQueryAt = 2;

class EntryProcessor final : public SlicedCommand {
 public:
  // `fcall`: the row by which each key's call is admitted.
  EntryProcessor(Context& cx, Args request, const CommandSpec& fcall)
      : SlicedCommand(cx, request, cx.keys.db(), cx.keys.db() + 1),
        query_(*read_entry_query(args().argv().subspan(kQueryAt))),
        fcall_(fcall),
        session_(*cx.session),
        argv_{fcall.name, args()[1], "1", {}} {
    argv_.insert(argv_.end(), query_.arguments.begin(), query_.arguments.end());
    results_.set_limit(reply_bytes_max(session_, cx.server.options.current()));
    running_scripts().begin_walk(is_killed_);
    if (cx.keys.db() == 0) ask_indexes();
  }
  ~EntryProcessor() override { running_scripts().end_walk(is_killed_); }

 private:
  static constexpr size_t kKeyAt = 3;

  void ask_indexes() {
    const std::string prefix = glob_prefix(query_.pattern).literal;
    for (const FieldCondition& condition : query_.conditions) {
      if (condition.if_less || condition.if_greater) continue;
      if (auto found = server().search->candidates({prefix, condition.field, condition.value}))
        return keep_to(std::move(*found));
    }
  }

  Bytes reason_to_end() const override {
    return is_killed_.load(std::memory_order_relaxed) ? "ERR killed by the user" : Bytes();
  }
  bool chooses(int, Bytes key, const Entry&) const override {
    return glob_match(query_.pattern, key);
  }
  bool needs_value(const Entry& entry) const override {
    return query_.conditions.empty() || entry.type() == Type::kHash;
  }
  void visit(int, const Key& key, const Entry& entry) override {
    if (!query_.is_met_by(entry, now_ms())) return;
    argv_[kKeyAt] = key.bytes;
    Client client = session_.client;
    client.has_one_key = true;
    const std::optional<Bytes> result = call(fcall_, argv_, key, client);
    if (result && query_.has_results && *result != "$-1\r\n" && *result != "_\r\n")
      add_result(key, *result);
    if (keys_done() == query_.calls_max) end_early();
  }
  void add_result(const Key& key, Bytes result) {
    results_.open(nullptr);
    Reply(results_, session_.client.resp).bulk(key.bytes);
    results_.append(result);
    results_.close();
    result_count_++;
    if (results_.is_cut()) fail("ERR the results are too large for a reply: use NORESULT");
  }
  void write_reply(Reply& reply) override {
    if (!query_.has_results) return reply.integer(static_cast<int64_t>(keys_done()));
    reply.map(result_count_);
    reply.output().close();
    reply.output().take(results_);
    reply.output().open(nullptr);
  }

  const EntryQuery query_;
  const CommandSpec& fcall_;
  Session& session_;
  std::vector<Bytes> argv_;  // of one call
  Output results_;
  size_t result_count_ = 0;
  std::atomic<bool> is_killed_{false};
};

bool names_reading_function(std::span<const Bytes> argv) {
  const std::shared_ptr<const LuaFunction> function =
      argv.size() < 2 ? nullptr : function_store().find(argv[1]);
  return function != nullptr && function->flags.no_writes;
}

// FCALL_RO for a function that only reads, since FCALL needs the right to write its keys.
void cmd_map_fcall(Context& cx, Args args) {
  if (const auto query = read_entry_query(args.argv().subspan(kQueryAt)); !query.ok())
    return cx.reply.error(query.error());
  const std::shared_ptr<const LuaFunction> function = function_store().find(args[1]);
  if (function == nullptr) return cx.reply.error(err::kNoFunction);
  const bool writes = !function->flags.no_writes;
  const Request request{cx.session, &cx.spec, args};
  const uint64_t declared =
      (writes ? uint64_t{kWrite} : 0) | (function->flags.allow_stale ? uint64_t{kStale} : 0);
  const Bytes error =
      refusal(CallSite::kScriptStart, {request, cx.client, cx.server, nullptr, declared});
  if (!error.empty()) return cx.reply.error(error);
  const auto is_allowed = [&](const CommandSpec* row) {
    return row != nullptr &&
           (!cx.client.needs_acl_check ||
            cx.server.users.may_run(*cx.server.users.newest_of(*cx.client.info), {row->name}));
  };
  const CommandSpec* row = writes ? nullptr : command_table().find_by_either_name("fcall_ro");
  if (!is_allowed(row)) row = command_table().find_by_either_name("fcall");
  if (!is_allowed(row)) return cx.reply.error(err::kMapFcallNeedsFcall);
  if (can_wait_for_slices(cx)) (new EntryProcessor(cx, args, *row))->begin();
}

KeyPrefix prefix_to_process(std::span<const Bytes> argv) {
  constexpr size_t kPatternAt = kQueryAt + 1;
  return {kPatternAt, glob_prefix(argv[kPatternAt]).literal,
          names_reading_function(argv) ? KeyFlags("RO access") : KeyFlags("RW access update")};
}

constexpr CommandSpec kMapWalkRows[] = {
    {.name = "map.clear",
     .run = cmd_map_clear,
     .arity = 2,
     .flags = kWrite | kNoscript | kNoMulti | kSolo | kNotInRedis,
     .prefix = prefix_to_clear,
     .acl = "@keyspace @dangerous",
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of keys on the node",
     .summary = "Deletes the keys of a map, while other clients go on.",
     .syntax = "name",
     .tips = "request_policy:all_shards response_policy:agg_sum"},
    {.name = "map.fcall",
     .run = cmd_map_fcall,
     .arity = -4,
     .flags = kMayReplicate | kNoscript | kNoMulti | kSolo | kStale,
     .only_reads = names_reading_function,
     .prefix = prefix_to_process,
     .acl = "@scripting",
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of keys in the database, plus the calls",
     .summary = "Calls a function once for each key that matches a pattern.",
     .syntax = "function MATCH pattern:pattern [WHERE condition{field op value}] [AND... "
               "more{field op value}] "
               "[COUNT count:integer] [NORESULT] [ARGS arg...]",
     .tips = "request_policy:all_shards response_policy:special"},
};

}  // namespace

constinit const std::span<const CommandSpec> kMapWalkCommands =
    command_rows<kMapWalkRows, kMapGroup>();

}  // namespace cobnut
