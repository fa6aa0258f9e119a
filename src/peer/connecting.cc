#include "peer/connecting.h"

#include <unistd.h>

#include <utility>

#include "base/thread.h"

namespace cobnut {

std::unique_ptr<Connecting> Connecting::begin(ConnectOptions to, Mailbox& home, Done done,
                                              std::vector<std::string> addresses) {
  auto shared = std::make_shared<Shared>(std::move(done), &home);
  auto started = start_thread("connect", [shared, to = std::move(to), ips = std::move(addresses)] {
    deliver(shared, ips.empty() ? connect_tcp(to) : connect_to_any(ips, to));
  });
  if (started.ok()) {
    started->detach();
  } else {
    deliver(shared, Error{started.error()});
  }
  return std::unique_ptr<Connecting>(new Connecting(std::move(shared)));
}

Connecting::~Connecting() {
  shared_->done = nullptr;
  const MutexLock lock(shared_->mutex);
  shared_->home = nullptr;
}

void Connecting::deliver(const std::shared_ptr<Shared>& shared, Result<int> connected) {
  const MutexLock lock(shared->mutex);
  if (shared->home == nullptr) {
    if (connected.ok()) close(*connected);
    return;
  }
  shared->home->post_call([shared, connected = std::move(connected)]() mutable {
    if (shared->done) return shared->done(std::move(connected));
    if (connected.ok()) close(*connected);
  });
}

}  // namespace cobnut
