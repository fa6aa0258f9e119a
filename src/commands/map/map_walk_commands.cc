// The commands over many keys: MAP.CLEAR and MAP.FCALL. map_task.h runs them.
#include <atomic>
#include <utility>

#include "base/errors.h"
#include "base/text.h"
#include "command_api/table.h"
#include "commands/families.h"
#include "commands/map/entry_query.h"
#include "commands/map/map_task.h"
#include "executor/admission/access_check.h"
#include "executor/admission/client_memory.h"
#include "executor/mirror/mirror.h"
#include "executor/remove_key.h"
#include "executor/stores/query_gate.h"
#include "script/script_running.h"
#include "server_state/flush_log.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

// ---- MAP.CLEAR

class MapClearTask final : public MapTask {
 public:
  MapClearTask(Context& cx, Args args, MapTablePointer maps, MapNumber map)
      : MapTask(cx, args), maps_(std::move(maps)), map_(map) {}

 private:
  void perform(Reply& reply) override {
    const StorePointer store = server.stores.find((*maps_)[map_].name);
    Mirror* const mirror = store != nullptr ? store->mirror : nullptr;
    const auto cancel_fetches = [this, mirror](Shard& shard) {
      if (mirror != nullptr) shard.watches.mark_map(map_);
      shard.fetches.cancel_if([this](Bytes key) { return maps_->match(0, key) == map_; });
    };
    const KeyScan::Plan plan{
        .end_db = server.shards[0]->keyspace.databases(),
        .chooses = [this](int db, Bytes key,
                          const Entry&) { return maps_->match(db, key) == map_; },
        .restarts_after_swap = true,
        .needs_value = [](const Entry&) { return false; },
        .before_shard = cancel_fetches};
    Client caller = client;
    caller.needs_acl_check = false;  // Each slice checks the permissions for the whole prefix.
    uint64_t kept_rows = 0;
    call_for_each_key(plan, [&](const ScannedKey& at) {
      if (mirror != nullptr && at.db == 0) {
        kept_rows++;
        return true;
      }
      const Bytes argv[] = {"del", at.key.bytes};
      caller.db = at.db;
      call(removal_row(), argv, at, caller);
      return true;
    });
    // A mirror keeps its rows for queries, and loads them all again (F16).
    if (mirror != nullptr && ok()) {
      mirror->progress.reset();
      server.tracking.invalidate_all();
    }
    reply.integer(static_cast<int64_t>(keys_done() + kept_rows));
  }

  const MapTablePointer maps_;  // as they were at the start
  const MapNumber map_;
};

void cmd_map_clear(Context& cx, Args args) {
  MapTablePointer maps = cx.server.maps.table();
  const MapNumber map = maps->find(args[1]);
  if (map == kNoMap) return cx.reply.error(err::kNoSuchMap);
  if (!Task::can_yield(cx)) return cx.reply.error(err::kNotInMulti);
  flush_log().add(cx.keys.now_ms(), cx.server.clients, cx.client, "MAP.CLEAR",
                  quoted_log_field("map", args[1]));
  (new MapClearTask(cx, args, std::move(maps), map))->start();
}

KeyPrefix prefix_to_clear(std::span<const Bytes> argv) {
  return {1, std::string(prefix_of_map(argv[1])), "RM delete"};
}

// ---- MAP.FCALL

constexpr size_t kQueryAt = 2;

class EntryProcessor final : public MapTask {
 public:
  // `fcall`: the row by which each key's call is admitted.
  EntryProcessor(Context& cx, Args args, const CommandSpec& fcall)
      : MapTask(cx, args),
        query_(*read_entry_query(request().args.argv().subspan(kQueryAt))),
        fcall_(fcall),
        argv_{fcall.name, request().args[1], "1", {}} {
    argv_.insert(argv_.end(), query_.arguments.begin(), query_.arguments.end());
    results_.set_limit(reply_bytes_max(session(), server.options.current()));
    running_scripts().begin_walk(is_killed_);
  }
  ~EntryProcessor() override { running_scripts().end_walk(is_killed_); }

 private:
  static constexpr size_t kKeyAt = 3;

  void perform(Reply& reply) override {
    QueryGate gate(*this);
    gate.pass(covered_mirrors());
    const auto needs_value = [this](const Entry& entry) {
      return query_.conditions.empty() || entry.type() == Type::kHash;
    };
    KeyScan::Plan plan{
        .first_db = client.db,
        .end_db = client.db + 1,
        .positions = ask_indexes(),
        .chooses = [this](int, Bytes key, const Entry&) { return glob_match(query_.pattern, key); },
        .needs_value = needs_value};
    call_for_each_key(std::move(plan), [this](const ScannedKey& at) { return visit(at); });
    if (ok()) write_reply(reply);
  }

  // The key of any other store passes its gate with its own call.
  std::vector<StorePointer> covered_mirrors() const {
    if (client.db != 0 || (server.cluster.shows_slots() && !server.has_slots())) return {};
    const std::string prefix = glob_prefix(query_.pattern).literal;
    std::vector<StorePointer> stores = server.stores.all();
    std::erase_if(stores,
                  [&](const auto& store) { return !store->mirror || !may_cover(prefix, *store); });
    return stores;
  }

  // Nothing: no index can name the candidates.
  std::optional<std::vector<Position>> ask_indexes() const {
    if (client.db != 0) return std::nullopt;
    const std::string prefix = glob_prefix(query_.pattern).literal;
    for (const FieldCondition& condition : query_.conditions) {
      if (condition.if_less || condition.if_greater) continue;
      if (auto found = server.search->candidates({prefix, condition.field, condition.value}))
        return found;
    }
    return std::nullopt;
  }

  size_t collected_bytes() const override { return results_.bytes(); }
  bool is_admitted() override { return MapTask::is_admitted() && check_not_killed(); }
  bool check_not_killed() {
    if (is_killed_.load(std::memory_order_relaxed)) fail("ERR killed by the user");
    return ok();
  }

  bool visit(const ScannedKey& at) {
    if (!query_.is_met_by(at.entry, at.now_ms)) return true;
    argv_[kKeyAt] = at.key.bytes;
    Client caller = client;
    caller.has_one_key = true;
    const std::optional<Bytes> result = call(fcall_, argv_, at, caller);
    if (result && query_.has_results && *result != "$-1\r\n" && *result != "_\r\n")
      add_result(at.key, *result);
    return keys_done() != query_.calls_max && check_not_killed();
  }
  void add_result(const Key& key, Bytes result) {
    results_.open(nullptr);
    Reply(results_, client.resp).bulk(key.bytes);
    results_.append(result);
    results_.close();
    result_count_++;
    if (results_.is_cut()) fail("ERR the results are too large for a reply: use NORESULT");
  }
  void write_reply(Reply& reply) {
    if (!query_.has_results) return reply.integer(static_cast<int64_t>(keys_done()));
    reply.map(result_count_);
    reply.output().close();
    reply.output().take(results_);
    reply.output().open(nullptr);
  }

  const EntryQuery query_;
  const CommandSpec& fcall_;
  std::vector<Bytes> argv_;  // arguments of one function call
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
  if (!Task::can_yield(cx)) return cx.reply.error(err::kNotInMulti);
  (new EntryProcessor(cx, args, *row))->start();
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
