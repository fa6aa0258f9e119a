// The clients of one loop whose replies wait until the disk (appendfsync always) and the backups
// have what they show, and those that wait for the disk by WAITAOF.
//
// The thread that writes the log publishes how far the disk is (AppendOnlyLogState::durable), and
// then looks whether this loop waits. The loop says that it waits, and then looks at the position
// once more. So both can't miss each other. The same holds for BackupState::answered.
//
// Owner: the loop's thread; any thread may call tell().
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "clients/clients.h"

namespace cobnut {

class Executor;
class Session;
struct Server;

class DiskWaits {
 public:
  DiskWaits(Server& server, Executor& executor) : server_(server), executor_(executor) {}

  // Whether the output of the session has to stay here for now. The session runs no further command
  // until it may leave; then it is flushed.
  bool hold(Session& session);
  void await(Session& session);  // WAITAOF has blocked it
  void forget(Session& session);

  // A reply or a push that shows changes of any shard: it waits for all that were made until now.
  void await_all_changes(Session& session) const;

  // Any thread: the disk or the backups have more, or nobody has to wait any more.
  void tell();

 private:
  class Letter;
  static void give_up(Session& session, Bytes error);
  bool waits_on(uint64_t position) const;
  void look();
  void release_held();
  void wake_waiters();

  Server& server_;
  Executor& executor_;
  std::vector<Session*> held_;
  // Some may not wait any more, and some be there twice.
  std::vector<std::shared_ptr<ClientInfo>> waiters_;
  std::atomic<bool> waits_{false};  // a letter is wanted
};

}  // namespace cobnut
