// What a client does in place of MAP.FCALL: SCAN, and a pipeline with one FCALL for each key.
//
//   scan_calls PORT FUNCTION PATTERN    with a server on 127.0.0.1
//
// Prints how many calls it has made. The function must return nil. Each pipeline begins with the
// next SCAN and is sent before the replies to the last one are read, so the server always has work.
#include <sys/socket.h>

#include <cstdio>
#include <cstdlib>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "connect.h"

namespace {

constexpr std::string_view kKeysOfScan = "1000";

[[noreturn]] void fail(std::string_view what) {
  fprintf(stderr, "scan_calls: %.*s\n", static_cast<int>(what.size()), what.data());
  exit(1);
}

class Connection {
 public:
  explicit Connection(int port) : socket_(connect_to(port)) {}

  void add(std::initializer_list<std::string_view> argv) {
    out_ += "*" + std::to_string(argv.size()) + "\r\n";
    for (const std::string_view arg : argv)
      out_.append("$").append(std::to_string(arg.size())).append("\r\n").append(arg) += "\r\n";
  }

  void flush() {
    if (send(socket_, out_.data(), out_.size(), MSG_NOSIGNAL) != std::ssize(out_))
      fail("the server closed the connection");
    out_.clear();
  }

  // The result is valid until the next call.
  std::string_view line() {
    size_t end = 0;
    while ((end = in_.find("\r\n", at_)) == std::string::npos) receive();
    const std::string_view line = std::string_view(in_).substr(at_, end - at_);
    if (line.starts_with('-')) fail(line);
    at_ = end + 2;
    return line;
  }

  // No key has a line end in it or begins with a minus.
  std::string_view bulk() {
    line();
    return line();
  }

  size_t array_size() { return strtoull(line().data() + 1, nullptr, 10); }

 private:
  void receive() {
    in_.erase(0, std::exchange(at_, 0));
    char bytes[1 << 16];
    const ssize_t got = recv(socket_, bytes, sizeof bytes, 0);
    if (got <= 0) fail("the server closed the connection");
    in_.append(bytes, static_cast<size_t>(got));
  }

  const int socket_;
  std::string out_, in_;
  size_t at_ = 0;  // read position in in_
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) fail("usage: scan_calls PORT FUNCTION PATTERN");
  Connection server(atoi(argv[1]));
  const auto scan = [&](std::string_view cursor) {
    server.add({"SCAN", cursor, "MATCH", argv[3], "COUNT", kKeysOfScan});
  };
  const auto await_calls = [&](size_t count) {
    for (size_t i = 0; i < count; i++) {
      if (server.line() != "$-1") fail("the function must return nil");
    }
  };
  scan("0");
  server.flush();
  size_t calls = 0, unanswered = 0;
  for (bool has_more = true; has_more;) {
    server.array_size();
    const std::string_view cursor = server.bulk();
    has_more = cursor != "0";
    if (has_more) scan(cursor);
    const size_t keys = server.array_size();
    for (size_t i = 0; i < keys; i++) server.add({"FCALL", argv[2], "1", server.bulk()});
    server.flush();
    await_calls(std::exchange(unanswered, keys));
    calls += keys;
  }
  await_calls(unanswered);
  printf("%zu\n", calls);
}
