// MULTI, EXEC, DISCARD, WATCH and UNWATCH. clients/transaction.h has what happens.
#include "base/errors.h"
#include "clients/session.h"
#include "commands/families.h"
#include "executor/admission/memory_claim.h"
#include "executor/multi.h"

namespace cobnut {
namespace {

void cmd_multi(Context& cx, Args) {
  if (cx.session->queueing()) return cx.reply.error(err::kNestedMulti);
  begin_multi(*cx.session);
  cx.reply.ok();
}

void cmd_exec(Context& cx, Args) { run_queue(cx); }

void cmd_discard(Context& cx, Args) {
  if (!cx.session->queueing()) return cx.reply.error(err::kDiscardWithoutMulti);
  discard_transaction(*cx.session, cx.server);
  cx.reply.ok();
}

void cmd_watch(Context& cx, Args args) {
  if (cx.session->queueing()) return cx.reply.error(err::kWatchInMulti);
  size_t bytes = 0;
  for (const Bytes key : args.argv().subspan(1)) bytes += Transaction::watch_bytes(key);
  const MemoryClaim claim(cx, bytes);
  if (!claim) return;
  for (size_t i = 0; i < args.key_count(); i++) watch(*cx.session, cx.server, args.key(i));
  cx.reply.ok();
}

void cmd_unwatch(Context& cx, Args) {
  unwatch(*cx.session, cx.server);
  cx.reply.ok();
}

constexpr uint64_t kTransactionFlags = kNoscript | kLoading | kStale | kAllowBusy | kSolo;

constexpr CommandSpec kTransactionRows[] = {
    {.name = "discard",
     .run = cmd_discard,
     .arity = 1,
     .flags = kTransactionFlags | kFast | kInMulti,
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of queued commands",
     .summary = "Forgets the queued commands and the watched keys."},
    {.name = "exec",
     .run = cmd_exec,
     .arity = 1,
     .flags = kNoscript | kLoading | kStale | kAtHome | kInMulti,
     .route = Route::kQueued,
     .since = "1.2.0",
     .complexity = "That of the queued commands",
     .summary = "Runs the queued commands, unless a watched key has changed."},
    {.name = "multi",
     .run = cmd_multi,
     .arity = 1,
     .flags = kTransactionFlags | kFast | kInMulti | kBeginsQueue,
     .since = "1.2.0",
     .complexity = "O(1)",
     .summary = "Queues the commands that follow, until EXEC runs them all at once."},
    {.name = "unwatch",
     .run = cmd_unwatch,
     .arity = 1,
     .flags = kTransactionFlags | kFast,
     .since = "2.2.0",
     .complexity = "O(N) where N is the number of watched keys",
     .summary = "Forgets the watched keys."},
    {.name = "watch",
     .run = cmd_watch,
     .arity = -2,
     .flags = kTransactionFlags | kFast | kInMulti | kAtHome,
     .keys = {1, -1, 1},
     .key_flags = {"RO", KeyFlags::kIgnoresValue},
     .since = "2.2.0",
     .complexity = "O(1) for each key",
     .summary = "Makes the next EXEC run only if none of these keys changes before it.",
     .syntax = "key..."},
};

}  // namespace

constinit const std::span<const CommandSpec> kTransactionCommands =
    command_rows<kTransactionRows, kTransactionGroup>();

}  // namespace cobnut
