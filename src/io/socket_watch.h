// Lets a loop poll sockets that belong to another thread. That thread begins and ends the watch
// without a message, because the loop polls an epoll instance that holds the sockets.
//
// Cost: one descriptor, once it is open.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "io/readable_watch.h"

namespace cobnut {

class SocketWatch {
 public:
  // The loop calls `on_readable` in each poll while a socket has bytes or has ended. A last call
  // may come after end().
  explicit SocketWatch(std::function<void()> on_readable) : watch_(std::move(on_readable)) {}
  ~SocketWatch();  // REQUIRES: it is not open, and the loop has run since close()
  SocketWatch(const SocketWatch&) = delete;
  SocketWatch& operator=(const SocketWatch&) = delete;

  // -- the loop's thread
  void open(Loop& loop);  // If the system refuses, this thread has no watch.
  void close();
  static SocketWatch* of_this_thread();  // nullptr: none is open

  // -- any thread
  // False: the system has refused. REQUIRES: the socket stays open until end().
  [[nodiscard]] bool add(int socket);
  void end();  // removes all sockets

 private:
  ReadableWatch watch_;
  int epoll_ = -1;  // fixed after open()
  Mutex mutex_;     // a leaf
  std::vector<int> sockets_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
