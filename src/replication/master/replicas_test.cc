#include "replication/master/replicas.h"

#include <doctest/doctest.h>

#include <atomic>
#include <thread>

#include "base/log.h"
#include "command_api/table.h"
#include "replication/master/ack_watch.h"
#include "replication/testing/test_loop.h"

namespace cobnut::replication {
namespace {

using testing::SnapshotFile;
using testing::Sockets;
using testing::ThreadedLoop;

constexpr int64_t kNever = INT64_MAX / 2;  // ms

// A master without keys. Its functions run on the loop's thread.
class Master final : private Replicas::Host {
 public:
  Master() {
    log::set_level(log::Level::kNothing);
    set_command_table(&table_);
    loop_.run([&] {
      backlog.append("12345");
      replicas.set_history({.id = id, .second_id = second_id, .second_end = 3});
    });
  }
  ~Master() override {
    loop_.run([&] { replicas.close_all(""); });
    wait([&] { return replicas.is_empty(); });
    set_command_table(nullptr);
    log::set_level(log::Level::kNotice);
  }

  void adopt(Sockets& sockets, const std::vector<std::string>& request,
             const std::vector<Bytes>& says = {"capa", "eof", "capa", "psync2"}) {
    ReplicaPeer peer;
    REQUIRE(peer.say(says).empty());
    loop_.run([&] { replicas.adopt(sockets.theirs, peer, request); });
  }
  void begin_sync(const SnapshotFile& file) {
    loop_.run([&] {
      REQUIRE(!orders.empty());
      orders.erase(orders.begin());
      replicas.begin_sync(file.snapshot);
    });
  }
  void append(const std::string& text) {
    loop_.run([&] {
      backlog.append(text);
      replicas.send();
    });
  }
  void send() {
    loop_.run([&] { replicas.send(); });
  }
  void tick(int64_t timeout_ms = kNever) {
    loop_.run([&] { replicas.tick(timeout_ms); });
  }
  void close_all() {
    loop_.run([&] { replicas.close_all(""); });
  }
  void run(const std::function<void()>& work) { loop_.run(work); }
  // Only the loop's thread may look at `replicas`, which changes whenever a socket closes.
  bool holds(const std::function<bool()>& condition) {
    bool result = false;
    loop_.run([&] { result = condition(); });
    return result;
  }
  void wait(const std::function<bool()>& condition) {
    while (!holds(condition)) std::this_thread::yield();
  }

  const std::string id = std::string(40, 'a'), second_id = std::string(40, 'b');
  std::vector<SyncSnapshot::Request> orders;

 private:
  void request_snapshot(const SyncSnapshot::Request& order) override { orders.push_back(order); }
  void on_event() override {}
  void on_replicas_changed() override {}
  void on_acknowledged() override {}

  const CommandTable table_{{}};  // none is known
  ThreadedLoop loop_;

 public:
  Backlog backlog{{.size = 1 << 20}};
  Replicas replicas{loop_.loop, *this, backlog};
};

TEST_CASE("replicas: a full sync of unknown length, and the stream after the first ACK") {
  Master master;
  Sockets replica;
  master.adopt(replica, {"PSYNC", "?", "-1"});
  master.tick();
  CHECK(replica.read(1) == "\n");
  CHECK(master.orders[0].header == "REDIS0010");
  SnapshotFile file;
  master.begin_sync(file);
  CHECK(replica.read_line() == "+FULLRESYNC " + master.id + " 5");
  master.append("678");
  file.write("first");
  master.send();
  const std::string line = replica.read_line();
  REQUIRE(line.size() == 45);
  CHECK(line.substr(0, 5) == "$EOF:");
  CHECK(replica.read(5) == "first");
  CHECK(master.holds(
      [&] { return master.replicas.links()[0]->state() == ReplicaLink::State::kReceives; }));
  file.write("second");
  file.snapshot->end(Ok{});
  master.send();
  CHECK(replica.read(6) == "second");
  CHECK(replica.read(40) == line.substr(5));
  CHECK(master.holds(
      [&] { return master.replicas.links()[0]->state() == ReplicaLink::State::kConfirms; }));
  replica.write("\n*3\r\n$8\r\nREPLCONF\r\n$3\r\nACK\r\n$1\r\n5\r\n");
  CHECK(replica.read(3) == "678");
  master.append("9");
  CHECK(replica.read(1) == "9");
  replica.write("REPLCONF ACK 9 FACK 7\r\n");
  master.wait([&] { return master.replicas.links()[0]->acknowledged() == 9; });
  CHECK(master.holds([&] { return master.replicas.links()[0]->on_disk() == 7; }));
  CHECK(master.holds([&] { return master.replicas.counts().full == 1; }));
}

TEST_CASE("replicas: one that has to know the length waits for it, and gets the stream at once") {
  for (const bool by_sync : {false, true}) {
    Master master;
    Sockets replica;
    by_sync ? master.adopt(replica, {"SYNC"})
            : master.adopt(replica, {"psync", "?", "-1"}, {"capa", "psync2"});
    SnapshotFile file;
    master.begin_sync(file);
    if (!by_sync) CHECK(replica.read_line() == "+FULLRESYNC " + master.id + " 5");
    file.write("data");
    master.append("678");
    master.tick();
    CHECK(replica.read(1) == "\n");
    file.write("more");
    file.snapshot->end(Ok{});
    master.send();
    CHECK(replica.read_line() == "$8");
    CHECK(replica.read(11) == "datamore678");
  }
}

TEST_CASE("replicas: a short break is mended from the backlog") {
  Master master;
  Sockets replica, other, late, stranger;
  master.adopt(replica, {"PSYNC", master.id, "4"});
  CHECK(replica.read_line() == "+CONTINUE " + master.id);
  CHECK(replica.read(2) == "45");
  master.adopt(other, {"PSYNC", master.second_id, "4"}, {});
  CHECK(other.read_line() == "+CONTINUE");
  CHECK(other.read(2) == "45");
  master.adopt(late, {"PSYNC", master.second_id, "5"});  // has something that we never had
  master.adopt(stranger, {"PSYNC", std::string(40, 'c'), "4"});
  CHECK(master.orders.size() == 1);
  CHECK(master.holds([&] { return master.replicas.counts().partial == 2; }));
  CHECK(master.holds([&] { return master.replicas.counts().partial_refused == 2; }));
}

TEST_CASE("replicas: try_send() leaves to send() what the socket does not take") {
  Master master;
  Sockets replica;
  master.adopt(replica, {"PSYNC", master.id, "6"}, {"capa", "psync2", "capa", "cobnut"});
  CHECK(replica.read_line() == "+CONTINUE " + master.id + " redis");
  const auto try_send = [&](const std::string& text) {
    return master.holds([&] {
      master.backlog.append(text);
      return master.replicas.try_send(0);
    });
  };
  const auto is_caught_up = [&] { return master.replicas.are_caught_up(); };
  CHECK(master.holds(is_caught_up));
  CHECK(try_send("678"));
  CHECK(replica.read(3) == "678");
  std::string sent;
  for (bool takes_all = true; takes_all;) {
    const std::string text = std::to_string(sent.size()) + std::string(1000, ' ');
    sent += text;
    takes_all = try_send(text);
  }
  CHECK(!master.holds(is_caught_up));
  master.send();
  CHECK(replica.read(sent.size()) == sent);
  master.wait(is_caught_up);
}

TEST_CASE("replicas: one that needs a translation or a snapshot is never level") {
  Master master;
  Sockets replica;
  SUBCASE("Redis") { master.adopt(replica, {"PSYNC", master.id, "6"}); }
  SUBCASE("a full sync") { master.adopt(replica, {"PSYNC", "?", "-1"}, {"capa", "cobnut"}); }
  CHECK(master.holds([&] { return !master.replicas.are_caught_up(); }));
}

TEST_CASE("replicas: those of one kind share a snapshot, and others wait for the next one") {
  Master master;
  Sockets first, joins, other;
  master.adopt(first, {"PSYNC", "?", "-1"});
  SnapshotFile file, second_file;
  master.begin_sync(file);
  master.append("678");
  master.adopt(joins, {"PSYNC", "?", "-1"});
  master.adopt(other, {"PSYNC", "?", "-1"}, {"capa", "cobnut", "capa", "eof"});
  CHECK(first.read_line() == "+FULLRESYNC " + master.id + " 5");
  CHECK(joins.read_line() == "+FULLRESYNC " + master.id + " 5");
  CHECK(master.orders.empty());
  file.write("data");
  file.snapshot->end(Ok{});
  master.tick();
  REQUIRE(master.orders.size() == 1);
  CHECK(master.orders[0].header == "REDIS0012");
  CHECK(master.orders[0].deadlines == rdb::Deadlines::kAll);
  master.begin_sync(second_file);
  CHECK(other.read_line().ends_with("+FULLRESYNC " + master.id + " 8 redis"));
}

TEST_CASE("replicas: a failed snapshot closes the link, and the next replica gets another one") {
  Master master;
  Sockets replica, next;
  master.adopt(replica, {"PSYNC", "?", "-1"});
  SnapshotFile file;
  master.begin_sync(file);
  file.snapshot->end(Error{"the disk is full"});
  master.send();
  CHECK(replica.read_line() == "+FULLRESYNC " + master.id + " 5");
  CHECK(replica.read(1).empty());
  master.adopt(next, {"PSYNC", "?", "-1"});
  master.tick();
  CHECK(master.orders.size() == 1);
}

TEST_CASE("replicas: a snapshot that nobody reads any more is given up") {
  Master master;
  SnapshotFile file;
  {
    Sockets replica;
    master.adopt(replica, {"PSYNC", "?", "-1"});
    master.begin_sync(file);
  }
  master.wait([&] { return master.replicas.is_empty(); });
  std::weak_ptr<SyncSnapshot> weak = std::exchange(file.snapshot, nullptr);
  master.tick();
  CHECK(weak.expired());
}

TEST_CASE("replicas: one that is silent for too long, or sends other commands, is cut") {
  Master master;
  Sockets silent, old, client;
  master.adopt(silent, {"PSYNC", master.id, "6"});
  CHECK(silent.read_line() == "+CONTINUE " + master.id);
  master.tick(-1);
  CHECK(silent.read(1).empty());
  master.adopt(client, {"PSYNC", master.id, "6"});
  CHECK(client.read_line() == "+CONTINUE " + master.id);
  client.write("SET k v\r\n");
  CHECK(client.read(1).empty());
  master.adopt(old, {"PSYNC", master.id, "6"});
  CHECK(old.read_line() == "+CONTINUE " + master.id);
  old.write(std::string(5000, 'x'));
  CHECK(old.read(1).empty());
}

TEST_CASE("replicas: redis-cli --rdb gets the data, and no stream") {
  Master master;
  Sockets tool;
  master.adopt(tool, {"SYNC"}, {"capa", "eof", "rdb-only", "1", "rdb-filter-only", "functions"});
  CHECK(!master.orders[0].with_keys);
  CHECK(master.orders[0].with_functions);
  SnapshotFile file;
  master.begin_sync(file);
  file.write("data");
  file.snapshot->end(Ok{});
  master.append("678");
  CHECK(tool.read_line() == "$4");
  CHECK(tool.read(4) == "data");
  master.wait([&] { return master.replicas.links()[0]->state() == ReplicaLink::State::kDone; });
  master.close_all();
  CHECK(tool.read(1).empty());
}

// A master with one replica, and a client's loop that has sent enough changes to watch it.
struct WatchedMaster {
  WatchedMaster() {
    master.adopt(replica, {"PSYNC", master.id, "6"}, {"capa", "psync2", "capa", "cobnut"});
    CHECK(replica.read_line() == "+CONTINUE " + master.id + " redis");
    loop.run([&] {
      watch.open(loop.loop);
      for (int i = 0; i < AckWatch::kSendsLeast; i++) acks.note_send();
    });
    master.run([&] { acks.begin_if_due(); });
  }
  ~WatchedMaster() {
    master.run([&] { acks.end(); });
    loop.run([&] { watch.close(); });
  }

  // On the client's loop, once its watch has reported the socket.
  bool try_read() {
    while (!is_readable.load()) std::this_thread::yield();
    bool goes_on = false;
    loop.run([&] {
      goes_on = acks.try_read();
      is_readable.store(false);
    });
    return goes_on;
  }
  std::function<bool()> has(uint64_t offset) {
    return [this, offset] { return master.replicas.links()[0]->acknowledged() == offset; };
  }

  Master master;
  Sockets replica;
  AckWatch acks{master.replicas};
  std::atomic<bool> is_readable{false};
  SocketWatch watch{[this] { is_readable.store(true); }};
  ThreadedLoop loop;
};

TEST_CASE_FIXTURE(WatchedMaster, "replicas: a loop reads the ACKs for one sleep of the thread") {
  replica.write("REPLCONF ACK 3\r\nREPLCONF A");
  CHECK(!master.holds(has(3)));
  CHECK(try_read());
  CHECK(master.holds(has(3)));
  master.run([&] {
    acks.end();
    acks.begin_if_due();
  });
  replica.write("CK 4\r\n");
  master.wait(has(4));
}

TEST_CASE_FIXTURE(WatchedMaster, "replicas: a watch has to end when another thread sends") {
  loop.run([&] { CHECK(acks.note_send()); });
  CHECK(!acks.note_send());
}

TEST_CASE_FIXTURE(WatchedMaster, "replicas: a loop that watches leaves the closing to the thread") {
  SUBCASE("a command") { replica.write("SET k v\r\nREPLCONF ACK 3\r\n"); }
  SUBCASE("a protocol error") { replica.write("*x\r\n"); }
  SUBCASE("a long request") { replica.write(std::string(5000, 'x')); }
  SUBCASE("the end") { shutdown(replica.mine, SHUT_WR); }
  CHECK(!try_read());
  CHECK(master.holds([&] { return !master.replicas.links()[0]->is_closing(); }));
  CHECK(!master.holds(has(3)));
  master.run([&] { acks.end(); });
  master.wait([&] { return master.replicas.is_empty(); });
}

}  // namespace
}  // namespace cobnut::replication
