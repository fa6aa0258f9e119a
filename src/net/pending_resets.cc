#include "net/pending_resets.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/tls.h"

namespace cobnut {
namespace {

// False: the socket is still open.
bool reset_if_acknowledged(int fd) {
  int unacknowledged = 0;
  if (ioctl(fd, SIOCOUTQ, &unacknowledged) != 0 || unacknowledged != 0) return false;
  const linger at_once = {.l_onoff = 1, .l_linger = 0};
  setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  close(fd);
  return true;
}

}  // namespace

PendingResets::~PendingResets() {
  for (const Socket& socket : sockets_) close(socket.fd);
}

void PendingResets::add(const ConnectedSocket& socket, int64_t now_ms) {
  if (socket.tls != nullptr) socket.tls->send_close_notify();
  if (reset_if_acknowledged(socket.fd)) return;
  if (sockets_.size() < kSocketsMax) {
    sockets_.push_back({socket.fd, now_ms + kWaitMostMs});
  } else {
    close(socket.fd);
  }
}

void PendingResets::tick(int64_t now_ms) {
  std::erase_if(sockets_, [now_ms](const Socket& socket) {
    if (reset_if_acknowledged(socket.fd)) return true;
    if (now_ms < socket.until_ms) return false;
    close(socket.fd);
    return true;
  });
}

}  // namespace cobnut
