// A server with real executors and threads, but without sockets. The caller's thread is loop 0, and
// serves all clients. So it knows exactly when a request has ended, even one without a reply.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstring>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "clients/transaction.h"
#include "executor/executor.h"
#include "main/prepare_shards.h"

namespace cobnut::testing {

class SocketlessServer final : private Flusher {
 public:
  // A connection, for as long as it lives. A server has at most one at a time.
  class Peer {
   public:
    explicit Peer(SocketlessServer& owner) : session(owner.new_client()), owner_(owner) {
      owner.server.users.begin_as_default(session, owner.server.users.default_is_open());
    }
    ~Peer() {
      owner_.home().forget(session);
      owner_.server.clients.remove(session.info().id);
      owner_.run_until_quiet();
    }

    // Sends the bytes in one piece, and returns all output when they have run. Nobody else would
    // end a blocking command or a pause, so they end at once, and leave a note in the output.
    std::string send(Bytes bytes) { return owner_.serve(session, bytes); }

    Session session;

   private:
    SocketlessServer& owner_;
  };

  SocketlessServer(const Options& options, size_t threads) : server(options, threads) {
    ASSERT(prepare_shards(server, options, threads).ok());
    for (size_t i = 0; i < threads; i++) server.loops.push_back(&loops_.emplace_back(*this, i));
    server.apply = [](const Options&, const Options&) -> Status { return Ok{}; };
    server.kick = [](ClientInfo&) {};
    for (size_t i = 1; i < threads; i++) threads_.emplace_back([this, i] { run_loop(i); });
  }
  ~SocketlessServer() override {
    server.search->stop();
    run_until_quiet();
    change([this] { ends_ = true; });
    for (Loop& loop : loops_) loop.wake();
    for (std::thread& thread : threads_) thread.join();
  }

  // Another loop locks the shards whose bits are set. It unlocks them when loop 0 has to wait, and
  // then runs the commands that have queued up. REQUIRES: 0 < loop < threads
  void occupy(size_t loop, uint32_t shard_bits, LockMode mode) {
    loops_[loop].post_call([=, this] { hold_shards(loops_[loop], shard_bits, mode); });
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return is_occupied_.load(); });
  }

  Server server;

 private:
  struct Loop final : Mailbox {
    Loop(SocketlessServer& its_owner, size_t index)
        : owner(its_owner), executor(owner.server, index, *this, owner) {}
    ~Loop() override { discard_all(); }
    void wake() override {
      owner.change([this] { is_woken = true; });
      woken.notify_one();
    }
    void run_turns() {
      do executor.run_turn(monotonic_clock_ms());
      while (executor.has_work());
    }

    SocketlessServer& owner;
    Executor executor;
    std::condition_variable woken;
    bool is_woken = false, sleeps = false;  // under mutex_
  };

  HomeLoop& home() { return loops_[0].executor.home(); }

  template <typename Function>
  void change(Function function) {
    {
      const std::lock_guard lock(mutex_);
      function();
    }
    changed_.notify_all();
  }

  std::shared_ptr<ClientInfo> new_client() {
    auto info = std::make_shared<ClientInfo>();
    info->id = server.clients.next_id();
    info->address = info->local_address = "127.0.0.1:1";
    info->connected_ms = monotonic_clock_ms();
    info->loop = &loops_.front();
    info->home = &home();
    server.clients.add(info);
    return info;
  }

  void flush(Session& session) override {
    if (home().gate.withholds(session)) return session.output.detach_from_arena();
    while (const Output::Segment* const first = session.output.segments()) {
      received_.append(first->data, first->size);
      session.output.consume(first->size);
    }
    if (session.state() != Session::State::kStalled) return;
    session.unstall();
    home().sessions.ready(session);
  }
  void close(Session& session) override { session.closing = true; }

  std::string serve(Session& peer, Bytes bytes) {
    while (!bytes.empty()) {
      const Arena::Window window = peer.input.window(home().arena, bytes.size());
      const size_t count = std::min(bytes.size(), static_cast<size_t>(window.end - window.begin));
      memcpy(window.begin, bytes.data(), count);
      peer.input.received(home().arena, count);
      bytes.remove_prefix(count);
    }
    home().sessions.ready(peer);
    for (run_until_quiet(); peer.state() != Session::State::kIdle; run_until_quiet()) {
      if (peer.state() == Session::State::kBlocked) {
        received_ += "(blocked)\r\n";
        ASSERT(wake_client(peer.info(), UnblockReason::kTimeout));
      } else if (peer.state() == Session::State::kPostponed) {
        received_ += "(paused)\r\n";
        server.client_pause.end();
        server.resume_clients();
      } else {
        sleep_until([] { return false; });  // another thread has the request
      }
    }
    flush(peer);  // the last pushes
    return std::exchange(received_, {});
  }

  // Returns when no loop has anything to do.
  void run_until_quiet() {
    const auto others_sleep = [this] {
      return std::all_of(loops_.begin() + 1, loops_.end(),
                         [](const Loop& loop) { return loop.sleeps && !loop.is_woken; });
    };
    do {
      loops_[0].run_turns();
      if (loops_.size() == 1) return;
      is_occupied_ = false;
    } while (sleep_until(others_sleep));
  }

  // Loop 0 sleeps until the condition holds. Returns true if it has got work instead.
  template <typename Condition>
  bool sleep_until(Condition condition) {
    Loop& loop = loops_[0];
    if (!loop.prepare_sleep()) return true;
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return loop.is_woken || condition(); });
    loop.awake();
    return std::exchange(loop.is_woken, false);
  }

  void run_loop(size_t index) {
    for (Loop& loop = loops_[index];; loop.awake()) {
      loop.run_turns();
      server.options.quiet(index);
      if (!loop.prepare_sleep()) continue;
      change([&] { loop.sleeps = true; });
      std::unique_lock lock(mutex_);
      loop.woken.wait(lock, [&] { return loop.is_woken; });
      loop.is_woken = loop.sleeps = false;
      if (ends_) return;
    }
  }

  void hold_shards(Loop& loop, uint32_t shard_bits, LockMode mode) {
    std::vector<Shard*> held;
    for (Shard* shard : server.shards) {
      if ((shard_bits >> shard->lock.id() & 1) && shard->lock.try_lock(mode)) held.push_back(shard);
    }
    change([this] { is_occupied_ = true; });
    // Loop 0 never comes to rest while a task polls for these shards. A timed wait might use the
    // Unix time, which a test may have stopped.
    const int64_t until_ms = monotonic_clock_ms() + 20;
    while (is_occupied_ && monotonic_clock_ms() < until_ms)
      std::this_thread::sleep_for(std::chrono::microseconds(50));
    for (Shard* shard : held)
      mode == LockMode::kExclusive ? shard->unlock(loop) : shard->lock.unlock_shared(loop);
  }

  std::string received_;  // what the peer has not been given yet
  std::mutex mutex_;
  std::condition_variable changed_;
  bool ends_ = false;  // under mutex_
  std::atomic<bool> is_occupied_{false};
  std::deque<Loop> loops_;
  std::vector<std::thread> threads_;
};

}  // namespace cobnut::testing
