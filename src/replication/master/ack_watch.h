// Chooses the thread that reads the acknowledgements that replies wait for, with backups or in
// WAIT. Usually the replication thread reads them, and then wakes the event loops of those replies.
// While a single loop sends all changes (inline_sender.h), that loop polls the replicas' sockets
// instead. This is called a "watch". With it, an acknowledgement wakes only one thread.
//
// A watch ends whenever the replication thread wakes up. So a loop that runs a slow command delays
// an acknowledgement only until the replication thread's next timer tick.
//
// Owner: the replication thread, or a thread that works in its place (inline_sender.h).
#pragma once

#include "io/socket_watch.h"
#include "replication/master/replicas.h"

namespace cobnut::replication {

class AckWatch {
 public:
  // Number of consecutive sends after which a loop may poll the replicas' sockets. Moving the
  // sockets costs about five system calls for each replica, and saves two for each write.
  static constexpr int kSendsLeast = 8;

  explicit AckWatch(Replicas& replicas) : replicas_(replicas) {}

  // Records that the calling thread has sent changes. Returns false if another loop polls the
  // replicas' sockets, in which case that watch must end.
  bool note_send();
  // Reads acknowledgements on a thread that works in place of the replication thread. Returns false
  // if the watch must end because the replication thread has work to do.
  bool try_read();

  // -- Called on the replication thread
  // Hands the replicas' sockets to the loop that has made the last kSendsLeast sends, if there is
  // one. Call it before the replication thread sleeps.
  // REQUIRES: the replicas have caught up.
  void begin_if_due();
  // Takes the replicas' sockets back. Call it first after the replication thread wakes up.
  void end();

 private:
  Replicas& replicas_;
  // The SocketWatch of the thread that last sent changes, or null if that thread has none.
  SocketWatch* sender_ = nullptr;
  int sends_ = 0;  // number of consecutive sends by `sender_`, capped at kSendsLeast
  // The SocketWatch that polls the replicas' sockets, or null if the replication thread does.
  SocketWatch* watcher_ = nullptr;
};

}  // namespace cobnut::replication
