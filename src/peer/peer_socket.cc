#include "peer/peer_socket.h"

#include <utility>

namespace cobnut {

PeerSocket* PeerSocket::open(Loop& loop, const ConnectedSocket& connected, Owner& owner,
                             const Settings& settings) {
  auto* const socket = new PeerSocket(owner, settings);
  if (socket->stream_.open(loop, connected)) return socket;
  delete socket;
  return nullptr;
}

void PeerSocket::on_read(size_t bytes) {
  if (owner_ != nullptr) owner_->on_bytes({room_.get(), bytes});
}

void PeerSocket::on_end(int error) {
  lost(error == 0 ? settings_.eof_reason : stream_.reason(error));
}

void PeerSocket::lost(const std::string& why) {
  Owner* const owner = owner_;
  close();
  if (owner != nullptr) owner->on_lost(why);
}

void PeerSocket::send(Bytes bytes) {
  waiting_.append(bytes);
  if (!stream_.awaits_writable()) write();
}

void PeerSocket::write() {
  if (owner_ == nullptr || waiting_.empty()) return;
  int error = 0;
  const iovec piece{waiting_.data(), waiting_.size()};
  const int64_t taken = stream_.try_write({&piece, 1}, &error);
  if (taken < 0) return lost(stream_.reason(error));
  waiting_.erase(0, static_cast<size_t>(taken));
  if (waiting_.size() > kWaitingMax) return lost("the other server reads nothing");
  if (!waiting_.empty()) stream_.await_writable();
}

void PeerSocket::close() {
  if (std::exchange(owner_, nullptr) != nullptr) stream_.close();
}

}  // namespace cobnut
