// Replicas of this server: its own kind, and redis-server 7.0.15.
#include <doctest/doctest.h>

#include <csignal>
#include <optional>
#include <string>
#include <vector>

#include "tests/support/folder.h"
#include "tests/support/master_script.h"
#include "tests/support/samples.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

// A PING would move the offset of a master whose replica was just promoted.
const Flags kFlags = {"--enable-debug-command",     "yes", "--repl-timeout", "600",
                      "--repl-ping-replica-period", "300"};

std::string fact(Connection& client, const std::string& name) {
  return info_value(client, "replication", name);
}

void follow(Connection& replica, const ServerProcess& master) {
  CHECK(replica.run({"REPLICAOF", "127.0.0.1", std::to_string(master.port())}).text() == "OK");
  CHECK(eventually([&] { return fact(replica, "master_link_status") == "up"; }));
}

std::string digest(Connection& client) { return client.run({"DEBUG", "DIGEST"}).text(); }

bool are_equal(Connection& a, Connection& b) {
  return eventually([&] { return digest(a) == digest(b); });
}

// Without sorted sets: their signature on Redis depends on how a score like 1/3 was written.
void add_samples(Connection& client) {
  std::vector<Sample> all;
  for (auto* const add : {add_strings, add_lists, add_sets, add_hashes, add_streams}) add(all);
  for (Sample& sample : all) {
    // A tenth of the largest values has the same encodings.
    if (is_sanitized() && (contains(sample.name, " of 20000") || contains(sample.name, " of 5000")))
      sample.commands.resize(sample.commands.size() / 10);
    for (const Strings& argv : sample.commands) CHECK(!client.run(argv).is_error());
    CHECK(client.run({"RENAME", "k", sample.name}).text() == "OK");
  }
}

void check_replica(const ServerProcess& other) {
  const ServerProcess master(kFlags);
  Connection client = master.connect(), replica = other.connect();
  add_samples(client);
  follow(replica, master);
  CHECK(are_equal(client, replica));
  CHECK(fact(client, "connected_slaves") == "1");

  client.run({"SELECT", "2"});
  client.run({"SET", "k", "v", "PX", "4000000"});
  client.run({"RPUSH", "list", "a", "b", "c"});
  client.run({"EVAL", "redis.call('LPOP', KEYS[1]) redis.call('SPOP', KEYS[2])", "2", "list", "s"});
  client.run({"FLUSHDB"});
  client.run({"SET", "k", "w"});
  CHECK(client.run({"WAIT", "1", "0"}).integer() == 1);
  CHECK(are_equal(client, replica));

  CHECK(client.run({"CLIENT", "KILL", "TYPE", "replica"}).integer() == 1);
  client.run({"INCR", "while it was away"});
  CHECK(are_equal(client, replica));
  CHECK(eventually([&] { return info_value(client, "stats", "sync_partial_ok") == "1"; }));
  CHECK(info_value(client, "stats", "sync_full") == "1");
}

TEST_CASE("a Cobnut replica gets all keys and changes") { check_replica(ServerProcess(kFlags)); }

TEST_CASE("a Redis replica gets all keys and changes") {
  const Directory directory;  // it keeps what it gets from its master in a file
  check_replica(ServerProcess(
      {"--save", "", "--enable-debug-command", "yes", "--dir", directory.path}, 1, redis_binary()));
}

TEST_CASE("messages reach the subscribers of a replica, after the changes before them") {
  const ServerProcess master(kFlags), other(kFlags);
  Connection client = master.connect(), replica = other.connect(), subscriber = other.connect();
  follow(replica, master);
  subscriber.run({"SUBSCRIBE", "news"});
  client.run({"SET", "k", "1"});
  client.run({"PUBLISH", "news", "it is there"});
  CHECK(subscriber.answer().text(2) == "it is there");
  CHECK(replica.run({"GET", "k"}).text() == "1");
}

TEST_CASE("roles change without a full sync") {
  const ServerProcess one(kFlags), two(kFlags), three(kFlags);
  Connection first = one.connect(), second = two.connect(), third = three.connect();
  first.run({"SET", "k", "1"});
  follow(second, one);
  follow(third, two);  // a chain
  first.run({"SET", "k", "2"});
  CHECK(eventually([&] { return third.run({"GET", "k"}).text() == "2"; }));

  CHECK(second.run({"REPLICAOF", "NO", "ONE"}).text() == "OK");
  CHECK(second.run({"SET", "k", "3"}).text() == "OK");
  CHECK(eventually([&] { return third.run({"GET", "k"}).text() == "3"; }));
  follow(first, two);
  CHECK(eventually([&] { return first.run({"GET", "k"}).text() == "3"; }));
  CHECK(info_value(second, "stats", "sync_full") == "1");
  CHECK(fact(first, "master_replid") == fact(second, "master_replid"));
  CHECK(fact(third, "master_replid") == fact(second, "master_replid"));
}

TEST_CASE("writes may depend on replicas") {
  const ServerProcess master({"--min-replicas-to-write", "1"}), other(kFlags);
  Connection client = master.connect(), replica = other.connect();
  const std::string refused = "NOREPLICAS Not enough good replicas to write.";
  CHECK(eventually([&] { return client.run({"SET", "k", "1"}).text() == refused; }));
  CHECK(client.run({"GET", "k"}).is_nil());
  follow(replica, master);
  CHECK(eventually([&] { return client.run({"SET", "k", "1"}).text() == "OK"; }));
  client.run({"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)"});
  CHECK(client.run({"CONFIG", "SET", "min-replicas-to-write", "2"}).text() == "OK");
  CHECK(client.run({"FCALL", "f", "0"}).text() == refused);  // it lacks the flag no-writes
  CHECK(client.run({"SET", "k", "1"}).text() == refused);
}

TEST_CASE("WAIT ends when its time is over, and when enough replicas have the writes") {
  const ServerProcess master(kFlags), other(kFlags);
  Connection client = master.connect(), replica = other.connect();
  client.run({"SET", "k", "1"});
  CHECK(client.run({"WAIT", "1", "10"}).integer() == 0);
  client.append({"WAIT", "1", "0"});
  follow(replica, master);
  CHECK(client.answer().integer() == 1);
  CHECK(replica.run({"WAIT", "0", "0"}).is_error());
  CHECK(client.run({"WAITAOF", "0", "0", "0"}).line() == "[0, 0, ]");
}

TEST_CASE("a WAIT that is over does not end the next wait of its client") {
  const ServerProcess master(kFlags), other(kFlags);
  Connection client = master.connect(), pusher = master.connect(), replica = other.connect();
  client.append({"WAIT", "1", "1"});
  client.append({"BLPOP", "list", "0"});
  CHECK(client.answer().integer() == 0);
  CHECK(eventually([&] { return info_value(pusher, "clients", "blocked_clients") == "1"; }));
  follow(replica, master);
  for (int i = 0; i < 20; i++) {
    pusher.run({"INCR", "n"});
    CHECK(pusher.run({"WAIT", "1", "0"}).integer() == 1);
  }
  pusher.run({"RPUSH", "list", "a"});
  CHECK(client.answer().size() == 2);
}

TEST_CASE("a replica gets the keys of one moment while clients write and flush") {
  const ServerProcess master(kFlags), other(kFlags);
  Connection client = master.connect(), replica = other.connect();
  CHECK(client.run({"DEBUG", "POPULATE", "20000", "key", "100"}).text() == "OK");
  CHECK(replica.run({"REPLICAOF", "127.0.0.1", std::to_string(master.port())}).text() == "OK");
  for (int i = 0; i < 3000; i++) {
    const std::string number = std::to_string(i);
    client.append({"INCR", "key:" + number});
    client.append({"SET", "new:" + number, "1"});
    if (i == 1500) client.append({"FLUSHALL"});
    if (i % 100 == 7) client.append({"SWAPDB", "0", "1"});
  }
  for (int i = 0; i < 3000 * 2 + 1 + 30; i++) CHECK(client.answer().ok());
  CHECK(are_equal(client, replica));
}

// ---- histories

Flags flags_with(const Flags& more) {
  Flags flags = kFlags;
  flags.insert(flags.end(), more.begin(), more.end());
  return flags;
}

bool counts(Connection& client, const std::string& name, int count) {
  return eventually([&] { return info_value(client, "stats", name) == std::to_string(count); });
}

void await_replica(Connection& client) { CHECK(client.run({"WAIT", "1", "0"}).integer() == 1); }

// The key "due" and a field of "hash" have expired, and stay at both servers.
void add_expired(Connection& client, Connection& replica) {
  client.run({"DEBUG", "SET-ACTIVE-EXPIRE", "0"});
  client.run({"HSET", "hash", "due", "1", "other", "2"});
  client.run({"HPEXPIRE", "hash", "2", "FIELDS", "1", "due"});
  client.run({"SET", "due", "1", "PX", "2"});
  await_replica(client);
  CHECK(eventually([&] { return replica.run({"GET", "due"}).is_nil(); }));
  CHECK(replica.run({"DBSIZE"}).integer() == 2);
}

TEST_CASE("a master that starts again goes on, and its replica hears what has expired") {
  for (const Flags& keeps : {Flags{"--save", "3600 1"}, Flags{"--appendonly", "yes"}}) {
    CAPTURE(keeps[0]);
    const Directory directory;
    const Flags flags = flags_with({"--dir", directory.path, keeps[0], keeps[1]});
    std::optional<ServerProcess> master(flags);
    const ServerProcess other(kFlags);
    Connection client = master->connect(), replica = other.connect();
    follow(replica, *master);
    add_expired(client, replica);
    master.emplace(flags);
    client = master->connect();
    replica.run({"REPLICAOF", "127.0.0.1", std::to_string(master->port())});
    CHECK(counts(client, "sync_partial_ok", 1));
    CHECK(eventually([&] { return replica.run({"DBSIZE"}).integer() == 1; }));
    client.run({"HINCRBY", "hash", "due", "5"});
    await_replica(client);
    CHECK(replica.run({"HGET", "hash", "due"}).text() == "5");
    CHECK(counts(client, "sync_full", 0));
  }
}

TEST_CASE("a replica goes on from its dump.rdb, in the same database and with expired keys") {
  for (const std::string save : {"SAVE", "BGSAVE"}) {
    CAPTURE(save);
    const Directory directory;
    const ServerProcess master(kFlags);
    const Flags flags = flags_with(
        {"--dir", directory.path, "--replicaof", "127.0.0.1 " + std::to_string(master.port())});
    std::optional<ServerProcess> other(flags);
    Connection client = master.connect(), replica = other->connect();
    await_replica(client);
    for (Connection* each : {&client, &replica}) each->run({"SELECT", "3"});
    add_expired(client, replica);
    replica.run({save});
    CHECK(eventually([&] { return info_value(replica, "persistence", "rdb_saves") == "1"; }));
    other->stop(SIGKILL);
    client.run({"SET", "while it was away", "1"});
    other.emplace(flags);
    replica = other->connect();
    await_replica(client);
    replica.run({"SELECT", "3"});
    CHECK(replica.run({"DBSIZE"}).integer() == 3);
    CHECK(counts(client, "sync_full", 1));
  }
}

TEST_CASE("the replica of a replica gets expired keys, and the database that is selected") {
  const ServerProcess one(kFlags), two(kFlags), three(kFlags);
  Connection first = one.connect(), second = two.connect(), third = three.connect();
  for (Connection* each : {&first, &second, &third}) each->run({"SELECT", "3"});
  follow(second, one);
  add_expired(first, second);
  follow(third, two);
  first.run({"SET", "k", "without a SELECT before it"});
  CHECK(eventually([&] { return third.run({"DBSIZE"}).integer() == 3; }));
}

TEST_CASE("a replica that is promoted right after a full sync has the history of its new keys") {
  const ServerProcess master(kFlags), other(kFlags);
  Connection client = master.connect(), replica = other.connect();
  client.run({"SET", "k", "1"});
  replica.run({"CONFIG", "SET", "key-load-delay", "2000000000"});
  replica.run({"REPLICAOF", "127.0.0.1", std::to_string(master.port())});
  CHECK(eventually([&] { return info_value(replica, "persistence", "loading") == "1"; }));
  replica.run({"CONFIG", "SET", "key-load-delay", "0"});
  while (replica.run({"REPLICAOF", "NO", "ONE"}).is_error()) {  // without a pause, to be the first
  }
  CHECK(fact(replica, "master_replid2") == fact(client, "master_replid"));
  replica.run({"SET", "k", "2"});
  CHECK(fact(replica, "master_replid") != fact(client, "master_replid"));
  follow(replica, master);
  CHECK(replica.run({"GET", "k"}).text() == "1");
}

TEST_CASE("the keys of DEBUG LOADAOF reach the replicas") {
  const Directory directory;
  const ServerProcess master(flags_with({"--dir", directory.path, "--appendonly", "yes"}));
  const ServerProcess other(kFlags);
  Connection client = master.connect(), replica = other.connect();
  client.run({"SET", "k", "in the log"});
  client.run({"CONFIG", "SET", "appendonly", "no"});
  client.run({"SET", "k", "later"});
  follow(replica, master);
  CHECK(client.run({"DEBUG", "LOADAOF"}).text() == "OK");
  client.run({"APPEND", "k", ", and more"});
  CHECK(eventually([&] { return replica.run({"GET", "k"}).text() == "in the log, and more"; }));
}

TEST_CASE("a master whose id is no hex number is refused") {
  MasterScript master;
  const ServerProcess other(kFlags);
  other.connect().run({"REPLICAOF", "127.0.0.1", std::to_string(master.port())});
  master.accept();
  master.send("+FULLRESYNC " + std::string(40, 'x') + " 0\r\n");
  CHECK(eventually([&] { return contains(other.output(), "it answered +FULLRESYNC xxx"); }));
}

TEST_CASE("FAILOVER FORCE leaves one master, though the replica lacks changes") {
  const ServerProcess master(kFlags), other(kFlags);
  Connection client = master.connect(), replica = other.connect();
  follow(replica, master);
  await_replica(client);
  replica.run({"CLIENT", "PAUSE", "1000000", "WRITE"});
  client.run({"SET", "lost", "1"});
  const std::string port = std::to_string(other.port());
  CHECK(client.run({"FAILOVER", "TO", "127.0.0.1", port, "TIMEOUT", "1", "FORCE"}).text() == "OK");
  CHECK(eventually([&] { return fact(client, "master_link_status") == "up"; }));
  CHECK(fact(replica, "role") == "master");
  CHECK(client.run({"GET", "lost"}).is_nil());
}

// ---- what a replica does by itself, and what INFO tells

TEST_CASE("a writable replica removes its own keys when they expire, and not those of its master") {
  const ServerProcess master(kFlags), other(flags_with({"--replica-read-only", "no"}));
  Connection client = master.connect(), replica = other.connect();
  follow(replica, master);
  replica.run({"SET", "due", "until the master takes it", "EX", "4000"});
  add_expired(client, replica);
  replica.run({"DEBUG", "SET-ACTIVE-EXPIRE", "0"});
  replica.run({"SET", "own", "1", "PX", "2"});
  replica.run({"SET", "kept", "1", "PX", "2"});
  replica.run({"SET", "kept", "2"});
  replica.run({"SWAPDB", "0", "1"});
  replica.run({"SELECT", "1"});
  replica.run({"DEBUG", "SET-ACTIVE-EXPIRE", "1"});
  CHECK(eventually([&] { return replica.run({"DEBUG", "OBJECT", "own"}).is_error(); }));
  CHECK(!replica.run({"DEBUG", "OBJECT", "due"}).is_error());
  CHECK(replica.run({"DBSIZE"}).integer() == 3);
}

TEST_CASE("a replica counts the commands of its master, and may end when one fails") {
  ServerProcess master(kFlags), other(kFlags);
  Connection client = master.connect(), replica = other.connect();
  follow(replica, master);
  client.run({"SET", "k", "1"});
  client.run({"DEBUG", "REPLICATE", "CLUSTER", "SETSLOT", "1", "STABLE"});
  client.run({"DEBUG", "REPLICATE", "LPOP", "k"});
  CHECK(eventually(
      [&] { return info_value(replica, "errorstats", "errorstat_WRONGTYPE") == "count=1"; }));
  CHECK(info_value(replica, "commandstats", "cmdstat_set").starts_with("calls=1,"));
  CHECK(info_value(replica, "commandstats", "cmdstat_lpop").ends_with("failed_calls=1"));
  CHECK(eventually([&] { return fact(replica, "cobnut_master_commands_failed") == "1"; }));

  client.run({"DEBUG", "REPLICATE", "HINCRBY", "secret", "f", "x"});
  CHECK(eventually([&] { return contains(other.output(), "failed here: HINCRBY: ERR"); }));
  CHECK(!contains(other.output(), "secret"));

  replica.run({"CONFIG", "SET", "propagation-error-behavior", "panic"});
  client.run({"DEBUG", "REPLICATE", "LPOP", "k"});
  CHECK(other.wait_for_end() == 1);
}

TEST_CASE("INFO shows a full sync that rdb-key-save-delay holds up") {
  const ServerProcess master({"--rdb-key-save-delay", "2000000000"}), other(kFlags);
  Connection client = master.connect(), replica = other.connect();
  client.run({"SET", "k", "1"});
  replica.run({"REPLICAOF", "127.0.0.1", std::to_string(master.port())});
  CHECK(eventually([&] { return replica.run({"ROLE"}).text(3) == "sync"; }));
  CHECK(info_value(client, "persistence", "rdb_bgsave_in_progress") == "1");
  CHECK(contains(fact(client, "slave0"), "state=wait_bgsave"));
  client.run({"CONFIG", "SET", "rdb-key-save-delay", "0"});
  await_replica(client);
  CHECK(info_value(client, "stats", "total_net_repl_output_bytes") != "0");
  CHECK(counts(client, "sync_full", 1));
  client.run({"CONFIG", "RESETSTAT"});
  CHECK(counts(client, "sync_full", 0));
}

}  // namespace
}  // namespace cobnut::test
