// The listening sockets of one service: its ports at all addresses of `bind`.
//
// Any thread may call listen(), so CONFIG SET can move the sockets without waiting for their loop.
// The loop then calls update() to poll the new ones. All other functions belong to the loop's
// thread, or to the main thread before the loop runs.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "io/loop.h"

namespace cobnut {

enum class Transport : uint8_t { kTcp, kTls, kUnix };

class ListenerSet {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void on_accept(int fd, Transport transport) = 0;
    // Descriptors have run out, for example. The set accepts nothing until the next tick().
    virtual void on_accept_error(int error) = 0;
  };

  struct Port {
    int64_t number = 0;                     // 0: there is no such port
    Transport transport = Transport::kTcp;  // The set only passes it on to on_accept().
    bool operator==(const Port&) const = default;
  };

  explicit ListenerSet(Owner& owner);
  ~ListenerSet();  // REQUIRES: it was never started, or the loop has run since close()
  ListenerSet(const ListenerSet&) = delete;
  ListenerSet& operator=(const ListenerSet&) = delete;

  // Listens on each port at each address of `bind`, and nowhere else. After an error the set
  // listens as before. After close() it does nothing. Call update() next, even after an error.
  Status listen(const std::vector<std::string>& bind, const std::vector<Port>& ports,
                int64_t backlog);
  void leave() { static_cast<void>(listen({}, {}, 0)); }  // Listens nowhere, which cannot fail.
  void add_unix_socket(int fd);  // The set takes the listening socket, and listen() keeps it.
  bool empty() const;

  void start(Loop& loop);  // Until this call, connections wait in the backlog.
  void update();  // Polls the new sockets, and passes on the backlogs of those that were left.
  // Accepts again after an error, and frees the sockets that listen() has left.
  // REQUIRES: update() has not run yet in this turn of the loop.
  void tick();
  void close();  // Accepts nothing more. The addresses stay taken, unless leave() came first.

 private:
  struct Socket;
  using Sockets = std::vector<std::unique_ptr<Socket>>;
  using Address = std::pair<std::string, Port>;  // The string is an entry of `bind`.
  using Accepted = std::pair<int, Transport>;    // The int is the descriptor of a connection.

  Result<Sockets> open(const std::vector<Address>& addresses, int64_t backlog);
  Sockets take_unwanted(std::vector<Address>& wanted) NEEDS(mutex_);
  void stop_listening(const Socket& socket) NEEDS(mutex_);
  void pause(int error);

  Owner& owner_;

  mutable Mutex mutex_;  // The owner is never called under it.
  Sockets sockets_ GUARDED_BY(mutex_);
  Sockets left_ GUARDED_BY(mutex_);  // These listen no more, but the loop may still poll them.
  std::vector<Accepted> accepted_ GUARDED_BY(mutex_);  // the backlogs of sockets that were left
  bool is_closed_ GUARDED_BY(mutex_) = false;

  // -- the loop's thread
  Loop* loop_ = nullptr;  // nullptr: the set is not started
  Sockets retired_;       // libuv uses their handles until the end of the turn.
  bool is_paused_ = false;
};

}  // namespace cobnut
