#include "peer/blocking_link.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/clock.h"
#include "base/log.h"
#include "io/sockets.h"
#include "resp/request_encoder.h"

namespace cobnut {
namespace {

constexpr int64_t kLookMs = 50;  // how often a wait asks whether to give up

}  // namespace

void BlockingLink::close() {
  if (tls_ != nullptr) std::exchange(tls_, nullptr)->send_close_notify();
  if (is_open()) ::close(std::exchange(fd_, -1));
  in_.clear();
  replied_ = 0;
  db = 0;
}

BlockingLink::Opening BlockingLink::open(const ConnectOptions& to, const std::string& address) {
  using enum Opening;
  timeout_ms_ = to.timeout_ms;
  // An idle link is readable only if the target has closed it, or has sent what nobody asked for.
  pollfd idle{.fd = fd_, .events = POLLIN};
  const bool is_same_kind = (tls_ == nullptr) == (to.tls == nullptr);
  if (is_open() && is_same_kind && in_.size() == replied_ && poll(&idle, 1, 0) == 0) return kDone;
  close();
  connections_++;
  tls_problem_.clear();
  Result<std::vector<std::string>> addresses = addresses_of(address.empty() ? to.host : address);
  if (!addresses.ok()) return kFailed;
  Opening opening = kFailed;
  for (const std::string& each : *addresses) {
    opening = connect(to, each);
    if (opening != kDone) continue;
    tune_tcp(fd_, 0);
    tls_ = with_tls_to(to.host, fd_, to.tls).tls;
    return handshake() ? kDone : kFailed;
  }
  return opening;
}

bool BlockingLink::open_unix(const std::string& path, int64_t timeout_ms) {
  close();
  connections_++;
  timeout_ms_ = timeout_ms;
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (path.size() >= sizeof address.sun_path) return false;
  path.copy(address.sun_path, path.size());
  fd_ = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (::connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) close();
  return is_open();
}

BlockingLink::Opening BlockingLink::connect(ConnectOptions to, const std::string& address) {
  to.host = address;
  Result<int> begun = begin_connecting(to);
  if (!begun.ok()) return Opening::kFailed;
  fd_ = *begun;
  if (!await(POLLOUT)) return Opening::kFailed;
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0)
    return Opening::kDone;
  close();
  return Opening::kRefused;
}

bool BlockingLink::handshake() {
  while (tls_ != nullptr && !tls_->is_established()) {
    if (!may_go_on(tls_->handshake())) return false;
  }
  return true;
}

TlsSession::Step BlockingLink::send_some(Bytes bytes) {
  using enum TlsSession::Outcome;
  const iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
  if (tls_ != nullptr) return tls_->write({&piece, 1});
  const ssize_t sent = send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  if (sent >= 0) return {kDone, static_cast<size_t>(sent)};
  return {errno == EAGAIN ? kWantsWrite : kFailed};
}

TlsSession::Step BlockingLink::receive_some(std::span<char> room) {
  using enum TlsSession::Outcome;
  if (tls_ != nullptr) return tls_->read(room.data(), room.size());
  const ssize_t got = recv(fd_, room.data(), room.size(), 0);
  if (got > 0) return {kDone, static_cast<size_t>(got)};
  return {got < 0 && errno == EAGAIN ? kWantsRead : kFailed};
}

// Waits until the socket is ready for what the last read or write needs. A failure closes the link.
bool BlockingLink::may_go_on(TlsSession::Outcome outcome) {
  using enum TlsSession::Outcome;
  if (outcome == kWantsRead) return await(POLLIN);
  if (outcome == kWantsWrite) return await(POLLOUT);
  if (outcome == kFailed && tls_ != nullptr && !tls_->why().empty()) {
    tls_problem_ = tls_->why();
    log::verbose("cluster", "a link to another server has failed: {}", tls_problem_);
  }
  if (outcome != kDone) close();
  return outcome == kDone;
}

bool BlockingLink::await(int16_t events) {
  const int64_t began_ms = monotonic_clock_ms();
  pollfd look{.fd = fd_, .events = events};
  for (int64_t left_ms = timeout_ms_; left_ms > 0 && !gives_up_();) {
    if (poll(&look, 1, static_cast<int>(std::min(left_ms, kLookMs))) > 0) return true;
    left_ms = timeout_ms_ - (monotonic_clock_ms() - began_ms);
  }
  close();
  return false;
}

void BlockingLink::add(std::span<const Bytes> argv) { append_request(out_, argv); }

bool BlockingLink::flush() {
  const std::string bytes = std::exchange(out_, {});
  for (Bytes left = bytes; !left.empty();) {
    const TlsSession::Step step = send_some(left);
    if (!may_go_on(step.outcome)) return false;
    left.remove_prefix(step.bytes);
  }
  return true;
}

std::optional<std::string> BlockingLink::read_line(size_t bytes_max) {
  constexpr size_t kReadBytes = 4096;
  LineReader reader(bytes_max);
  in_.erase(0, std::exchange(replied_, 0));
  Bytes unread = in_, found;
  for (ParseStatus status{}; (status = reader.next(&unread, &found)) != ParseStatus::kDone;) {
    if (status == ParseStatus::kMalformed) {
      close();
      return std::nullopt;
    }
    char piece[kReadBytes];
    const TlsSession::Step step = receive_some(piece);
    if (!may_go_on(step.outcome)) return std::nullopt;
    unread = in_.append(piece, step.bytes);
  }
  std::string line(found);
  in_.erase(0, in_.size() - unread.size());
  return line;
}

std::optional<ParsedReply> BlockingLink::read_reply(const ReplyLimits& limits) {
  ReplyParser parser(limits);
  for (size_t checked = 0;;) {
    Bytes unread = Bytes(in_).substr(replied_ + checked);
    const ParseStatus status = parser.skip_reply(&unread);
    checked = in_.size() - replied_ - unread.size();
    Bytes whole = Bytes(in_).substr(replied_, checked);
    ParsedReply reply;
    if (status == ParseStatus::kDone && ReplyParser::parse(&whole, limits, &reply) == status) {
      replied_ += checked;
      return reply;
    }
    if (status != ParseStatus::kIncomplete) break;
    char piece[TlsSession::kRecordBytes];
    const TlsSession::Step step = receive_some(piece);
    if (!may_go_on(step.outcome)) break;
    in_.erase(0, std::exchange(replied_, 0)).append(piece, step.bytes);
  }
  close();
  return std::nullopt;
}

// Any other line comes from a server that is not Redis. It must not count as having stored a key.
std::optional<std::string> BlockingLink::read_status() {
  constexpr size_t kStatusBytesMax = 8192;
  std::optional<std::string> line = read_line(kStatusBytesMax);
  if (!line || *line == "+OK" || line->starts_with('-')) return line;
  close();
  return std::nullopt;
}

}  // namespace cobnut
