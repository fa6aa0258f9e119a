#include "store/follow/change_stream.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/numbers.h"
#include "resp/request_encoder.h"
#include "store/store_failure.h"

namespace cobnut::store {

Status ChangeStream::open(int64_t timeout_ms) {
  ASSERT(!is_open());
  Result<std::string> login = program_.login();
  Result<int> connected = login.ok() ? program_.connect() : Error{login.error()};
  if (!connected.ok()) return Error{connected.error()};
  socket_ = *connected;
  timeout_ms = std::max(timeout_ms, kDriverLeastMs);
  begins_by_ms_ = monotonic_clock_ms() + 2 * timeout_ms;
  std::string requests = std::move(*login);
  awaits_login_ = !requests.empty();
  greetings_ = awaits_login_ ? 1 : 0;
  const auto add = [&](std::initializer_list<Bytes> argv) {
    append_request(requests, std::span(argv.begin(), argv.size()));
    greetings_++;
  };
  if (program_.is_child()) add({"TIMEOUT", to_text(timeout_ms)});
  add({"HELLO", "3"});
  add({"CLIENT", "TRACKING", "ON", "BCAST"});
  return send_all(requests);
}

void ChangeStream::close() {
  if (is_open()) ::close(std::exchange(socket_, -1));
  awaits_pong_ = false;
  reader_ = {};
  unread_.clear();
}

Status ChangeStream::ping() {
  ASSERT(has_begun() && !awaits_pong());
  awaits_pong_ = true;
  const Bytes argv[] = {"PING"};
  return send_all(encode_request(argv));
}

// All earlier requests have their replies, so the socket has room.
Status ChangeStream::send_all(Bytes requests) {
  const ssize_t sent = send(socket_, requests.data(), requests.size(), MSG_NOSIGNAL);
  return sent == std::ssize(requests) ? Status(Ok{}) : Error{kStoreHasClosed};
}

Status ChangeStream::read(const std::function<void(Bytes key)>& changed, Events* events) {
  using enum StreamItem::Kind;
  char piece[kReadBytes];
  const ssize_t got = recv(socket_, piece, sizeof piece, 0);
  if (got == 0 || (got < 0 && errno != EAGAIN)) return Error{kStoreHasClosed};
  if (got > 0) unread_.append(piece, static_cast<size_t>(got));
  Bytes rest = unread_;
  for (StreamItem item = reader_.next(&rest); item.kind != kIncomplete;
       item = reader_.next(&rest)) {
    if (item.kind == kKey) {
      changed(item.text);
    } else if (item.kind == kAllKeys) {
      events->has_all_keys = true;
    } else if (Status taken = take_reply(item, events); !taken.ok()) {
      return taken;
    }
  }
  unread_.erase(0, unread_.size() - rest.size());
  if (!has_begun() && monotonic_clock_ms() > begins_by_ms_) return Error{kStoreIsSilent};
  return Ok{};
}

Status ChangeStream::take_reply(const StreamItem& reply, Events* events) {
  if (reply.kind == StreamItem::Kind::kMalformed) return Error{kUnexpected};
  const bool is_of_login =
      std::exchange(awaits_login_, false);  // its error may repeat the password
  if (reply.kind == StreamItem::Kind::kError)
    return Error{is_of_login ? kPasswordRefused : failure_in(reply.text).cause};
  if (greetings_ > 1) return greetings_--, Ok{};
  if (greetings_ == 1 && reply.text == "OK") {
    greetings_ = 0;
    events->has_begun = true;
  } else if (awaits_pong_ && reply.text == "PONG") {
    awaits_pong_ = false;
    events->has_pong = true;
    program_.note_answer();
  } else {
    return Error{kUnexpected};
  }
  return Ok{};
}

StoreCheck check_stream(const MapDefinition& map) {
  constexpr int kPollMs = 100;
  StoreProgram program(map.store, map.name);
  ChangeStream stream(program);
  ChangeStream::Events events;
  Status status = stream.open(map.store_tuning.timeout_ms);
  while (status.ok() && !events.has_begun) {
    pollfd wanted{.fd = stream.socket(), .events = POLLIN};
    poll(&wanted, 1, kPollMs);
    status = stream.read([](Bytes) {}, &events);
  }
  if (events.has_begun) return {StoreCheck::Outcome::kGood};
  return {StoreCheck::Outcome::kWrong, "it does not report its changes: " + status.error()};
}

}  // namespace cobnut::store
