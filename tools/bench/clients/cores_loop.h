// A loop of the server without sockets. Its clients live on its own thread: each puts a pipeline
// into its session's input, and the next one when it has all replies. Every reply is verified.
#pragma once

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/clock.h"
#include "executor/executor.h"
#include "server_state/server.h"

namespace cobnut::bench {

constexpr size_t kKeyDigits = 12;

// What each client sends. All loops read it.
struct Load {
  size_t depth = 0;            // commands of a pipeline
  std::string requests;        // a pipeline
  std::vector<size_t> key_at;  // where it has the numbers of its keys
  std::string replies;         // to a pipeline
  int64_t socket_us = 0;       // that a loop spins for each pipeline, in place of system calls
  std::vector<uint32_t> keys;  // numbers, which each loop goes through from another place
};

class BenchLoop final : public Mailbox, private Flusher {
 public:
  static constexpr size_t kClients = 50;

  BenchLoop(Server& server, size_t index)
      : server_(server), index_(index), executor_(server, index, *this, *this) {
    for (size_t i = 0; i < kClients; i++) add_client(index * kClients + i + 1);
  }
  ~BenchLoop() override {
    discard_all();
    ::close(bell_);
  }

  // -- main thread
  void start() {
    thread_ = std::thread([this] { run(); });
  }
  // Sends so many pipelines, but none after this monotonic time. The result is the number of
  // commands, and is ready when all are answered. REQUIRES: the result before it was ready.
  std::future<uint64_t> send(const Load& load, uint64_t pipelines, int64_t until_ms) {
    done_ = {};
    std::future<uint64_t> done = done_.get_future();
    post_call([=, this, &load] {
      load_ = &load;
      requests_ = load.requests;
      next_key_ = load.keys.size() * index_ / server_.loops.size();
      pipelines_left_ = pipelines;
      until_ms_ = until_ms;
      commands_ = 0;
    });
    return done;
  }
  void end() {
    post_call([this] { ends_ = true; });
    thread_.join();
  }

 private:
  struct Client final : Session {
    using Session::Session;
    size_t replied = 0;  // bytes, to its pipeline
  };

  void add_client(uint64_t id) {
    auto info = std::make_shared<ClientInfo>();
    info->id = id;
    info->loop = this;
    info->home = &executor_.home();
    clients_.push_back(std::make_unique<Client>(std::move(info)));
    server_.users.begin_as_default(*clients_.back(), true);
    idle_.push_back(clients_.back().get());
  }

  void run() {
    while (!ends_) {
      const int64_t now_ms = monotonic_clock_ms();
      if (load_ != nullptr) send_pipelines(now_ms);
      executor_.home().wake_due(now_ms);
      executor_.run_turn(now_ms);
      const bool has_to_send =
          load_ != nullptr && may_send(now_ms) ? !idle_.empty() : is_answered();
      if (!has_to_send && !executor_.has_work() && !ends_) sleep();
    }
    for (const auto& client : clients_) executor_.home().forget(*client);
    server_.options.quiet(index_);
  }

  // All clients wait for shards that other threads hold, or there is no load.
  void sleep() {
    constexpr int kTickMs = 2;
    server_.options.quiet(index_);
    if (!prepare_sleep()) return;
    pollfd bell{.fd = bell_, .events = POLLIN, .revents = 0};
    eventfd_t rings = 0;
    if (poll(&bell, 1, kTickMs) > 0) eventfd_read(bell_, &rings);
    awake();
  }
  void wake() override { eventfd_write(bell_, 1); }

  bool may_send(int64_t now_ms) const { return pipelines_left_ > 0 && now_ms < until_ms_; }
  bool is_answered() const { return load_ != nullptr && idle_.size() == kClients; }

  void send_pipelines(int64_t now_ms) {
    for (; !idle_.empty() && may_send(now_ms); pipelines_left_--) {
      send_pipeline(*idle_.back());
      idle_.pop_back();
    }
    if (!is_answered()) return;
    load_ = nullptr;
    std::exchange(done_, {}).set_value(commands_);
  }

  void send_pipeline(Client& client) {
    for (const size_t at : load_->key_at) {
      uint32_t number = load_->keys[next_key_];
      if (++next_key_ == load_->keys.size()) next_key_ = 0;
      for (size_t digit = kKeyDigits; digit-- > 0; number /= 10)
        requests_[at + digit] = static_cast<char>('0' + number % 10);
    }
    HomeLoop& home = executor_.home();
    memcpy(client.input.window(home.arena, requests_.size()).begin, requests_.data(),
           requests_.size());
    client.input.received(home.arena, requests_.size());
    home.sessions.ready(client);
  }

  void flush(Session& session) override {
    auto& client = static_cast<Client&>(session);
    if (executor_.home().gate.withholds(client)) return client.output.detach_from_arena();
    while (!client.output.empty()) {
      const Bytes reply(client.output.segments()->data, client.output.segments()->size);
      ASSERT(reply == Bytes(load_->replies).substr(client.replied, reply.size()));
      client.replied += reply.size();
      client.output.consume(reply.size());
    }
    client.output.detach_from_arena();
    if (load_ == nullptr || client.replied < load_->replies.size()) return;
    if (load_->socket_us > 0) spin_for(load_->socket_us);
    client.replied = 0;
    commands_ += load_->depth;
    idle_.push_back(&client);
  }
  static void spin_for(int64_t us) {
    for (const int64_t until_us = monotonic_clock_us() + us; monotonic_clock_us() < until_us;) {
    }
  }
  void close(Session&) override { ASSERT(false); }

  Server& server_;
  const size_t index_;
  const int bell_ = eventfd(0, EFD_CLOEXEC);
  std::thread thread_;

  // the loop's thread
  Executor executor_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<Client*> idle_;   // those that have all their replies
  const Load* load_ = nullptr;  // nullptr: nothing is being sent
  std::string requests_;
  size_t next_key_ = 0;
  uint64_t pipelines_left_ = 0, commands_ = 0;
  int64_t until_ms_ = 0;
  std::promise<uint64_t> done_;  // the main thread renews it while there is no load
  bool ends_ = false;
};

}  // namespace cobnut::bench
