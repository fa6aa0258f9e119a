// MONITOR: the connection is shown every command from here on (clients/monitors.h).
#include "base/errors.h"
#include "clients/session.h"
#include "commands/client/client_support.h"
#include "commands/families.h"
#include "server_state/server.h"

namespace cobnut {

void stop_monitoring(Server& server, Session& session) {
  if (!session.client.monitor) return;
  server.monitors.remove(session);
  session.client.monitor = false;
  session.info().monitor.store(false, std::memory_order_relaxed);
}

namespace {

// Asked for twice there is no reply, as on Redis.
void cmd_monitor(Context& cx, Args) {
  Session& session = *cx.session;
  if (session.queueing()) return cx.reply.error(err::kMonitorInMulti);
  if (session.client.monitor) return;
  session.client.monitor = true;
  session.info().monitor.store(true, std::memory_order_relaxed);
  cx.server.monitors.add(session);
  cx.reply.ok();
}

constexpr CommandSpec kMonitorRows[] = {
    {.name = "monitor",
     .run = cmd_monitor,
     .arity = 1,
     .flags = kAdmin | kNoscript | kLoading | kStale | kSolo,
     .since = "1.0.0",
     .complexity = "O(1); every command of others costs more from here on",
     .summary = "Shows the connection every command that the server runs."},
};

}  // namespace

constinit const std::span<const CommandSpec> kMonitorCommands =
    command_rows<kMonitorRows, kServerGroup>();

}  // namespace cobnut
