// A writer with its session, its takeover and its link. The test runs the rounds. A thread plays
// cobnut-store, on a unix socket in a temporary directory.
#pragma once

#include <doctest/doctest.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "executor/stores/outbox_records.h"
#include "executor/stores/outbox_steps.h"
#include "executor/testing/test_executor.h"
#include "executor/testing/test_stores.h"
#include "persist/testing/test_log.h"
#include "resp/request_encoder.h"
#include "server_state/stores.h"
#include "store/store_writer.h"

namespace cobnut::store {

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
  // MGET and SCAN read these rows. No batch changes them.
  std::map<std::string, std::string> rows = {{"m:a", "row"}};
  std::string failing_command;  // Each MGET or SCAN gets an error while this names it.
  bool is_tree = false;         // The field x of its table refers to another row, with a cascade.
  bool has_writers = false;     // whether it has the table cobnut_writers
  // Whether a batch that gets an error still leaves its id there.
  bool commits_failed_batches = false;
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
    if (got <= 0) {
      input.clear();
      return false;
    }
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
    if (command == "PUT" || command == "DEL") {
      queue(argv);
      return "+QUEUED";
    }
    if (command == "EXEC") return commit();
    if (command == "CLAIM" || command == "FENCE" || command == "MGET" || command == "SCAN")
      note(command);
    if (command == failing_command) return "-FAILED cause";
    if (command == "CLAIM") return claim_reply;
    if (command == "WRITERS" || command == "ADOPT" || command == "MARK") return use_writers(argv);
    if (command == "MGET") return values_of(argv.subspan(1));
    if (command == "SCAN") return page_after(argv[1].text);
    if (command == "PEXPIRETIME") return ":-1";
    if (command == "COLUMNS") return "*2\r\n$1\r\nx\r\n$1\r\ny";
    if (command == "CATALOG") return catalog();
    if (command == "WAS" || command == "KEEP") {
      note_condition(argv);
      return "+QUEUED";
    }
    if (command == "PING") {
      pings++;
      pings.notify_all();
    }
    return "+OK";
  }

  std::string use_writers(std::span<const ParsedReply> argv) {
    if (!has_writers) return "$7\r\nmissing";
    if (argv[0].text == "MARK") marked_id_ = argv.back().text;
    if (argv[0].text != "ADOPT") return "+OK";
    note("ADOPT");
    return "*2" + bulk(stored_id_) + bulk("row-0");
  }

  static std::string bulk(const std::string& text) {
    return "\r\n$" + std::to_string(text.size()) + "\r\n" + text;
  }

  std::string values_of(std::span<const ParsedReply> keys) const {
    std::string reply = "*" + std::to_string(keys.size());
    for (const ParsedReply& key : keys) {
      const auto row = rows.find(std::string(key.text));
      reply += row != rows.end() ? bulk(row->second) : "\r\n$-1";
    }
    return reply;
  }

  // A page has two keys, and its last key is the cursor for the next page.
  std::string page_after(Bytes cursor) const {
    auto row = cursor == "0" ? rows.begin() : rows.upper_bound(std::string(cursor));
    std::string keys, last_key;
    int count = 0;
    for (; row != rows.end() && count < 2; ++row) {
      last_key = row->first;
      keys += bulk(last_key);
      count++;
    }
    return "*2" + bulk(row == rows.end() ? "0" : last_key) + "\r\n*" + std::to_string(count) + keys;
  }

  std::string catalog() const {
    const Bytes table[] = {"t"}, column[] = {"x", "1", "null", "", ""};
    const std::string links = encode_request(std::span(table, is_tree ? 1 : 0));
    std::string reply = "*8\r\n$0\r\n\r\n:1\r\n" + encode_request(table) + links + "*0\r\n:0\r\n" +
                        links + encode_request(std::span(column, is_tree ? 5 : 0));
    return reply.erase(reply.size() - 2);
  }

  void note_condition(std::span<const ParsedReply> argv) {
    conditions_.append("[").append(argv[0].text).append(" ").append(argv.back().text).append("] ");
  }

  // A write stands as its key, and then the fields and values that it names.
  void queue(std::span<const ParsedReply> argv) {
    constexpr size_t kFieldsAt = 5;
    std::string& write = queued_.emplace_back(std::exchange(conditions_, {}).append(argv[1].text));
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
    if (reply.empty() || commits_failed_batches) stored_id_ = marked_id_;
    batches++;
    return reply.empty() ? stored : reply;
  }

  void note(Bytes text) { log_.append(log_.empty() ? "" : "; ").append(text); }

  const int listener_ = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::vector<std::string> queued_;
  std::string conditions_, log_;
  std::string stored_id_ = "row-0", marked_id_;
  std::thread thread_;
};

// `last_run`: what stores.conf says; empty: there is no such file.
inline std::unique_ptr<Tenure> tenure_in(const std::string& directory, Server& server,
                                         Bytes last_run) {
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
        tenure(tenure_in(files.directory, server, last_run)) {
    // Other keys overtake a write that takes a quarter of this time. Write-through keeps the
    // default, because it waits for half of it after a refusal.
    if (write == StoreWrite::kBehind) store.tuning.timeout_ms.store(20'000);
  }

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
  void change(Bytes name, StoreRow row, const std::string& field, const char* summed = nullptr) {
    const uint64_t number = server.stores.next_number();
    RowChange next{
        .row = std::move(row), .scope = RowChange::Scope::kPatch, .fields = {{field, number}}};
    if (!field.empty()) next.insert_number = 0;
    if (summed != nullptr) next.bases = {{field, summed, true}};
    add(name, number, next);
  }
  void add(Bytes name, uint64_t number, const RowChange& change) {
    with_key(name, [&](Shard&, const Key& key) {
      add_outbox_change(server, store, key, change, {.number = number, .request = number}, nullptr);
    });
  }
  void hset(Bytes name, const char* field, const char* value, const char* summed = nullptr) {
    change(name, {StoreRow::Kind::kHash, {field, value}}, field, summed);
  }
  void set(Bytes name, const std::string& value) {
    cache(name);
    change(name, {StoreRow::Kind::kString, {value}}, "");
  }
  void remove(Bytes name) {
    add(name, server.stores.next_number(),
        {.kind = RowChange::Kind::kDelete, .scope = RowChange::Scope::kPatch});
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
  StoreWriter writer{server};
  const std::shared_ptr<MapWriter> map = writer.add_map(context, [] {});
};

// Its writer has taken the map over, and has fenced.
struct Writing : Started {
  explicit Writing(StoreWrite write = StoreWrite::kBehind,
                   const char* columns = testing::kStringColumns, bool is_tree = false)
      : Started(write, columns) {
    database.is_tree = is_tree;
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

}  // namespace cobnut::store
