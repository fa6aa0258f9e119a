// Writes at a steady rate, and how long the replies took.
//
//   steady_writes PORT WRITES_A_SECOND KEYS [get|xadd]    to a server on 127.0.0.1
//
// Sets random keys of KEYS until its standard input ends. Then it prints how many writes there
// were, and the median, the 99.9th percentile and the longest time to a reply in µs. A time begins
// when the write was due, so that a server that stands still pays for all that it keeps waiting.
// With `get` it reads the keys instead. Each must have a value of 64 bytes then.
// With `xadd` the keys are streams, and each write adds an entry.
#include <poll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "connect.h"

namespace {

// A request is `head`, a key, `tail`, and perhaps a value.
struct Command {
  std::string_view name, head, tail;
  bool has_value;
  size_t reply_lines;
};
constexpr Command kCommands[] = {
    {"set", "*3\r\n$3\r\nSET\r\n", "", true, 1},
    {"get", "*2\r\n$3\r\nGET\r\n", "", false, 2},
    {"xadd", "*5\r\n$4\r\nXADD\r\n", "$1\r\n*\r\n$5\r\nfield\r\n", true, 2}};

[[noreturn]] void fail(const char* what) {
  fprintf(stderr, "steady_writes: %s\n", what);
  exit(1);
}

int64_t now_ns() {
  timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1'000'000'000 + now.tv_nsec;
}

class Writes {
 public:
  Writes(int client, uint64_t rate, uint64_t keys, const Command& command)
      : client_(client),
        every_ns_(1'000'000'000 / static_cast<int64_t>(rate)),
        keys_(keys),
        command_(command) {}

  void send_due() {
    for (const int64_t now = now_ns(); due_ns_ <= now; due_ns_ += every_ns_) {
      char key[40];
      const unsigned long long number = random_() % keys_;
      snprintf(key, sizeof key, "$16\r\nkey:%012llu\r\n", number);
      unsent_.append(command_.head).append(key).append(command_.tail);
      if (command_.has_value) unsent_.append("$64\r\n").append(63, '0').append("7\r\n");
      due_.push_back(due_ns_);
    }
    if (unsent_.empty()) return;
    const ssize_t sent = send(client_, unsent_.data(), unsent_.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent > 0) unsent_.erase(0, static_cast<size_t>(sent));
  }

  void receive() {
    char replies[1 << 16];
    const ssize_t got = recv(client_, replies, sizeof replies, 0);
    if (got <= 0) fail("the server closed the connection");
    const std::string_view bytes(replies, static_cast<size_t>(got));
    for (const char byte : bytes) {
      if (byte == '-' && (previous_ == '\n' || previous_ == '$'))
        fail("the server replied an error or nil");
      lines_ += byte == '\n';
      previous_ = byte;
    }
    const int64_t now = now_ns();
    while (took_ns_.size() < lines_ / command_.reply_lines)
      took_ns_.push_back(now - due_[took_ns_.size()]);
  }

  void wait_until_due() const {
    const int64_t left = std::max<int64_t>(0, due_ns_ - now_ns());
    pollfd ready{.fd = client_, .events = POLLIN, .revents = 0};
    const timespec time{.tv_sec = 0, .tv_nsec = left};
    ppoll(&ready, 1, &time, nullptr);
  }

  bool has_replies() const {
    pollfd ready{.fd = client_, .events = POLLIN, .revents = 0};
    return poll(&ready, 1, 0) > 0;
  }

  void print() {
    if (took_ns_.empty()) fail("no reply");
    std::ranges::sort(took_ns_);
    const auto us = [&](double part) {
      return took_ns_[static_cast<size_t>(part * static_cast<double>(took_ns_.size() - 1))] / 1000;
    };
    printf("%zu %lld %lld %lld\n", took_ns_.size(), static_cast<long long>(us(0.5)),
           static_cast<long long>(us(0.999)), static_cast<long long>(us(1)));
  }

 private:
  const int client_;
  const int64_t every_ns_;
  const uint64_t keys_;
  const Command& command_;
  std::mt19937_64 random_;
  int64_t due_ns_ = now_ns();
  std::string unsent_;
  std::vector<int64_t> due_, took_ns_;  // when each request was due, and how long it took
  size_t lines_ = 0;                    // that were received
  char previous_ = '\n';
};

bool input_ended() {
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  return poll(&input, 1, 0) > 0;
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view name = argc == 5 ? argv[4] : "set";
  const Command* const command = std::ranges::find(kCommands, name, &Command::name);
  if (argc < 4 || argc > 5 || command == std::end(kCommands))
    fail("usage: steady_writes PORT WRITES_A_SECOND KEYS [get|xadd]");
  const uint64_t rate = strtoull(argv[2], nullptr, 10), keys = strtoull(argv[3], nullptr, 10);
  if (rate == 0 || rate > 1'000'000 || keys == 0) fail("rate and keys are out of range");
  Writes writes(connect_to(atoi(argv[1])), rate, keys, *command);
  while (!input_ended()) {
    writes.send_due();
    writes.wait_until_due();
    if (writes.has_replies()) writes.receive();
  }
  writes.print();
}
