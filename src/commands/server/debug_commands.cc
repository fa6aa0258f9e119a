// DEBUG: for tests of servers and clients. Allowed by enable-debug-command only.
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <csignal>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/format.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/cluster/bus_faults.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/search/index_export.h"
#include "commands/values.h"
#include "executor/tier/loading.h"
#include "executor/tier/read_ahead.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/cold/unreadable_value.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/compression/compressor.h"
#include "keyspace/scopes.h"
#include "keyspace/upkeep.h"
#include "rdb/codec.h"
#include "rdb/digest.h"
#include "rdb/dump_memory.h"
#include "script/command_host.h"
#include "script/library_data.h"
#include "server_state/server.h"
#include "tier/tier.h"
#include "types/hash/layout_learner.h"
#include "types/list/list.h"

namespace cobnut {
namespace {

// -- content

// Begins its own loads, since it cannot wait for those that its loop has under way.
std::vector<tier::LoadPointer> load_in_place(tier::Tier& tier,
                                             std::span<const Entry* const> stubs) {
  std::vector<tier::LoadPointer> loads;
  for (const Entry* stub : stubs) loads.push_back(tier.loads.replace(stub->stub()));
  tier.read(loads);
  tier.stats.reads_in_place += loads.size();
  return loads;
}

// Visits each key with its value, and reads the cold ones in batches. The error is a reply.
Status for_each_whole(const Keyspace& keyspace, int db, const KeyReader::Visit& visit) {
  Status status = Ok{};
  std::vector<const Entry*> stubs;
  size_t bytes = 0;
  const auto visit_stubs = [&]() -> Status {
    const std::vector<tier::LoadPointer> kept = load_in_place(*keyspace.tier(), stubs);
    bytes = 0;
    for (const Entry* stub : std::exchange(stubs, {})) {
      const MaterializedEntry whole(keyspace, *stub);
      if (!whole) return Error{UnreadableValue(stub->key(), whole.fault()).error()};
      visit(stub->key(), *whole);
    }
    return Ok{};
  };
  keyspace.reader(db).for_each([&](Bytes key, const Entry& entry) {
    if (!status.ok()) return;
    if (!entry.is_cold()) return visit(key, entry);
    stubs.push_back(&entry);
    bytes += entry.plain_size();
    if (stubs.size() == ReadAhead::kReadsMax || bytes >= ReadAhead::kBytesMax)
      status = visit_stubs();
  });
  return stubs.empty() ? status : visit_stubs();
}

// All keys of all databases, those of one after those of another.
void debug_digest(Context& cx, Args) {
  rdb::Digest digest;
  const std::span<Shard* const> shards = cx.keys.shards();
  const auto add = [&](Bytes key, const Entry& entry) {
    digest.add(rdb::key_digest(key, entry, cx.keys.now_ms()));
  };
  for (int db = 0; db < shards[0]->keyspace.databases(); db++) {
    const bool has_keys = std::ranges::any_of(
        shards, [db](const Shard* shard) { return shard->keyspace.size(db) > 0; });
    if (has_keys) digest.mix(rdb::database_mark(db));
    for (const Shard* shard : shards) {
      if (const Status read = for_each_whole(shard->keyspace, db, add); !read.ok())
        return cx.reply.error(read.error());
    }
  }
  cx.reply.simple(digest.hex());
}

void debug_digest_value(Context& cx, Args args) {
  std::vector<std::string> digests;
  for (const Bytes arg : args.argv().subspan(2)) {
    const Key key(arg);
    rdb::Digest digest;
    if (const Found found = cx.keys.peek(key)) {
      const MaterializedEntry whole(cx.keys.at(key), *found.entry);
      if (!whole) return cx.reply.error(UnreadableValue(arg, whole.fault()).error());
      digest = rdb::value_digest(*whole, cx.keys.now_ms());
    }
    digests.push_back(digest.hex());
  }
  cx.reply.array(digests.size());
  for (const std::string& digest : digests) cx.reply.simple(digest);
}

// Bytes of the value as DUMP writes it, without the type before it and what stands behind it.
size_t serialized_bytes(const Entry& entry, int64_t now_ms) {
  const std::optional<std::string> payload = rdb::dump(entry, now_ms);
  return payload ? payload->size() - rdb::kFooterBytes - 1 : 0;
}

// Only a list or a stream with compressed blocks has these fields.
std::string compression_fields(const Entry& entry) {
  const CompressibleCollection* const value = as_compressible(entry.type(), entry.collection());
  if (value == nullptr || value->compressed_blocks() == 0) return {};
  return formatted(" compressed_blocks:{} uncompressed_size:{}", value->compressed_blocks(),
                   value->plain_bytes());
}

void debug_object(Context& cx, Args args) {
  const Key key(args[2]);
  // A replica shows a key that has expired, until its master removes it.
  const IgnoreExpiry still(cx.keys.at(key), cx.server.replication.is_replica.load());
  const Found found = cx.keys.peek(key);
  if (!found) return cx.reply.error(err::kNoSuchKey);
  const MaterializedEntry whole(cx.keys.at(key), *found.entry);
  if (!whole) return cx.reply.error(tier::error_of(whole.fault()));
  CommandMemory memory(cx);
  if (!memory.reserve(rdb::dump_memory_bytes(*whole))) return;
  const int64_t clock_ms = cx.keys.at(key).clock_ms();
  const uint32_t idle_s = found->idle_seconds(clock_ms);
  // Idle seconds are those of the monotonic clock, and do not begin when Unix seconds do.
  const int64_t used_s = timestamp_at(clock_ms - clock_ms % 1000).unix_ms / 1000 - idle_s;
  cx.reply.simple(formatted(
      "Value at:{} refcount:1 encoding:{} serializedlength:{} lru:{} lru_seconds_idle:{}{}",
      static_cast<const void*>(found.entry), encoding_name(*found.entry),
      serialized_bytes(*whole, cx.keys.now_ms()), used_s & kAccessMask, idle_s,
      compression_fields(*found.entry)));
}

// "value:7", cut to `bytes` or continued with zero bytes; 0: as it is.
std::string populate_value(int64_t number, size_t bytes) {
  std::string value = "value:" + to_text(number);
  if (bytes > 0) value.resize(bytes);
  return value;
}

// While changes are recorded, their values are needed when the command ends. They go down later.
void populate_demote(Context& cx, const Key& key) {
  if (cx.server.tier == nullptr || cx.keys.effects() != nullptr || cx.client.never_waits) return;
  demote_if_forced(cx.keys.at(key), cx.keys.db(), key);
  demote_loaded(cx.server, cx.keys.shards());
}

void debug_populate(Context& cx, Args args) {
  const std::optional<int64_t> count = bounded_argument(cx, args[2], err::kNotPositive, 0);
  if (!count) return;
  const std::string prefix = std::string(args.size() > 3 ? args[3] : Bytes("key")) + ":";
  const int64_t bytes_max = cx.server.options.current().proto_max_bulk_len;
  const std::optional<int64_t> bytes =
      args.size() > 4 ? bounded_argument(cx, args[4], err::kNotPositive, 0, bytes_max) : 0;
  if (!bytes) return;
  for (int64_t i = 0; i < *count; i++) {
    const std::string name = prefix + to_text(i);
    const Key key{Bytes(name)};
    const Found found = cx.keys.peek(key);
    if (found) continue;
    const std::string value = populate_value(i, static_cast<size_t>(*bytes));
    if (!written(cx, cx.keys.put(key, found, string_value(value), kNoExpiry, Event::kNone))) return;
    populate_demote(cx, key);
  }
  cx.reply.ok();
}

void debug_set_active_expire(Context& cx, Args args) {
  const bool active = parse_int(args[2]).value_or(0) != 0;
  for (Shard* shard : cx.keys.shards()) shard->keyspace.upkeep().set_active_expire(active);
  cx.reply.ok();
}

// For tests of lists with large elements. 0: none is too large.
void debug_packed_threshold(Context& cx, Args args) {
  const std::optional<uint64_t> bytes = parse_memory(args[2]);
  if (!bytes || *bytes > UINT32_MAX) return cx.reply.error(err::kPackedThreshold);
  List::set_packed_threshold(*bytes == 0 ? UINT32_MAX : static_cast<uint32_t>(*bytes));
  cx.reply.ok();
}

void debug_share_all_field_names(Context& cx, Args args) {
  share_all_field_names(parse_int(args[2]).value_or(0) != 0);
  cx.reply.ok();
}

void debug_compress_all_strings(Context& cx, Args args) {
  const bool is_on = parse_int(args[2]).value_or(0) != 0;
  Compressor::set_compresses_all(is_on);
  CompressibleCollection::set_compresses_all(is_on);
  cx.reply.ok();
}

void debug_tier_timeout(Context& cx, Bytes arg) {
  constexpr int64_t kMostMs = 3'600'000;
  const std::optional<int64_t> ms = parse_int(arg);
  if (!ms || *ms < 1 || *ms > kMostMs)
    return cx.reply.error("ERR the timeout must be between 1 and 3600000 ms");
  cx.server.tier->settings.timeout_ms.store(*ms);
  cx.reply.ok();
}

void debug_tier(Context& cx, Args args) {
  constexpr std::pair<Bytes, tier::Forced> kModes[] = {{"no", tier::Forced::kNo},
                                                       {"always", tier::Forced::kAlways},
                                                       {"in-place", tier::Forced::kInPlace}};
  if (cx.server.tier == nullptr) return cx.reply.error("ERR tier-dir is not set");
  if (args.size() == 4 && equal_ignore_case(args[2], "timeout"))
    return debug_tier_timeout(cx, args[3]);
  for (const auto& [name, mode] : kModes) {
    if (args.size() != 3 || !equal_ignore_case(args[2], name)) continue;
    cx.server.tier->settings.forced.store(mode);
    return cx.reply.ok();
  }
  cx.reply.error(err::kSyntax);
}

// -- the process

// Each library that is there now, in place of those that the log knows.
void record_libraries(Effects& effects) {
  const Bytes flush[] = {"FUNCTION", "FLUSH"};
  effects.write_function(flush);
  for (const std::string& code : library_codes()) {
    const Bytes load[] = {"FUNCTION", "LOAD", code};
    effects.write_function(load);
  }
}

// What DEBUG RELOAD promises is that all keys were on disk and came back from there.
void debug_reload(Context& cx, Args args) {
  Saver& saver = *cx.server.saving.saver;
  Saver::Reload how;
  bool saves = true;
  for (const Bytes arg : args.argv().subspan(2)) {
    if (equal_ignore_case(arg, "nosave")) {
      saves = false;
    } else if (equal_ignore_case(arg, "noflush")) {
      how.flush = false;
    } else if (equal_ignore_case(arg, "merge")) {
      how.merge = true;
    } else {
      return cx.reply.error(err::kReloadOption);
    }
  }
  if (saves) {
    if (const Status saved = saver.save(); !saved.ok())
      return cx.reply.error("ERR " + saved.error());
  }
  const Status reloaded = saver.reload(how);
  cx.server.search->follow();
  if (cx.keys.effects() != nullptr) record_libraries(*cx.keys.effects());
  reloaded.ok() ? cx.reply.ok() : cx.reply.error("ERR " + reloaded.error());
}

// What has changed so far goes to the log before that is read. Nobody records what the log repeats.
// EXEC is refused: the log would get one half of it before the other.
void debug_loadaof(Context& cx, Args) {
  AppendOnlyLog* const log = cx.server.aof.log;
  if (log == nullptr) return cx.reply.error(err::kNoLog);
  if (cx.client.never_waits) return cx.reply.error(err::kNotInMulti);
  if (cx.server.saving.running.load()) return cx.reply.error(err::kSaveRuns);
  Effects* const effects = cx.keys.effects();
  if (effects != nullptr) effects->finish();
  const Status loaded = log->reload();
  if (effects != nullptr) {
    effects->begin(cx.server.change_listeners, cx.keys.shards());
    if (effects->if_begun() != nullptr) effects->reloaded();
  }
  cx.server.search->follow();
  loaded.ok() ? cx.reply.ok() : cx.reply.error("ERR " + loaded.error());
}

// nullptr: an error is replied.
AppendOnlyLog* log_that_is_on(Context& cx) {
  if (cx.server.aof.on.load()) return cx.server.aof.log;
  cx.reply.error("ERR appendonly is off");
  return nullptr;
}

void debug_log_compact(Context& cx, Args) {
  AppendOnlyLog* const log = log_that_is_on(cx);
  if (log == nullptr) return;
  log->begin_generational_compaction();
  cx.reply.ok();
}

void debug_log_step(Context& cx, Args args) {
  const std::optional<int64_t> bytes = parse_int(args[2]);
  if (!bytes || *bytes < 1) return cx.reply.error("ERR the size must be at least 1 byte");
  AppendOnlyLog* const log = log_that_is_on(cx);
  if (log == nullptr) return;
  log->begin_compaction_step(static_cast<uint64_t>(*bytes));
  cx.reply.ok();
}

void debug_log_file_size(Context& cx, Args args) {
  constexpr int64_t kLeast = 1024, kMost = 1 << 30;
  const std::optional<int64_t> bytes = parse_int(args[2]);
  if (!bytes || *bytes < kLeast || *bytes > kMost)
    return cx.reply.error("ERR the size must be between 1024 and 1073741824 bytes");
  if (cx.server.aof.log == nullptr) return cx.reply.error(err::kNoLog);
  cx.server.aof.log->set_file_bytes(static_cast<uint64_t>(*bytes));
  cx.reply.ok();
}

// In EXEC, keys may have places whose records the log has yet to get.
void debug_log_verify(Context& cx, Args) {
  if (cx.client.never_waits) return cx.reply.error(err::kNotInMulti);
  AppendOnlyLog* const log = log_that_is_on(cx);
  if (log == nullptr) return;
  const Status verified = log->verify();
  verified.ok() ? cx.reply.ok() : cx.reply.error("ERR " + verified.error());
}

void debug_replicate(Context& cx, Args args) {
  const std::span<const Bytes> argv = args.argv().subspan(2);
  Replication* const replication = cx.server.replication.replication;
  if (replication != nullptr) replication->send({argv.begin(), argv.end()});
  cx.reply.ok();
}

// Redis answers nobody for so long. Here the shards are held for that time, which stops every
// command on keys. This breaks I2 on purpose.
void debug_sleep(Context& cx, Args args) {
  const double seconds = strtod(std::string(args[2]).c_str(), nullptr);
  if (seconds > 0 && std::isfinite(seconds)) {
    timespec left{static_cast<time_t>(seconds),
                  static_cast<long>((seconds - std::floor(seconds)) * 1e9)};
    while (nanosleep(&left, &left) != 0) {
    }
  }
  cx.reply.ok();
}

void debug_log(Context& cx, Args args) {
  log::warning("debug", "DEBUG LOG: {}", args[2].substr(0, log::kFormattedBytesMax));
  cx.reply.ok();
}

void debug_allow_all_in_scripts(Context& cx, Args args) {
  CommandHost::allow_all.store(parse_int(args[2]).value_or(0) != 0);
  cx.reply.ok();
}

void debug_error(Context& cx, Args args) { cx.reply.error(args[2]); }

void debug_panic(Context&, Args) {
  log::warning("debug", "DEBUG PANIC: ends the process");
  abort();
}

void debug_segfault(Context&, Args) {
  log::warning("debug", "DEBUG SEGFAULT: ends the process");
  raise(SIGSEGV);
}

// -- DEBUG PROTOCOL

void reply_numbers(Context& cx) {
  for (int i = 0; i < 3; i++) cx.reply.integer(i);
}

struct ProtocolExample {
  Bytes type;
  void (*reply)(Context& cx);
};
constexpr ProtocolExample kExamples[] = {
    {"string", [](Context& cx) { cx.reply.bulk("Hello World"); }},
    {"integer", [](Context& cx) { cx.reply.integer(12345); }},
    {"double", [](Context& cx) { cx.reply.real(3.141); }},
    {"null", [](Context& cx) { cx.reply.null(); }},
    {"array", [](Context& cx) { cx.reply.array(3), reply_numbers(cx); }},
    {"set", [](Context& cx) { cx.reply.set(3), reply_numbers(cx); }},
    {"map",
     [](Context& cx) {
       cx.reply.map(3);
       for (int i = 0; i < 3; i++) {
         cx.reply.integer(i);
         cx.reply.boolean(i == 1);
       }
     }},
    {"attrib",
     [](Context& cx) {
       if (cx.reply.resp() == 3) {
         cx.reply.attribute(1);
         cx.reply.bulk("key-popularity");
         cx.reply.array(2);
         cx.reply.bulk("key:123");
         cx.reply.integer(90);
       }
       cx.reply.bulk("Some real reply following the attribute");
     }},
    {"push",
     [](Context& cx) {
       if (cx.reply.resp() == 2) return cx.reply.error(err::kNoResp2);
       cx.reply.push(2);
       cx.reply.bulk("server-cpu-usage");
       cx.reply.integer(42);
       cx.reply.bulk("Some real reply following the push reply");
     }},
    {"true", [](Context& cx) { cx.reply.boolean(true); }},
    {"false", [](Context& cx) { cx.reply.boolean(false); }},
    {"verbatim", [](Context& cx) { cx.reply.verbatim("This is a verbatim\nstring", "txt"); }},
    {"bignum", [](Context& cx) { cx.reply.big_number("1234567999999999999999999999999999999"); }},
};

void debug_protocol(Context& cx, Args args) {
  for (const ProtocolExample& example : kExamples) {
    if (equal_ignore_case(example.type, args[2])) return example.reply(cx);
  }
  cx.reply.error(err::kProtocolType);
}

// -- the subcommands: DEBUG is one command on Redis too, not a container

void debug_help(Context& cx, Args) {
  constexpr Bytes kLines[] = {
      "CLOSE-CLUSTER-LINK-ON-PACKET-DROP <0|1>",
      "    Whether a message that the filter drops also closes its link.",
      "CLUSTERLINK KILL <TO|FROM|ALL> <node-id>",
      "    Closes links with another node.",
      "COMPRESS-ALL-STRINGS <0|1>",
      "    Whether a map with a dictionary also compresses new strings that do not shrink.",
      "    It does the same for the inner blocks of lists and streams.",
      "DIGEST",
      "    A signature of all keys and values, equal for equal content.",
      "DIGEST-VALUE <key> [<key> ...]",
      "    A signature of each value.",
      "DISABLE-CLUSTER-RANDOM-PING <0|1>",
      "    Whether the ping of a random node, once a second, is left out.",
      "DROP-CLUSTER-PACKET-FILTER <type>",
      "    Messages of this type from other nodes are not read; -1: none; -2: all.",
      "ERROR <text>",
      "    Replies this error.",
      "INDEX-COMMANDS",
      "    The commands that would create each search index again.",
      "LOADAOF",
      "    Drops all keys, and reads them from the data log.",
      "LOG <text>",
      "    Writes the text to the log.",
      "LOG-COMPACT",
      "    Begins a generational compaction of the data log, as the server does by itself.",
      "LOG-FILE-SIZE <bytes>",
      "    Sets the size at which the data log begins a new file.",
      "LOG-STEP <bytes>",
      "    Begins one step of a compaction, as on a disk that has room for so many bytes.",
      "LOG-VERIFY",
      "    Compares each key with the record that a compaction would keep for it.",
      "OBJECT <key>",
      "    How a value is kept.",
      "PANIC",
      "    Ends the process by abort().",
      "POPULATE <count> [<prefix>] [<bytes>]",
      "    Makes the string keys <prefix>:0 and so on, those that are not there.",
      "PROTOCOL <type>",
      "    Replies an example of this type of RESP3.",
      "QUICKLIST-PACKED-THRESHOLD <size>",
      "    Elements of lists made from now on stand alone in a node from this size on; 0: none.",
      "RELOAD [NOSAVE] [NOFLUSH] [MERGE]",
      "    Saves all keys, drops them, and reads them from the file. NOSAVE: of what was saved",
      "    before; NOFLUSH: drops none; MERGE: keys of the file replace those that are there.",
      "REPLICATE <word> [<word> ...]",
      "    Sends the words to the replicas as a command, and does not run it here.",
      "SEGFAULT",
      "    Ends the process by SIGSEGV.",
      "SET-ACTIVE-EXPIRE <0|1>",
      "    Whether due keys are removed before somebody asks for them.",
      "SET-DISABLE-DENY-SCRIPTS <0|1>",
      "    Whether scripts may call every command.",
      "SHARE-ALL-FIELD-NAMES <0|1>",
      "    Whether a single hash is enough to make a layout of its field names.",
      "SLEEP <seconds>",
      "    Keeps all keys locked for so long.",
      "TIER <ALWAYS|IN-PLACE|NO>",
      "    Whether commands move all values that they use to the tier. IN-PLACE: it also reads",
      "    them while their keys are locked.",
      "TIER TIMEOUT <milliseconds>",
      "    Sets how long a read or a write of the tier may take.",
  };
  reply_help(cx, kLines);
}

enum class Needs : uint8_t { kNothing, kKeys, kShards };  // kKeys: all arguments from the third on

struct Subcommand {
  Bytes name;
  size_t least, most;  // arguments
  void (*run)(Context&, Args);
  Needs needs;
};
constexpr Subcommand kSubcommands[] = {
    {"close-cluster-link-on-packet-drop", 3, 3, debug_close_cluster_link_on_drop, Needs::kNothing},
    {"clusterlink", 5, 5, debug_clusterlink, Needs::kNothing},
    {"compress-all-strings", 3, 3, debug_compress_all_strings, Needs::kNothing},
    {"digest", 2, 2, debug_digest, Needs::kShards},
    {"digest-value", 2, SIZE_MAX, debug_digest_value, Needs::kKeys},
    {"disable-cluster-random-ping", 3, 3, debug_disable_cluster_random_ping, Needs::kNothing},
    {"drop-cluster-packet-filter", 3, 3, debug_drop_cluster_packets, Needs::kNothing},
    {"error", 3, 3, debug_error, Needs::kNothing},
    {"help", 2, 2, debug_help, Needs::kNothing},
    {"index-commands", 2, 2, debug_index_commands, Needs::kShards},
    {"loadaof", 2, 2, debug_loadaof, Needs::kShards},
    {"log", 3, 3, debug_log, Needs::kNothing},
    {"log-compact", 2, 2, debug_log_compact, Needs::kShards},
    {"log-file-size", 3, 3, debug_log_file_size, Needs::kNothing},
    {"log-step", 3, 3, debug_log_step, Needs::kShards},
    {"log-verify", 2, 2, debug_log_verify, Needs::kShards},
    {"object", 3, 3, debug_object, Needs::kKeys},
    {"panic", 2, 2, debug_panic, Needs::kNothing},
    {"populate", 3, 5, debug_populate, Needs::kShards},
    {"protocol", 3, 3, debug_protocol, Needs::kNothing},
    {"quicklist-packed-threshold", 3, 3, debug_packed_threshold, Needs::kNothing},
    {"reload", 2, 5, debug_reload, Needs::kShards},
    {"replicate", 3, SIZE_MAX, debug_replicate, Needs::kNothing},
    {"segfault", 2, 2, debug_segfault, Needs::kNothing},
    {"set-active-expire", 3, 3, debug_set_active_expire, Needs::kShards},
    {"set-disable-deny-scripts", 3, 3, debug_allow_all_in_scripts, Needs::kNothing},
    {"share-all-field-names", 3, 3, debug_share_all_field_names, Needs::kNothing},
    {"sleep", 3, 3, debug_sleep, Needs::kShards},
    {"tier", 3, 4, debug_tier, Needs::kNothing},
};

const Subcommand* find_subcommand(Args args) {
  for (const Subcommand& sub : kSubcommands) {
    if (equal_ignore_case(sub.name, args[1]))
      return args.size() >= sub.least && args.size() <= sub.most ? &sub : nullptr;
  }
  return nullptr;
}

// Before it is known whether the client may: nothing is revealed by holding a shard. The start
// holds them while data are read.
void debug_shards(const Server& server, Args args, ShardSet& wanted) {
  const Subcommand* sub = find_subcommand(args);
  if (sub == nullptr || sub->needs == Needs::kNothing || !server.lifecycle.has_data()) return;
  if (sub->needs == Needs::kShards) return wanted.add_all();
  for (const Bytes arg : args.argv().subspan(2)) wanted.add(arg);
}

// Whether it needs shards, and has none: the data were not there yet.
bool came_too_early(const Context& cx, Args args, Needs needs) {
  if (needs == Needs::kNothing || (needs == Needs::kKeys && args.size() == 2)) return false;
  const ShardSet* const held = cx.keys.held();
  return !cx.server.lifecycle.has_data() || (held != nullptr && held->empty());
}

void cmd_debug(Context& cx, Args args) {
  if (!allows(cx.server.options.current().enable_debug_command, cx.client.local))
    return cx.reply.error(err::kDebugNotAllowed);
  const Subcommand* sub = find_subcommand(args);
  if (sub == nullptr)
    return cx.reply.error_format(err::kDebugUnknown, shown_size(args[1]), args[1].data());
  if (came_too_early(cx, args, sub->needs)) return cx.reply.error(err::kLoadingData);
  sub->run(cx, args);
}

constexpr CommandSpec kDebugRows[] = {
    {.name = "debug",
     .run = cmd_debug,
     .arity = -2,
     .flags = kAdmin | kNoscript | kLoading | kStale | kSystem,
     .route = Route::kCustom,
     .shards = debug_shards,
     .since = "1.0.0",
     .complexity = "Depends on subcommand.",
     .summary = "For tests of servers and clients."},
};

}  // namespace

constinit const std::span<const CommandSpec> kDebugCommands =
    command_rows<kDebugRows, kServerGroup>();

}  // namespace cobnut
