// The writes of the rows `log`. Unlike redis-benchmark, it can write each key once, and can prefer
// some keys.
//
//   log_writes PORT KEYS WRITES ORDER WORD...    to a server on 127.0.0.1
//
// It sends the request WORD... so many times, from 50 connections and 16 at a time. Each time, a
// number of 12 digits below KEYS takes the place of every __rand_int__. ORDER chooses the numbers:
// `each` once before any comes again, `uniform`, or `skewed` with 90 % from a tenth of them. The
// reply must be one line.
#include <sys/socket.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect.h"

namespace {

constexpr size_t kClients = 50;
constexpr uint64_t kPipeline = 16;
constexpr std::string_view kNumber = "__rand_int__";
constexpr uint64_t kStride = 2'654'435'761;  // a prime, so its multiples reach each smaller number

[[noreturn]] void fail(const char* what) {
  fprintf(stderr, "log_writes: %s\n", what);
  exit(1);
}

class Numbers {
 public:
  Numbers(std::string_view order, uint64_t keys)
      : is_each_(order == "each"), is_skewed_(order == "skewed"), keys_(keys) {
    if (!is_each_ && !is_skewed_ && order != "uniform") fail("ORDER is each, uniform or skewed");
    if (keys < 10 || keys >= kStride) fail("KEYS is from 10 to 2,000,000,000");
  }

  uint64_t next() {
    if (is_each_) return last_ = (last_ + kStride) % keys_;
    if (!is_skewed_) return random_() % keys_;
    const uint64_t hot = keys_ / 10;
    return random_() % 10 != 0 ? random_() % hot : hot + random_() % (keys_ - hot);
  }

 private:
  const bool is_each_, is_skewed_;
  const uint64_t keys_;
  uint64_t last_ = 0;
  std::mt19937_64 random_{std::random_device()()};
};

class Request {
 public:
  explicit Request(std::span<char*> argv) : text_("*" + std::to_string(argv.size()) + "\r\n") {
    for (const std::string arg : argv)
      text_ += "$" + std::to_string(arg.size()) + "\r\n" + arg + "\r\n";
    for (size_t at = 0; (at = text_.find(kNumber, at)) != std::string::npos; at++)
      places_.push_back(at);
  }

  const std::string& with(uint64_t number) {
    for (size_t digit = kNumber.size(); digit-- > 0; number /= 10) {
      for (const size_t place : places_)
        text_[place + digit] = static_cast<char>('0' + number % 10);
    }
    return text_;
  }

 private:
  std::string text_;
  std::vector<size_t> places_;  // offsets in text_ at which the number stands
};

struct Client {
  int socket = -1;
  uint64_t awaited = 0;  // replies

  void await_replies() {
    while (awaited > 0) {
      char replies[4096];
      const ssize_t got = recv(socket, replies, sizeof replies, 0);
      if (got <= 0) fail("the server closed the connection");
      const std::string_view bytes(replies, static_cast<size_t>(got));
      if (bytes.find('-') != std::string_view::npos) fail("the server replied an error");
      awaited -= static_cast<uint64_t>(std::ranges::count(bytes, '\n'));
    }
  }
};

}  // namespace

int main(int count, char** arguments) {
  if (count < 6) fail("usage: log_writes PORT KEYS WRITES ORDER WORD...");
  const std::span argv(arguments, static_cast<size_t>(count));
  Numbers numbers(argv[4], strtoull(argv[2], nullptr, 10));
  Request request(argv.subspan(5));
  std::vector<Client> clients(kClients);
  for (Client& client : clients)
    client.socket = connect_to(static_cast<int>(strtol(argv[1], nullptr, 10)));
  std::string pipeline;
  for (uint64_t left = strtoull(argv[3], nullptr, 10), turn = 0; left > 0; turn++) {
    Client& client = clients[turn % kClients];
    client.await_replies();
    client.awaited = std::min(left, kPipeline);
    left -= client.awaited;
    pipeline.clear();
    for (uint64_t i = 0; i < client.awaited; i++) pipeline += request.with(numbers.next());
    if (send(client.socket, pipeline.data(), pipeline.size(), MSG_NOSIGNAL) !=
        static_cast<ssize_t>(pipeline.size()))
      fail("the server closed the connection");
  }
  for (Client& client : clients) client.await_replies();
}
