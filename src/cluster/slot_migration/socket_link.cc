#include "cluster/slot_migration/socket_link.h"

#include <utility>

#include "base/clock.h"
#include "io/tls.h"
#include "resp/request_encoder.h"

namespace cobnut::cluster {
namespace {

constexpr size_t kWriteBytes = 256 << 10;             // at once; below PeerSocket::kWaitingMax
constexpr size_t kUnreadMax = 1 << 20;                // above it the other side has to wait
constexpr size_t kRequestBytesMax = size_t{4} << 30;  // one value
constexpr size_t kLineBytesMax = 4096;

}  // namespace

SocketLink::SocketLink(Loop& loop, const ConnectedSocket& socket)
    : loop_(loop), heard_ms_(monotonic_clock_ms()) {
  open(socket);
}

SocketLink::SocketLink(Loop& loop, Mailbox& mailbox, ConnectOptions to)
    : loop_(loop), heard_ms_(monotonic_clock_ms()) {
  auto connected = [this, to](Result<int> fd) {
    fd.ok() ? open(with_tls_to(to.host, *fd, to.tls)) : end(fd.error());
  };
  connecting_ = Connecting::begin(std::move(to), mailbox, std::move(connected));
}

SocketLink::~SocketLink() { end({}); }

void SocketLink::open(const ConnectedSocket& socket) {
  socket_ = PeerSocket::open(loop_, socket, *this);
  if (socket_ == nullptr) end("its socket cannot be polled");
}

void SocketLink::on_lost(const std::string& why) {
  socket_ = nullptr;
  end(why);
}

void SocketLink::end(const std::string& why) {
  if (socket_ != nullptr) std::exchange(socket_, nullptr)->close();
  if (problem_.empty()) problem_ = why;
}

// ---- sending

void SocketLink::send(std::span<const std::string> argv) { append_request(out_, argv); }

void SocketLink::flush() {
  while (socket_ != nullptr && unsent() > 0 && !socket_->is_backed_up()) {
    const Bytes piece = Bytes(out_).substr(sent_, kWriteBytes);
    sent_ += piece.size();
    flushed_ += piece.size();
    socket_->send(piece);
  }
  if (sent_ >= unsent()) out_.erase(0, std::exchange(sent_, 0));
  limit_reading();
}

// A request of any size must be able to arrive, so the bytes of an incomplete one do not count.
void SocketLink::limit_reading() {
  const bool rests = unread() > incomplete_ + kUnreadMax;
  if (socket_ != nullptr && std::exchange(rests_, rests) != rests) socket_->pause_reading(rests);
}

// ---- receiving

void SocketLink::on_bytes(Bytes bytes) {
  if (read_ >= unread()) in_.erase(0, std::exchange(read_, 0));
  in_.append(bytes);
  received_ += bytes.size();
  is_drained_ = false;
  heard_ms_ = monotonic_clock_ms();
  if (unread() > kRequestBytesMax) end("a request is too long");
  limit_reading();  // one poll may bring many reads
}

std::optional<std::string> SocketLink::read_line() {
  const Bytes rest = Bytes(in_).substr(read_);
  const size_t size = rest.find("\r\n");
  if (size == Bytes::npos) {
    if (rest.size() > kLineBytesMax) end("a reply is too long");
    return std::nullopt;
  }
  read_ += size + 2;
  return std::string(rest.substr(0, size));
}

std::span<const Bytes> SocketLink::read_request() {
  while (read_ < in_.size()) {
    arena_.reset();
    const RequestParser::Outcome outcome =
        parser_.next(Bytes(in_).substr(read_), {.bulk_bytes_max = UINT32_MAX}, arena_);
    if (outcome == RequestParser::Outcome::kError) problem_ = parser_.error();
    if (outcome != RequestParser::Outcome::kRequest) break;
    read_ += parser_.consumed();
    incomplete_ = 0;
    if (!parser_.argv().empty()) return parser_.argv();
  }
  is_drained_ = true;
  incomplete_ = unread();
  return {};
}

}  // namespace cobnut::cluster
