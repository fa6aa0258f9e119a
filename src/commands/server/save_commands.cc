// Saving all keys to dump.rdb: SAVE, BGSAVE, LASTSAVE. persist/snapshot/dump_saver.h says how.
// BGREWRITEAOF does the same for the AOF (persist/aof/compactor/compactor.h), and BACKUP
// copies that. ARCHIVE gives orders to the archive (archive/README.md).
#include <algorithm>
#include <string>

#include "base/errors.h"
#include "base/text.h"
#include "clients/session.h"
#include "command_api/arguments.h"
#include "commands/families.h"
#include "executor/deferred/deferred_reply.h"
#include "server_state/archive.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

void cmd_save(Context& cx, Args) {
  if (cx.server.saving.running.load()) return cx.reply.error(err::kSaveRuns);
  const Status saved = cx.server.saving.saver->save();
  saved.ok() ? cx.reply.ok() : cx.reply.error("ERR " + saved.error());
}

void cmd_bgsave(Context& cx, Args args) {
  Saver& saver = *cx.server.saving.saver;
  if (args.size() > 2) return cx.reply.error(err::kSyntax);
  if (args.size() == 2 && equal_ignore_case(args[1], "cancel")) {
    return saver.cancel() ? cx.reply.simple("Background saving cancelled")
                          : cx.reply.error(err::kNoBackgroundSave);
  }
  const bool schedule = args.size() == 2;
  if (schedule && !equal_ignore_case(args[1], "schedule")) return cx.reply.error(err::kSyntax);
  switch (saver.begin(schedule)) {
    case Saver::Begun::kBegun:
      return cx.reply.simple("Background saving started");
    case Saver::Begun::kScheduled:
      return cx.reply.simple("Background saving scheduled");
    case Saver::Begun::kBusy:
      return cx.reply.error(err::kSaveRuns);
    case Saver::Begun::kFailed:
      return cx.reply.error(err::kNoThread);
  }
}

void cmd_bgrewriteaof(Context& cx, Args) {
  if (cx.server.aof.log == nullptr) return cx.reply.error(err::kNoLog);
  cx.server.aof.log->begin_compaction()
      ? cx.reply.simple("Background append only file rewriting started")
      : cx.reply.simple("Background append only file rewriting scheduled");
}

bool is_backup_name(Bytes name) {
  constexpr size_t kBytesMax = 200;  // a file name may have 255
  return !name.empty() && name.size() <= kBytesMax && name[0] != '.' &&
         std::ranges::none_of(name, [](char c) {
           return c == '/' || static_cast<unsigned char>(c) < ' ' || c == '\x7f';
         });
}

bool is_subcommand_of_redis(Bytes name) {
  return has_option({&name, 1}, {"abort", "cleanup", "help", "list", "seal", "start", "status"});
}

// The log's thread makes the backup. The client waits for it, and its loop serves others.
void cmd_backup(Context& cx, Args args) {
  if (is_subcommand_of_redis(args[1])) return cx.reply.error(err::kBackupOfRedis);
  if (!is_backup_name(args[1])) return cx.reply.error(err::kBackupName);
  if (!cx.server.aof.on.load()) return cx.reply.error(err::kNoLog);
  const auto deferred = std::make_shared<DeferredReply>(cx, args);
  cx.server.aof.log->back_up(std::string(args[1]), [deferred](const Status& made) {
    deferred->post(
        [made](Reply& reply) { made.ok() ? reply.ok() : reply.error("ERR " + made.error()); });
  });
}

void cmd_lastsave(Context& cx, Args) { cx.reply.integer(cx.server.saving.last_save_s.load()); }

void reply_archive_order(Context& cx, const Status& done) {
  done.ok() ? cx.reply.ok() : cx.reply.error("ERR " + done.error());
}

void cmd_archive_as(Context& cx, Args args) {
  const bool is_successor = equal_ignore_case(args[2], "successor");
  if (!is_successor && !equal_ignore_case(args[2], "copy")) return cx.reply.error(err::kSyntax);
  if (cx.server.archive == nullptr || cx.server.replication.is_replica.load())
    return cx.reply.error(err::kArchiveNeedsMaster);
  reply_archive_order(cx, cx.server.archive->decide(is_successor, cx.keys.effects()));
}

void cmd_archive_prune(Context& cx, Args) {
  if (cx.server.archive == nullptr) return cx.reply.error(err::kArchiveNeedsMaster);
  reply_archive_order(cx, cx.server.archive->prune_now());
}

constexpr Bytes kArchiveHelp[] = {
    "AS <COPY|SUCCESSOR>",
    "    Whether this server only looks at data of another one, or replaces that one. Only a",
    "    successor writes to the other's archive and stores.",
    "PRUNE",
    "    Deletes all points that are older than archive-keep now, without the usual delay.",
};

constexpr CommandSpec kArchiveSubcommands[] = {
    {.name = "archive|as",
     .run = cmd_archive_as,
     .arity = 3,
     .flags = kAdmin | kNoscript | kNoAsyncLoading | kNoMulti,
     .route = Route::kAll,
     .since = "7.2.0",
     .complexity = "O(1)",
     .summary = "Makes this server a copy of the archive's owner, or its successor.",
     .syntax = "role{COPY | SUCCESSOR}",
     .tips = "request_policy:all_shards response_policy:all_succeeded"},
    help_row<kArchiveHelp>("archive|help", "Explains the subcommands of ARCHIVE.", "7.2.0"),
    {.name = "archive|prune",
     .run = cmd_archive_prune,
     .arity = 2,
     .flags = kAdmin | kNoscript | kNoAsyncLoading | kNoMulti | kSolo,
     .since = "7.2.0",
     .complexity = "O(1). The objects are deleted in the background",
     .summary = "Prunes at once, by the present archive-keep and clock.",
     .tips = "request_policy:all_shards response_policy:all_succeeded"},
};

constexpr CommandSpec kSaveRows[] = {
    {.name = "archive",
     .arity = -2,
     .since = "7.2.0",
     .summary = "A container for commands about the archive.",
     .subcommands = kArchiveSubcommands},
    {.name = "backup",
     .run = cmd_backup,
     .arity = 2,
     .flags = kAdmin | kNoscript | kNoAsyncLoading | kNoMulti | kSolo,
     .since = "7.2.0",
     .complexity = "O(N) where N is the number of files of the data log",
     .summary = "Keeps the data log as it is now in a folder of its own, by hard links.",
     .syntax = "name"},
    {.name = "bgrewriteaof",
     .run = cmd_bgrewriteaof,
     .arity = 1,
     .flags = kAdmin | kNoscript | kNoAsyncLoading,
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Writes the data log anew, without what has changed since, while clients go on."},
    {.name = "bgsave",
     .run = cmd_bgsave,
     .arity = -1,
     .flags = kAdmin | kNoscript | kNoAsyncLoading,
     .route = Route::kAll,
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Saves all keys, as they are now, while clients go on.",
     .syntax = "[operation{SCHEDULE@3.2.2 | CANCEL@8.1.0}]",
     .history = "3.2.2 SCHEDULE.\n8.1.0 CANCEL.\n"},
    {.name = "lastsave",
     .run = cmd_lastsave,
     .arity = 1,
     .flags = kLoading | kStale | kFast,
     .acl = "@admin @dangerous",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Returns the Unix time at which all keys were last saved.",
     .tips = "nondeterministic_output"},
    {.name = "save",
     .run = cmd_save,
     .arity = 1,
     .flags = kAdmin | kNoscript | kNoAsyncLoading | kNoMulti,
     .route = Route::kAll,
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Saves all keys; other clients wait meanwhile."},
};

}  // namespace

constinit const std::span<const CommandSpec> kSaveCommands =
    command_rows<kSaveRows, kServerGroup>();

}  // namespace cobnut
