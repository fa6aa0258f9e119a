// The commands that replicas get (replication/master/converter.h) make the same keys elsewhere.
// Random requests of every command run on one server; another one runs the converted stream, as a
// replica does, ignoring expiry.
//
// COBNUT_SEED=7 runs that seed. COBNUT_STREAM_FILE=/path keeps the stream, for other servers.
#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <set>

#include "base/text.h"
#include "commands/testing/test_effects.h"
#include "commands/testing/test_requests.h"
#include "commands/testing/test_views.h"
#include "executor/replay.h"
#include "replication/master/converter.h"
#include "replication/testing/test_stream.h"

namespace cobnut::testing {
namespace {

using replication::Converter;
using replication::testing::for_each_command;
using replication::testing::KeptBytes;
using replication::testing::take_command;

// The commands that a replica gets. Only the last two are younger than Redis 7.0, and they are
// hidden if a replica may not know them.
constexpr const char* kKnown[] = {
    "append",
    "bitfield",
    "decr",
    "decrby",
    "del",
    "echo",
    "exec",
    "flushall",
    "flushdb",
    "function",
    "hdel",
    "hincrby",
    "hmset",
    "hset",
    "hsetnx",
    "incr",
    "incrby",
    "linsert",
    "lpop",
    "lpush",
    "lpushx",
    "lrem",
    "lset",
    "ltrim",
    "move",
    "multi",
    "persist",
    "pexpireat",
    "pfadd",
    "pfcount",
    "pfdebug",
    "pfmerge",
    "rename",
    "renamenx",
    "restore",
    "rpop",
    "rpush",
    "rpushx",
    "sadd",
    "select",
    "set",
    "setbit",
    "setrange",
    "spop",
    "srem",
    "swapdb",
    "xack",
    "xadd",
    "xclaim",
    "xdel",
    "xgroup",
    "xreadgroup",
    "xsetid",
    "xtrim",
    "zadd",
    "zincrby",
    "zrem",
    "zremrangebyscore",
    "zremrangebyrank",
    "zremrangebylex",
    "zpopmin",
    "zpopmax",
    "unlink",
    "sort",
    "geoadd",
    "hpexpireat",
    "hpersist",
};

bool migrates(uint64_t seed) { return seed % 2 == 0; }

class Copy {
 public:
  void run(Bytes stream, int64_t now_ms) {
    server.now_ms = now_ms;
    for_each_command(stream, [&](const Strings& argv) { run(argv); });
    CHECK(!in_transaction_);
  }
  TestServer server;
  std::set<std::string> names;  // names of the commands that a replica has to know

 private:
  void run(const Strings& argv) {
    names.insert(to_lower(argv[0]));
    if (argv[0] == "MULTI" || argv[0] == "EXEC") {
      CHECK(in_transaction_ == (argv[0] == "EXEC"));
      in_transaction_ = argv[0] == "MULTI";
    } else if (argv[0] == "SELECT") {
      db_ = std::stoi(argv[1]);
    } else if (argv[0] == "ECHO") {
      Bytes arg = argv[1];
      if (arg.starts_with(Converter::kFallbackMark)) return;
      REQUIRE((arg.starts_with(Converter::kHiddenMark) || arg.starts_with(Converter::kStreamMark)));
      arg.remove_prefix(Converter::kHiddenMark.size());
      execute(take_command(&arg));
      CHECK(arg.empty());
    } else {
      execute(argv);
    }
  }
  void execute(const Strings& argv) {
    const std::vector<Bytes> views(argv.begin(), argv.end());
    auto error = replay_.run_request(views, db_);
    std::string text;
    for (const std::string& arg : argv) text += in_quotes(arg) + " ";
    REQUIRE_MESSAGE(error.ok(), text << error.error());
    REQUIRE_MESSAGE(error->empty(), text << "replied " << *error);
  }
  Replay replay_{server.server};
  int db_ = 0;
  bool in_transaction_ = false;
};

class StreamTest {
 public:
  explicit StreamTest(uint64_t seed) : seed_(seed), generator_(server_, seed) {
    const auto change = [](Options& options) -> Status {
      options.enable_debug_command = AllowFrom::kYes;
      return Ok{};
    };
    REQUIRE(server_.server.options.update(change).ok());
    converter_.set_migrates(migrates(seed));
  }
  void run(uint64_t steps) {
    for (uint64_t step = 0; step < steps; step++) {
      server_.client.db = generator_.one_in(4) ? static_cast<int>(generator_.below(3)) : 0;
      asked_ = "seed " + std::to_string(seed_) + ", step " + std::to_string(step) + ":";
      if (generator_.one_in(50)) converter_.forget_database();
      if (generator_.one_in(15)) {
        server_.now_ms += generator_.between(1, 1500);
        server_.run_background();
      } else if (generator_.one_in(10)) {
        ask({"multi"});
        for (uint64_t left = 1 + generator_.below(5); left > 0; left--) ask(generator_.request());
        ask({"exec"});
      } else {
        ask(generator_.request());
      }
      replay();
    }
  }
  std::string digest() {
    server_.now_ms += 10000;
    server_.run_background();
    replay();
    return server_.run("debug digest");
  }
  const std::set<std::string>& names() const { return copy_.names; }

 private:
  void ask(const Strings& argv) {
    asked_ += "\n  ";
    for (const std::string& arg : argv) asked_ += in_quotes(arg) + " ";
    server_.client.never_waits = true;  // EXEC sets it back
    asked_ += "-> " + server_.run(argv).substr(0, 300);
  }
  void replay() {
    for (const KeptEffects::Batch& batch : kept_.take()) {
      asked_ += "\n  wrote " + as_text(batch.records).substr(0, 2000);
      CAPTURE(asked_);
      converter_.convert(batch.records);
      const std::string stream = bytes_.take();
      if (file_.is_open()) file_ << stream;
      copy_.run(stream, batch.now_ms);
      for (const auto& [db, key] : batch.keys) compare(db, key);
    }
  }
  void compare(int db, const std::string& key) {
    copy_.server.now_ms = server_.now_ms;
    const std::string wanted = view_of(server_, db, key), got = view_of(copy_.server, db, key);
    REQUIRE_MESSAGE(got == wanted, asked_ << "\n  database " << db << ", " << key << " is " << got
                                          << "\n  and not " << wanted);
  }

  const uint64_t seed_;
  TestServer server_;
  KeptEffects kept_{server_};
  KeptBytes bytes_;
  Converter converter_{bytes_};
  Copy copy_;
  RequestGenerator generator_;
  std::string asked_;
  std::ofstream file_{
      std::getenv("COBNUT_STREAM_FILE") != nullptr ? std::getenv("COBNUT_STREAM_FILE") : ""};
};

TEST_CASE("replica stream: random commands make the same keys elsewhere") {
  const char* const one = std::getenv("COBNUT_SEED");
  const uint64_t first = one != nullptr ? std::strtoull(one, nullptr, 10) : 1;
  const uint64_t seeds = one != nullptr ? 1 : 4;
  std::set<std::string> unknown;
  for (uint64_t seed = first; seed < first + seeds; seed++) {
    StreamTest test(seed);
    test.run(6000);
    std::set<std::string> names = test.names();
    if (migrates(seed)) {  // then the target is Cobnut, which gets these as they are
      for (const char* name : {"xcfgset", "xidmprecord", "xnack"}) names.erase(name);
    }
    unknown.merge(names);
    if (one != nullptr) MESSAGE("DEBUG DIGEST says " << test.digest());
  }
  for (const char* name : kKnown) unknown.erase(name);
  // The modules of both Redis and Valkey have these, except that only Redis's filters have chunks.
  for (const char* name :
       {"bf.add", "bf.insert", "bf.loadchunk", "bf.madd", "bf.reserve", "json.arrappend",
        "json.arrinsert", "json.arrtrim", "json.del", "json.forget", "json.numincrby", "json.set",
        "json.strappend", "json.toggle"})
    unknown.erase(name);
  for (const char* name : {"ft.sugadd", "ft.sugdel"}) unknown.erase(name);  // only Redis's search
  for (const std::string& name : unknown) CHECK_MESSAGE(false, name << " is new to Redis 7.0");
}

}  // namespace
}  // namespace cobnut::testing
