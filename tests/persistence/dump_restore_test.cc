// Values go from redis-server 7.0.15 to this server and back by DUMP and RESTORE, of every type, in
// every encoding, with sizes at the boundaries: nothing is lost on the way, and each server keeps
// what it gets as it keeps its own.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <regex>
#include <string>
#include <vector>

#include "tests/support/folder.h"
#include "tests/support/samples.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

// -- what a server says about the key

Strings lines_of(Connection& client, const Strings& argv) {
  const Answer answer = client.run(argv);
  if (answer.is_error() || answer.size() == 0) return {answer.text()};
  Strings lines;
  for (size_t i = 0; i < answer.size(); i++) lines.push_back(answer.text(i));
  return lines;
}

Strings sorted(Strings argv) {
  std::sort(argv.begin(), argv.end());
  return argv;
}

Strings pairs_sorted(const Strings& argv) {
  Strings pairs;
  for (size_t i = 0; i + 1 < argv.size(); i += 2) pairs.push_back(argv[i] + "=" + argv[i + 1]);
  return sorted(pairs);
}

Strings contents(Connection& client, const std::string& type) {
  if (type == "string") return lines_of(client, {"GET", "k"});
  if (type == "set") return sorted(lines_of(client, {"SMEMBERS", "k"}));
  if (type == "hash") return pairs_sorted(lines_of(client, {"HGETALL", "k"}));
  if (type == "zset") return lines_of(client, {"ZRANGE", "k", "0", "-1", "WITHSCORES"});
  if (type == "stream") return {client.run({"DEBUG", "DIGEST-VALUE", "k"}).text(0)};
  if (type == "list") return lines_of(client, {"LRANGE", "k", "0", "-1"});
  return {"no way to read a " + type};
}

struct Shown {
  std::string type, encoding, digest;
  Strings contents;
};

Shown show(Connection& client) {
  Shown shown;
  shown.type = client.run({"TYPE", "k"}).text();
  shown.encoding = client.run({"OBJECT", "ENCODING", "k"}).text();
  shown.digest = client.run({"DEBUG", "DIGEST-VALUE", "k"}).text(0);
  shown.contents = contents(client, shown.type);
  return shown;
}

// XINFO's radix tree is not ours, and how long ago an entry was delivered is a matter of moments.
std::string without_internals(std::string line) {
  for (const std::string name : {"radix-tree-keys, ", "radix-tree-nodes, "}) {
    const size_t at = line.find(name);
    if (at == std::string::npos) continue;
    const size_t digits = at + name.size();
    line.erase(at, line.find(',', digits) - at);
  }
  return std::regex_replace(line, std::regex(", [0-9]+, ([0-9]+), \\]"), ", idle, $1, ]");
}

void make(Connection& client, const Sample& sample) {
  client.run({"DEL", "k"});
  for (const Strings& argv : sample.commands) {
    const Answer answer = client.run(argv);
    REQUIRE_MESSAGE(!answer.is_error(), answer.text());
  }
}

// Dumped by one, restored by the other, compared with what the other makes of the same commands.
// The two servers are not compared directly: redis-server 7.0.15 has other encodings than 7.2, and
// writes doubles with more digits.
void check_carried(Connection& from, Connection& to, const Sample& sample) {
  make(to, sample);
  const Shown own = show(to);
  make(from, sample);
  const std::string payload = from.run({"DUMP", "k"}).text();
  const Answer restored = to.run({"RESTORE", "k", "0", payload, "REPLACE"});
  REQUIRE_MESSAGE(restored.text() == "OK", restored.text());
  const Shown carried = show(to);
  CHECK(carried.type == own.type);
  CHECK(carried.encoding == own.encoding);
  CHECK(carried.digest == own.digest);
  CHECK_MESSAGE(carried.contents == own.contents, carried.contents.size());
}

void check_samples(const std::function<void(std::vector<Sample>&)>& add) {
  ServerProcess ours({"--enable-debug-command", "yes"}), theirs({}, 1, redis_binary());
  REQUIRE(ours.ok());
  REQUIRE(theirs.ok());
  Connection mine = ours.connect(), real = theirs.connect();
  std::vector<Sample> samples;
  add(samples);
  for (const Sample& sample : samples) {
    CAPTURE(sample.name);
    check_carried(real, mine, sample);
    check_carried(mine, real, sample);
    check_carried(mine, mine, sample);
  }
}

TEST_CASE("dump: strings from and to redis-server") { check_samples(add_strings); }
TEST_CASE("dump: lists from and to redis-server") { check_samples(add_lists); }
TEST_CASE("dump: sets from and to redis-server") { check_samples(add_sets); }
TEST_CASE("dump: sorted sets from and to redis-server") { check_samples(add_zsets); }
TEST_CASE("dump: hashes from and to redis-server") { check_samples(add_hashes); }
TEST_CASE("dump: streams from and to redis-server") { check_samples(add_streams); }

// The same words on both servers, apart from times since a consumer was seen.
TEST_CASE("dump: what is known of a stream and its groups comes along") {
  ServerProcess ours, theirs({}, 1, redis_binary());
  REQUIRE(ours.ok());
  REQUIRE(theirs.ok());
  Connection mine = ours.connect(), real = theirs.connect();
  std::vector<Sample> samples;
  add_streams(samples);
  for (const Sample& sample : samples) {
    CAPTURE(sample.name);
    make(real, sample);
    for (const auto& [from, to] : {std::pair(&real, &mine), std::pair(&mine, &real)}) {
      const std::string payload = from->run({"DUMP", "k"}).text();
      REQUIRE(to->run({"RESTORE", "k", "0", payload, "REPLACE"}).text() == "OK");
      for (const Strings& argv :
           std::vector<Strings>{{"XRANGE", "k", "-", "+"},
                                {"XINFO", "STREAM", "k"},
                                {"XINFO", "GROUPS", "k"},
                                {"XPENDING", "k", "from the start"},
                                {"XPENDING", "k", "from the start", "-", "+", "200", "alice"},
                                {"XPENDING", "k", "from the start", "-", "+", "200", "bob"},
                                {"XPENDING", "k", "g"}}) {
        CHECK(without_internals(mine.run(argv).line()) == without_internals(real.run(argv).line()));
      }
    }
  }
}

TEST_CASE("dump: a consumer that never got an entry stays so after a start") {
  for (const char* const log : {"no", "yes"}) {
    const Directory directory;
    const Flags flags = {"--dir", directory.path, "--appendonly", log};
    {
      ServerProcess server(flags);
      REQUIRE(server.ok());
      Connection client = server.connect();
      client.run({"XGROUP", "CREATE", "k", "g", "$", "MKSTREAM"});
      CHECK(client.run({"XGROUP", "CREATECONSUMER", "k", "g", "idle"}).integer() == 1);
      CHECK(client.run({"SAVE"}).text() == "OK");
      // So that the log has the value, and not these commands alone.
      if (*log == 'y') CHECK_FALSE(client.run({"BGREWRITEAOF"}).is_error());
      CHECK(eventually(
          [&] { return info_value(client, "persistence", "aof_rewrite_in_progress") != "1"; }));
    }
    ServerProcess server(flags);
    REQUIRE(server.ok());
    Connection client = server.connect();
    const Answer consumers = client.run({"XINFO", "CONSUMERS", "k", "g"});
    REQUIRE(consumers.size() == 1);
    CHECK(consumers.part(0)->element[7]->integer == -1);  // inactive
  }
}

TEST_CASE("dump: of strings the payloads are the same bytes") {
  ServerProcess ours, theirs({}, 1, redis_binary());
  REQUIRE(ours.ok());
  REQUIRE(theirs.ok());
  Connection mine = ours.connect(), real = theirs.connect();
  std::vector<Sample> samples;
  add_strings(samples);
  for (const Sample& sample : samples) {
    CAPTURE(sample.name);
    make(mine, sample);
    make(real, sample);
    const std::string ours_dumped(mine.run({"DUMP", "k"}).text());
    const std::string theirs_dumped(real.run({"DUMP", "k"}).text());
    REQUIRE(ours_dumped.size() == theirs_dumped.size());
    // The version and the checksum come last. A later Redis writes its own version.
    const size_t version_at = ours_dumped.size() - 10;
    const size_t compared = theirs_dumped[version_at] > 10 ? version_at : ours_dumped.size();
    CHECK(ours_dumped.substr(0, compared) == theirs_dumped.substr(0, compared));
  }
}

}  // namespace
}  // namespace cobnut::test
