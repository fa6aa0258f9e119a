// Large values in parts (persist/aof/compactor/value_parts.h). The tests stand here because they
// need real commands, whose records are replayed between the parts.
#include "persist/aof/compactor/value_parts.h"

#include <doctest/doctest.h>

#include <random>

#include "command_api/changes/record_content.h"
#include "commands/testing/test_effects.h"
#include "commands/testing/test_server.h"
#include "executor/replay.h"
#include "persist/aof/replay/part_merger.h"

namespace cobnut::testing {
namespace {

using PartArgs = std::vector<std::string>;
using PartLog = std::vector<KeptEffects::Batch>;

constexpr const char* kPartedTypes[] = {"hash", "set", "zset"};

// A server with one value, at the key "k".
class Parted {
 public:
  explicit Parted(std::string value_type) : type(std::move(value_type)) {}

  static std::string member(uint64_t i) {  // integers, short texts, and some outside of leaves
    if (i % 3 == 0) return std::to_string(i);
    return std::string(i % 50 == 1 ? 300 : 40, 'm') + std::to_string(i);
  }
  template <typename Request = PartArgs>
  std::string run(const Request& request) {
    return test.run(request);
  }
  // "h", "s" or "z" and the rest of a command's name.
  std::string command(const char* rest) const { return type.substr(0, 1) + rest; }
  void add(uint64_t begin, uint64_t end, const std::string& value = "1") {
    PartArgs argv = {command(type == "hash" ? "set" : "add"), "k"};
    for (uint64_t i = begin; i < end; i++) {
      if (type == "zset") argv.push_back(value);
      argv.push_back(member(i));
      if (type == "hash") argv.push_back(value);
    }
    run(argv);
  }
  void remove(uint64_t begin, uint64_t end) {
    PartArgs argv = {command(type == "hash" ? "del" : "rem"), "k"};
    for (uint64_t i = begin; i < end; i++) argv.push_back(member(i));
    run(argv);
  }
  void expire(uint64_t i, uint64_t ttl_ms) {
    run({command("pexpire"), "k", std::to_string(ttl_ms), type == "hash" ? "fields" : "members",
         "1", member(i)});
  }

  Keyspace& home() { return test.server.shards[0]->keyspace; }
  const Entry* entry() {
    home().set_time({home().clock_ms(), 0});
    return home().peek(0, Key(Bytes("k"))).entry;
  }
  std::optional<uint64_t> append_part(PartLog& log, uint64_t first) {
    log.push_back({.now_ms = now_ms});
    return aof::append_next_part(log.back().records, home(), now_ms, 0, "k", *entry(), first);
  }
  PartLog parts() {
    PartLog log;
    for (std::optional<uint64_t> first = 0; first;) first = append_part(log, *first);
    return log;
  }
  // As at a start, a command may fail while its value is not whole.
  void replay(const PartLog& log, uint64_t seed = hash_seed()) {
    Replay commands(test.server);
    const Options& options = test.server.options.current();
    aof::PartMerger merger;
    for (const KeptEffects::Batch& batch : log) {
      for_each_record(batch.records, [&](const Record& record) {
        if (record.kind != Record::Kind::kPart)
          return static_cast<void>(commands.apply(record, batch.now_ms));
        REQUIRE(merger.apply(record, Key(record.key), home(), seed, options).ok());
      });
    }
  }
  // The value, its encoding and all deadlines, as they were before anything had expired.
  std::string content(uint64_t members) {
    const int64_t kept_ms = std::exchange(now_ms, 1);
    PartArgs deadlines = {command("pexpiretime"), "k", type == "hash" ? "fields" : "members",
                          std::to_string(members)};
    for (uint64_t i = 0; i < members; i++) deadlines.push_back(member(i));
    std::string text = run("debug digest-value k") + run("object encoding k") +
                       run("pexpiretime k") + std::to_string(checksum(run(deadlines)));
    now_ms = kept_ms;
    return text;
  }

  const std::string type;
  TestServer test{1};
  int64_t& now_ms = test.now_ms;

 private:
  static size_t checksum(const std::string& text) {
    REQUIRE(text.starts_with("["));
    return std::hash<std::string>()(text);
  }
};

TEST_CASE("value parts: only large tables and sorted sets go in parts") {
  for (const char* type : kPartedTypes) {
    CAPTURE(type);
    Parted server(type);
    server.add(0, 1000);
    CHECK_FALSE(aof::goes_in_parts(*server.entry()));
    server.add(0, 10'000);
    CHECK(aof::goes_in_parts(*server.entry()));
  }
  Parted server("hash");
  const std::string text(300'000, 'x');
  for (const PartArgs& argv : std::vector<PartArgs>{
           {"set", "k", text}, {"rpush", "k", text, text}, {"xadd", "k", "*", "f", text}}) {
    server.run("del k");
    server.run(argv);
    CHECK_FALSE(aof::goes_in_parts(*server.entry()));
  }
}

TEST_CASE("value parts: they are short, cover all hashes, and say all about the key") {
  for (const char* type : kPartedTypes) {
    CAPTURE(type);
    Parted source(type);
    source.add(0, 10'000);
    for (uint64_t i = 0; i < 10'000; i += 100) source.expire(i, 1 + i);
    source.run("pexpireat k 9000000000000");
    source.run("stick k");
    source.now_ms += 5000;  // half of those members have expired, and are still there
    const PartLog log = source.parts();
    CHECK(log.size() > 8);
    uint64_t next = 0;
    for (const KeptEffects::Batch& batch : log) {
      CHECK(batch.records.size() < 64 << 10);
      for_each_record(batch.records, [&](const Record& record) {
        CHECK(record.flags == Record::kStays);
        CHECK(record.expiry_ms == 9'000'000'000'000);
        CHECK(record.last_use_s == source.now_ms / 1000);
        CHECK(part_in(record)->first == next);
        next = part_in(record)->last + 1;
      });
    }
    CHECK(next == 0);
    const std::string wanted = source.content(10'000);
    Parted target(type);
    target.replay(log);
    CHECK(target.entry()->collection()->elements() == 10'000);
    CHECK(target.content(10'000) == wanted);
  }
}

TEST_CASE("value parts: an empty last range removes stale members, and makes no key") {
  for (const char* type : kPartedTypes) {
    CAPTURE(type);
    Parted source(type);
    source.add(0, 10'000);
    const PartLog before = source.parts();
    uint64_t first = 0;
    for_each_record(before.back().records,
                    [&](const Record& part) { first = part_in(part)->first; });
    for (uint64_t i = 0; i < 10'000; i++) {
      if (keyed_hash(Parted::member(i)) >= first) source.remove(i, i + 1);
    }
    PartLog empty;
    CHECK_FALSE(source.append_part(empty, first));
    const std::string wanted = source.content(10'000);
    Parted target(type);
    target.replay(empty);
    CHECK(target.entry() == nullptr);
    target.replay(before);
    target.replay(empty);
    CHECK(target.content(10'000) == wanted);
  }
}

TEST_CASE("value parts: a few huge fields get parts of their own") {
  Parted source("hash");
  source.add(0, 40, std::string(100'000, 'v'));
  const PartLog log = source.parts();
  CHECK(log.size() >= 5);
  const std::string wanted = source.content(40);
  Parted target("hash");
  target.replay(log);
  CHECK(target.content(40) == wanted);
}

TEST_CASE("value parts: a short part keeps the sign of a score of zero") {
  Parted source("zset");
  source.add(0, 200, "5");
  source.add(200, 10'000, "-0");
  PartLog log = source.parts();
  source.append_part(log, UINT64_MAX << 55);  // about 20 members, as in a listpack
  const std::string wanted = source.run("zrange k 0 -1 withscores");
  Parted target("zset");
  target.replay(log);
  CHECK((target.run("zrange k 0 -1 withscores") == wanted));
}

TEST_CASE("value parts: a server with another hash seed loads them") {
  const uint64_t seed = hash_seed();
  for (const char* type : kPartedTypes) {
    CAPTURE(type);
    PartLog log;
    std::string wanted;
    set_hash_seed(~seed);
    {
      Parted source(type);
      source.add(0, 10'000);
      log = source.parts();
      wanted = source.content(12'000);
    }
    set_hash_seed(seed);
    Parted target(type);
    target.add(8000, 12'000, "2");
    target.replay(log, ~seed);
    CHECK(target.content(12'000) == wanted);
  }
}

// ---- the model

constexpr uint64_t kModelMembers = 24'000;

// A command whose outcome depends on other members, or on what the member had before.
PartArgs dependent_command(const std::string& type, std::mt19937_64& random) {
  const std::string a = Parted::member(random() % kModelMembers);
  const std::string b = Parted::member(random() % kModelMembers);
  const std::string n = std::to_string(1 + random() % 100);
  const auto one_of = [&](std::vector<PartArgs> all) { return all[random() % all.size()]; };
  if (type == "hash") {
    return one_of({{"hincrby", "k", a, n},
                   {"hincrbyfloat", "k", a, "0.5"},
                   {"hsetnx", "k", a, n},
                   {"hsetex", "k", "fxx", "px", n, "fields", "2", a, n, b, n},
                   {"hsetex", "k", "fnx", "keepttl", "fields", "2", a, n, b, n},
                   {"hgetex", "k", "px", n, "fields", "2", a, b},
                   {"hgetdel", "k", "fields", "2", a, b}});
  }
  if (type == "set") return one_of({{"spop", "k", n}, {"smove", "k", "other", a}});
  return one_of({{"zpopmin", "k", n},
                 {"zmpop", "1", "k", "max", "count", n},
                 {"zremrangebyrank", "k", n, "120"},
                 {"zremrangebylex", "k", "[" + a, "[" + a + "0"},
                 {"zremrangebyscore", "k", n, n},
                 {"zincrby", "k", n, a},
                 {"zadd", "k", "xx", "gt", n, a, n, b},
                 {"zadd", "k", "nx", n, a}});
}

void change_at_random(Parted& server, std::mt19937_64& random) {
  const uint64_t at = random() % kModelMembers;
  const uint64_t end = std::min(kModelMembers, at + 1 + random() % 2000);
  switch (random() % 10) {
    case 0:
      return server.add(at, end, std::to_string(random() % 1000));
    case 1:
      return server.remove(at, end);
    case 2:
    case 3:
      return server.expire(at, 1 + random() % 100);
    case 4:
      server.run(random() % 2 == 0 ? "persist k" : "expire k 1000");
      return;
    case 5:
      server.now_ms += static_cast<int64_t>(random() % 50);
      return server.test.run_background();
    default:
      server.run(dependent_command(server.type, random));
  }
}

// The records of random commands, with the parts of the value among them.
PartLog copy_while_changing(Parted& source, std::mt19937_64& random) {
  KeptEffects kept(source.test);
  PartLog log;
  for (std::optional<uint64_t> first = 0; first;) {
    for (uint64_t n = random() % 8; n > 0; n--) change_at_random(source, random);
    while (source.entry() == nullptr || !aof::goes_in_parts(*source.entry()))
      source.add(0, kModelMembers / 2);
    for (KeptEffects::Batch& batch : kept.take()) log.push_back(std::move(batch));
    first = source.append_part(log, *first);
  }
  return log;
}

TEST_CASE("value parts: with random changes in between, they give the value on any stale key") {
  for (uint64_t seed = 0; seed < 9; seed++) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    Parted source(kPartedTypes[seed % 3]);
    source.add(0, kModelMembers / 2);
    const PartLog log = copy_while_changing(source, random);
    const std::string wanted = source.content(kModelMembers);
    Parted target(source.type);
    if (seed / 3 % 3 == 1) target.add(kModelMembers / 4, kModelMembers, "7");
    if (seed / 3 % 3 == 2) target.run(source.type == "set" ? "hset k f v" : "rpush k stale");
    target.replay(log);
    CHECK(target.content(kModelMembers) == wanted);
  }
}

}  // namespace
}  // namespace cobnut::testing
