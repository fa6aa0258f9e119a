// Every reply tells which version of a key it has met (linearizability.h):
//
//   counter:N   all clients INCR it, so its value is its version
//   trail:N     all clients RPUSH to it, so its length is its version. Its elements show the order
//   own:C:N     only client C writes it, with SET or MSET, and the value is the version
//   brief:C     like own:C:N, but it expires or is evicted
//   mark:C      is always written and read with brief:C, and tells which version of it was missed
//
// The lists chain:N have no versions. Blocked clients move each token on to the last list, and the
// others move it back to the first. Together the lists always hold all tokens.
#include "tests/support/mixed_load.h"

#include <doctest/doctest.h>
#include <hiredis/hiredis.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <random>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/linearizability.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

using linearizability::Access;
using linearizability::Transaction;
using Argv = std::vector<std::string>;
using Commands = std::vector<Argv>;

constexpr int kWorkers = 6, kCounters = 3, kTrails = 2, kLinks = 4, kTokens = 2;
constexpr std::chrono::seconds kSilenceMax{60};

// Runs the commands in ARGV, each after the number of its words. It counts to ARGV[1] before each,
// so that other clients and the clock can move.
constexpr const char* kRunsCommands = R"(
  local replies, at = {}, 2
  while at <= #ARGV do
    for i = 1, tonumber(ARGV[1]) do end
    local words = tonumber(ARGV[at])
    replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, at + words))
    at = at + words + 1
  end
  return replies)";

// Does the same for the commands that it knows, and is proven. Each takes the next of KEYS.
constexpr const char* kRunsOverKeys = R"(
  local replies, at, k = {}, 2, 1
  while at <= #ARGV do
    for i = 1, tonumber(ARGV[1]) do end
    local words, name, value = tonumber(ARGV[at]), ARGV[at + 1], ARGV[at + 3]
    local key, keys, reply = KEYS[k], 1, nil
    if name == 'GET' or name == 'MGET' then
      keys, reply = words - 1, {}
      for i = 1, keys do reply[i] = redis.call('GET', KEYS[k + i - 1]) end
    elseif name == 'MSET' then
      keys, reply = 2, redis.call('MSET', key, value, KEYS[k + 1], ARGV[at + 5])
    elseif name == 'LMOVE' then
      keys, reply = 2, redis.call('LMOVE', key, KEYS[k + 1], 'LEFT', 'RIGHT')
    elseif name == 'SET' then reply = redis.call('SET', key, unpack(ARGV, at + 3, at + words))
    elseif name == 'RPUSH' then reply = redis.call('RPUSH', key, value)
    elseif name == 'PEXPIRE' then reply = redis.call('PEXPIRE', key, value)
    elseif name == 'LLEN' then reply = redis.call('LLEN', key)
    elseif name == 'INCR' then reply = redis.call('INCR', key) end
    replies[#replies + 1] = reply
    at, k = at + words + 1, k + keys
  end
  return replies)";

// Runs two commands, each with one of KEYS. Its proof requires that they have no other key.
constexpr const char* kRunsTwoCommands = R"(
  local last = tonumber(ARGV[4])
  local first = redis.call(ARGV[2], KEYS[1], unpack(ARGV, 5, last))
  for i = 1, tonumber(ARGV[1]) do end
  return {first, redis.call(ARGV[3], KEYS[2], unpack(ARGV, last + 1))})";

std::string numbered(const std::string& name, int number) {
  return name + ":" + std::to_string(number);
}

int64_t steady_ns() { return std::chrono::steady_clock::now().time_since_epoch().count(); }

// The names of keys are the only words with a colon.
bool is_key(const std::string& arg) { return contains(arg, ":"); }

// ---- what a client sends

struct Plan {
  std::string name;
  Commands commands;  // that take effect at one moment
  Commands requests;  // that make them do so. The last one's reply has all their replies.
};

class Planner {
 public:
  Planner(int me, const MixedLoad& load)
      : me_(me), load_(load), random_(static_cast<unsigned>(me) + 1) {}

  Plan next() {
    const int way = below(load_.only_commands ? 4 : 13);
    if (way >= 10) return conditional_plan(way == 10);
    if (way < 4) {
      const Argv command = way < (load_.only_commands ? 3 : 2) ? read() : write();
      return {command[0], {command}, {command}};
    }
    const Commands first = some_commands(), second = some_commands();
    Commands all = first;
    all.insert(all.end(), second.begin(), second.end());
    if (way == 4) return {"a script with declared keys", all, {script(all, INT32_MAX)}};
    if (way == 5) return {"a script with undeclared keys", all, {script(all, below(2))}};
    if (way == 6) return {"a proven script", all, {proven_script(all)}};
    // SCRIPT KILL could end one script of an EXEC, and leave the rest.
    const bool has_scripts = way > 7 && !load_.kills;
    Commands requests = all;
    if (has_scripts) {
      requests =
          below(2) == 0 ? first : Commands{below(2) == 0 ? script(first, 1) : proven_script(first)};
      requests.push_back(way == 8 ? script(second, below(2)) : proven_script(second));
    }
    requests.insert(requests.begin(), {"MULTI"});
    requests.push_back({"EXEC"});
    return {has_scripts ? "EXEC with scripts" : "EXEC", all, requests};
  }

 private:
  int below(int count) { return static_cast<int>(random_() % static_cast<unsigned>(count)); }
  std::string counter() { return numbered("counter", below(kCounters)); }
  static std::string own(int client, int number) {
    return numbered(numbered("own", client), number);
  }
  std::string next_version() { return std::to_string(++version_); }

  Argv read() {
    const int other = below(kWorkers);
    switch (below(6)) {
      case 0:
        return {"GET", below(2) == 0 ? counter() : own(other, below(2))};
      case 1:
        return {"LLEN", numbered("trail", below(kTrails))};
      case 2:
        return {"MGET", numbered("mark", other), numbered("brief", other), counter()};
      case 3:
        return {"MGET", own(other, 0), counter(), own(below(kWorkers), 1), own(other, 1)};
      default: {  // a long one, so that a writer that does not wait for it comes in between
        Argv argv{"MGET", own(other, 0)};
        for (int left = below(60); left >= 0; left--) argv.push_back(counter());
        argv.insert(argv.end(), {own(other, 1), own(other, 0)});
        return argv;
      }
    }
  }

  Argv write() {
    switch (below(7)) {
      case 0:
        return {"SET", own(me_, below(2)), next_version()};
      case 1:
        return {"MSET", own(me_, 0), next_version(), own(me_, 1), next_version()};
      case 2:
        return {"RPUSH", numbered("trail", below(kTrails)), std::to_string(random_())};
      case 3:
        return {"LMOVE", numbered("chain", kLinks - 1), numbered("chain", 0), "LEFT", "RIGHT"};
      case 4:
        return {"PEXPIRE", numbered("brief", below(kWorkers)), brief_ms()};
      default:
        return {"INCR", counter()};
    }
  }

  std::string brief_ms() { return load_.evicts ? "1000000" : std::to_string(1 + below(4)); }

  Commands some_commands() {
    Commands commands;
    const int kind = below(6);
    if (kind == 0) {
      for (int i = 0; i < kLinks; i++) commands.push_back({"LLEN", numbered("chain", i)});
    } else if (kind == 1) {
      const std::string mark = numbered("mark", me_), brief = numbered("brief", me_);
      const std::string version = next_version();
      commands = {{"SET", brief, version, "PX", brief_ms()}, {"SET", mark, version}, read()};
      commands.push_back({"MGET", mark, brief});
    } else {
      for (int left = below(3); left >= 0; left--)
        commands.push_back(below(2) == 0 ? read() : write());
    }
    return commands;
  }

  // MGET, MSET and LMOVE break the condition, and do use keys that are not declared.
  Plan conditional_plan(bool is_in_exec) {
    const Argv first = below(3) == 0 ? read() : write(), second = below(3) == 0 ? read() : write();
    Argv argv{"EVAL", kRunsTwoCommands, "2", first[1], second[1], std::to_string(below(1000))};
    argv.insert(argv.end(), {first[0], second[0], std::to_string(first.size() + 2)});
    argv.insert(argv.end(), first.begin() + 2, first.end());
    argv.insert(argv.end(), second.begin() + 2, second.end());
    if (!is_in_exec || load_.kills) return {"a conditional script", {first, second}, {argv}};
    return {"EXEC with a conditional script", {first, second}, {{"MULTI"}, argv, {"EXEC"}}};
  }

  Argv proven_script(const Commands& commands) {
    return script(commands, INT32_MAX, kRunsOverKeys);
  }

  // Its KEYS are at most the first `declared` keys of the commands.
  Argv script(const Commands& commands, int declared, const char* text = kRunsCommands) {
    constexpr int kSlowCount = 100'000;  // about half a millisecond
    Argv keys, arguments{std::to_string(below(40) == 0 ? kSlowCount : below(1000))};
    for (const Argv& command : commands) {
      arguments.push_back(std::to_string(command.size()));
      for (const std::string& arg : command) {
        arguments.push_back(arg);
        if (is_key(arg) && declared-- > 0) keys.push_back(arg);
      }
    }
    Argv argv{"EVAL", text, std::to_string(keys.size())};
    argv.insert(argv.end(), keys.begin(), keys.end());
    argv.insert(argv.end(), arguments.begin(), arguments.end());
    return argv;
  }

  const int me_;
  const MixedLoad& load_;
  std::mt19937 random_;
  int64_t version_ = 0;
};

// ---- what the replies tell

// Appends the texts of all parts that are no arrays. That of a nil is empty.
void flatten(const redisReply& reply, Argv& texts) {
  if (reply.type == REDIS_REPLY_ARRAY) {
    for (size_t i = 0; i < reply.elements; i++) flatten(*reply.element[i], texts);
  } else if (reply.type == REDIS_REPLY_INTEGER) {
    texts.push_back(std::to_string(reply.integer));
  } else if (reply.type == REDIS_REPLY_NIL) {
    texts.emplace_back();
  } else {
    texts.push_back((reply.type == REDIS_REPLY_ERROR ? "-" : "") + std::string(reply.str));
  }
}

int64_t version_in(const std::string& text) { return text.empty() ? 0 : std::stoll(text); }

// Returns what is wrong with the replies by themselves; empty: nothing.
std::string interpret(const Commands& commands, const Argv& texts, std::vector<Access>& accesses) {
  size_t expected = 0;
  for (const Argv& argv : commands) expected += argv[0] == "MGET" ? argv.size() - 1 : 1;
  const auto is_error = [](const std::string& text) { return text.starts_with("-"); };
  if (texts.size() != expected || std::ranges::any_of(texts, is_error)) return "a wrong reply";
  auto text = texts.begin();
  int64_t links = 0, tokens = 0;
  for (const Argv& argv : commands) {
    const std::string& name = argv[0];
    if (name == "LLEN" && argv[1].starts_with("chain")) {
      tokens += version_in(*text);
      if (++links % kLinks == 0 && std::exchange(tokens, 0) != kTokens)
        return "a wrong sum of tokens";
    } else if (name == "GET" || name == "MGET" || name == "LLEN") {
      for (const std::string& key : std::span(argv).subspan(1)) {
        const bool is_missed = key.starts_with("brief") && text->empty();
        accesses.push_back(is_missed ? Access{Access::How::kMisses, key, accesses.back().version}
                                     : Access{Access::How::kReads, key, version_in(*text)});
        ++text;
      }
      continue;
    } else if (name == "INCR" || name == "RPUSH") {
      accesses.push_back({Access::How::kWrites, argv[1], version_in(*text)});
    } else if (name == "SET" || name == "MSET") {
      for (size_t i = 1; i < argv.size() && is_key(argv[i]); i += 2)
        accesses.push_back({Access::How::kWrites, argv[i], version_in(argv[i + 1])});
    }
    ++text;
  }
  return {};
}

// ---- the clients

// Each function is one client, and returns what went wrong; empty: nothing.
class Clients {
 public:
  static constexpr const char* kStalled = "no reply for a minute, or the connection broke: ";

  Clients(const ServerProcess& server, const MixedLoad& load) : server_(server), load_(load) {}

  std::string work(int me, std::vector<Transaction>& history) {
    const std::string failure = send_all(me, history);
    workers_--;
    return failure;
  }

  std::string move_tokens(int from) const {
    Connection client = connect();
    while (workers_ > 0) {
      const Answer moved = client.run({"BLMOVE", numbered("chain", from),
                                       numbered("chain", from + 1), "LEFT", "RIGHT", "0.02"});
      if (!moved.ok()) return std::string(kStalled) + "BLMOVE";
      if (moved.is_error() && !is_refusal(moved)) return "BLMOVE: " + moved.text();
    }
    return {};
  }

  std::string flood() const {
    constexpr int kWritesMin = 1000;  // more than fit
    Connection client = connect();
    const std::string value(20'000, 'x');
    for (int i = 0; load_.evicts && (workers_ > 0 || i < kWritesMin); i++) {
      if (!client.run({"SET", numbered("flood", i), value, "EX", "1000"}).ok())
        return std::string(kStalled) + "SET";
    }
    return {};
  }

  std::string kill_scripts() const {
    Connection client = connect();
    while (load_.kills && workers_ > 0) {
      if (!client.run({"SCRIPT", "KILL"}).ok()) return std::string(kStalled) + "SCRIPT KILL";
    }
    return {};
  }

 private:
  Connection connect() const {
    Connection client = server_.connect();
    client.wait_up_to(kSilenceMax);
    return client;
  }

  // The server found nothing to evict, or has killed the script. So nothing has changed.
  bool is_refusal(const Answer& answer) const {
    if (load_.kills && contains(answer.line(), "Script killed by user")) return true;
    return load_.evicts &&
           (contains(answer.line(), "OOM ") || contains(answer.line(), "EXECABORT"));
  }

  std::string send_all(int me, std::vector<Transaction>& history) const {
    Connection client = connect();
    Planner planner(me, load_);
    for (int sent = 0; sent < load_.transactions; sent += load_.depth) {
      std::vector<Plan> plans(static_cast<size_t>(load_.depth));
      for (Plan& plan : plans) {
        plan = planner.next();
        for (const Argv& request : plan.requests) client.append(request);
      }
      const int64_t called = steady_ns();
      for (const Plan& plan : plans) {
        for (size_t i = 1; i < plan.requests.size(); i++) {
          if (!client.answer().ok()) return kStalled + plan.name;
        }
        const Answer answer = client.answer();
        if (!answer.ok()) return kStalled + plan.name;
        if (is_refusal(answer)) continue;
        history.push_back({.called = called, .returned = steady_ns(), .name = plan.name});
        Argv texts;
        flatten(answer.whole(), texts);
        const std::string wrong = interpret(plan.commands, texts, history.back().accesses);
        if (!wrong.empty()) return plan.name + " got " + wrong + ": " + answer.line();
      }
    }
    return {};
  }

  const ServerProcess& server_;
  const MixedLoad& load_;
  std::atomic<int> workers_{kWorkers};  // that are not done
};

}  // namespace

void check_mixed_load(ServerProcess& server, const MixedLoad& load) {
  Connection client = server.connect();
  for (int i = 0; i < kTokens; i++) client.run({"RPUSH", numbered("chain", 0), std::to_string(i)});
  Clients clients(server, load);
  std::vector<std::vector<Transaction>> histories(kWorkers);
  Argv failures(kWorkers + kLinks + 1);
  in_threads(kWorkers + kLinks + 1, [&](int me) {
    const auto index = static_cast<size_t>(me);
    const int link = me - kWorkers;
    if (link < 0) {
      failures[index] = clients.work(me, histories[index]);
    } else if (link == kLinks) {
      failures[index] = clients.kill_scripts();
    } else {
      failures[index] = link < kLinks - 1 ? clients.move_tokens(link) : clients.flood();
    }
  });
  std::string report;
  for (const std::string& failure : failures) report += failure.empty() ? "" : failure + "\n";
  if (contains(report, Clients::kStalled)) server.stop(SIGKILL);  // it would not end by itself
  REQUIRE_MESSAGE(report.empty(), report);
  const linearizability::Verdict verdict = linearizability::check_together(histories);
  CHECK_MESSAGE(verdict.answer == linearizability::Answer::kYes, verdict.explain);

  int64_t tokens = 0;
  for (int i = 0; i < kLinks; i++) tokens += client.run({"LLEN", numbered("chain", i)}).integer();
  CHECK(tokens == kTokens);
  for (int i = 0; i < kWorkers; i++) client.run({"DEL", numbered("brief", i)});
}

}  // namespace cobnut::test
