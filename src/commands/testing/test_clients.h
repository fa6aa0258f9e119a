// Clients of one loop over 4 shards, with all commands, for tests of clients that wait for each
// other. Without sockets.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "commands/families.h"
#include "executor/testing/test_executor.h"

namespace cobnut::testing {

class TestClients final : public Harness {
 public:
  // `away`: another thread holds all shards whenever a command comes, so that each one runs there.
  explicit TestClients(bool away, size_t shards = 4)
      : Harness(shards), away_(away), table_(command_families()) {
    set_command_table(&table_);
    server.options.announce(0);
    server.tracking.prepare();
  }
  ~TestClients() override {
    while (!sessions_.empty()) leave(sessions_.begin()->first);
    mailbox.discard_all();
    set_command_table(nullptr);
  }

  // Sends lines of client `number`, which comes with its first one. Returns what all clients were
  // answered: "1: *2 a x, 2: :1"; sizes of bulk strings are left out.
  std::string send(uint64_t number, std::string_view lines) {
    Session& session = client(number);
    std::vector<std::unique_ptr<Intruder>> intruders;
    if (away_) {
      for (Shard* shard : server.shards) intruders.push_back(std::make_unique<Intruder>(*shard));
    }
    receive(session, std::string(lines) + "\r\n");
    run_turns();
    for (const auto& intruder : intruders) intruder->unlock();
    return settle();
  }
  // The same while a script yields, whose loop never runs out of work: a few turns.
  std::string send_beside_script(uint64_t number, std::string_view lines) {
    receive(client(number), std::string(lines) + "\r\n");
    for (int i = 0; i < 8; i++) executor.run_turn(monotonic_clock_ms());
    return take_replies();
  }
  // Runs all that can run now, and returns what the clients were answered.
  std::string settle() {
    run_turns();
    return take_replies();
  }
  // The connection of a client ends.
  void leave(uint64_t number) {
    const auto at = sessions_.find(number);
    if (at->second->state() == Session::State::kBlocked)
      executor.home().blocked.end_block(*at->second);
    executor.home().forget(*at->second);
    server.clients.remove(number);
    sessions_.erase(at);
  }
  // The time of every client that waits with a timeout is over.
  std::string pass_time() {
    executor.home().wake_due(INT64_MAX - 1);
    return settle();
  }
  bool anybody_registered() const {
    for (const Shard* shard : server.shards) {
      if (!shard->waits.empty()) return true;
    }
    return false;
  }
  Session& client(uint64_t number) {
    std::unique_ptr<Session>& session = sessions_[number];
    if (session == nullptr) {
      auto info = std::make_shared<ClientInfo>();
      info->id = number;
      info->loop = &mailbox;
      info->home = &executor.home();
      server.clients.add(info);
      session = std::make_unique<Session>(std::move(info));
    }
    return *session;
  }

  void flush(Session& session) override {
    Harness::flush(session);
    replies_[session.client.id] += std::exchange(written, {});
  }

 private:
  void run_turns() {
    do executor.run_turn(monotonic_clock_ms());
    while (executor.has_work());
    // A connection that was pushed something asks for the end of a turn by itself.
    for (const auto& [number, session] : sessions_) executor.home().sessions.touch(*session);
    executor.run_turn(monotonic_clock_ms());
  }
  std::string take_replies() {
    std::string text;
    for (const auto& [number, bytes] : std::exchange(replies_, {})) {
      if (bytes.empty()) continue;
      text += (text.empty() ? "" : ", ") + std::to_string(number) + ":";
      for (size_t at = 0; at < bytes.size();) {
        const size_t end = bytes.find("\r\n", at);
        const std::string line = bytes.substr(at, end - at);
        if (line[0] != '$' || line == "$-1") text += ' ' + line;
        at = end + 2;
      }
    }
    return text;
  }

  const bool away_;
  const CommandTable table_;
  std::map<uint64_t, std::unique_ptr<Session>> sessions_;
  std::map<uint64_t, std::string> replies_;
};

// The executor reads the system's clock, which a test cannot set.
inline void let_clock_advance(int64_t ms) {
  for (const int64_t until_ms = wall_clock_ms() + ms; wall_clock_ms() < until_ms;)
    std::this_thread::yield();
}

// What one client sends, and what all are answered then.
struct ClientStep {
  uint64_t client;
  const char* lines;
  const char* replies;
};
// Runs the steps twice: on the client's loop, and deferred to another thread. At the end nobody is
// registered.
inline void run_steps(std::span<const ClientStep> steps) {
  for (const bool away : {false, true}) {
    CAPTURE(away);
    TestClients fixture(away);
    for (const ClientStep& step : steps) {
      CAPTURE(step.client);
      CAPTURE(std::string(step.lines));
      CHECK_EQ(fixture.send(step.client, step.lines), std::string(step.replies));
    }
    CHECK(!fixture.anybody_registered());
  }
}

}  // namespace cobnut::testing
