// Clients that read each key once, while the cache has none of them.
//
//   store_misses PORT CLIENTS KEYS [CONNECTION_STRING]    with a server on 127.0.0.1
//
// With a connection string each client does what an application does without a store: GET, then
// SELECT from the table `cached`, then SET. Without one the server has to load the row. All values
// have 64 bytes. Prints the keys a second, which leave out the time to connect.
#include <libpq-fe.h>
#include <sys/socket.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "connect.h"

namespace {

constexpr size_t kValueBytes = 64;

[[noreturn]] void fail(std::string_view what) {
  fprintf(stderr, "store_misses: %.*s\n", static_cast<int>(what.size()), what.data());
  _Exit(1);
}

class Reader {
 public:
  Reader(int port, const char* database) : socket_(connect_to(port)) {
    if (database == nullptr) return;
    database_ = PQconnectdb(database);
    PGresult* const result =
        PQprepare(database_, "row", "SELECT body FROM cached WHERE id = $1", 1, nullptr);
    if (PQresultStatus(result) != PGRES_COMMAND_OK) fail(PQerrorMessage(database_));
    PQclear(result);
  }

  void read(unsigned long number) {
    char key[32];
    snprintf(key, sizeof key, "key:%012lu", number);
    const std::string named = "$16\r\n" + std::string(key) + "\r\n";
    const std::string get = "*2\r\n$3\r\nGET\r\n" + named;
    if (database_ == nullptr) return exchange(get, "$64\r\n", kValueBytes + 2);
    exchange(get, "$-1\r\n");
    exchange("*3\r\n$3\r\nSET\r\n" + named + "$64\r\n" + select(key) + "\r\n", "+OK\r\n");
  }

 private:
  // The reply must be `head` and so many more bytes.
  void exchange(std::string_view request, std::string_view head, size_t more = 0) const {
    if (send(socket_, request.data(), request.size(), MSG_NOSIGNAL) != std::ssize(request))
      fail("the server closed the connection");
    char reply[256];
    for (size_t size = 0; size < head.size() + more;) {
      const ssize_t got = recv(socket_, reply + size, sizeof reply - size, 0);
      if (got <= 0) fail("the server closed the connection");
      size += static_cast<size_t>(got);
      if (size >= head.size() && !std::string_view(reply, size).starts_with(head))
        fail({reply, size});
    }
  }

  std::string select(const char* key) const {
    PGresult* const result = PQexecPrepared(database_, "row", 1, &key, nullptr, nullptr, 0);
    if (PQntuples(result) != 1) fail(std::string("no row ") + key + PQerrorMessage(database_));
    std::string value = PQgetvalue(result, 0, 0);
    PQclear(result);
    if (value.size() != kValueBytes) fail("a value has not 64 bytes");
    return value;
  }

  int socket_;
  PGconn* database_ = nullptr;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4 && argc != 5) fail("usage: store_misses PORT CLIENTS KEYS [CONNECTION_STRING]");
  const int clients = atoi(argv[2]);
  const unsigned long keys = strtoul(argv[3], nullptr, 10);
  if (clients < 1 || clients > 1000 || keys == 0) fail("clients and keys are out of range");
  std::vector<Reader> readers;
  for (int i = 0; i < clients; i++) readers.emplace_back(atoi(argv[1]), argv[4]);

  const auto began = std::chrono::steady_clock::now();
  std::atomic<unsigned long> next{0};
  std::vector<std::jthread> threads;
  for (Reader& reader : readers) {
    threads.emplace_back([&] {
      for (unsigned long number = next++; number < keys; number = next++) reader.read(number);
    });
  }
  threads.clear();
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  printf("%.0f\n", static_cast<double>(keys) / took.count());
}
