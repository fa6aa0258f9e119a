// The certificates and rules that new connections get. A connection keeps those that it began with.
// Any thread.
#pragma once

#include <memory>
#include <utility>

#include "base/mutex.h"

namespace cobnut {

class TlsContext;

// nullptr: such connections are plain.
struct TlsContexts {
  std::shared_ptr<const TlsContext> clients;      // tls-port
  std::shared_ptr<const TlsContext> replication;  // tls-replication: the link to a master
  std::shared_ptr<const TlsContext> cluster;      // tls-cluster: the bus, and keys that move
};

class CurrentTls {
 public:
  TlsContexts get() const {
    const MutexLock lock(mutex_);
    return contexts_;
  }
  void set(TlsContexts contexts) {
    const MutexLock lock(mutex_);
    std::swap(contexts_, contexts);  // the old ones are freed without the mutex
  }

 private:
  mutable Mutex mutex_;
  TlsContexts contexts_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
