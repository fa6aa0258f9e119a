// An attempt to connect to another server, on a thread of its own: looking up a name may take long,
// and nobody can end it.
#pragma once

#include <functional>
#include <memory>

#include "base/mutex.h"
#include "io/connect.h"
#include "shard/mailbox.h"

namespace cobnut {

class Connecting {
 public:
  // Called on `home` with the socket, or with the reason why there is none.
  using Done = std::function<void(Result<int>)>;

  // If there are `addresses`, they are tried in place of the host, and nothing is looked up.
  static std::unique_ptr<Connecting> begin(ConnectOptions to, Mailbox& home, Done done,
                                           std::vector<std::string> addresses = {});
  // From here on `done` is not called any more. On the thread of `home`.
  ~Connecting();
  Connecting(const Connecting&) = delete;
  Connecting& operator=(const Connecting&) = delete;

 private:
  struct Shared {
    Done done;  // only the thread of `home` uses it; empty: nobody waits
    Mailbox* home GUARDED_BY(mutex) = nullptr;  // nullptr: nobody waits any more
    Mutex mutex;
  };
  explicit Connecting(std::shared_ptr<Shared> shared) : shared_(std::move(shared)) {}
  static void deliver(const std::shared_ptr<Shared>& shared, Result<int> connected);

  const std::shared_ptr<Shared> shared_;
};

}  // namespace cobnut
