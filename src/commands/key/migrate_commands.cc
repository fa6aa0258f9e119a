// MIGRATE: reads the request, and leaves the work to the migrator
// (cluster/key_migration/key_migration.h). Its client waits, and all others go on.
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/text.h"
#include "cluster/key_migration/key_migrator.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "executor/deferred/deferred_reply.h"
#include "server_state/cluster_errors.h"

namespace cobnut {
namespace {

constexpr size_t kKeyAt = 3, kOptionsAt = 6;

// How many arguments follow this option.
size_t login_args(Bytes option) {
  if (equal_ignore_case(option, "auth")) return 1;
  return equal_ignore_case(option, "auth2") ? 2 : 0;
}

// Where the option KEYS stands; argv.size(): nowhere.
size_t keys_option_at(std::span<const Bytes> argv) {
  for (size_t i = kOptionsAt; i < argv.size(); i += 1 + login_args(argv[i])) {
    if (equal_ignore_case(argv[i], "keys")) return i;
  }
  return argv.size();
}

KeyRange single_key(std::span<const Bytes> argv) {
  return keys_option_at(argv) == argv.size() ? KeyRange{kKeyAt, 1, 1} : KeyRange{};
}

KeyRange listed_keys(std::span<const Bytes> argv) {
  const size_t at = keys_option_at(argv);
  if (at == argv.size() || !argv[kKeyAt].empty()) return {};
  return {at + 1, 1, argv.size() - at - 1};
}

bool migrate_arg_secret(Args args, size_t arg_index) {
  size_t i = kOptionsAt;
  while (i < arg_index && !equal_ignore_case(args[i], "keys")) i += 1 + login_args(args[i]);
  if (i != arg_index) return arg_index >= kOptionsAt && i > arg_index;
  const auto is = [&](Bytes option) { return equal_ignore_case(args[arg_index], option); };
  return login_args(args[arg_index]) == 0 && !is("copy") && !is("replace") &&
         !is("keys");  // a typo
}

// The error of a malformed request, or nothing.
Bytes read_migrate_options(std::span<const Bytes> argv, KeyMigration* migration) {
  const size_t end = keys_option_at(argv);
  for (size_t i = kOptionsAt; i < end; i += 1 + login_args(argv[i])) {
    if (equal_ignore_case(argv[i], "copy")) {
      migration->copies = true;
    } else if (equal_ignore_case(argv[i], "replace")) {
      migration->if_exists = KeyMigration::IfExists::kReplaces;
    } else if (const size_t count = login_args(argv[i]); count > 0 && i + count < end) {
      migration->login = Login(argv.subspan(i + 1, count));
    } else {
      return err::kSyntax;
    }
  }
  const bool lists_keys = end < argv.size();
  if (lists_keys && !argv[kKeyAt].empty()) return err::kMigrateKeyAndKeys;
  const KeyRange range = lists_keys ? listed_keys(argv) : single_key(argv);
  const std::span<const Bytes> keys = argv.subspan(range.first, range.count);
  migration->keys.assign(keys.begin(), keys.end());
  return {};
}

// Nothing: the error is replied.
std::optional<KeyMigration> read_migration(Context& cx, Args args) {
  constexpr int64_t kUsualTimeoutMs = 1000;
  KeyMigration migration{.db = cx.keys.db(), .role_epoch = cx.server.replication.role_epoch.load()};
  const Bytes error = read_migrate_options(args.argv(), &migration);
  if (!error.empty()) return nothing(cx, error);
  const std::optional<int64_t> timeout_ms = integer_argument(cx, args[5]);
  const std::optional<int64_t> db = timeout_ms ? integer_argument(cx, args[4]) : std::nullopt;
  const std::optional<int64_t> port = db ? integer_argument(cx, args[2]) : std::nullopt;
  if (!port) return std::nullopt;
  if (*port < 0 || *port > UINT16_MAX) return nothing(cx, err::kNotInteger);
  migration.target_db = *db;
  migration.to = {.host = std::string(args[1]),
                  .port = *port,
                  .from = cx.server.options.current().bind_source_addr,
                  .timeout_ms = *timeout_ms > 0 ? *timeout_ms : kUsualTimeoutMs,
                  .tls = cx.server.tls.get().cluster};
  return migration;
}

void cmd_migrate(Context& cx, Args args) {
  std::optional<KeyMigration> migration = read_migration(cx, args);
  if (!migration) return;
  if (cx.session == nullptr || cx.session->info().home == nullptr || cx.client.never_waits)
    return cx.reply.error(err::kMigrateCannotWait);
  const auto deferred = std::make_shared<DeferredReply>(cx, args);
  const int64_t began_us = monotonic_clock_us();
  cx.server.cluster.migrator->submit(std::move(*migration), [=](const KeyMigrationResult& end) {
    deferred->post([=](Reply& reply) {
      deferred->add_work_us(monotonic_clock_us() - began_us);  // as on Redis, with the network
      need_all_changes(deferred->session(), deferred->home().server);
      end.error.empty() ? reply.simple(end.had_keys ? "OK" : "NOKEY") : reply.error(end.error);
    });
  });
}

// The migrator reads cold values by itself.
constexpr KeyUse kMigrateKeys[] = {
    {{.first = kKeyAt, .last = kKeyAt, .step = 1, .find = single_key},
     {"RW access delete", KeyFlags::kIgnoresValue}},
    {{.first = -2, .last = -1, .step = 1, .keyword = "KEYS", .find = listed_keys},
     {"RW access delete incomplete", KeyFlags::kIgnoresValue}}};

constexpr CommandSpec kMigrateRows[] = {
    {.name = "migrate",
     .run = cmd_migrate,
     .arity = -6,
     .flags = kWrite | kMovableKeys | kSolo | kAtHome | kBypassesStores | kMigrates,
     .keys = {kKeyAt, kKeyAt, 1},
     .key_uses = kMigrateKeys,
     .route = Route::kCustom,
     .shards = [](const Server&, Args, ShardSet&) {},  // the migrator locks them
     .acl = "@keyspace @dangerous",
     .since = "2.6.0",
     .complexity = "O(N) where N is the size of the values",
     .summary = "Moves keys to another server.",
     .syntax = "host port:integer key-selector{key | empty-string=} "
               "destination-db:integer timeout:integer [COPY@3.0.0] "
               "[REPLACE@3.0.0] "
               "[authentication{AUTH password@4.0.7 | AUTH2 auth2@6.0.0{username password}}] [KEYS "
               "key#1@3.0.6...]",
     .tips = "nondeterministic_output",
     .history = "3.0.0 COPY and REPLACE.\n3.0.6 KEYS.\n4.0.7 AUTH.\n6.0.0 AUTH2.\n",
     .secret = migrate_arg_secret},
};

}  // namespace

constinit const std::span<const CommandSpec> kMigrateCommands =
    command_rows<kMigrateRows, kGenericGroup>();

}  // namespace cobnut
