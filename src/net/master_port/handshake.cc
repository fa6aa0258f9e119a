#include "net/master_port/handshake.h"

#include "net/master_port/preface.h"

namespace cobnut::master_port {

void Handshake::start(Loop& loop, const ConnectOptions& to) {
  until_ms_ = loop.now_ms() + kMostMs;
  Result<int> socket = begin_connecting(to);
  if (!socket.ok() || !stream_.open(loop, *socket)) return done_(*this, -1);
  on_writable();  // A master on this host has answered already.
}

void Handshake::tick(int64_t now_ms) {
  if (now_ms >= until_ms_) fail();
}

void Handshake::on_writable() {
  const iovec piece{unsent_.data(), unsent_.size()};
  int error = 0;
  const int64_t written = stream_.try_write({&piece, 1}, &error);
  if (written < 0) return fail();
  unsent_.erase(0, static_cast<size_t>(written));
  if (!unsent_.empty()) stream_.await_writable();
}

void Handshake::on_read(size_t) {
  if (answer_ != kPrefaceAccepted || !unsent_.empty()) return fail();
  done_(*this, stream_.release().fd);
}

void Handshake::fail() {
  stream_.close();
  done_(*this, -1);
}

}  // namespace cobnut::master_port
