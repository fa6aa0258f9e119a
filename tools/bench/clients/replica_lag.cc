// How long after the master's reply a replica has the value.
//
//   replica_lag MASTER_PORT REPLICA_PORT WRITES    to servers on 127.0.0.1
//
// Sets one key at the master, and reads it at the replica until it has the new value. Prints the
// median and the 99th percentile of these times in µs.
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

#include "connect.h"

namespace {

using Clock = std::chrono::steady_clock;
constexpr std::chrono::seconds kLagMax{10};
constexpr std::chrono::milliseconds kPause{1};  // between two writes

[[noreturn]] void fail(const char* what) {
  fprintf(stderr, "replica_lag: %s\n", what);
  exit(1);
}

// The replies are so short that each arrives in one piece.
std::string ask(int server, const std::string& request) {
  char reply[64];
  if (send(server, request.data(), request.size(), MSG_NOSIGNAL) < 0) fail("a request was lost");
  const ssize_t got = recv(server, reply, sizeof reply, 0);
  if (got <= 0 || reply[0] == '-') fail("a server refused a request");
  return {reply, static_cast<size_t>(got)};
}

long lag_us(int master, int replica) {
  const std::string value = std::to_string(Clock::now().time_since_epoch().count()) + "\r\n";
  ask(master, "SET lag " + value);
  const Clock::time_point answered = Clock::now();
  while (!ask(replica, "GET lag\r\n").ends_with(value)) {
    if (Clock::now() - answered > kLagMax) fail("the replica does not get the value");
  }
  return std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - answered).count();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4 || atoi(argv[3]) <= 0) fail("usage: replica_lag MASTER_PORT REPLICA_PORT WRITES");
  const int master = connect_to(atoi(argv[1])), replica = connect_to(atoi(argv[2]));
  std::vector<long> lags(static_cast<size_t>(atoi(argv[3])));
  for (long& lag : lags) {
    lag = lag_us(master, replica);
    std::this_thread::sleep_for(kPause);
  }
  std::ranges::sort(lags);
  printf("%ld %ld\n", lags[lags.size() / 2], lags[lags.size() * 99 / 100]);
}
