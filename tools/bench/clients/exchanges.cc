// A load that takes several commands or several clients, which redis-benchmark cannot make.
//
//   exchanges PORT LOAD OPERATIONS PIPELINE [KEYS [FILE]]    with a server on 127.0.0.1
//
// Sends at least so many operations and prints how many they were. The loads:
//
//   multi      50 clients send transactions of five SETs over KEYS keys (1M), PIPELINE at a time
//   blpop      50 clients push values, each to a client that waits in BLPOP, one at a time
//   publish    one client publishes PIPELINE messages at a time to 100 subscribers. An operation is
//              one message that one subscriber has received
//   set        50 clients set KEYS keys to random lines of FILE, PIPELINE at a time
//
// Other values and messages have 64 bytes.
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <initializer_list>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "connect.h"

namespace {

constexpr int kClients = 50;
constexpr int kSubscribers = 100;
constexpr int kSetsOfTransaction = 5;
const std::string kValue(64, 'v');

[[noreturn]] void fail(std::string_view what) {
  fprintf(stderr, "exchanges: %.*s\n", static_cast<int>(what.size()), what.data());
  exit(1);
}

void add(std::string& out, std::initializer_list<std::string_view> argv) {
  out += "*" + std::to_string(argv.size()) + "\r\n";
  for (const std::string_view arg : argv) {
    out += "$" + std::to_string(arg.size()) + "\r\n";
    (out += arg) += "\r\n";
  }
}

std::string key_of(uint64_t number) {
  char key[32];
  snprintf(key, sizeof key, "key:%012llu", static_cast<unsigned long long>(number));
  return key;
}

std::vector<std::string> lines_of(const char* path) {
  std::ifstream file(path, std::ios::binary);
  std::vector<std::string> lines;
  for (std::string line; std::getline(file, line);) lines.push_back(line);
  return lines;
}

// ---- clients

class Exchange;

class Client {
 public:
  Client(int port, int epoll, Exchange& exchange) : exchange_(exchange), socket_(connect_to(port)) {
    epoll_event event{.events = EPOLLIN, .data = {.ptr = this}};
    if (epoll_ctl(epoll, EPOLL_CTL_ADD, socket_, &event) != 0) fail("cannot use epoll");
  }
  Client(const Client&) = delete;
  ~Client() { close(socket_); }

  void send(std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t sent = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent <= 0) fail("the server closed the connection");
      bytes.remove_prefix(static_cast<size_t>(sent));
    }
  }

  // The lines that have arrived. No value has a line end in it or begins with a minus.
  size_t receive() {
    static char bytes[1 << 16];
    const ssize_t got = recv(socket_, bytes, sizeof bytes, 0);
    if (got <= 0) fail("the server closed the connection");
    std::string_view rest(bytes, static_cast<size_t>(got));
    size_t lines = 0;
    while (!rest.empty()) {
      if (at_line_start_ && rest[0] == '-') fail(rest.substr(0, rest.find('\r')));
      const size_t end = rest.find('\n');
      at_line_start_ = end != std::string_view::npos;
      if (!at_line_start_) break;
      lines++;
      rest.remove_prefix(end + 1);
    }
    return lines;
  }

  Exchange& exchange() const { return exchange_; }

 private:
  Exchange& exchange_;
  int socket_;
  bool at_line_start_ = true;
};

// Clients that take a step together: the next one begins when all replies to the last are there.
class Exchange {
 public:
  virtual ~Exchange() = default;
  virtual void begin() { step(); }
  virtual void step() = 0;
  virtual uint64_t operations() const = 0;  // number of operations in one step

  size_t lines_due = 0;
};

// ---- loads

class Transactions final : public Exchange {
 public:
  Transactions(int port, int epoll, uint64_t pipeline, uint64_t keys, uint64_t seed)
      : client_(port, epoll, *this), pipeline_(pipeline), keys_(keys), random_(seed) {}

  void step() override {
    out_.clear();
    for (uint64_t i = 0; i < pipeline_; i++) {
      add(out_, {"MULTI"});
      for (int set = 0; set < kSetsOfTransaction; set++)
        add(out_, {"SET", key_of(random_() % keys_), kValue});
      add(out_, {"EXEC"});
    }
    // OK, QUEUED for each SET, the length of the array, OK for each SET
    lines_due = pipeline_ * (2 + 2 * kSetsOfTransaction);
    client_.send(out_);
  }
  uint64_t operations() const override { return pipeline_; }

 private:
  Client client_;
  const uint64_t pipeline_, keys_;
  std::mt19937_64 random_;
  std::string out_;
};

class Sets final : public Exchange {
 public:
  Sets(int port, int epoll, uint64_t pipeline, uint64_t keys,
       const std::vector<std::string>& values)
      : client_(port, epoll, *this), pipeline_(pipeline), keys_(keys), values_(values) {}

  void step() override {
    out_.clear();
    for (uint64_t i = 0; i < pipeline_; i++)
      add(out_, {"SET", key_of(random_() % keys_), values_[random_() % values_.size()]});
    lines_due = pipeline_;
    client_.send(out_);
  }
  uint64_t operations() const override { return pipeline_; }

 private:
  Client client_;
  const uint64_t pipeline_, keys_;
  const std::vector<std::string>& values_;
  std::mt19937_64 random_{std::random_device()()};  // a second run must not find the same values
  std::string out_;
};

// Two clients take turns in waiting, so that a push always finds one: its BLPOP was sent before the
// push to the other one, whose reply is there.
class HandOver final : public Exchange {
 public:
  HandOver(int port, int epoll, int number) : pusher_(port, epoll, *this) {
    for (int i = 0; i < 2; i++) {
      waiting_[i] = std::make_unique<Client>(port, epoll, *this);
      const std::string list = "list:" + std::to_string(2 * number + i);
      add(pops_[i], {"BLPOP", list, "0"});
      add(pushes_[i], {"LPUSH", list, kValue});
    }
  }

  void begin() override {
    for (int i = 0; i < 2; i++) waiting_[i]->send(pops_[i]);
    std::string ping;
    add(ping, {"PING"});
    lines_due = 1;
    pusher_.send(ping);
  }
  void step() override {
    if (pushed_) waiting_[turn_]->send(pops_[turn_]);
    pushed_ = true;
    turn_ = 1 - turn_;
    lines_due = 1 + 5;  // the length of the list; an array, two lengths, the key and the value
    pusher_.send(pushes_[turn_]);
  }
  uint64_t operations() const override { return pushed_ ? 1 : 0; }

 private:
  Client pusher_;
  std::unique_ptr<Client> waiting_[2];
  std::string pops_[2], pushes_[2];
  int turn_ = 0;
  bool pushed_ = false;
};

class Messages final : public Exchange {
 public:
  Messages(int port, int epoll, uint64_t pipeline)
      : publisher_(port, epoll, *this), pipeline_(pipeline) {
    for (int i = 0; i < kSubscribers; i++)
      subscribers_.push_back(std::make_unique<Client>(port, epoll, *this));
    for (uint64_t i = 0; i < pipeline; i++) add(out_, {"PUBLISH", "channel", kValue});
  }

  void begin() override {
    std::string subscribe;
    add(subscribe, {"SUBSCRIBE", "channel"});
    lines_due = kSubscribers * 6;  // an array, two texts with their lengths, a number
    for (const auto& subscriber : subscribers_) subscriber->send(subscribe);
  }
  void step() override {
    published_ = true;
    lines_due = pipeline_ * (1 + kSubscribers * 7);  // an array, three texts with their lengths
    publisher_.send(out_);
  }
  uint64_t operations() const override { return published_ ? pipeline_ * kSubscribers : 0; }

 private:
  Client publisher_;
  std::vector<std::unique_ptr<Client>> subscribers_;
  const uint64_t pipeline_;
  std::string out_;
  bool published_ = false;
};

// The operations that were done.
uint64_t run(int epoll, const std::vector<std::unique_ptr<Exchange>>& exchanges, uint64_t wanted) {
  for (const auto& exchange : exchanges) exchange->begin();
  size_t running = exchanges.size();
  uint64_t done = 0;
  while (running > 0) {
    epoll_event events[256];
    const int count = epoll_wait(epoll, events, 256, 60'000);
    if (count <= 0) fail("no reply for a minute");
    for (int i = 0; i < count; i++) {
      Client& client = *static_cast<Client*>(events[i].data.ptr);
      Exchange& exchange = client.exchange();
      const size_t lines = client.receive();
      if (lines > exchange.lines_due) fail("more replies than expected");
      exchange.lines_due -= lines;
      if (exchange.lines_due > 0 || lines == 0) continue;
      done += exchange.operations();
      if (done >= wanted)
        running--;
      else
        exchange.step();
    }
  }
  return done;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 5)
    fail("usage: exchanges PORT multi|blpop|publish|set OPERATIONS PIPELINE [KEYS [FILE]]");
  const int port = atoi(argv[1]);
  const std::string_view load = argv[2];
  const uint64_t operations = strtoull(argv[3], nullptr, 10);
  const uint64_t pipeline = strtoull(argv[4], nullptr, 10);
  const uint64_t keys = argc > 5 ? strtoull(argv[5], nullptr, 10) : 1'000'000;
  if (operations == 0 || pipeline == 0 || keys == 0) fail("numbers have to be above 0");
  const int epoll = epoll_create1(0);
  const std::vector<std::string> values = lines_of(argc > 6 ? argv[6] : "");
  std::vector<std::unique_ptr<Exchange>> exchanges;
  if (load == "multi") {
    for (int i = 0; i < kClients; i++)
      exchanges.push_back(std::make_unique<Transactions>(port, epoll, pipeline, keys, i));
  } else if (load == "blpop") {
    if (pipeline != 1) fail("blpop goes one at a time");
    for (int i = 0; i < kClients; i++)
      exchanges.push_back(std::make_unique<HandOver>(port, epoll, i));
  } else if (load == "publish") {
    exchanges.push_back(std::make_unique<Messages>(port, epoll, pipeline));
  } else if (load == "set") {
    if (values.empty()) fail("set needs a file with values");
    for (int i = 0; i < kClients; i++)
      exchanges.push_back(std::make_unique<Sets>(port, epoll, pipeline, keys, values));
  } else {
    fail("the loads are multi, blpop, publish and set");
  }
  printf("%llu\n", static_cast<unsigned long long>(run(epoll, exchanges, operations)));
}
