#include "peer/resp_client.h"

#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "io/sockets.h"
#include "io/tls.h"
#include "resp/request_encoder.h"

namespace cobnut {

RespClient::RespClient(const Settings& settings)
    : heard_ms_(monotonic_clock_ms()),
      lines_(settings.replies.line_bytes_max),
      replies_(settings.replies) {}

RespClient::RespClient(Loop& loop, Mailbox& home, ConnectOptions to, const Settings& settings)
    : RespClient(settings) {
  auto connected = [this, &loop, to, settings](Result<int> fd) {
    if (!fd.ok()) {
      problem_ = fd.error();
      return;
    }
    open(loop, with_tls_to(to.host, *fd, to.tls), settings);
  };
  connecting_ = Connecting::begin(std::move(to), home, std::move(connected));
}

RespClient::RespClient(Loop& loop, const ConnectedSocket& accepted, const Settings& settings)
    : RespClient(settings) {
  open(loop, accepted, settings);
}

void RespClient::open(Loop& loop, const ConnectedSocket& socket, const Settings& settings) {
  if (settings.sets_tcp_nodelay) tune_tcp(socket.fd, 0);
  socket_ = PeerSocket::open(loop, socket, *this, settings.socket);
  if (socket_ == nullptr) problem_ = "its socket cannot be polled";
}

void RespClient::on_lost(const std::string& why) {
  socket_ = nullptr;
  close(why);
}

void RespClient::close(const std::string& why) {
  connecting_.reset();
  if (socket_ != nullptr) std::exchange(socket_, nullptr)->close();
  if (problem_.empty()) problem_ = why;
}

// ---- output

void RespClient::append(Bytes bytes) {
  ASSERT(shared_out_ == nullptr);
  out_.append(bytes);
}

void RespClient::send(std::span<const std::string> argv) {
  ASSERT(shared_out_ == nullptr);
  append_request(out_, argv);
}

void RespClient::send_shared(std::shared_ptr<const std::string> request) {
  ASSERT(output().empty());
  shared_out_ = std::move(request);
}

void RespClient::flush() {
  constexpr size_t kWriteBytes = 256 << 10;
  static_assert(kWriteBytes <= PeerSocket::kWaitingMax);
  while (socket_ != nullptr && unsent() > 0 && !socket_->is_backed_up()) {
    const Bytes piece = output().substr(sent_, kWriteBytes);
    sent_ += piece.size();
    total_flushed_ += piece.size();
    socket_->send(piece);
  }
  if (shared_out_ == nullptr) {
    if (sent_ >= unsent()) out_.erase(0, std::exchange(sent_, 0));
  } else if (unsent() == 0) {
    shared_out_ = nullptr;
    sent_ = 0;
  }
  limit_reading();
}

// ---- input

// A message of any size must be able to arrive, so the bytes of an incomplete one do not count.
void RespClient::limit_reading() {
  constexpr size_t kUnreadBytesMax = 1 << 20;
  if (socket_ != nullptr) socket_->pause_reading(unread().size() > incomplete_ + kUnreadBytesMax);
}

void RespClient::on_bytes(Bytes bytes) {
  constexpr size_t kRequestBytesMax = size_t{4} << 30;  // a request may carry a whole value
  if (read_ >= unread().size()) in_.erase(0, std::exchange(read_, 0));
  in_.append(bytes);
  total_received_ += bytes.size();
  is_drained_ = false;
  heard_ms_ = monotonic_clock_ms();
  if (unread().size() > kRequestBytesMax) close("a request is too long");
  limit_reading();  // one poll may bring many reads
}

std::optional<std::string> RespClient::read_line() {
  Bytes input = unread(), line;
  const ParseStatus status = lines_.next(&input, &line);
  if (status == ParseStatus::kMalformed) close("a reply is too long");
  if (status != ParseStatus::kDone) return std::nullopt;
  read_ = in_.size() - input.size();
  return std::string(line);
}

ParseStatus RespClient::read_token(ReplyToken* token) {
  Bytes input = unread();
  const ParseStatus status = replies_.next_token(&input, token);
  read_ = in_.size() - input.size();
  incomplete_ = status == ParseStatus::kIncomplete ? input.size() : 0;
  return status;
}

std::string RespClient::release_text(const ReplyToken& token) {
  ASSERT(unread().empty());
  in_.erase(0, static_cast<size_t>(token.text.data() - in_.data())).resize(token.text.size());
  read_ = 0;
  return std::exchange(in_, {});
}

std::span<const Bytes> RespClient::read_request() {
  if (!arena_) arena_.emplace();
  while (!unread().empty()) {
    arena_->reset();
    const RequestParser::Outcome outcome =
        requests_.next(unread(), {.bulk_bytes_max = UINT32_MAX}, *arena_);
    if (outcome == RequestParser::Outcome::kError) problem_ = requests_.error();
    if (outcome != RequestParser::Outcome::kRequest) break;
    read_ += requests_.consumed();
    incomplete_ = 0;
    if (!requests_.argv().empty()) return requests_.argv();
  }
  is_drained_ = true;
  incomplete_ = unread().size();
  return {};
}

}  // namespace cobnut
