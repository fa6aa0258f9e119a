// The files of another server, with values of every type that this one has: each key has the same
// value and the same deadline here. COBNUT_TEST_PEER names the program of that server, of Redis or
// Valkey; without it, it is redis-server 7.0.15.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <vector>

#include "base/quoting.h"
#include "tests/support/folder.h"
#include "tests/support/samples.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

constexpr int kDatabases = 4;  // that the tests use

std::string peer_binary() {
  const char* other = getenv("COBNUT_TEST_PEER");
  return other && *other ? other : redis_binary();
}

bool knows(Connection& client, const std::string& command) {
  const Answer answer = client.run({"COMMAND", "INFO", command});
  return answer.size() == 1 && !answer.is_nil(0);
}

// Requests for which a server must know this command; empty: every server does.
struct Later {
  std::string command;
  std::vector<Strings> requests;
};

const std::string kLate = "4000000000000";  // a deadline, Unix ms
const std::string kLong(100, 'y');          // too long for a small collection

std::vector<Later> later_samples() {
  Strings large = {"HSET", "large hash with deadlines"},
          fields = {"HPEXPIREAT", large[1], kLate, "FIELDS", "300"};
  for (int i = 0; i < 600; i++) {
    large.insert(large.end(), {"f" + std::to_string(i), std::to_string(i)});
    if (i % 2) fields.push_back("f" + std::to_string(i));
  }
  return {
      {"",
       {{"SET", "late string", "x", "PXAT", kLate},
        {"RPUSH", "late list", "a", "b"},
        {"PEXPIREAT", "late list", kLate},
        {"XADD", "late stream", "1-1", "a", "b"},
        {"PEXPIREAT", "late stream", kLate},
        {"SET", "gone", "x", "PX", "1"},
        {"SADD", "small set", "a", "b"},
        {"SADD", "numbers", "1", "70000", "-5000000000"},
        {"HSET", "small hash", "a", "1"},
        {"ZADD", "small ranks", "1.5", "a", "-inf", "b"},
        {"RPUSH", "large list", std::string(9000, 'x'), "b"},
        {"SADD", "table set", kLong, "b"},
        {"HSET", "table hash", kLong, "b"},
        {"ZADD", "table ranks", "0.1", kLong, "2", "b"},
        {"SETBIT", "bits", "700", "1"},
        {"PFADD", "sparse", "a", "b", "c"},
        {"PFADD", "dense", "a", "b", "c"},
        {"PFDEBUG", "TODENSE", "dense"},
        {"GEOADD", "places", "13.361389", "38.115556", "Palermo", "15.087269", "37.502669", "Cat"},
        {"SELECT", "3"},
        {"SET", "of another database", "x"},
        {"SELECT", "0"}}},
      {"hpexpireat",
       {{"HSET", "hash with deadlines", "a", "1", "b", "2", "c", "3"},
        {"HPEXPIREAT", "hash with deadlines", kLate, "FIELDS", "2", "a", "b"},
        {"HPERSIST", "hash with deadlines", "FIELDS", "1", "b"},
        {"HSET", "hash without deadlines", "a", "1", "b", "2"},
        {"HPEXPIREAT", "hash without deadlines", kLate, "FIELDS", "1", "a"},
        {"HPERSIST", "hash without deadlines", "FIELDS", "1", "a"},
        large,
        fields}},
      {"hsetex", {{"HSETEX", "hash by HSETEX", "PXAT", kLate, "FIELDS", "1", "a", "1"}}},
      {"msetex", {{"MSETEX", "2", "m1", "a", "m2", "b", "PXAT", kLate}}},
      {"digest", {{"SET", "set once", "1"}, {"SET", "set once", "2", "IFDNE", "0123456789abcdef"}}},
      {"xcfgset",
       {{"XADD", "producers", "IDMP", "one", "first", "*", "f", "v"},
        {"XCFGSET", "producers", "IDMP-DURATION", "1000"},
        {"XADD", "producers", "IDMP", "one", "first", "*", "f", "v"},
        {"XADD", "producers", "MAXLEN", "~", "100", "IDMPAUTO", "two", "*", "f", "w"}}},
      {"xnack",
       {{"XADD", "given back", "1-1", "f", "1"},
        {"XADD", "given back", "2-1", "f", "2"},
        {"XADD", "given back", "3-1", "f", "3"},
        {"XADD", "given back", "4-1", "f", "4"},
        {"XGROUP", "CREATE", "given back", "g", "0"},
        {"XREADGROUP", "GROUP", "g", "a", "COUNT", "3", "STREAMS", "given back", ">"},
        {"XNACK", "given back", "g", "SILENT", "IDS", "1", "1-1"},
        {"XNACK", "given back", "g", "FATAL", "IDS", "1", "2-1"},
        {"XNACK", "given back", "g", "FAIL", "IDS", "1", "4-1", "FORCE"}}},
  };
}

void run_all(Connection& client, const std::string& name, const std::vector<Strings>& requests) {
  for (const Strings& argv : requests) {
    const Answer answer = client.run(argv);
    REQUIRE_MESSAGE(!answer.is_error(), name << ": " << answer.text());
  }
}

// What this server knows of them. `large`: also those that take more than a few bytes.
void fill_later(Connection& client, const std::string& mark, bool large) {
  for (const Later& later : later_samples()) {
    if (!later.command.empty() && !knows(client, later.command)) continue;
    std::vector<Strings> requests;
    for (Strings argv : later.requests) {
      size_t key = argv[0] == "XGROUP" || argv[0] == "PFDEBUG" || argv[0] == "MSETEX" ? 2 : 1;
      if (argv[0] == "XREADGROUP") key = argv.size() - 2;
      if (!large && (argv[key].starts_with("large") || argv[key] == "dense")) continue;
      if (argv[0] != "SELECT") argv[key] = mark + argv[key];
      requests.push_back(argv);
    }
    run_all(client, later.command, requests);
  }
}

using AddSamples = void (*)(std::vector<Sample>& samples);
const std::vector<AddSamples> kEveryType = {add_strings, add_lists,  add_sets,
                                            add_zsets,   add_hashes, add_streams};

// Each sample under its name, with this word before it.
void fill(Connection& client, const std::string& mark, const std::vector<AddSamples>& types) {
  std::vector<Sample> samples;
  for (const AddSamples add : types) add(samples);
  for (Sample& sample : samples) {
    for (Strings& argv : sample.commands)
      std::replace(argv.begin(), argv.end(), std::string("k"), mark + sample.name);
    run_all(client, sample.name, sample.commands);
  }
  fill_later(client, mark, true);
}

// -- what a server says about a key

// What only some servers tell, or what belongs to the structure.
using Names = std::set<std::string>;
const Names kInternals = {"radix-tree-keys", "radix-tree-nodes", "idmp-duration",
                          "idmp-maxsize",    "pids-tracked",     "iids-tracked",
                          "iids-added",      "iids-duplicates",  "nacked-count"};

void append_flattened(std::string& to, const redisReply& reply, const Names& left_out) {
  if (reply.type == REDIS_REPLY_INTEGER) to += std::to_string(reply.integer);
  if (reply.str != nullptr) to.append(reply.str, reply.len);
  if (reply.type == REDIS_REPLY_ARRAY) to += '[';
  for (size_t i = 0; i < reply.elements; i++) {
    const redisReply& part = *reply.element[i];
    if (part.str != nullptr && left_out.count({part.str, part.len}) > 0) {
      i++;
    } else {
      append_flattened(to, part, left_out);
      to += ", ";
    }
  }
  if (reply.type == REDIS_REPLY_ARRAY) to += ']';
}

Strings texts_of(const Answer& answer) {
  Strings texts;
  for (size_t i = 0; i < answer.size(); i++) texts.push_back(answer.text(i));
  return texts;
}

Strings sorted(Strings argv) {
  std::sort(argv.begin(), argv.end());
  return argv;
}

Strings hash_of(Connection& client, const std::string& key, bool deadlines) {
  const Strings pairs = texts_of(client.run({"HGETALL", key}));
  Strings ask = {"HPEXPIRETIME", key, "FIELDS", std::to_string(pairs.size() / 2)}, lines;
  for (size_t i = 0; i < pairs.size(); i += 2) ask.push_back(pairs[i]);
  const Answer times = deadlines ? client.run(ask) : Answer(nullptr);
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const int64_t time_ms = deadlines ? times.part(i / 2)->integer : -1;
    lines.push_back(pairs[i] + "=" + pairs[i + 1] + " until " + std::to_string(time_ms));
  }
  return sorted(lines);
}

// Redis 7.0 writes some scores with more digits than they need.
Strings zset_of(Connection& client, const std::string& key) {
  Strings texts = texts_of(client.run({"ZRANGE", key, "0", "-1", "WITHSCORES"}));
  for (size_t i = 1; i < texts.size(); i += 2) {
    char exact[64];
    snprintf(exact, sizeof exact, "%a", strtod(texts[i].c_str(), nullptr));
    texts[i] = exact;
  }
  return texts;
}

struct HowToRead {
  bool field_deadlines = false;
  Names left_out = kInternals;  // fields of XINFO that are not compared
};

Strings describe_key(Connection& client, const std::string& key, const HowToRead& how) {
  const std::string type = client.run({"TYPE", key}).text();
  Strings description;
  if (type == "string") description = {client.run({"GET", key}).text()};
  if (type == "list") description = texts_of(client.run({"LRANGE", key, "0", "-1"}));
  if (type == "set") description = sorted(texts_of(client.run({"SMEMBERS", key})));
  if (type == "hash") description = hash_of(client, key, how.field_deadlines);
  if (type == "zset") description = zset_of(client, key);
  if (type == "stream") {
    const Answer info = client.run({"XINFO", "STREAM", key, "FULL", "COUNT", "0"});
    for (size_t i = 0; i < info.size(); i += 2) {
      if (how.left_out.count(info.text(i)) > 0) continue;
      const redisReply& fact = *info.part(i + 1);  // a list, of entries or groups, or one
      for (size_t j = 0; j < std::max<size_t>(fact.elements, 1); j++) {
        description.push_back(info.text(i) + " ");
        append_flattened(description.back(), fact.elements > 0 ? *fact.element[j] : fact,
                         how.left_out);
      }
    }
  }
  description.push_back(type + " until " +
                        std::to_string(client.run({"PEXPIRETIME", key}).integer()));
  return description;
}

// REQUIRES: nobody writes meanwhile.
void check_same(Connection& here, Connection& there, HowToRead how) {
  how.field_deadlines = knows(here, "hpexpiretime") && knows(there, "hpexpiretime");
  if (info_value(there, "server", "redis_version").starts_with("7.0") ||
      info_value(here, "server", "redis_version").starts_with("7.0"))
    how.left_out.insert("active-time");
  size_t keys = 0;
  for (int db = 0; db < kDatabases; db++) {
    for (Connection* client : {&here, &there}) client->run({"SELECT", std::to_string(db)});
    const Strings names = sorted(texts_of(there.run({"KEYS", "*"})));
    CHECK(sorted(texts_of(here.run({"KEYS", "*"}))) == names);
    keys += names.size();
    for (const std::string& name : names) {
      CAPTURE(name);
      const Strings ours = describe_key(here, name, how), theirs = describe_key(there, name, how);
      REQUIRE(ours.size() == theirs.size());
      const auto differ = std::mismatch(ours.begin(), ours.end(), theirs.begin());
      if (differ.first != ours.end())
        CHECK(cobnut::in_quotes(*differ.first) == cobnut::in_quotes(*differ.second));
    }
  }
  CHECK(keys > 200);
  CHECK(here.run({"FUNCTION", "LIST", "WITHCODE"}).line() ==
        there.run({"FUNCTION", "LIST", "WITHCODE"}).line());
}

const char* const kLibrary =
    "#!lua name=lib\nredis.register_function{function_name='f', callback=function() return 1 end, "
    "flags={'no-writes'}}";

TEST_CASE("peer files: dump.rdb, and ours on the way back") {
  if (is_redis()) return;
  const Directory theirs, ours;
  ServerProcess peer({"--dir", theirs.path, "--list-compress-depth", "1"}, 1, peer_binary());
  REQUIRE(peer.ok());
  Connection there = peer.connect();
  fill(there, "", kEveryType);
  REQUIRE(there.run({"FUNCTION", "LOAD", kLibrary}).text() == "lib");
  REQUIRE(there.run({"SAVE"}).text() == "OK");
  std::filesystem::copy(theirs.path + "/dump.rdb", ours.path + "/dump.rdb");
  {
    ServerProcess server({"--dir", ours.path});
    REQUIRE(server.ok());
    Connection here = server.connect();
    check_same(here, there, {});
    // Valkey, and Redis before 7.4, cannot read the deadlines of hash fields that this server
    // writes.
    const bool reads_deadlines = knows(there, "hpexpiretime") && !contains(peer_binary(), "valkey");
    for (Connection* client : {&here, &there}) client->run({"SELECT", "0"});
    for (const std::string& key : texts_of(here.run({"KEYS", "*hash *"}))) {
      if (reads_deadlines || (!contains(key, "deadlines") && !contains(key, "HSETEX"))) continue;
      for (Connection* client : {&here, &there}) client->run({"DEL", key});
    }
    REQUIRE(here.run({"SAVE"}).text() == "OK");
  }
  ServerProcess again({"--dir", ours.path}, 1, peer_binary());
  REQUIRE(again.ok());
  Connection back = again.connect();
  HowToRead how;
  how.left_out.insert("active-time");  // other servers take the time when a consumer was seen
  check_same(back, there, how);
}

// tests/data/dumps has files of servers that Debian does not have, each with what that server said
// of its keys. COBNUT_KEEP_DUMP names a new one, without its ending, which COBNUT_TEST_PEER then
// writes.
void write_kept(const std::string& path) {
  const Directory directory;
  ServerProcess peer({"--dir", directory.path}, 1, peer_binary());
  REQUIRE(peer.ok());
  Connection client = peer.connect();
  fill_later(client, "", false);
  HowToRead how;
  how.field_deadlines = knows(client, "hpexpiretime");
  std::ofstream said(path + ".txt");
  for (const std::string& key : sorted(texts_of(client.run({"KEYS", "*"})))) {
    said << in_quotes(key);
    for (const std::string& fact : describe_key(client, key, how)) said << ' ' << in_quotes(fact);
    said << '\n';
  }
  REQUIRE(client.run({"SAVE"}).text() == "OK");
  std::filesystem::copy(directory.path + "/dump.rdb", path + ".rdb",
                        std::filesystem::copy_options::overwrite_existing);
}

TEST_CASE("peer files: kept ones") {
  if (is_redis()) return;
  if (const char* path = getenv("COBNUT_KEEP_DUMP")) write_kept(path);
  size_t files = 0;
  for (const auto& entry :
       std::filesystem::directory_iterator(COBNUT_SOURCES "/tests/data/dumps")) {
    if (entry.path().extension() != ".rdb") continue;
    CAPTURE(entry.path().string());
    files++;
    const Directory directory;
    std::filesystem::copy(entry.path(), directory.path + "/dump.rdb");
    ServerProcess server({"--dir", directory.path});
    REQUIRE(server.ok());
    Connection client = server.connect();
    std::ifstream said(std::filesystem::path(entry.path()).replace_extension(".txt"));
    int64_t keys = 0;
    for (std::string line; std::getline(said, line); keys++) {
      Strings description = *split_quoted(line);
      const std::string key = description[0];
      description.erase(description.begin());
      CAPTURE(key);
      CHECK(describe_key(client, key, {.field_deadlines = true}) == description);
    }
    CHECK(client.run({"DBSIZE"}).integer() == keys);
    client.run({"SELECT", "3"});
    CHECK(client.run({"DBSIZE"}).integer() == 1);
  }
  CHECK(files > 0);
}

TEST_CASE("peer files: append-only files, as RDB and as commands") {
  if (is_redis()) return;
  for (const char* preamble : {"yes", "no"}) {
    CAPTURE(preamble);
    if (is_sanitized() && *preamble == 'y') continue;  // nearly a dump.rdb, which is read above
    const Directory theirs, ours;
    ServerProcess peer(
        {"--dir", theirs.path, "--appendonly", "yes", "--aof-use-rdb-preamble", preamble}, 1,
        peer_binary());
    REQUIRE(peer.ok());
    Connection there = peer.connect();
    fill(there, "", kEveryType);
    REQUIRE_FALSE(there.run({"BGREWRITEAOF"}).is_error());
    REQUIRE(eventually([&] {
      return info_value(there, "persistence", "aof_rewrite_in_progress") == "0" &&
             info_value(there, "persistence", "aof_rewrite_scheduled") == "0";
    }));
    fill(there, "later ", {add_streams});
    REQUIRE(there.run({"FUNCTION", "LOAD", kLibrary}).text() == "lib");
    // Not all that it knows is in its files: it says now what it would know after a start.
    // That also writes the commands which it holds back during a slow fsync.
    REQUIRE(there.run({"DEBUG", "LOADAOF"}).text() == "OK");
    std::filesystem::copy(theirs.path + "/appendonlydir", ours.path + "/appendonlydir",
                          std::filesystem::copy_options::recursive);
    HowToRead how;
    how.left_out.insert({"seen-time", "active-time"});  // no command says them
    // XCLAIM of an entry that is deleted leaves no new consumer there.
    if (info_value(there, "server", "redis_version").starts_with("7.0"))
      how.left_out.insert("consumers");
    for (int start = 0; start < 2; start++) {  // the second one reads our own log
      ServerProcess server({"--dir", ours.path, "--appendonly", "yes"});
      REQUIRE(server.ok());
      Connection here = server.connect();
      check_same(here, there, how);
    }
  }
}

}  // namespace
}  // namespace cobnut::test
