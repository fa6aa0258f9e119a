// Huge values (sizes.h) and the AOF. The tables say how long a client of the same shard waits
// during a compaction. A restart must bring back what a twin without a log has.
#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

#include "tests/support/logged_server.h"
#include "tests/support/sizes.h"

namespace cobnut::test {
namespace {

constexpr const char* kFarFuture = "9000000000000";  // Unix ms

Flags with_log_on_request(const Directory& directory) {
  return with_log(directory, "everysec", {"--auto-aof-rewrite-percentage", "0"});
}

// Runs one compaction, and calls `meanwhile` until it has ended.
void compact(Connection& client, const std::function<void()>& meanwhile = pause_between_polls) {
  const auto field = [&](const char* name) { return info_value(client, "persistence", name); };
  REQUIRE(eventually([&] {
    return field("aof_rewrite_in_progress") == "0" && field("aof_rewrite_scheduled") == "0";
  }));
  const std::string before = field("aof_rewrites");
  REQUIRE_FALSE(client.run({"BGREWRITEAOF"}).is_error());
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(10);
  do {
    meanwhile();
    REQUIRE(std::chrono::steady_clock::now() < deadline);
  } while (field("aof_rewrites") == before);
}

// The commands of a hash, a set or a sorted set at kKey.
struct Family {
  std::string name, add, remove, expire, expiry, members;

  static std::string member(size_t i) { return "member:" + std::to_string(i); }
  Strings element(size_t i, size_t value) const {
    if (add == "SADD") return {member(i)};
    const std::string number = std::to_string(value);
    return add == "HSET" ? Strings{member(i), number} : Strings{number, member(i)};
  }
  // A command whose outcome depends on other members, or on the member's old value.
  Strings dependent(size_t i) const {
    if (add == "SADD") return {"SMOVE", kKey, kOther, member(i)};
    if (add == "HSET") return {"HINCRBY", kKey, member(i), "3"};
    if (i % 3 == 0) return {"ZINCRBY", kKey, "-1000", member(i)};
    return i % 3 == 1 ? Strings{"ZPOPMIN", kKey} : Strings{"ZREMRANGEBYRANK", kKey, "500", "500"};
  }
};

// The same changes go to a server with a log and to its twin.
class Twins {
 public:
  explicit Twins(Family family)
      : family_(std::move(family)),
        twin_server_({"--enable-debug-command", "yes"}),
        twin_(twin_server_.connect()) {}

  void fill(Connection& client) {
    constexpr size_t kPerCommand = 1000;
    for (size_t i = 0; i < test_elements(); i += kPerCommand) send(client, {added(i, kPerCommand)});
    send(client, {{"PEXPIREAT", kKey, kFarFuture}});
  }

  void change(Connection& client) {
    const auto any = [&] { return random_() % (test_elements() * 5 / 4); };
    expiring_.push_back(Family::member(any()));
    send(client, {added(any(), 10),
                  {family_.remove, kKey, Family::member(any()), Family::member(any())},
                  {family_.expire, kKey, kFarFuture, family_.members, "1", expiring_.back()},
                  family_.dependent(any()),
                  family_.dependent(any())});
  }

  void check_same(Connection& client) {
    Strings deadlines = {family_.expiry, kKey, family_.members, std::to_string(expiring_.size())};
    deadlines.insert(deadlines.end(), expiring_.begin(), expiring_.end());
    send(client, {{"DEBUG", "DIGEST-VALUE", kKey, kOther},
                  {"OBJECT", "ENCODING", kKey},
                  {"PEXPIRETIME", kKey},
                  deadlines});
  }

 private:
  Strings added(size_t first, size_t count) {
    Strings argv = {family_.add, kKey};
    for (size_t i = first; i < first + count; i++) {
      for (std::string& arg : family_.element(i, random_() % 1'000'000))
        argv.push_back(std::move(arg));
    }
    return argv;
  }

  // Both must give the same replies.
  void send(Connection& client, const std::vector<Strings>& requests) {
    for (const Strings& request : requests) {
      client.append(request);
      twin_.append(request);
    }
    for (const Strings& request : requests) {
      const Answer answer = client.answer();
      const bool is_same =
          answer.ok() && !answer.is_error() && answer.line() == twin_.answer().line();
      REQUIRE_MESSAGE(is_same, request[0] << " replied " << answer.line().substr(0, 200));
    }
  }

  const Family family_;
  ServerProcess twin_server_;
  Connection twin_;
  std::mt19937_64 random_{1};
  Strings expiring_;  // members that were given a deadline
};

void check_twins(const Family& family) {
  const Directory directory;
  Twins twins(family);
  {
    Sizes sizes(family.name + " with a log", with_log_on_request(directory));
    REQUIRE(sizes.ok());
    Connection client = sizes.server().connect();
    twins.fill(client);
    sizes.watch_shard_of_key();
    sizes.step("compaction", [&] { compact(client); });
    sizes.step("3 compactions during changes", [&] {
      for (int i = 0; i < 3; i++) compact(client, [&] { twins.change(client); });
    });
  }
  // The second server compacts what it has loaded, with more threads. The third reads that.
  for (const int threads : {4, 1}) {
    ServerProcess server(with_log_on_request(directory), threads);
    REQUIRE(server.ok());
    Connection client = server.connect();
    twins.check_same(client);
    if (threads > 1) compact(client, [&] { twins.change(client); });
  }
}

TEST_CASE("sizes: a huge hash changes during compactions, and a restart brings it back") {
  if (!is_redis()) check_twins({"hash", "HSET", "HDEL", "HPEXPIREAT", "HPEXPIRETIME", "FIELDS"});
}

TEST_CASE("sizes: a huge set changes during compactions, and a restart brings it back") {
  if (!is_redis()) check_twins({"set", "SADD", "SREM", "SPEXPIREAT", "SPEXPIRETIME", "MEMBERS"});
}

TEST_CASE("sizes: a huge sorted set changes during compactions, and a restart brings it back") {
  if (!is_redis())
    check_twins({"sorted set", "ZADD", "ZREM", "ZPEXPIREAT", "ZPEXPIRETIME", "MEMBERS"});
}

TEST_CASE("sizes: a huge list, stream and string go through a compaction whole") {
  if (is_redis()) return;
  const Directory directory;
  std::string digest;
  {
    Sizes sizes("whole values with a log", with_log_on_request(directory));
    REQUIRE(sizes.ok());
    Connection client = sizes.server().connect();
    sizes.watch_shard_of_key();
    sizes.add({"RPUSH", kKey}, test_elements(),
              [](size_t i) { return Strings{Family::member(i)}; });
    sizes.step("compaction of a list", [&] { compact(client); });
    sizes.expect({"RENAME", kKey, kOther}, "OK");
    sizes.load(test_elements(), [](size_t i) {
      return Strings{"XADD", kKey, "*", "name", Family::member(i)};
    });
    sizes.step("compaction of a stream", [&] { compact(client); });
    const std::string text(test_string_bytes() / 8, 'x');
    sizes.step("SET of a long string", [&] { sizes.expect({"SET", "{foo}:text", text}, "OK"); });
    digest = sizes.run({"DEBUG", "DIGEST"}).text();
  }
  const ServerProcess server(with_log_on_request(directory));
  REQUIRE(server.ok());
  CHECK(server.connect().run({"DEBUG", "DIGEST"}).text() == digest);
}

}  // namespace
}  // namespace cobnut::test
