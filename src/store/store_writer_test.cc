// The writer with its session, its takeover and its link. The test runs the rounds. A thread plays
// cobnut-store, on a unix socket in a temporary directory.
#include "store/store_writer.h"

#include <doctest/doctest.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <future>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "executor/stores/outbox_records.h"
#include "executor/testing/test_executor.h"
#include "executor/testing/test_stores.h"
#include "persist/testing/test_log.h"
#include "store/store_loader.h"

namespace cobnut::store {
namespace {

using namespace std::chrono_literals;

// A test touches its fields only while no query is under way, except the atomic ones.
class FakeDatabase {
 public:
  explicit FakeDatabase(const std::string& path) {
    sockaddr_un address{.sun_family = AF_UNIX};
    path.copy(address.sun_path, sizeof address.sun_path - 1);
    REQUIRE(bind(listener_, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
    REQUIRE(listen(listener_, 8) == 0);
    thread_ = std::thread([this] { serve(); });
  }
  ~FakeDatabase() {
    shutdown(listener_, SHUT_RDWR);
    thread_.join();
    close(listener_);
  }

  // The fences, loads and batches since the last call, also those that have failed.
  std::string take_log() { return std::exchange(log_, {}); }

  std::string claim_reply = "+FREE";
  // Sees the writes of each batch, and returns the reply to it. Empty: the batch is stored.
  std::function<std::string(const std::string&)> on_batch = [](const std::string&) { return ""; };
  std::atomic<int> pings{0}, batches{0};

 private:
  void serve() {
    std::vector<pollfd> sockets = {{.fd = listener_, .events = POLLIN}};
    std::map<int, std::string> inputs;
    while (poll(sockets.data(), sockets.size(), -1) < 0 || !(sockets[0].revents & POLLHUP)) {
      for (pollfd& each : std::span(sockets).subspan(1)) {
        if (each.revents != 0 && !answer_all(each.fd, inputs[each.fd]))
          close(std::exchange(each.fd, -1));
      }
      if (sockets[0].revents & POLLIN)
        sockets.push_back({.fd = accept(listener_, nullptr, nullptr), .events = POLLIN});
    }
    for (const pollfd& each : std::span(sockets).subspan(1)) {
      if (each.fd >= 0) close(each.fd);
    }
  }

  // False: the client has gone.
  bool answer_all(int client, std::string& input) {
    char piece[4096];
    const ssize_t got = recv(client, piece, sizeof piece, 0);
    if (got <= 0) return input.clear(), false;
    input.append(piece, static_cast<size_t>(got));
    Bytes rest = input;
    std::string replies;
    constexpr ReplyLimits kLimits{.bulk_bytes_max = SIZE_MAX, .elements_max = 1000, .depth_max = 1};
    for (ParsedReply request; ReplyParser::parse(&rest, kLimits, &request) == ParseStatus::kDone;)
      replies += answer(request.elements) + "\r\n";
    input.erase(0, input.size() - rest.size());
    send(client, replies.data(), replies.size(), MSG_NOSIGNAL);
    return true;
  }

  std::string answer(std::span<const ParsedReply> argv) {
    const Bytes command = argv[0].text;
    if (command == "PUT" || command == "DEL") return queue(argv), "+QUEUED";
    if (command == "EXEC") return commit();
    if (command == "CLAIM" || command == "FENCE" || command == "MGET") note(command);
    if (command == "CLAIM") return claim_reply;
    if (command == "MGET") return "*1\r\n$3\r\nrow";
    if (command == "PEXPIRETIME") return ":-1";
    if (command == "COLUMNS") return "*2\r\n$1\r\nx\r\n$1\r\ny";
    if (command == "CATALOG") return "*5\r\n$0\r\n\r\n:1\r\n*0\r\n*1\r\n$1\r\n*\r\n*0";
    if (command == "PING") {
      pings++;
      pings.notify_all();
    }
    return "+OK";
  }

  // A write stands as its key, and then the fields and values that it names.
  void queue(std::span<const ParsedReply> argv) {
    constexpr size_t kFieldsAt = 5;
    std::string& write = queued_.emplace_back(argv[1].text);
    for (size_t i = kFieldsAt; i < argv.size(); i++) {
      if (!argv[i].text.empty()) write.append(" ").append(argv[i].text);
    }
  }

  std::string commit() {
    std::string batch, stored = "*" + std::to_string(queued_.size());
    for (const std::string& write : std::exchange(queued_, {})) {
      batch.append(batch.empty() ? "" : ", ").append(write);
      stored += "\r\n:1";
    }
    note(batch);
    const std::string reply = on_batch(batch);
    batches++;
    return reply.empty() ? stored : reply;
  }

  void note(Bytes text) { log_.append(log_.empty() ? "" : "; ").append(text); }

  const int listener_ = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::vector<std::string> queued_;
  std::string log_;
  std::thread thread_;
};

// `last_run`: what stores.conf says; empty: there is no such file.
std::unique_ptr<Tenure> tenure_in(const std::string& directory, Server& server, Bytes last_run) {
  if (!last_run.empty())
    aof::testing::write_file(directory + "/stores.conf", std::string(last_run));
  const std::filesystem::path before = std::filesystem::current_path();
  std::filesystem::current_path(directory);
  auto tenure = std::make_unique<Tenure>(server, server.options.current());
  std::filesystem::current_path(before);
  return tenure;
}

// A master that has just started. Its writer has had no round yet.
struct Started : testing::Harness {
  explicit Started(StoreWrite write = StoreWrite::kBehind,
                   const char* columns = testing::kStringColumns, Bytes last_run = {})
      : store(testing::add_store(server, write, columns)),
        tenure(tenure_in(files.directory, server, last_run)) {}

  // Calls f(Shard&, const Key&), while the shard is held. Any thread.
  template <typename F>
  void with_key(Bytes name, F f) {
    const Key key(name);
    with_shard(server, server.shards.index_of(key.position), [&] { f(shard_of(name), key); });
  }
  void cache(Bytes name) {
    with_key(name, [](Shard& shard, const Key& key) {
      shard.keyspace.put(0, key, shard.keyspace.peek(0, key), string_value("cached"), kNoExpiry,
                         Event::kSet);
    });
  }
  // As a client's command does. A string has the field without a name.
  void change(Bytes name, StoreRow row, const std::string& field) {
    with_key(name, [&](Shard& shard, const Key& key) {
      const uint64_t number = server.stores.next_number();
      RowChange next{.row = row, .scope = RowChange::Scope::kPatch, .fields = {{field, number}}};
      if (const RowChange* const unsent = shard.outbox.unsent(name)) next.follow(*unsent);
      put_outbox_entry(server, key, number, std::make_shared<const RowChange>(next),
                       store.source.write == StoreWrite::kThrough, nullptr);
    });
  }
  void set(Bytes name, const std::string& value) {
    cache(name);
    change(name, {StoreRow::Kind::kString, {value}}, "");
  }
  void remove(Bytes name) {
    with_key(name, [&](Shard&, const Key& key) {
      put_outbox_entry(server, key, server.stores.next_number(),
                       std::make_shared<const RowChange>(RowChange{RowChange::Kind::kDelete}),
                       false, nullptr);
    });
  }
  bool is_cached(Bytes name) {
    return static_cast<bool>(shard_of(name).keyspace.peek(0, Key(name)));
  }
  const OutboxEntry& entry(Bytes name) {
    REQUIRE(shard_of(name).outbox.find(name) != nullptr);
    return *shard_of(name).outbox.find(name);
  }

  void become_replica() {
    server.replication.role_epoch++;
    server.replication.is_replica.store(true);
  }
  void promote(Succession succession) {
    server.stores.note_promotion(succession);
    server.replication.role_epoch++;
    server.replication.is_replica.store(false);
  }

  // Only the writer's own back-off makes this take time.
  template <typename Condition>
  void run_until(Condition condition) {
    const int64_t deadline_ms = monotonic_clock_ms() + 60'000;
    while (!condition() && monotonic_clock_ms() < deadline_ms) {
      if (writer.round() > 0) std::this_thread::yield();
    }
    REQUIRE(condition());
  }
  // Enough rounds to send whatever is due.
  void run_rounds() {
    for (int i = 0; i < 10; i++) writer.round();
  }
  void send_all() {
    run_until([this] { return server.stores.unsent_keys() == 0; });
  }

  aof::testing::TestLog files;
  const StoreSource socket{.kind = "unix:" + files.directory + "/socket"};
  FakeDatabase database{std::string(socket.socket_path())};
  testing::FakeStore& store;
  const std::unique_ptr<Tenure> tenure;
  StoreContext context{server, store, *tenure, {socket, store.name}};
  StoreWriter writer{context, [] {}};
};

// Its writer has taken the map over, and has fenced.
struct Writing : Started {
  explicit Writing(StoreWrite write = StoreWrite::kBehind,
                   const char* columns = testing::kStringColumns)
      : Started(write, columns) {
    run_rounds();
    REQUIRE(database.take_log() == "CLAIM");
  }
  // The next batch gets this reply, and `meanwhile` runs while it is under way.
  void on_next_batch(
      const std::string& reply, const std::function<void()>& meanwhile = [] {}) {
    database.on_batch = [=, is_next = true](const std::string&) mutable {
      if (!std::exchange(is_next, false)) return std::string();
      meanwhile();
      return reply;
    };
  }
};

struct WritingThrough : Writing {
  WritingThrough() : Writing(StoreWrite::kThrough) {}
  TicketPointer set_and_wait(Bytes name, const std::string& value) {
    set(name, value);
    TicketPointer ticket;
    with_key(name, [&](Shard& shard, const Key& key) { ticket = shard.outbox.ticket(key); });
    return ticket;
  }
};

}  // namespace

TEST_CASE_FIXTURE(Writing,
                  "a batch has the last value of each key, in the order of first changes") {
  for (const char* key : {"m:c", "m:a", "m:d", "m:b"}) set(key, "1");
  set("m:a", "2");
  send_all();
  CHECK(database.take_log() == "m:c 1, m:a 2, m:d 1, m:b 1");
  CHECK(server.stores.outbox_keys() == 0);
  CHECK(is_cached("m:a"));
}

TEST_CASE_FIXTURE(Writing, "O4: an entry that changes during its batch stays, and is sent again") {
  std::string reply;
  SUBCASE("the store takes the batch") {}
  SUBCASE("the store refuses it") { reply = "-ERR too long"; }
  set("m:a", "1");
  on_next_batch(reply, [&] { set("m:a", "2"); });
  send_all();
  CHECK(database.take_log() == "m:a 1; m:a 2");
  CHECK(server.stores.outbox_keys() == 0);
}

TEST_CASE_FIXTURE(Writing, "O5: a replica sends nothing") {
  set("m:a", "1");
  become_replica();
  run_rounds();
  CHECK(database.take_log().empty());
  CHECK(server.stores.unsent_keys() == 1);
}

TEST_CASE_FIXTURE(Writing, "O5: a change waits for the disk and the backups, or the role's end") {
  set("m:a", "1");
  shard_of("m:a").log_needs = AwaitedPositions::both(10);
  server.aof.gates_replies.store(true);
  server.backups.gates_replies.store(true);
  std::atomic<uint64_t>*early = &server.aof.durable, *late = &server.backups.answered;
  bool stays_master = true;
  SUBCASE("the backups are late") {}
  SUBCASE("the disk is late") { std::swap(early, late); }
  SUBCASE("the role ends") { stays_master = false; }
  early->store(10);
  late->store(9);
  std::future<void> rounds = std::async(std::launch::async, [this] { run_rounds(); });
  rounds.wait_for(20ms);  // time for a writer that would not wait
  CHECK(database.batches.load() == 0);
  stays_master ? late->store(10) : become_replica();
  rounds.get();
  CHECK(database.take_log() == (stays_master ? "m:a 1" : ""));
}

TEST_CASE_FIXTURE(Started, "O6: a start sends its outbox, and keeps other keys only after a stop") {
  SUBCASE("after a crash") {}
  SUBCASE("after a graceful stop") { server.stores.has_all_changes = true; }
  set("m:a", "1");
  cache("m:b");
  cache("other");
  send_all();
  CHECK(database.take_log() == "CLAIM; m:a 1");
  CHECK(is_cached("m:a"));
  CHECK(is_cached("m:b") == server.stores.has_all_changes);
  CHECK(is_cached("other"));
}

TEST_CASE_FIXTURE(WritingThrough,
                  "O6: a predecessor's write-through goes, but not before the fence") {
  become_replica();
  cache("m:a");
  put_outbox_entry(server, Key("m:a"), server.stores.next_number(), nullptr, true, nullptr);
  promote(Succession::kAll);
  run_until([&] { return store.fenced_role_epoch.load() == server.replication.role_epoch.load(); });
  CHECK(!is_cached("m:a"));
  CHECK(server.stores.outbox_keys() == 1);
  send_all();
  CHECK(database.take_log() == "FENCE");
}

TEST_CASE_FIXTURE(Writing, "O7: the writer fences again after a failure, by force if promoted") {
  set("m:a", "1");
  on_next_batch("-TRYAGAIN away");
  send_all();
  CHECK(database.take_log() == "m:a 1; CLAIM; m:a 1");
  become_replica();
  set("m:a", "2");
  promote(Succession::kAll);
  CHECK(server.stores.awaits_fence());
  send_all();
  CHECK(database.take_log() == "FENCE; m:a 2");
  CHECK(!server.stores.awaits_fence());
}

TEST_CASE_FIXTURE(Writing,
                  "O7, O9: a writer that was fenced sends nothing until the operator says") {
  set("m:a", "1");
  on_next_batch("-FENCED by another server");
  send_all();
  run_rounds();
  CHECK(database.take_log() == "m:a 1");
  CHECK(entry("m:a").set_aside == outdated::kReplaced);
  CHECK(!is_cached("m:a"));
  set("m:b", "2");
  run_rounds();
  CHECK(database.take_log().empty());
  writer.retry();
  send_all();
  CHECK(database.take_log() == "FENCE; m:b 2");
}

TEST_CASE_FIXTURE(Writing, "the writer gets a shard whose queue never ends") {
  set("m:a", "1");
  std::atomic<bool> is_sent{false};
  const std::function<void()> requeue = [&] {
    if (!is_sent) shard_of("m:a").lock.push_call(requeue, mailbox);
  };
  requeue();
  std::thread thread([&] {
    send_all();
    is_sent = true;
  });
  while (!is_sent || !mailbox.idle()) {
    mailbox.deliver_all();
    mailbox.run_all();
  }
  thread.join();
  CHECK(database.take_log() == "m:a 1");
}

// The first thread of a loader pings when it has no query to send.
TEST_CASE_FIXTURE(Started, "O7: no load comes before the fence") {
  StoreLoader loader(context);
  const auto load = std::make_shared<Fetch>("m:a", 1, 0);
  load->wanted_until_ms.store(INT64_MAX);
  REQUIRE(loader.submit(load));
  std::thread thread([&] { loader.run(0); });
  database.pings.wait(0);
  CHECK(!load->has_fired());
  run_rounds();
  loader.wake();
  while (!load->has_fired()) std::this_thread::yield();
  context.stops.store(true);
  context.loader_threads.request_stop();
  thread.join();
  CHECK(database.take_log() == "CLAIM; MGET");
  CHECK(load->row.texts == std::vector<std::string>{"row"});
}

TEST_CASE("O8: a write names only the fields that have changed since the store took one") {
  for (const bool is_stored : {true, false}) {
    Writing node(StoreWrite::kBehind, testing::kHashColumns);
    node.change("m:a", {StoreRow::Kind::kHash, {"x", "1", "y", "0"}}, "x");
    node.on_next_batch(is_stored ? "" : "-LATER locked", [&] {
      node.change("m:a", {StoreRow::Kind::kHash, {"x", "1", "y", "2"}}, "y");
    });
    node.send_all();
    CHECK(node.database.take_log() == (is_stored ? "m:a x 1; m:a y 2" : "m:a x 1; m:a x 1 y 2"));
  }
}

TEST_CASE("O9: an entry is set aside if another server may have written since") {
  Bytes last_run, reason;
  bool is_promoted = false;
  std::string claim_reply = "+FREE";
  SUBCASE("the last run was not the master's") {
    last_run = "format 1\nowner 1\ncurrent no\nreplicas 0\n";
    reason = outdated::kOldLog;
  }
  SUBCASE("the last run is unknown") {
    last_run = "damaged";
    reason = outdated::kOldLog;
  }
  SUBCASE("a replica that may lack changes is promoted") {
    is_promoted = true;
    reason = outdated::kPromoted;
  }
  SUBCASE("another server has had the name") {
    claim_reply = "+USED";
    reason = outdated::kReplaced;
  }
  Started node(StoreWrite::kBehind, testing::kStringColumns, last_run);
  node.database.claim_reply = claim_reply;
  node.set("m:a", "1");
  if (is_promoted) {
    node.become_replica();
    node.promote(Succession::kSome);
  }
  node.run_rounds();
  CHECK(node.entry("m:a").set_aside == reason);
  CHECK(!node.is_cached("m:a"));
  node.set("m:b", "2");
  node.send_all();
  CHECK(node.database.take_log() == (is_promoted ? "FENCE; m:b 2" : "CLAIM; m:b 2"));
}

TEST_CASE_FIXTURE(Writing, "O9: an entry that is outdated during a failing batch gets no retry") {
  set("m:a", "1");
  set("m:b", "2");
  database.on_batch = [&](const std::string& batch) {
    if (batch == "m:a 1") {
      with_key("m:a", [&](Shard&, const Key& key) {
        set_outbox_entry_aside(server, key, outdated::kSlotLeft, nullptr);
      });
    }
    return "-LATER locked";
  };
  run_until([&] { return entry("m:b").retry_state.failures == 3; });
  CHECK(database.take_log() == "m:a 1, m:b 2; m:a 1; m:b 2; m:b 2; m:b 2");
}

TEST_CASE_FIXTURE(Writing, "O9: the words of a store do not make an entry outdated") {
  set("m:a", "1");
  on_next_batch("-ERR " + std::string(outdated::kReplaced));
  send_all();
  CHECK(!entry("m:a").set_aside.empty());
  CHECK(!entry("m:a").is_outdated());
}

TEST_CASE_FIXTURE(WritingThrough, "O10: a ticket ends with the answer to its own change") {
  const TicketPointer first = set_and_wait("m:a", "1");
  TicketPointer second;
  on_next_batch("", [&] { second = set_and_wait("m:a", "2"); });
  run_until([&] { return first->has_fired(); });
  CHECK(first->error.empty());
  CHECK(!second->has_fired());
  on_next_batch("-ERR too long");
  send_all();
  CHECK(second->error == "too long");
  CHECK(!is_cached("m:a"));
  CHECK(server.stores.outbox_keys() == 0);
}

TEST_CASE_FIXTURE(Writing, "O11: a key that fails beside others that pass is set aside alone") {
  std::string error;
  SUBCASE("the store refuses its value") { error = "-ERR cause"; }
  SUBCASE("the store does not say who is to blame") { error = "-FAILED cause"; }
  database.on_batch = [&](const std::string& batch) {
    return batch.find("bad") == std::string::npos ? "" : error;
  };
  for (int i = 0; i < 20; i++) set("m:" + std::to_string(i), i == 7 ? "bad" : "good");
  send_all();
  CHECK(entry("m:7").set_aside == "cause");
  CHECK(server.stores.outbox_keys() == 1);
  CHECK(context.health.stats().rows_written == 19);
}

TEST_CASE_FIXTURE(Writing, "O11: nothing is set aside while all keys fail") {
  bool works = false;
  database.on_batch = [&](const std::string&) { return works ? "" : "-FAILED cause"; };
  set("m:a", "1");
  set("m:b", "2");
  run_until([&] {
    return entry("m:a").retry_state.failures >= 3 && entry("m:b").retry_state.failures >= 3;
  });
  CHECK(server.stores.unsent_keys() == 2);
  works = true;
  writer.retry();
  send_all();
  CHECK(server.stores.outbox_keys() == 0);
}

// The catalog of the fake says that a delete may reach any table.
TEST_CASE_FIXTURE(Writing,
                  "O15: a delete keeps its place in a batch, unless an earlier write fails") {
  set("m:a", "1");
  remove("m:b");
  set("m:c", "1");
  SUBCASE("all pass") {
    send_all();
    CHECK(database.take_log() == "m:a 1, m:b, m:c 1");
  }
  SUBCASE("the earlier write is deleted and made again") {
    remove("m:a");
    set("m:a", "2");
    send_all();
    CHECK(database.take_log() == "m:c 1, m:a 2, m:b");
  }
  SUBCASE("it is refused") {
    database.on_batch = [](const std::string& batch) {
      return batch.starts_with("m:a") ? "-ERR no" : "";
    };
    send_all();
    CHECK(entry("m:b").set_aside.starts_with("the delete could destroy"));
    CHECK(server.stores.outbox_keys() == 2);
  }
}

TEST_CASE_FIXTURE(Writing, "O15: a delete waits for a write that came during its key's batch") {
  set("m:a", "1");
  on_next_batch("", [&] {
    set("m:a", "2");
    remove("m:b");
    set("m:a", "3");
  });
  send_all();
  CHECK(database.take_log() == "m:a 1; m:a 3, m:b");
}

TEST_CASE_FIXTURE(Writing, "O15: keys that change during every batch starve no delete") {
  const auto churn = [&] {
    set("m:a", "1");
    set("m:c", "1");
    remove("m:c");
  };
  churn();
  remove("m:b");
  int batches = 0;
  database.on_batch = [&](const std::string&) {
    return churn(), batches++ < 2 ? "-LATER locked" : "";
  };
  run_until([&] { return shard_of("m:b").outbox.find("m:b") == nullptr; });
}

TEST_CASE("a malformed reply to a batch ends the session, and loses no write") {
  for (const char* reply : {"nonsense", "*0", "+OK"}) {
    CAPTURE(reply);
    Writing node;
    node.set("m:a", "1");
    node.on_next_batch(reply);
    node.send_all();
    CHECK(node.database.take_log() == "m:a 1; CLAIM; m:a 1");
  }
}

}  // namespace cobnut::store
