// The twin test. Random commands of every row that writes run on one server: one by one, in
// transactions, in scripts and in functions. Three others get only its records, and have the same
// values, deadlines and consumer groups after every step. One reads them as a start does, and one
// runs their words at the same time. One runs them as a replica does, for which nothing is ever
// due: what has expired is still there. A row without a request here fails the test.
//
// COBNUT_SEED=7 runs that seed, COBNUT_TWIN_STEPS=1000000 a longer test.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <random>
#include <set>

#include "base/text.h"
#include "commands/test_effects.h"
#include "commands/test_requests.h"
#include "commands/test_views.h"
#include "executor/replay.h"

namespace cobnut::testing {
namespace {

// Runs the commands of ARGV; the number of its words stands before each.
constexpr const char* kRunAll = R"lua(
local at = 1
while at <= #ARGV do
  local last = at + ARGV[at]
  redis.pcall(unpack(ARGV, at + 1, last))
  at = last + 1
end)lua";

// -- the twins

class Twin {
 public:
  // A start passes the words by where the key is gone; the others run them.
  enum class Reads : uint8_t { kAsStart, kAsClient, kAsReplica };
  explicit Twin(Reads reads) : reads_(reads) {}

  void take(const KeptEffects::Batch& batch) {
    for_each_record(batch.records, [&](const Record& record) {
      server.now_ms = batch.now_ms;
      const Status applied = reads_ == Reads::kAsStart || record.kind == Record::Kind::kValue
                                 ? replay_.apply(record, batch.now_ms)
                                 : run(record);
      REQUIRE_MESSAGE(applied.ok(), applied.error());
    });
  }
  // Nothing is due for a replica, so it is compared with what is there, and not with what clients
  // see.
  int64_t time_to_compare(int64_t now_ms) const { return reads_ == Reads::kAsReplica ? 0 : now_ms; }
  TestServer server;

 private:
  Status run(const Record& record) {
    if (reads_ == Reads::kAsReplica) return run_when_nothing_is_due(record);
    server.client.db = record.db;
    const Words words(record.words.begin(), record.words.end());
    if (removes_members(words[0])) server.now_ms = 0;  // as effects.h says
    const std::string reply = server.run(words);
    if (reply[0] != '-') return Ok{};
    return Error{as_text_of(words) + "replied " + reply};
  }
  Status run_when_nothing_is_due(const Record& record) {
    Result<std::string> error = replay_.run_request(record.words, record.db);
    if (!error.ok()) return Error{error.error()};
    return error->empty() ? Status(Ok{}) : Error{*error};
  }
  static bool removes_members(const std::string& command) {
    return equal_ignore_case(command, "hdel") || equal_ignore_case(command, "srem") ||
           equal_ignore_case(command, "zrem");
  }
  static std::string as_text_of(const Words& words) {
    std::string text;
    for (const std::string& word : words) text += quoted(word) + " ";
    return text;
  }
  const Reads reads_;
  Replay replay_{server.server};
};

class TwinTest {
 public:
  explicit TwinTest(uint64_t seed) : seed_(seed), asker_(server_, seed) {
    // Other limits than the twins have: a record may not depend on them.
    for (const char* option :
         {"hash-max-listpack-entries 4", "set-max-listpack-entries 5",
          "zset-max-listpack-entries 3", "list-max-listpack-size 3", "stream-node-max-entries 3"})
      REQUIRE(server_.run(std::string("config set ") + option) == "+OK");
  }

  void run(uint64_t steps) {
    for (uint64_t step = 0; step < steps; step++) {
      server_.client.db = asker_.one_in(4) ? static_cast<int>(asker_.below(3)) : 0;
      asked_ = "seed " + std::to_string(seed_) + ", step " + std::to_string(step) + ":";
      if (asker_.one_in(15)) {
        pass_time();
      } else if (asker_.one_in(10)) {
        run_transaction();
      } else {
        asker_.one_in(10) ? run_script() : ask(asker_.request());
        last_ = server_.session.info().last_command;
      }
      replay();
      last_ = nullptr;
    }
    compare_all();
  }
  const std::set<std::string_view>& wrote() const { return wrote_; }  // commands that changed a key

 private:
  void ask(const Words& words) {
    asked_ += "\n  ";
    for (const std::string& word : words) asked_ += quoted(word) + " ";
    server_.client.never_waits = true;
    asked_ += "-> " + server_.run(words).substr(0, 300);
  }
  void pass_time() {
    server_.now_ms += asker_.between(1, 1500);
    asked_ += " time passes";
    if (asker_.one_in(2)) server_.run_background();
  }
  void run_transaction() {
    ask({"multi"});
    for (uint64_t left = 1 + asker_.below(5); left > 0; left--) ask(asker_.request());
    ask({"exec"});
  }
  void run_script() {
    Words words = {"eval", kRunAll, "0"};
    if (asker_.one_in(2)) {
      const std::string function = "function(KEYS, ARGV) " + std::string(kRunAll) + " end";
      ask({"function", "load", "replace",
           "#!lua name=twins\nredis.register_function('run_all', " + function + ")"});
      words = {"fcall", "run_all", "0"};
    }
    for (uint64_t left = 1 + asker_.below(5); left > 0; left--) {
      const Words request = asker_.request();
      words.push_back(std::to_string(request.size()));
      words.insert(words.end(), request.begin(), request.end());
    }
    ask(words);
  }
  void replay() {
    std::set<std::pair<int, std::string>> keys;
    for (const KeptEffects::Batch& batch : kept_.take()) {
      asked_ += "\n  wrote " + as_text(batch.records).substr(0, 2000);
      CAPTURE(asked_);
      for (Twin& twin : twins_) twin.take(batch);
      if (last_ != nullptr) wrote_.insert(last_->name);
      keys.insert(batch.keys.begin(), batch.keys.end());
    }
    for (const auto& [db, key] : keys) compare(db, key);
  }
  void compare(int db, const std::string& key) {
    for (Twin& twin : twins_) {
      const int64_t now_ms = server_.now_ms;
      server_.now_ms = twin.server.now_ms = twin.time_to_compare(now_ms);
      const std::string wanted = view_of(server_, db, key);
      server_.now_ms = now_ms;
      const std::string got = view_of(twin.server, db, key);
      REQUIRE_MESSAGE(got == wanted, asked_ << "\n  database " << db << ", " << key << " is " << got
                                            << "\n  and not " << wanted);
    }
  }
  // After all that is due has gone, with the keys that no record named.
  void compare_all() {
    server_.now_ms += 10'000;
    server_.run_background();
    replay();
    for (Twin& twin : twins_) twin.server.run_background();
    for (int db = 0; db < 3; db++) {
      server_.client.db = db;
      const std::string size = server_.run("dbsize");
      for (Twin& twin : twins_) {
        twin.server.client.db = db;
        CHECK(twin.server.run("dbsize") == size);
      }
      for (const std::string& key : elements_of(server_.run("keys *"))) compare(db, key);
    }
  }

  const uint64_t seed_;
  TestServer server_;
  KeptEffects kept_{server_};
  // The replica first: to look at a key removes it if it is due, but not for a replica.
  Twin twins_[3] = {Twin(Twin::Reads::kAsReplica), Twin(Twin::Reads::kAsStart),
                    Twin(Twin::Reads::kAsClient)};
  Asker asker_;
  std::string asked_;
  const CommandSpec* last_ = nullptr;  // of the step, if it is one command
  std::set<std::string_view> wrote_;
};

uint64_t number_from_environment(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
}

std::vector<const CommandSpec*> writing_rows() {
  std::vector<const CommandSpec*> rows;
  for (const std::span<const CommandSpec> family : command_families()) {
    for (const CommandSpec& spec : family) {
      if (spec.name == "migrate") continue;  // it needs another server, and is recorded as DEL
      if (spec.run != nullptr && (spec.flags & kWrite)) rows.push_back(&spec);
      for (const CommandSpec& sub : spec.subcommands) {
        if (sub.flags & kWrite) rows.push_back(&sub);
      }
    }
  }
  return rows;
}

}  // namespace

TEST_CASE("twin: every row that writes has a request here") {
  TestServer server;
  std::set<std::string_view> asked;
  for (const char* request : kRequests) {
    const Words words = split_line(request);
    const std::vector<Bytes> views(words.begin(), words.end());
    const CommandSpec* const spec = command_table().resolve(views);
    REQUIRE_MESSAGE(spec != nullptr, request);
    asked.insert(spec->name);
  }
  for (const CommandSpec* spec : writing_rows())
    CHECK_MESSAGE(asked.contains(spec->name), "no request for " << spec->name);
}

TEST_CASE("twin: the records of random commands make the same values elsewhere") {
  const uint64_t steps = number_from_environment("COBNUT_TWIN_STEPS", 8000);
  const uint64_t seed = number_from_environment("COBNUT_SEED", 0);
  if (seed != 0) return TwinTest(seed).run(steps);
  // What is random goes on until each command has changed a key.
  constexpr uint64_t kSeedsLeast = 3, kSeedsMost = 40;
  std::set<std::string_view> wrote = {"function|delete", "function|flush", "function|load",
                                      "function|restore"};  // functions are no keys
  const std::vector<const CommandSpec*> rows = writing_rows();
  const auto did = [&](const CommandSpec* spec) { return wrote.contains(spec->name); };
  for (uint64_t each = 1; each <= kSeedsLeast || !std::ranges::all_of(rows, did); each++) {
    for (const CommandSpec* spec : rows)
      REQUIRE_MESSAGE((each <= kSeedsMost || did(spec)), spec->name << " never changes a key here");
    TwinTest test(each);
    test.run(steps);
    wrote.insert(test.wrote().begin(), test.wrote().end());
  }
  for (const std::string_view name : {"eval", "fcall"}) CHECK_MESSAGE(wrote.contains(name), name);
}

}  // namespace cobnut::testing
