// DUMP and RESTORE: a value with all that is in it as one run of bytes, which this server, Redis
// and Valkey understand (rdb/).
#include "base/text.h"
#include "command_api/arguments.h"
#include "command_api/changes/effects.h"
#include "commands/command_memory.h"
#include "commands/families.h"
#include "commands/key/new_use.h"
#include "commands/map_room.h"
#include "commands/module_types.h"
#include "keyspace/scopes.h"
#include "keyspace/values/collection.h"
#include "rdb/codec.h"
#include "rdb/dump_memory.h"
#include "rdb/format.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void cmd_dump(Context& cx, Args args) {
  const Found found = cx.keys.find(args.key());
  if (!found) return cx.reply.null();
  CommandMemory memory(cx);
  if (!memory.reserve(rdb::dump_memory_bytes(*found.entry))) return;
  const std::optional<std::string> payload = rdb::dump(
      *found.entry, cx.keys.expiry_cutoff_ms(), rdb::default_backlen(cx.server.options.current()));
  if (!memory.finish()) return;
  payload ? cx.reply.bulk(*payload) : cx.reply.null();
}

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
  AccessHistory past;
};

// False: the error is replied.
bool restore_options(Context& cx, Args args, RestoreOptions* options) {
  constexpr int64_t kFrequencyMax = 255;
  for (size_t i = 4; i < args.size(); ++i) {
    const bool more = i + 1 < args.size();
    if (equal_ignore_case(args[i], "replace")) {
      options->replace = true;
    } else if (equal_ignore_case(args[i], "absttl")) {
      options->absolute = true;
    } else if (equal_ignore_case(args[i], "idletime") && more && options->past.frequency == -1) {
      const std::optional<int64_t> seconds = integer_argument(cx, args[++i]);
      if (!seconds) return false;
      if (*seconds < 0) return failed(cx, err::kIdletimeRange);
      options->past.idle_seconds = *seconds;
    } else if (equal_ignore_case(args[i], "freq") && more && options->past.idle_seconds == -1) {
      const std::optional<int64_t> frequency = integer_argument(cx, args[++i]);
      if (!frequency) return false;
      if (*frequency < 0 || *frequency > kFrequencyMax) return failed(cx, err::kFreqRange);
      options->past.frequency = static_cast<int>(*frequency);
    } else {
      return failed(cx, err::kSyntax);
    }
  }
  return true;
}

// A payload may expand to 88 times its size. False: the error is replied.
bool load_payload(Context& cx, Bytes body, rdb::Loaded& loaded) {
  rdb::Reader in(body);
  if (!cx.client.replays) in.reserve_expansions();
  if (rdb::load(in, cx.server.options.current(), loaded))
    return reserve_for_write(cx, loaded.value.bytes.size(), body.size() + in.expanded_bytes());
  return failed(cx, in.lacks_memory() ? no_spare_memory_error() : std::string(err::kBadDataFormat));
}

void cmd_restore(Context& cx, Args args) {
  const Key key = args.key();
  RestoreOptions options;
  if (!restore_options(cx, args, &options)) return;
  // F7: this node may already have passed the report that outdates the value.
  if ((cx.spec.flags & kAsking) && !cx.client.replays &&
      cx.server.maps.is_followed(cx.keys.db(), key.bytes))
    return cx.reply.ok();
  if (!options.replace && cx.keys.edit(key)) return cx.reply.error(err::kBusyKey);
  const std::optional<int64_t> ttl = integer_argument(cx, args[2]);
  if (!ttl) return;
  if (*ttl < 0) return cx.reply.error(err::kRestoreTtl);
  const std::optional<Bytes> body = rdb::checked_payload(args[3], cx.client.replays);
  if (!body) return cx.reply.error(err::kDumpChecksum);
  Keyspace& keyspace = cx.keys.at(key);
  rdb::Loaded loaded(keyspace, cx.keys.db(), key.bytes);
  if (!load_payload(cx, *body, loaded)) return;

  const Found old = cx.keys.peek(key);
  int64_t expiry_ms = kNoExpiry;
  if (*ttl != 0) expiry_ms = options.absolute ? *ttl : add_ms(*ttl, cx.keys.now_ms());
  if (expiry_ms != kNoExpiry &&
      expiry_ms <= cx.keys.expiry_cutoff_ms()) {  // only removes what is there
    if (old) cx.keys.remove(key, old, Event::kDel);
    return cx.reply.ok();
  }
  if (!value_fits_map(cx, cx.keys.db(), key, loaded.value)) return;
  if (is_module_type(loaded.value.type)) {
    const Value& value = loaded.value;
    const size_t bytes =
        value.collection == nullptr ? value.bytes.size() : value.collection->bytes();
    if (!may_store_module_value(cx, key, bytes)) return;
  }
  ModeScope as_migrated(Keyspace::kWithoutMapTtl);
  if (cx.spec.flags & kAsking) {
    as_migrated.add(keyspace);
    cx.server.cluster.key_moves.note_move();  // X14
  }
  if (!written(cx, cx.keys.put(key, old, loaded.value, expiry_ms, Event::kRestore))) return;
  loaded.stored();
  if (loaded.trailer == rdb::kMapTtlAux) keyspace.set_map_ttl(cx.keys.db(), key, true);
  if (old) begin_use_anew(keyspace, cx.keys.db(), key);
  if (options.past.idle_seconds >= 0 || options.past.frequency >= 0)
    keyspace.set_access_history(cx.keys.peek(key), options.past);
  cx.reply.ok();
}

constexpr CommandSpec kRestore = {
    .name = "restore",
    .run = cmd_restore,
    .arity = -4,
    .flags = kWrite | kDenyOom | kSolo | kTakesPayload,
    .key_flags = "OW update",
    .key_flags_of = needs_old_unless_replaced,
    .record = record_value,
    .acl = "@keyspace @dangerous",
    .since = "2.6.0",
    .complexity = "O(N*log(N)) where N is the number of elements, or O(N) of bytes of a string",
    .summary = "Makes a key of a value that DUMP has serialized.",
    .syntax =
        "key ttl:integer serialized-value [REPLACE@3.0.0] [ABSTTL@5.0.0] "
        "[IDLETIME seconds@5.0.0] [FREQ frequency:integer@5.0.0]",
    .history = "3.0.0 REPLACE.\n5.0.0 ABSTTL.\n5.0.0 IDLETIME and FREQ.\n"};

constexpr CommandSpec restore_asking() {
  CommandSpec row = kRestore;
  row.name = "restore-asking";
  row.flags |= kAsking | kSystem | kBypassesStores;
  row.group = "server";
  row.since = "3.0.0";
  row.summary = "RESTORE for a slot that this node is importing. MIGRATE sends it.";
  return row;
}

constexpr CommandSpec kDumpRows[] = {
    {.name = "dump",
     .run = cmd_dump,
     .arity = 2,
     .flags = kReadonly | kSolo,
     .key_flags = "RO access",
     .since = "2.6.0",
     .complexity = "O(N) where N is the size of the value",
     .summary = "Serializes the value of a key.",
     .syntax = "key",
     .tips = "nondeterministic_output"},
    kRestore,
    restore_asking(),
};

}  // namespace

constinit const std::span<const CommandSpec> kDumpCommands =
    command_rows<kDumpRows, kGenericGroup>();

}  // namespace cobnut
