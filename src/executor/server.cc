#include "executor/server.h"

#include "command/table.h"
#include "executor/executor.h"

namespace cobnut {

void Server::resume_clients() {
  for (Executor* executor : executors) executor->waiting().post_resume();
}

void Server::kill(ClientInfo& client) {
  client.kill();
  clients.remove(client.id);
  if (kick) kick(client);
}

uint64_t Server::commands_run() const {
  uint64_t run = 0;
  for (const LoopStats& loop : stats) run += loop.calls(command_table().rows().size());
  return run;
}

}  // namespace cobnut
