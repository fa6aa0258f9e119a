#include "store_program/follow/subscriber.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "base/clock.h"
#include "base/format.h"
#include "base/numbers.h"
#include "store_program/one_line.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kPushKeysMax = 1'000;
constexpr size_t kUnsentBytesMax = 64 * 1024;
constexpr size_t kUnparsedBytesMax = 64 * 1024;
constexpr size_t kOtherSocketsMax = 1;
constexpr int64_t kGreetingWaitUs = 1'000'000;
constexpr Bytes kInvalidate = ">2\r\n$10\r\ninvalidate\r\n";
constexpr Bytes kHello = "%2\r\n$6\r\nserver\r\n$12\r\ncobnut-store\r\n$5\r\nproto\r\n:3\r\n";

bool has_arguments(std::span<const Bytes> argv, std::initializer_list<Bytes> expected) {
  return std::ranges::equal(argv, expected, equal_ignore_case);
}

}  // namespace

StreamSubscriber::StreamSubscriber(const Settings& settings, int socket, std::string input)
    : settings_(settings),
      socket_(socket),
      replied_at_ms_(monotonic_clock_ms()),
      input_(std::move(input)) {}

// ---- Requests

MaybeFailure StreamSubscriber::greet() {
  MaybeFailure failure = run_requests();
  while (!failure && phase_ != Phase::kTracking) failure = wait(kGreetingWaitUs);
  flush();
  return failure;
}

MaybeFailure StreamSubscriber::wait(int64_t us, std::span<pollfd> others) {
  ASSERT(others.size() <= kOtherSocketsMax);
  end_push();
  flush();
  if (is_broken_) return unavailable("the client does not read the stream");
  std::array<pollfd, 1 + kOtherSocketsMax> watched{{{socket_, POLLIN, 0}}};
  std::ranges::copy(others, watched.begin() + 1);
  const timespec limit{us / 1'000'000, us % 1'000'000 * 1'000};
  ppoll(watched.data(), 1 + others.size(), &limit, nullptr);
  std::copy_n(watched.begin() + 1, others.size(), others.begin());
  if (watched[0].revents == 0) {
    const int64_t limit_ms = silence_ms_max(settings_);
    if (awaits_pong() || monotonic_clock_ms() - replied_at_ms_ < limit_ms) return {};
    return unavailable(formatted("the stream has had no PING for {} ms", limit_ms));
  }
  char buffer[4096];
  const ssize_t size = recv(socket_, buffer, sizeof(buffer), 0);
  if (size <= 0) return unavailable("the client has left");
  input_.append(buffer, size);
  return run_requests();
}

MaybeFailure StreamSubscriber::run_requests() {
  for (;; input_.erase(0, parser_.consumed())) {
    arena_.reset();
    const auto outcome = parser_.next(input_, {.args_max = 100}, arena_);
    if (outcome == RequestParser::Outcome::kIncomplete && input_.size() <= kUnparsedBytesMax) {
      return {};
    }
    if (outcome != RequestParser::Outcome::kRequest) return refused("Protocol error");
    if (auto failure = run(parser_.argv())) return failure;
  }
}

MaybeFailure StreamSubscriber::run(std::span<const Bytes> argv) {
  if (phase_ == Phase::kNew && has_arguments(argv, {"HELLO", "3"})) {
    phase_ = Phase::kGreeted;
    reply(kHello);
  } else if (phase_ == Phase::kGreeted &&
             has_arguments(argv, {"CLIENT", "TRACKING", "ON", "BCAST"})) {
    phase_ = Phase::kTracking;
  } else if (phase_ == Phase::kTracking && has_arguments(argv, {"PING"})) {
    unanswered_pings_++;
  } else {
    return refused("a stream takes HELLO 3, CLIENT TRACKING ON BCAST, and then only PING");
  }
  return {};
}

// ---- Replies and pushes

void StreamSubscriber::accept() { reply("+OK\r\n"); }

void StreamSubscriber::pong() {
  ASSERT(unanswered_pings_ > 0);
  unanswered_pings_--;
  reply("+PONG\r\n");
}

void StreamSubscriber::end(const Failure& cause) {
  reply((cause.cause == Failure::kRefused ? "-ERR " : "-TRYAGAIN ") + one_line(cause.text) +
        "\r\n");
  flush();
}

void StreamSubscriber::reply(Bytes bytes) {
  end_push();
  output_ += bytes;
  replied_at_ms_ = monotonic_clock_ms();
}

void StreamSubscriber::invalidate(Bytes key) {
  char size[kIntTextMax];
  push_.append("$").append(size, format_uint(key.size(), size)).append("\r\n");
  push_.append(key).append("\r\n");
  if (++push_keys_ == kPushKeysMax || push_.size() > kUnsentBytesMax) end_push();
}

void StreamSubscriber::invalidate_all() {
  end_push();
  output_.append(kInvalidate).append("_\r\n");
}

void StreamSubscriber::end_push() {
  if (push_keys_ == 0) return;
  output_.append(kInvalidate).append("*").append(to_text(push_keys_)).append("\r\n").append(push_);
  push_.clear();
  push_keys_ = 0;
  if (output_.size() > kUnsentBytesMax) flush();
}

void StreamSubscriber::flush() {
  for (Bytes rest = output_; !rest.empty() && !is_broken_;) {
    const ssize_t sent = send(socket_, rest.data(), rest.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent >= 0) {
      rest.remove_prefix(sent);
    } else {
      pollfd room{socket_, POLLOUT, 0};
      is_broken_ = errno != EAGAIN || poll(&room, 1, silence_ms_max(settings_)) == 0;
    }
  }
  output_.clear();
}

}  // namespace cobnut::store_program
