// Chooses the thread that reads the acknowledgements of backups. Usually that is the replication
// thread, which then wakes the loops whose replies wait. While one loop sends all changes
// (inline_sender.h), that loop polls the sockets instead, so an acknowledgement wakes only one
// thread.
//
// A watch lasts for one sleep of the replication thread, which then polls the sockets again. So a
// loop that runs a slow command delays an acknowledgement until that thread's next tick at most.
//
// Owner: the replication thread, or the one that has borrowed its turn.
#pragma once

#include "io/socket_watch.h"
#include "replication/master/replicas.h"

namespace cobnut::replication {

class AckWatch {
 public:
  // How many sends in a row a loop must have made. A watch costs about five system calls for each
  // replica, and saves two for each write.
  static constexpr int kSendsLeast = 8;

  explicit AckWatch(Replicas& replicas) : replicas_(replicas) {}

  // The calling thread has sent changes. False: another loop watches, and that has to end.
  bool note_send();
  // For a borrower. False: the watch has to end, because the replication thread has work.
  bool try_read();

  // -- the replication thread
  void begin_if_due();  // before it lends its turn. REQUIRES: the replicas have caught up
  void end();           // first, when it has its turn back

 private:
  Replicas& replicas_;
  SocketWatch* sender_ = nullptr;   // the last sending thread's, if it has one
  int sends_ = 0;                   // how often in a row it has sent, up to kSendsLeast
  SocketWatch* watcher_ = nullptr;  // nullptr: the replication thread reads
};

}  // namespace cobnut::replication
