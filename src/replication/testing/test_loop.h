// Test helpers: an event loop on its own thread, a socket pair, and a snapshot file.
#pragma once

#include <doctest/doctest.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <functional>
#include <future>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "io/loop.h"
#include "persist/snapshot/sync_snapshot.h"

namespace cobnut::replication::testing {

class ThreadedLoop final : private Loop::Hooks {
 public:
  ThreadedLoop() : thread_([this] { loop.run(); }) {}
  ~ThreadedLoop() override {
    run([this] { loop.stop(); });
    thread_.join();
  }
  // Runs `f` on the loop's thread, and waits for it.
  void run(std::function<void()> f) {
    std::packaged_task<void()> task(std::move(f));
    const std::future<void> done = task.get_future();
    {
      const std::lock_guard lock(mutex_);
      work_.push_back(std::move(task));
      loop.wake();  // wakes the loop while the mutex is held, because `f` may stop the loop
    }
    done.wait();
  }
  Loop loop{*this};

 private:
  bool before_poll() override {
    const std::lock_guard lock(mutex_);
    return work_.empty();
  }
  void after_poll() override {
    std::vector<std::packaged_task<void()>> work;
    {
      const std::lock_guard lock(mutex_);
      work = std::exchange(work_, {});
    }
    for (auto& task : work) task();
  }
  void on_timer() override {}
  void on_alarm() override {}

  std::mutex mutex_;
  std::vector<std::packaged_task<void()>> work_;
  std::thread thread_;
};

// A connected socket pair. The test keeps `mine`, and gives `theirs` to the code under test.
struct Sockets {
  Sockets() {
    int ends[2];
    REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    mine = ends[0];
    theirs = ends[1];
    const timeval most{.tv_sec = 20, .tv_usec = 0};
    setsockopt(mine, SOL_SOCKET, SO_RCVTIMEO, &most, sizeof most);
  }
  ~Sockets() { ::close(mine); }
  Sockets(const Sockets&) = delete;
  Sockets& operator=(const Sockets&) = delete;

  void write(const std::string& text) const {
    REQUIRE(::send(mine, text.data(), text.size(), MSG_NOSIGNAL) ==
            static_cast<ssize_t>(text.size()));
  }
  // Reads `size` bytes, or fewer if the connection ends.
  std::string read(size_t size) const {
    std::string text(size, '\0');
    size_t got = 0;
    while (got < size) {
      const ssize_t n = recv(mine, text.data() + got, size - got, 0);
      if (n <= 0) break;
      got += static_cast<size_t>(n);
    }
    text.resize(got);
    return text;
  }
  std::string read_line() const {
    std::string line;
    while (!line.ends_with("\r\n")) {
      const std::string next = read(1);
      if (next.empty()) break;
      line += next;
    }
    return line.substr(0, line.find('\r'));
  }
  int mine, theirs;
};

// A snapshot whose file the test writes itself, without a server.
struct SnapshotFile {
  explicit SnapshotFile(std::function<void()> on_change = {})
      : snapshot(std::make_shared<SyncSnapshot>(std::move(on_change))),
        file(memfd_create("test", MFD_CLOEXEC)) {}
  ~SnapshotFile() { ::close(file); }
  SnapshotFile(const SnapshotFile&) = delete;
  SnapshotFile& operator=(const SnapshotFile&) = delete;

  void write(const std::string& text) {
    REQUIRE(::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size()));
    bytes += text.size();
    REQUIRE(snapshot->grow(file, bytes).ok());
  }
  std::shared_ptr<SyncSnapshot> snapshot;
  int file;
  uint64_t bytes = 0;
};

}  // namespace cobnut::replication::testing
