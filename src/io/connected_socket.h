// A connection that no Stream has taken yet, or that one has given up. It may go to another thread.
#pragma once

#include <memory>
#include <utility>

namespace cobnut {

class TlsSession;

struct ConnectedSocket {
  ConnectedSocket(int descriptor, std::shared_ptr<TlsSession> session = nullptr)
      : fd(descriptor), tls(std::move(session)) {}

  int fd;                           // The receiver closes it.
  std::shared_ptr<TlsSession> tls;  // nullptr: it is plain
};

}  // namespace cobnut
