#include "net/master_port/arrival.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>

namespace cobnut::master_port {

// On a busy member the first bytes have often come by now, and then nothing has to be polled.
void Arrival::start(Loop& loop) {
  until_ms_ = loop.now_ms() + kSilenceMostMs;
  read();
  if (!is_done_ && !watch_.open(loop, fd_)) close();
}

void Arrival::tick(int64_t now_ms) {
  if (now_ms < until_ms_) return;
  read();  // This process may have stood still.
  if (!is_done_) line_.empty() ? finish(std::nullopt) : close();
}

void Arrival::read() {
  char bytes[kPrefaceBytesMax];
  ssize_t count = 1;
  if (line_.empty()) {
    count = recv(fd_, bytes, 1, MSG_PEEK);
    if (count == 1 && bytes[0] != kPrefaceFirstByte) return finish(std::nullopt);
  }
  if (count == 1) count = recv(fd_, bytes, kPrefaceBytesMax - line_.size(), 0);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (count <= 0) return close();
  line_.append(bytes, static_cast<size_t>(count));
  if (line_.find('\n') == std::string::npos && line_.size() < kPrefaceBytesMax) return;
  const std::optional<Preface> preface = parse_preface(line_);
  preface ? finish(preface) : close();
}

void Arrival::finish(const std::optional<Preface>& preface) {
  is_done_ = true;
  watch_.close();
  done_(*this, fd_, preface);
}

void Arrival::close() {
  is_done_ = true;
  watch_.close();
  ::close(fd_);
  done_(*this, -1, std::nullopt);
}

}  // namespace cobnut::master_port
