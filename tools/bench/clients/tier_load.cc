// The same load for a server that speaks RESP or memcached's text protocol, on 127.0.0.1.
//
//   tier_load PORT resp|memcached get|set ORDER KEYS REQUESTS CLIENTS PIPELINE VALUE_BYTES
//
// ORDER is `uniform` or `zipf` over KEYS keys, or `new` for the keys that follow these. A key has
// 20 bytes. Its value is random but always the same, so each GET is compared byte by byte, and a
// miss is a failure. Prints the requests a second, which leave out the time to connect.
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <initializer_list>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "connect.h"

namespace {

constexpr size_t kNoiseBytes = 1 << 20;  // each value is a part of these
// A whole pipeline is sent before its replies are read, so it must fit the socket's buffers.
constexpr size_t kPipelineBytesMax = 64 << 10;
constexpr int kSilenceMsMax = 30'000;
constexpr uint64_t kScatter = 1'000'000'007;  // a prime above any number of keys
constexpr double kZipfExponent = 0.99;
constexpr std::string_view kStored = "STORED\r\n";

[[noreturn]] void fail(std::string_view what) {
  fprintf(stderr, "tier_load: %.*s\n", static_cast<int>(what.size()), what.data());
  exit(1);
}

enum class Protocol { kResp, kMemcached };
enum class Command { kGet, kSet };
enum class Order { kNew, kUniform, kZipf };

struct Options {
  int port;
  Protocol protocol;
  Command command;
  Order order;
  uint64_t keys, requests, clients, pipeline, value_bytes;
};

template <typename Enum>
Enum one_of(std::initializer_list<std::string_view> names, std::string_view word) {
  const auto* const found = std::find(names.begin(), names.end(), word);
  if (found == names.end()) fail("unknown word: " + std::string(word));
  return static_cast<Enum>(found - names.begin());
}

void append(std::string& to, std::initializer_list<std::string_view> parts) {
  for (const std::string_view part : parts) to += part;
}

// Makes the requests, and the replies that they must get.
class Script {
 public:
  explicit Script(const Options& options)
      : options_(options), length_(std::to_string(options.value_bytes)), noise_(kNoiseBytes, 0) {
    std::generate(noise_.begin(), noise_.end(), std::mt19937(1));
  }

  void add_pipeline(std::string& requests, std::string& replies) {
    const uint64_t end = std::min(made_ + options_.pipeline, options_.requests);
    for (; made_ < end; made_++) add(next_number(), requests, replies);
  }

 private:
  uint64_t next_number() {
    if (options_.order == Order::kNew) return options_.keys + made_;
    if (options_.order == Order::kUniform) return random_() % options_.keys;
    // This inverts the continuous distribution.
    constexpr double kPower = 1 - kZipfExponent;
    std::uniform_real_distribution<double> area(1, std::pow(options_.keys, kPower));
    const auto rank = static_cast<uint64_t>(std::pow(area(random_), 1 / kPower));
    return rank * kScatter % options_.keys;
  }

  void add(uint64_t number, std::string& requests, std::string& replies) const {
    const std::string key = "page:" + std::to_string(100'000'000'000'000 + number);
    const std::string_view value = std::string_view(noise_).substr(
        number * kScatter % (kNoiseBytes - options_.value_bytes), options_.value_bytes);
    const bool is_resp = options_.protocol == Protocol::kResp;
    const bool is_get = options_.command == Command::kGet;
    if (is_resp && is_get) {
      append(requests, {"*2\r\n$3\r\nGET\r\n$20\r\n", key, "\r\n"});
      append(replies, {"$", length_, "\r\n", value, "\r\n"});
    } else if (is_resp) {
      append(requests,
             {"*3\r\n$3\r\nSET\r\n$20\r\n", key, "\r\n$", length_, "\r\n", value, "\r\n"});
      replies += "+OK\r\n";
    } else if (is_get) {
      append(requests, {"get ", key, "\r\n"});
      append(replies, {"VALUE ", key, " 0 ", length_, "\r\n", value, "\r\nEND\r\n"});
    } else {
      append(requests, {"set ", key, " 0 0 ", length_, "\r\n", value, "\r\n"});
      replies += kStored;
    }
  }

  const Options options_;
  const std::string length_;
  std::string noise_;
  std::mt19937_64 random_{std::random_device()()};  // a repeated sequence would find its keys hot
  uint64_t made_ = 0;
};

class Client {
 public:
  explicit Client(int port) : socket_(connect_to(port)) {}

  int socket() const { return socket_; }

  // False: the script has ended.
  bool send_pipeline(Script& script) {
    requests_.clear();
    replies_.clear();
    received_ = 0;
    script.add_pipeline(requests_, replies_);
    if (requests_.empty()) return false;
    if (send(socket_, requests_.data(), requests_.size(), MSG_NOSIGNAL) != std::ssize(requests_))
      fail("the server closed the connection");
    return true;
  }

  // True: the pipeline has all its replies.
  bool receive() {
    char buffer[kPipelineBytesMax];
    const ssize_t got = recv(socket_, buffer, sizeof buffer, 0);
    if (got <= 0) fail("the server closed the connection");
    const std::string_view part(buffer, static_cast<size_t>(got));
    // memcached may refuse a SET while its writes are behind. That key then counts as lost.
    if (replies_.starts_with(kStored)) {
      received_ += std::count(part.begin(), part.end(), '\n') * kStored.size();
      return received_ == replies_.size();
    }
    const std::string_view due = std::string_view(replies_).substr(received_);
    if (!due.starts_with(part)) {
      const auto* const wrong =
          std::mismatch(part.begin(), part.end(), due.begin(), due.end()).first;
      fail("a miss or a wrong reply: " + std::string(wrong, part.end()).substr(0, 60));
    }
    received_ += part.size();
    return received_ == replies_.size();
  }

 private:
  int socket_;
  std::string requests_, replies_;
  size_t received_ = 0;  // bytes of replies_
};

double requests_per_second(const Options& options) {
  Script script(options);
  std::vector<Client> clients;
  const int poll = epoll_create1(0);
  for (uint64_t i = 0; i < options.clients; i++) {
    epoll_event event{EPOLLIN, {.u64 = i}};
    epoll_ctl(poll, EPOLL_CTL_ADD, clients.emplace_back(options.port).socket(), &event);
  }

  const auto began = std::chrono::steady_clock::now();
  size_t busy = 0;
  for (Client& client : clients) busy += client.send_pipeline(script);
  while (busy > 0) {
    epoll_event event;
    if (epoll_wait(poll, &event, 1, kSilenceMsMax) != 1) fail("the server does not reply");
    Client& client = clients[event.data.u64];
    if (client.receive() && !client.send_pipeline(script)) busy--;
  }
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  return static_cast<double>(options.requests) / took.count();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 10) {
    fail(
        "usage: tier_load PORT resp|memcached get|set new|uniform|zipf KEYS REQUESTS CLIENTS "
        "PIPELINE VALUE_BYTES");
  }
  const auto number = [&](int i) { return strtoul(argv[i], nullptr, 10); };
  const Options options{.port = atoi(argv[1]),
                        .protocol = one_of<Protocol>({"resp", "memcached"}, argv[2]),
                        .command = one_of<Command>({"get", "set"}, argv[3]),
                        .order = one_of<Order>({"new", "uniform", "zipf"}, argv[4]),
                        .keys = number(5),
                        .requests = number(6),
                        .clients = number(7),
                        .pipeline = number(8),
                        .value_bytes = number(9)};
  if (options.keys == 0 && options.order != Order::kNew) fail("there are no keys to choose from");
  if (options.clients == 0 || options.pipeline == 0 ||
      options.value_bytes > kPipelineBytesMax / options.pipeline)
    fail("clients, pipeline or value bytes are out of range");
  printf("%.0f\n", requests_per_second(options));
}
