// Clients that each wait for one write to be on a second node before they send the next.
//
//   backed_writes PORT CLIENTS WRITES set|wait    to a server on 127.0.0.1
//
// With `wait`, WAIT 1 follows each SET in the same packet. Values have 64 bytes. Prints the writes
// of a second, and the 99th percentile of their times in µs.
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "connect.h"

namespace {

using Clock = std::chrono::steady_clock;
constexpr size_t kKeys = 100'000;
constexpr int kReplyMsMax = 60'000;

[[noreturn]] void fail(const std::string& what) {
  fprintf(stderr, "backed_writes: %s\n", what.c_str());
  exit(1);
}

class Client {
 public:
  Client(int port, bool waits) : socket_(connect_to(port)), waits_(waits) {}

  int socket() const { return socket_; }

  void write(size_t number) {
    std::string request = "SET key:" + std::to_string(number % kKeys) + " ";
    request.append(64, 'x').append(waits_ ? "\r\nWAIT 1 0\r\n" : "\r\n");
    replies_.clear();
    sent_ = Clock::now();
    if (send(socket_, request.data(), request.size(), MSG_NOSIGNAL) < 0) fail("a request was lost");
  }

  // Whether the replies are complete.
  bool receive() {
    const std::string_view wanted = waits_ ? "+OK\r\n:1\r\n" : "+OK\r\n";
    char bytes[256];
    const ssize_t got = recv(socket_, bytes, sizeof bytes, 0);
    if (got <= 0) fail("the server closed the connection");
    replies_.append(bytes, static_cast<size_t>(got));
    std::ranges::replace(replies_, '2', '1');  // WAIT counts a second replica too
    if (!wanted.starts_with(replies_)) fail("the server answered " + replies_);
    return replies_ == wanted;
  }

  long waited_us() const {
    return std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - sent_).count();
  }

 private:
  int socket_;
  bool waits_;
  Clock::time_point sent_;
  std::string replies_;
};

// The time of each write.
std::vector<long> run(std::vector<Client>& clients, size_t writes) {
  std::vector<pollfd> sockets;
  std::vector<long> times_us;
  size_t sent = 0;
  for (Client& client : clients) {
    sockets.push_back({.fd = client.socket(), .events = POLLIN, .revents = 0});
    client.write(sent++);
  }
  while (times_us.size() < sent) {
    if (poll(sockets.data(), sockets.size(), kReplyMsMax) <= 0) fail("no reply for a minute");
    for (size_t i = 0; i < clients.size(); i++) {
      if (sockets[i].revents == 0 || !clients[i].receive()) continue;
      times_us.push_back(clients[i].waited_us());
      if (sent < writes) clients[i].write(sent++);
    }
  }
  return times_us;
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view load = argc == 5 ? argv[4] : "";
  if ((load != "set" && load != "wait") || atoi(argv[2]) <= 0 || atoi(argv[3]) <= 0)
    fail("usage: backed_writes PORT CLIENTS WRITES set|wait");
  std::vector<Client> clients;
  clients.reserve(static_cast<size_t>(atoi(argv[2])));
  for (int i = 0; i < atoi(argv[2]); i++) clients.emplace_back(atoi(argv[1]), load == "wait");
  const Clock::time_point began = Clock::now();
  std::vector<long> times_us = run(clients, static_cast<size_t>(atoi(argv[3])));
  const std::chrono::duration<double> took = Clock::now() - began;
  std::ranges::sort(times_us);
  printf("%.0f %ld\n", static_cast<double>(times_us.size()) / took.count(),
         times_us[times_us.size() * 99 / 100]);
}
