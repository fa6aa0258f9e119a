// The connections that have sent nothing yet, while the port takes both plain and TLS clients.
// Their first byte tells which they are. Owner: the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "io/owned.h"
#include "io/readable_watch.h"

namespace cobnut::sentinel {

class Newcomers {
 public:
  // `on_readable` takes the socket.
  explicit Newcomers(std::function<void(int fd)> on_readable)
      : on_readable_(std::move(on_readable)) {}

  void add(Loop& loop, int fd);  // It takes the socket. The caller limits size().
  bool close_oldest();           // False: there is none.
  void end_turn() { watches_.end_turn(); }
  size_t size() const { return waiting_.size(); }

 private:
  struct Newcomer {
    int fd;
    ReadableWatch* watch;
  };

  int take(uint64_t number);

  const std::function<void(int)> on_readable_;
  std::map<uint64_t, Newcomer> waiting_;  // by their numbers, so the oldest is first
  Owned<ReadableWatch> watches_;
  uint64_t last_number_ = 0;
};

}  // namespace cobnut::sentinel
