// Between its transactions, writer N has either no key or 2^(N+1) keys. So a count tells which
// writers have keys, and half of a write often makes it odd. No name is used twice.
#include "tests/support/counting_load.h"

#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/linearizability.h"

namespace cobnut::test {
namespace {

class CountingClient {
 public:
  static constexpr int kWriters = 3, kReaders = 2;
  using History = std::vector<linearizability::DatabaseTransaction>;

  CountingClient(const ServerProcess& server, int me, History& history)
      : connection_(server.connect()),
        me_(me),
        history_(history),
        random_(static_cast<unsigned>(me) + 1) {}

  // False: a reply is missing, or is an error.
  bool run_pipeline(int depth) {
    std::vector<Sent> pipeline(static_cast<size_t>(depth));
    for (Sent& sent : pipeline) sent = send_next();
    const int64_t called = clock_ns();
    for (const Sent& sent : pipeline) {
      for (size_t i = 0; i < sent.replies_before; i++) connection_.answer();
      const Answer answer = connection_.answer();
      const size_t count = sent.commands.size();
      if (!answer.ok() || (count > 1 && answer.size() != count)) return false;
      history_.push_back({.called = called, .returned = clock_ns()});
      for (size_t i = 0; i < count; i++) {
        const redisReply& reply = count > 1 ? *answer.part(i) : answer.whole();
        if (reply.type == REDIS_REPLY_ERROR) return false;
        note(sent.commands[i], reply);
      }
    }
    return true;
  }

 private:
  using Command = std::vector<std::string>;
  using How = linearizability::DatabaseStep::How;
  struct Sent {
    std::vector<Command> commands;  // that take effect at one moment
    size_t replies_before = 0;      // to MULTI and to what it queues
  };

  // Each of ARGV is a command. It pauses before each, so that readers come while it is half done.
  static constexpr const char* kScript = R"(
    local replies = {}
    for at, line in ipairs(ARGV) do
      for i = 1, 5000 do end
      local words = {}
      for word in line:gmatch('%S+') do words[#words + 1] = word end
      replies[at] = redis.call(unpack(words))
    end
    return replies)";

  static int64_t clock_ns() { return std::chrono::steady_clock::now().time_since_epoch().count(); }
  size_t below(size_t count) { return random_() % count; }
  std::string new_key() { return std::to_string(me_) + ":" + std::to_string(names_++); }

  Command question() {
    const size_t kind = below(4);
    if (kind == 0) return {"KEYS", "*"};
    return {kind == 1 ? "RANDOMKEY" : "DBSIZE"};
  }

  Command change() {
    if (keys_.empty()) {
      Command mset{"MSET"};
      for (int i = 0; i < 2 << me_; i++) {
        mset.push_back(keys_.emplace_back(new_key()));
        mset.emplace_back("v");
      }
      return mset;
    }
    if (below(2) == 0) {
      std::string& key = keys_[below(keys_.size())];
      const std::string old = std::exchange(key, new_key());
      return {"RENAME", old, key};
    }
    keys_.insert(keys_.begin(), "DEL");
    return std::exchange(keys_, {});
  }

  Sent send_next() {
    const size_t way = me_ < kWriters ? below(6) : 0;
    if (way < 4) {
      const Command command = way < 2 ? question() : change();
      connection_.append(command);
      return {{command}};
    }
    std::vector<Command> commands{change()};
    if (below(8) == 0) commands.push_back(question());  // seldom, since it needs all shards
    commands.push_back(change());
    if (way == 4) {
      connection_.append({"MULTI"});
      for (const Command& command : commands) connection_.append(command);
      connection_.append({"EXEC"});
      return {commands, commands.size() + 1};
    }
    Command eval{"EVAL", kScript, "0"};
    for (const Command& command : commands) {
      std::string& line = eval.emplace_back();
      for (const std::string& arg : command) line.append(arg).append(" ");
    }
    connection_.append(eval);
    return {commands};
  }

  void note(const Command& command, const redisReply& reply) {
    auto& steps = history_.back().steps;
    const std::string& name = command[0];
    if (name == "MSET") {
      for (size_t i = 1; i < command.size(); i += 2) steps.push_back({How::kCreates, command[i]});
    } else if (name == "DEL") {
      for (size_t i = 1; i < command.size(); i++) steps.push_back({How::kRemoves, command[i]});
    } else if (name == "RENAME") {
      steps.push_back({How::kRemoves, command[1]});
      steps.push_back({How::kCreates, command[2]});
    } else if (name == "DBSIZE") {
      steps.push_back({.count = static_cast<size_t>(reply.integer)});
    } else if (name == "KEYS") {
      steps.push_back({.count = reply.elements});
      for (size_t i = 0; i < reply.elements; i++)
        steps.push_back({How::kFinds, reply.element[i]->str});
    } else if (reply.type == REDIS_REPLY_NIL) {
      steps.push_back({.count = 0});
    } else {
      steps.push_back({How::kFinds, reply.str});
    }
  }

  Connection connection_;
  const int me_;
  History& history_;
  std::mt19937 random_;
  std::vector<std::string> keys_;  // after all that it has sent
  int names_ = 0;
};

}  // namespace

void check_counting_load(const ServerProcess& server, int transactions, int depth) {
  constexpr int kCount = CountingClient::kWriters + CountingClient::kReaders;
  REQUIRE(server.connect().run({"FLUSHDB"}).text() == "OK");
  std::vector<CountingClient::History> histories(kCount);
  std::atomic<int> writers{CountingClient::kWriters}, failures{0};
  in_threads(kCount, [&](int me) {
    CountingClient client(server, me, histories[static_cast<size_t>(me)]);
    const bool writes = me < CountingClient::kWriters;
    const int most = writes ? transactions : 2 * transactions;  // reads are faster
    for (int sent = 0; failures == 0 && writers > 0 && sent < most; sent += depth)
      failures += !client.run_pipeline(depth);
    writers -= writes;
  });
  REQUIRE_MESSAGE(failures.load() == 0, "a reply is missing, or is an error");
  const linearizability::Verdict verdict = linearizability::check_database(histories);
  CHECK_MESSAGE(verdict.answer == linearizability::Answer::kYes, verdict.explain);
}

}  // namespace cobnut::test
