#include "store/store_connection.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/clock.h"
#include "base/numbers.h"
#include "resp/request_encoder.h"

namespace cobnut::store {
namespace {

// Limit on the total size of all replies to one query.
constexpr size_t kAnswerBytesMax = size_t{1} << 30;
// A buffer up to this size is kept for the next query.
constexpr size_t kKeptBytesMax = 4 << 20;
constexpr int64_t kSilenceLeastMs = 15'000;

}  // namespace

void StoreConnection::add(std::span<const Bytes> argv) {
  append_request(out_, argv);
  added_++;
}

MaybeStoreFailure StoreConnection::broken(std::string cause) {
  close();
  return StoreFailure{StoreFailure::Kind::kUnavailable, std::move(cause)};
}

MaybeStoreFailure StoreConnection::open(StoreProgram& program) {
  Result<Descriptor> connected = program.connect();
  if (!connected.ok()) return broken(connected.error());
  socket_ = std::move(*connected);
  opened_++;
  map_id = 0;
  told_timeout_ms_ = 0;
  Result<std::string> login = program.login();
  if (!login.ok()) return broken(login.error());
  if (login->empty()) return std::nullopt;
  begin_transfer(std::move(*login), 1);
  if (MaybeStoreFailure failed = await_replies()) return failed;
  return replies_[0].is(ParsedReply::Kind::kError) ? broken(kPasswordRefused) : MaybeStoreFailure();
}

MaybeStoreFailure StoreConnection::prepare(StoreProgram& program, int64_t timeout_ms,
                                           uint64_t required) {
  timeout_ms_ = timeout_ms;
  // A store may have closed an idle connection, or have been restarted.
  pollfd idle{.fd = socket_.get(), .events = POLLIN};
  if (socket_.is_open() && poll(&idle, 1, 0) != 0) close();
  if (required != 0 && required != number())
    return StoreFailure{StoreFailure::Kind::kUnavailable, kStoreHasClosed};
  if (MaybeStoreFailure failed = socket_.is_open() ? MaybeStoreFailure() : open(program))
    return failed;
  if (!program.is_child() || std::exchange(told_timeout_ms_, timeout_ms) == timeout_ms)
    return std::nullopt;
  const std::string ms = to_text(timeout_ms);
  const Bytes argv[] = {"TIMEOUT", ms};
  return tell(argv);
}

MaybeStoreFailure StoreConnection::tell(std::span<const Bytes> argv) {
  begin_transfer(encode_request(argv), 1);
  return await_replies();
}

void StoreConnection::send(MaybeStoreFailure failed) {
  begin_transfer(std::exchange(out_, {}), std::exchange(added_, 0));
  if (failed) failed->is_unstored = true;  // Nothing is sent, so nothing can be stored.
  transfer_.failed = std::move(failed);
}

void StoreConnection::begin_transfer(std::string requests, size_t replies) {
  if (in_.capacity() > kKeptBytesMax) std::string().swap(in_);
  in_.clear();
  transfer_ = {
      .requests = std::move(requests), .replies = replies, .heard_ms = monotonic_clock_ms()};
}

bool StoreConnection::await_answer(int64_t wait_ms) {
  constexpr int64_t kPollMs = 50;
  const auto has_ended = [this] {
    return transfer_.failed || transfer_.complete_replies == transfer_.replies;
  };
  const int64_t began_ms = monotonic_clock_ms();
  while (!has_ended()) {
    transfer_.failed = transfer_some(static_cast<int>(std::min(wait_ms, kPollMs)));
    if (monotonic_clock_ms() - began_ms >= wait_ms) break;
  }
  return has_ended();
}

// Sends and receives what the socket allows. It reads while it is still sending, because a store
// may answer before it has read all requests.
MaybeStoreFailure StoreConnection::transfer_some(int wait_ms) {
  constexpr size_t kReadBytes = 64 << 10;
  if (!socket_.is_open()) return broken(kStoreHasClosed);
  const Bytes unsent = Bytes(transfer_.requests).substr(transfer_.sent);
  const ssize_t sent =
      unsent.empty() ? 0 : ::send(socket_.get(), unsent.data(), unsent.size(), MSG_NOSIGNAL);
  if (sent > 0) transfer_.sent += static_cast<size_t>(sent);
  const bool has_more = transfer_.sent < transfer_.requests.size();
  pollfd wanted{.fd = socket_.get(),
                .events = static_cast<int16_t>(POLLIN | (has_more ? POLLOUT : 0))};
  poll(&wanted, 1, wait_ms);
  char piece[kReadBytes];
  const ssize_t got = recv(socket_.get(), piece, sizeof piece, 0);
  if (got == 0 || (got < 0 && errno != EAGAIN)) return broken(kStoreHasClosed);
  if (got > 0 || sent > 0) transfer_.heard_ms = monotonic_clock_ms();
  const int64_t silence_ms = timeout_ms_ > kDriverLeastMs ? 2 * timeout_ms_ : kSilenceLeastMs;
  if (stops_.load() || monotonic_clock_ms() - transfer_.heard_ms > silence_ms)
    return broken(kStoreIsSilent);
  if (got < 0) return std::nullopt;
  in_.append(piece, static_cast<size_t>(got));
  Bytes rest = Bytes(in_).substr(transfer_.parsed_bytes);
  ParseStatus outcome = ParseStatus::kDone;
  while (transfer_.complete_replies < transfer_.replies) {
    outcome = transfer_.parser.skip_reply(&rest);
    if (outcome != ParseStatus::kDone) break;
    transfer_.complete_replies++;
  }
  transfer_.parsed_bytes = in_.size() - rest.size();
  if (outcome == ParseStatus::kMalformed || in_.size() > kAnswerBytesMax)
    return broken(kUnexpected);
  return std::nullopt;
}

MaybeStoreFailure StoreConnection::await_replies() {
  await_answer(INT64_MAX);
  const Transfer ended = std::exchange(transfer_, {});
  if (ended.failed) return ended.failed;
  if (ended.parsed_bytes != in_.size() || ended.sent != ended.requests.size())
    return broken(kUnexpected);
  // The replies are parsed only now, because they point into in_, which moves when it grows.
  replies_.resize(ended.replies);
  Bytes all = in_;
  for (ParsedReply& reply : replies_) ReplyParser::parse(&all, kReplyLimits, &reply);
  return std::nullopt;
}

}  // namespace cobnut::store
