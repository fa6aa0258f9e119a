#include "cluster/runtime/bus_link.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/clock.h"
#include "base/hmac.h"
#include "io/sockets.h"
#include "io/tls.h"

namespace cobnut::cluster {
namespace {

constexpr size_t kRoomLeast = 16 << 10;      // bytes; a heartbeat among 1,000 nodes has 13 KB
constexpr size_t kInputKept = 64 << 10;      // bytes; a larger buffer is freed after its message
constexpr size_t kPiecesMax = 64;            // messages in one system call
constexpr size_t kReleasedBytes = 64 << 10;  // a heartbeat waits behind so many bytes of pub/sub

}  // namespace

BusLink::BusLink(Home& home, LinkId id, bool is_outgoing, std::unique_ptr<BusLogin> login)
    : home_(home),
      id_(id),
      is_outgoing_(is_outgoing),
      created_ms_(wall_clock_ms()),
      login_(std::move(login)) {}

bool BusLink::open(Loop& loop, const ConnectedSocket& socket) {
  if (!stream_.open(loop, socket)) return false;
  fd_ = socket.fd;
  connects_ = is_outgoing_;
  if (connects_) stream_.await_writable();
  if (!connects_ && login_ != nullptr) login_->begin(peer_of(fd_, false));
  return true;
}

std::string BusLink::peer_address() const { return peer_of(fd_, false).address; }

void BusLink::fail(const char* why) {
  if (is_closing()) return;
  home_.on_broken(*this, why);
  close();
}

// ---- reading

// The buffer grows with the bytes that have come, and not with the length that a header claims.
Stream::Owner::Room BusLink::on_room() {
  if (awaits_login()) {
    input_.resize(kLoginFrameBytesMax);  // Room is left, because a whole frame is taken at once.
  } else if (input_.size() - input_bytes_ < kRoomLeast) {
    input_.resize(input_bytes_ + std::max(kRoomLeast, input_bytes_ / 2));
  }
  return {input_.data() + input_bytes_, input_.size() - input_bytes_};
}

void BusLink::on_read(size_t bytes) {
  input_bytes_ += bytes;
  const Bytes input(input_.data(), input_bytes_);
  has_read_ = true;
  if (awaits_login() && login_->is_skipped_by(input)) {
    home_.on_connected(*this);
    login_.reset();
  }
  size_t used = awaits_login() ? read_login(input) : 0;
  if (!awaits_login()) used += read_messages(input.substr(used));
  if (is_closing()) return;
  // A partial message shows that the peer is alive. After a login it does not, because its
  // authentication tag has not been checked yet.
  if (used == 0 && login_ == nullptr) home_.on_message(*this, {});
  if (used == 0) return;
  input_bytes_ -= used;
  memmove(input_.data(), input_.data() + used, input_bytes_);
  if (input_.size() <= kInputKept) return;
  input_.resize(input_bytes_);
  input_.shrink_to_fit();
}

// Passes the input to the login, and returns how many bytes that has consumed.
size_t BusLink::read_login(Bytes input) {
  std::string reply;
  const size_t used = login_->take(input, &reply);
  if (!reply.empty()) queue_last(std::move(reply));
  if (login_->is_accepted()) {
    release_held(SIZE_MAX);
    home_.on_connected(*this);
  }
  flush();
  if (login_->fault() != LoginFault::kNone) fail("the login has failed");
  return used;
}

// Delivers the whole messages at the front of `input`, and returns how many bytes they have.
size_t BusLink::read_messages(Bytes input) {
  const size_t tag_bytes = login_ != nullptr ? kHmacBytes : 0;
  size_t used = 0;
  while (!is_closing()) {
    const Bytes left = input.substr(used);
    const std::optional<size_t> length = message_bytes(left);
    if (!length || *length > home_.message_bytes_max()) {
      fail(length ? "a message is too long" : "the peer is not a cluster node");
      break;
    }
    if (*length == 0 || *length + tag_bytes > left.size()) break;
    const Bytes message = left.substr(0, *length);
    if (login_ != nullptr && !login_->is_genuine(message, left.substr(*length, tag_bytes))) {
      fail(kForgedMessage);
      break;
    }
    home_.on_message(*this, message);
    used += *length + tag_bytes;
  }
  return used;
}

void BusLink::on_end(int error) {
  fail(error == 0 ? "the peer has closed it" : stream_.reason(error).c_str());
}

// ---- writing

void BusLink::queue(std::shared_ptr<const std::string> message, bool is_publication) {
  if (login_ != nullptr && login_->is_accepted() && !is_publication)
    return queue_last(*message + login_->tag_of(*message));
  queued_bytes_ += message->size();
  if (login_ != nullptr) return held_.push_back(std::move(message));
  const size_t place = is_publication ? queue_.size() : urgent_++;
  queue_.insert(queue_.begin() + static_cast<ptrdiff_t>(place), std::move(message));
}

void BusLink::queue_last(std::string bytes) {
  queued_bytes_ += bytes.size();
  queue_.push_back(std::make_shared<const std::string>(std::move(bytes)));
}

// Tags and queues held messages, until they have `bytes_max` bytes.
void BusLink::release_held(size_t bytes_max) {
  for (size_t bytes = 0; !held_.empty() && bytes < bytes_max; held_.pop_front()) {
    const std::string& message = *held_.front();
    bytes += message.size();
    queued_bytes_ -= message.size();
    queue_last(message + login_->tag_of(message));
  }
}

// If connecting has failed, on_end() is called instead of this function.
void BusLink::on_writable() {
  if (std::exchange(connects_, false))
    login_ != nullptr ? queue_last(login_->begin(peer_of(fd_, false))) : home_.on_connected(*this);
  flush();
}

void BusLink::flush() {
  while (!is_closing() && !stream_.awaits_writable()) {
    if (queue_.empty() && !awaits_login()) release_held(kReleasedBytes);
    if (queue_.empty()) return;
    std::array<iovec, kPiecesMax> pieces{};
    const size_t count = std::min(queue_.size(), kPiecesMax);
    for (size_t i = 0; i < count; i++) {
      const Bytes left = Bytes(*queue_[i]).substr(i == 0 ? front_sent_ : 0);
      pieces[i] = {const_cast<char*>(left.data()), left.size()};
    }
    int error = 0;
    const int64_t sent = stream_.try_write({pieces.data(), count}, &error);
    if (sent < 0) return fail(stream_.reason(error).c_str());
    if (sent == 0) {
      if (stream_.has_tls()) pin_encrypted();
      return stream_.await_writable();
    }
    drop_sent(static_cast<size_t>(sent));
  }
}

// TLS has already encrypted the bytes that the socket did not take, so no message may overtake
// them.
void BusLink::pin_encrypted() {
  size_t count = 0;
  for (size_t bytes = 0; count < queue_.size() && bytes < front_sent_ + TlsSession::kRecordBytes;)
    bytes += queue_[count++]->size();
  urgent_ = std::max(urgent_, count);
}

void BusLink::drop_sent(size_t bytes) {
  queued_bytes_ -= bytes;
  front_sent_ += bytes;
  while (!queue_.empty() && front_sent_ >= queue_.front()->size()) {
    front_sent_ -= queue_.front()->size();
    queue_.pop_front();
    if (urgent_ > 0) urgent_--;
  }
  if (front_sent_ > 0 && urgent_ == 0) urgent_ = 1;  // a half-sent message stays first
}

}  // namespace cobnut::cluster
