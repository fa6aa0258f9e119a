// The twin test. Random commands of every row that writes run on one server: one by one, in
// transactions, in scripts and in functions. Three others get only its records, and have the same
// values, deadlines and consumer groups after every step. One reads them as a start does, and one
// runs their commands at the same time. One runs them as a replica does, ignoring expiry: what has
// expired is still there. A row without a request here fails the test.
//
// The test runs once more with maps on the server, which change meanwhile. Some twins have other
// maps, and a fourth one gets only what the log gets. After every step, each map weighs as much as
// its entries. In a third run the server compresses every string, and its twins compress none. In
// a fourth one every value is cold, on the server and on two of its twins.
//
// COBNUT_SEED=7 runs that seed, COBNUT_TWIN_STEPS=1000000 a longer test.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <map>
#include <random>
#include <set>

#include "base/text.h"
#include "commands/testing/test_effects.h"
#include "commands/testing/test_requests.h"
#include "commands/testing/test_views.h"
#include "compression/testing/test_records.h"
#include "executor/replay.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/compression/compressor.h"
#include "keyspace/scopes.h"
#include "keyspace/testing/test_maps.h"
#include "tier/testing/test_disk.h"
#include "types/hash/layout_learner.h"

namespace cobnut::testing {
namespace {

// Runs the commands of ARGV; the number of its arguments stands before each.
constexpr const char* kRunAll = R"lua(
local at = 1
while at <= #ARGV do
  local last = at + ARGV[at]
  redis.pcall(unpack(ARGV, at + 1, last))
  at = last + 1
end)lua";

// -- maps

constexpr const char* kTwinMaps[] = {"s*",     "st*",    "string0*", "set0*",  "l*",
                                     "list0*", "zset*",  "zset0*",   "hash2*", "hash3*",
                                     "json*",  "bloom*", "words*",   "db:2"};
// Each has only one key, so that no other map takes keys from it.
constexpr const char* kUnloggedTwinMaps[] = {"string1*", "set1*", "list1*", "zset1*",  "hash1*",
                                             "stream1*", "log1*", "json1*", "bloom1*", "words1*"};
constexpr const char* kTwinMapFields[] = {
    "ttl 2s ttl-on create", "ttl 3s ttl-on write", "ttl none",        "max-idle 2s",
    "max-idle none",        "max-size 3",          "max-size 2kb",    "max-size none",
    "eviction lru",         "eviction lfu",        "eviction random", "eviction ttl"};

// -- the twins

class Twin {
 public:
  // A start passes the arguments by where the key is gone; the others run them.
  enum class Reads : uint8_t { kAsStart, kAsClient, kAsReplica };
  explicit Twin(Reads reads, bool only_logged = false) : reads_(reads), only_logged_(only_logged) {}

  // Maps that would change its keys if it applied them.
  void define_other_maps() {
    for (const char* map : {"s* ttl 1s", "l* ttl 1s ttl-on write", "zset* max-idle 1s",
                            "hash* max-size 1 eviction lru", "db:1 max-size 1 eviction none"})
      REQUIRE(server.run(std::string("map.set ") + map) == "+OK");
    for (Shard* shard : server.server.shards) shard->keyspace.maps().pause_idling();  // as a start
  }
  bool is_given(const std::string& key) const {
    return !only_logged_ || std::ranges::count(kUnloggedTwinMaps, key + "*") == 0;
  }
  void take(const KeptEffects::Batch& batch) {
    std::string logged;
    if (only_logged_) append_logged_records(logged, batch.records);
    for_each_record(only_logged_ ? logged : batch.records, [&](const Record& record) {
      if (record.is_log_only) return;
      server.now_ms = batch.now_ms;
      const Status applied = reads_ == Reads::kAsStart || record.kind == Record::Kind::kValue
                                 ? apply(record)
                                 : run(record);
      REQUIRE_MESSAGE(applied.ok(), applied.error());
    });
  }
  // A replica ignores expiry, so it is compared with what is there, and not with what clients see.
  int64_t time_to_compare(int64_t now_ms) const { return reads_ == Reads::kAsReplica ? 0 : now_ms; }
  TestServer server;

 private:
  Status apply(const Record& record) {
    if (record.kind == Record::Kind::kRename) return replay_.rename(record);
    return replay_.apply(record, server.now_ms);
  }
  Status run(const Record& record) {
    const Strings argv = args_in(record);
    if (reads_ == Reads::kAsReplica) return run_ignoring_expiry(argv, record.db);
    server.client.db = record.db;
    if (removes_members(argv[0])) server.now_ms = 0;  // as effects.h says
    const std::string reply = server.run(argv);
    if (reply[0] != '-') return Ok{};
    return Error{as_text_of(argv) + "replied " + reply};
  }
  Status run_ignoring_expiry(const Strings& argv, int db) {
    Result<std::string> error =
        replay_.run_request(std::vector<Bytes>(argv.begin(), argv.end()), db);
    RETURN_IF_ERROR(error);
    return error->empty() ? Status(Ok{}) : Error{*error};
  }
  static bool removes_members(const std::string& command) {
    return equal_ignore_case(command, "hdel") || equal_ignore_case(command, "srem") ||
           equal_ignore_case(command, "zrem");
  }
  static std::string as_text_of(const Strings& argv) {
    std::string text;
    for (const std::string& arg : argv) text += in_quotes(arg) + " ";
    return text;
  }
  const Reads reads_;
  const bool only_logged_;
  Replay replay_{server.server};
};

class TwinTest {
 public:
  explicit TwinTest(uint64_t seed) : seed_(seed), generator_(server_, seed) {
    // The replica first: to look at a key removes it if it has expired, but not for a replica.
    for (const auto reads :
         {Twin::Reads::kAsReplica, Twin::Reads::kAsStart, Twin::Reads::kAsClient})
      twins_.emplace_back(reads);
    // Other limits than the twins have: a record may not depend on them.
    for (const char* option :
         {"hash-max-listpack-entries 4", "set-max-listpack-entries 5",
          "zset-max-listpack-entries 3", "list-max-listpack-size 3", "stream-node-max-entries 3"})
      REQUIRE(server_.run(std::string("config set ") + option) == "+OK");
  }

  void define_maps(bool on_twins) {
    has_maps_ = true;
    REQUIRE(server_.run("config set maxmemory-policy allkeys-lru") == "+OK");
    for (const std::string name : kUnloggedTwinMaps)
      REQUIRE(server_.run({"map.set", name, "persistence", "no"}) == "+OK");
    for (int i = 0; i < 30; i++) change_maps();
    twins_.emplace_back(Twin::Reads::kAsStart, true);
    if (!on_twins) return;
    twins_[0].define_other_maps();
    twins_[1].define_other_maps();
  }

  void compress_all_strings() {
    constexpr uint32_t kSample = 8;
    REQUIRE(server_.run({"config", "set", "compression", "yes", "compression-sample",
                         std::to_string(kSample)}) == "+OK");
    for (uint32_t i = 0; i < kSample; i++) ask({"set", "sample", record_of_shape(i)});
    for (Shard* shard : server_.server.shards) shard->repacker.compress_loaded();
    Compressor::set_compresses_all(true);
    CompressibleCollection::set_compresses_all(true);
    ask({"set", "sample", "x"});
    REQUIRE(found_in(server_, "sample")->is_compressed());
  }
  void keep_values_cold(const tier::FakeTier& fake) {
    fake.tier->settings.forced.store(tier::Forced::kAlways);
    for (TestServer* each : {&server_, &twins_[0].server, &twins_[1].server})
      each->server.use_tier(fake.tier);
  }
  ~TwinTest() {
    Compressor::set_compresses_all(false);
    CompressibleCollection::set_compresses_all(false);
    share_all_field_names(false);
  }

  void run(uint64_t steps) {
    for (uint64_t step = 0; step < steps; step++) {
      server_.client.db = generator_.one_in(4) ? static_cast<int>(generator_.below(3)) : 0;
      asked_ = "seed " + std::to_string(seed_) + ", step " + std::to_string(step) + ":";
      if (generator_.one_in(15)) {
        pass_time();
      } else if (has_maps_ && generator_.one_in(50)) {
        change_maps();
      } else if (generator_.one_in(200)) {
        rename_large_value();
      } else if (generator_.one_in(10)) {
        run_transaction();
      } else {
        generator_.one_in(10) ? run_script() : ask(generator_.request());
        last_ = server_.session.info().last_command;
      }
      replay();
      last_ = nullptr;
      if (has_maps_) check_weights();
    }
    compare_all();
    if (has_maps_) empty_maps();
  }
  void run_each(std::initializer_list<const char*> requests) {
    for (const char* request : requests) {
      ask(split_line(request));
      replay();
    }
    compare_all();
  }
  const std::set<std::string_view>& wrote() const { return wrote_; }  // commands that changed a key

 private:
  void ask(const Strings& argv) {
    asked_ += "\n  ";
    for (const std::string& arg : argv) asked_ += in_quotes(arg) + " ";
    server_.client.never_waits = true;
    asked_ += "-> " + server_.run(argv).substr(0, 300);
  }
  void pass_time() {
    server_.now_ms += generator_.between(1, 1500);
    asked_ += " time passes";
    if (generator_.one_in(2)) server_.run_background();
  }
  // The log gets a rename as such only for a large value.
  void rename_large_value() {
    const auto name = [&] { return "string" + std::to_string(generator_.below(4)); };
    const std::string from = name();
    ask({"setrange", from, "20000", "x"});
    ask(generator_.one_in(4) ? Strings{"move", from, "2"} : Strings{"rename", from, name()});
  }
  void change_maps() {
    const auto one_of = [&](std::span<const char* const> texts) {
      return std::string(texts[generator_.below(texts.size())]);
    };
    if (generator_.one_in(5)) return ask({"map.del", one_of(kTwinMaps)});
    const std::string name = generator_.one_in(4) ? one_of(kUnloggedTwinMaps) : one_of(kTwinMaps);
    const std::string request = "map.set " + name + " " + one_of(kTwinMapFields);
    asked_ += "\n  " + request;
    REQUIRE(server_.run(request) == "+OK");
  }
  void check_weights() {
    for (const TestServer* each : {&server_, &twins_[0].server, &twins_[1].server}) {
      for (Shard* shard : each->server.shards) {
        const std::string fault = fault_in_maps(shard->keyspace);
        REQUIRE_MESSAGE(fault.empty(), asked_ << "\n  " << fault);
      }
    }
  }
  // Key by key, since a flush only subtracts a sum.
  void empty_maps() {
    for (server_.client.db = 0; server_.client.db < 3; server_.client.db++) {
      for (const std::string& key : elements_of(server_.run("keys *"))) server_.run({"del", key});
    }
    for (const MapStats& map : server_.server.maps.stats()) CHECK(map.keys + map.bytes == 0);
  }
  void run_transaction() {
    ask({"multi"});
    for (uint64_t left = 1 + generator_.below(5); left > 0; left--) ask(generator_.request());
    ask({"exec"});
  }
  void run_script() {
    Strings argv = {"eval", kRunAll, "0"};
    if (generator_.one_in(2)) {
      const std::string function = "function(KEYS, ARGV) " + std::string(kRunAll) + " end";
      ask({"function", "load", "replace",
           "#!lua name=twins\nredis.register_function('run_all', " + function + ")"});
      argv = {"fcall", "run_all", "0"};
    }
    for (uint64_t left = 1 + generator_.below(5); left > 0; left--) {
      const Strings request = generator_.request();
      argv.push_back(std::to_string(request.size()));
      argv.insert(argv.end(), request.begin(), request.end());
    }
    ask(argv);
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
    ModeScope untouched(Keyspace::kNoTouch);  // a look at time 0 would make the key seem idle
    for (Shard* shard : server_.server.shards) untouched.add(shard->keyspace);
    for (Twin& twin : twins_) {
      const int64_t now_ms = server_.now_ms;
      server_.now_ms = twin.server.now_ms = twin.time_to_compare(now_ms);
      const std::string wanted = twin.is_given(key) ? view_of(server_, db, key) : "nothing";
      server_.now_ms = now_ms;
      const std::string got = view_of(twin.server, db, key);
      REQUIRE_MESSAGE(got == wanted, asked_ << "\n  database " << db << ", " << key << " is " << got
                                            << "\n  and not " << wanted);
    }
  }
  // After all that has expired has gone, with the keys that no record named.
  void compare_all() {
    if (has_maps_) server_.run_background();  // the walk that assigns keys to maps sets timers
    server_.now_ms += 10'000;
    server_.run_background();
    replay();
    for (Twin& twin : twins_) twin.server.run_background();
    for (int db = 0; db < 3; db++) {
      server_.client.db = db;
      const Strings keys = elements_of(server_.run("keys *"));
      CHECK(server_.run("dbsize") == ":" + std::to_string(keys.size()));
      for (Twin& twin : twins_) {
        twin.server.client.db = db;
        const auto size =
            std::ranges::count_if(keys, [&](auto& key) { return twin.is_given(key); });
        CHECK(twin.server.run("dbsize") == ":" + std::to_string(size));
      }
      for (const std::string& key : keys) compare(db, key);
    }
  }

  const uint64_t seed_;
  TestServer server_;
  KeptEffects kept_{server_};
  std::deque<Twin> twins_;
  bool has_maps_ = false;
  RequestGenerator generator_;
  std::string asked_;
  const CommandSpec* last_ = nullptr;  // the step's command; nullptr unless it is a single one
  std::set<std::string_view> wrote_;
};

uint64_t number_from_environment(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
}

std::vector<const CommandSpec*> writing_rows() {
  std::vector<const CommandSpec*> rows;
  for (const CommandFamily& family : command_families()) {
    for (const CommandSpec& spec : *family.rows) {
      if (spec.name == "migrate") continue;    // it needs another server, and is recorded as DEL
      if (spec.name == "cluster") continue;    // FLUSHSLOT needs a cluster, and is recorded as DELs
      if (spec.name == "map.clear") continue;  // it needs a loop, and runs one DEL for each key
      if (spec.group == "search") continue;  // it is recorded as a replica set record, and as DELs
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
    const Strings argv = split_line(request);
    const std::vector<Bytes> views(argv.begin(), argv.end());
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

TEST_CASE("twin: MSETEX and INCREX with a time in the past remove their keys elsewhere too") {
  TwinTest(1).run_each({"mset a 1 b 2 c 3", "msetex 3 a 4 new 5 a 6 pxat 1", "increx b pxat 1"});
}

TEST_CASE("twin: records make the same values elsewhere with maps, whose weights stay exact") {
  const uint64_t first = number_from_environment("COBNUT_SEED", 1);
  for (uint64_t seed = first; seed < first + 2; seed++) {
    TwinTest test(seed);
    test.define_maps(seed % 2 == 0);
    test.run(number_from_environment("COBNUT_TWIN_STEPS", 4000));
  }
}

TEST_CASE("twin: records make the same values elsewhere when every value is cold") {
  const tier::FakeTier fake(1024);
  TwinTest test(number_from_environment("COBNUT_SEED", 1));
  SUBCASE("hashes have their own names") {}
  SUBCASE("hashes have layouts") { share_all_field_names(true); }
  test.keep_values_cold(fake);
  test.define_maps(true);
  test.run(number_from_environment("COBNUT_TWIN_STEPS", 4000));
  CHECK(fake.tier->stats.reads > 100);
}

TEST_CASE("twin: records make the same values elsewhere when every string is compressed") {
  TwinTest test(number_from_environment("COBNUT_SEED", 1));
  test.compress_all_strings();
  test.run(number_from_environment("COBNUT_TWIN_STEPS", 4000));
}

}  // namespace cobnut::testing
