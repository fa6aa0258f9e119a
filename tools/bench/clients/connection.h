// A blocking connection of a client that sends a pipeline, and then reads its replies.
#pragma once

#include <err.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstring>
#include <string_view>
#include <vector>

#include "connect.h"

// Every failure ends the program.
class Connection {
 public:
  explicit Connection(int port) : socket_(connect_to(port)) {}
  ~Connection() { close(socket_); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  void send_all(std::string_view bytes) const {
    while (!bytes.empty()) {
      const ssize_t sent = send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent <= 0) errx(1, "the server closed the connection");
      bytes.remove_prefix(static_cast<size_t>(sent));
    }
  }

  // The line has no CRLF. It is valid until the next call.
  std::string_view next_line() {
    size_t end;
    while ((end = unread_.find("\r\n")) == std::string_view::npos) receive();
    const std::string_view line = unread_.substr(0, end);
    unread_.remove_prefix(end + 2);
    return line;
  }

  void skip(size_t bytes) {
    while (bytes > unread_.size()) {
      bytes -= unread_.size();
      unread_.remove_prefix(unread_.size());
      receive();
    }
    unread_.remove_prefix(bytes);
  }

 private:
  static constexpr size_t kBufferBytes = 128 << 10;  // also the limit of a line

  void receive() {
    const size_t kept = unread_.size();
    if (kept == kBufferBytes) errx(1, "a line of the server's reply is too long");
    memmove(buffer_.data(), unread_.data(), kept);
    const ssize_t got = recv(socket_, buffer_.data() + kept, kBufferBytes - kept, 0);
    if (got <= 0) errx(1, "the server closed the connection");
    unread_ = {buffer_.data(), kept + static_cast<size_t>(got)};
  }

  const int socket_;
  std::vector<char> buffer_ = std::vector<char>(kBufferBytes);
  std::string_view unread_{buffer_.data(), 0};
};
