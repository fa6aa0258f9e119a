// Connects to the master's master-port, sends a preface, and waits for the master to accept it. No
// byte of the client has left by then, so the client can try again after a failure.
// Owner: the thread of master-port.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "io/connect.h"
#include "io/stream.h"

namespace cobnut::master_port {

class Handshake final : private Stream::Owner {
 public:
  static constexpr int64_t kMostMs = 3000;

  // It is called once, and gets the socket. That is -1 after a failure.
  using Done = std::function<void(Handshake&, int fd)>;

  Handshake(std::string preface, Done done) : unsent_(std::move(preface)), done_(std::move(done)) {}

  void start(Loop& loop, const ConnectOptions& to);  // REQUIRES: the host is an address
  void tick(int64_t now_ms);
  void fail();

 private:
  Room on_room() override { return {&answer_, 1}; }
  void on_read(size_t bytes) override;
  void on_end(int) override { fail(); }
  void on_writable() override;
  void on_closed() override {}

  std::string unsent_;
  const Done done_;
  Stream stream_{*this};
  int64_t until_ms_ = 0;
  char answer_ = 0;
};

}  // namespace cobnut::master_port
