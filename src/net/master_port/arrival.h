// A new connection to master-port, until it is known whether it begins with a preface. No byte of a
// client is taken from the socket. Owner: the thread of master-port.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "io/readable_watch.h"
#include "net/master_port/preface.h"

namespace cobnut::master_port {

class Arrival {
 public:
  // A connection that is silent for so long counts as a client. A forwarder that was slower gets an
  // error in place of kPrefaceAccepted, and tries again.
  static constexpr int64_t kSilenceMostMs = 1000;

  // It is called once, and gets the socket. That is -1 if the connection has ended, or if its
  // preface is malformed.
  using Done = std::function<void(Arrival&, int fd, const std::optional<Preface>&)>;

  Arrival(int fd, Done done) : fd_(fd), done_(std::move(done)) {}

  void start(Loop& loop);
  void tick(int64_t now_ms);
  void close();

 private:
  void read();
  void finish(const std::optional<Preface>& preface);

  const int fd_;
  const Done done_;
  ReadableWatch watch_{[this] { read(); }};
  int64_t until_ms_ = 0;
  std::string line_;  // the part of the preface that has come
  bool is_done_ = false;
};

}  // namespace cobnut::master_port
