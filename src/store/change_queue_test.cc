// The order of a writer's steps, and what becomes of those whose rows have changed.
#include "store/change_queue.h"

#include <doctest/doctest.h>

#include <chrono>
#include <future>

#include "server_state/stores.h"
#include "store/testing/test_writer.h"

namespace cobnut::store {
namespace {

struct WritingTree : Writing {
  WritingTree() : Writing(StoreWrite::kBehind, testing::kHashColumns, true) {}
};

// An AOF that only tells its position.
struct LogAtPosition final : AppendOnlyLog {
  static constexpr uint64_t kPosition = 10;

  uint64_t appended() const override { return kPosition; }
  uint64_t waiting() const override { return 0; }
  void sync_soon() override {}
  void try_write() override {}
  void write_now() override {}
  bool begin_compaction() override { return false; }
  void begin_generational_compaction() override {}
  void begin_compaction_step(uint64_t) override {}
  void set_file_bytes(uint64_t) override {}
  bool is_whole() const override { return true; }
  std::string refusal(DiskUse) const override { return {}; }
  uint64_t room_for_changes() const override { return UINT64_MAX; }
  void back_up(const std::string&, Done) override {}
  Status follow(const Options&, const Options&) override { return Ok{}; }
  Status settle() override { return Ok{}; }
  void follow_maps(const MapTable&, const MapTable&) override {}
  Status reload() override { return Ok{}; }
  Status verify() override { return Ok{}; }
  Status begin_anew() override { return Ok{}; }
};

// How cobnut-store answers a batch of one write whose field y has this value.
std::string changed_to(const std::string& value) {
  return "*1\r\n*2\r\n$1\r\ny\r\n$" + std::to_string(value.size()) + "\r\n" + value;
}

}  // namespace

TEST_CASE_FIXTURE(WritingTree,
                  "O15: changes of a foreign key keep their places, and others merge") {
  const auto hset_both = [&](Bytes name, const char* field, const char* x, const char* y) {
    change(name, {StoreRow::Kind::kHash, {"x", x, "y", y}}, field);
  };
  hset_both("m:a", "x", "1", "0");
  hset_both("m:b", "x", "1", "0");
  hset_both("m:a", "y", "1", "1");
  hset_both("m:a", "x", "1", "1");  // It has this value already.
  hset_both("m:a", "x", "2", "1");
  hset_both("m:a", "x", "3", "1");
  hset_both("m:b", "y", "1", "1");
  send_all();
  CHECK(database.take_log() == "m:a x 1 y 1, m:b x 1 y 1, m:a x 3");
}

TEST_CASE_FIXTURE(WritingTree, "O15: a locked row holds up a delete, but no plain write") {
  hset("m:a", "y", "1");
  remove("m:b");
  hset("m:c", "x", "1");
  hset("m:d", "y", "1");
  bool is_locked = true;
  database.on_batch = [&](const std::string& batch) {
    return is_locked && batch.starts_with("m:a") ? "-LATER locked" : "";
  };
  run_until([&] { return server.stores.outbox_keys() == 3; });
  CHECK(shard_of("m:d").outbox.find("m:d") == nullptr);
  is_locked = false;
  database.take_log();
  send_all();
  CHECK(database.take_log() == "m:a y 1; m:b, m:c x 1");
}

TEST_CASE_FIXTURE(WritingTree, "O15: a DEL waits for write-delay, so that a write can replace it") {
  store.tuning.write_delay_ms.store(3'600'000);
  remove("m:a");
  hset("m:b", "x", "1");
  map->retries.store(true);
  run_rounds();
  CHECK(database.take_log().empty());
  hset("m:a", "x", "2");
  map->due_ms = 0;
  send_all();
  CHECK(database.take_log() == "m:b x 1, m:a x 2");
}

TEST_CASE_FIXTURE(WritingTree,
                  "O11: a chain of rows passes although each comes before its parent") {
  constexpr int kRows = 6;
  int parents = 0;  // The rows below this number are stored.
  database.on_batch = [&](const std::string& batch) {
    if (batch != "m:" + std::to_string(parents) + " x 1") return "-ERR no parent";
    parents++;
    return "";
  };
  for (const int row : {5, 3, 4, 9, 2, 1, 0}) hset("m:" + std::to_string(row), "x", "1");
  send_all();
  CHECK(parents == kRows);
  CHECK(entry("m:9").set_aside == "no parent");
  remove("m:0");
  on_next_batch("");
  database.take_log();
  send_all();
  CHECK(database.take_log() == "[KEEP m:9] m:0");
}

TEST_CASE_FIXTURE(WritingTree,
                  "O19: a sum is computed anew, with the increments that came meanwhile") {
  hset("m:a", "y", "11", "10");
  hset("m:a", "y", "12", "11");
  on_next_batch(changed_to("50"), [&] { hset("m:a", "y", "15", "12"); });
  send_all();
  CHECK(database.take_log() == "[WAS 10] m:a y 12; [WAS 50] m:a y 52, m:a y 55");
}

TEST_CASE_FIXTURE(WritingTree, "O19: after an answer was lost, the row tells what has happened") {
  std::string reply, aside;
  SUBCASE("it has the old value") {}
  SUBCASE("it has the new value") { reply = changed_to("11.0"); }
  SUBCASE("it has another one") { reply = changed_to("50"), aside = kRowHasChanged; }
  hset("m:a", "y", "11", "10");
  on_next_batch("-TRYAGAIN away");
  run_until([&] { return database.batches.load() == 1; });
  on_next_batch(reply);
  send_all();
  const std::string twice = "[WAS 10] m:a y 11; CLAIM; [WAS 10] m:a y 11";
  CHECK(database.take_log() == twice + (reply.empty() || !aside.empty() ? "" : "; m:a"));
  CHECK(server.stores.outbox_keys() == (aside.empty() ? 0 : 1));
  if (!aside.empty()) CHECK(entry("m:a").set_aside == aside);
}

TEST_CASE_FIXTURE(WritingTree, "O20: a batch ends before a delete that can reach its writes") {
  hset("m:a", "x", "1");
  remove("m:b");
  remove("m:c");
  hset("m:d", "x", "1");
  send_all();
  CHECK(database.take_log() == "m:a x 1; m:b, m:c, m:d x 1");
}

TEST_CASE_FIXTURE(WritingTree, "O20: a batch ends before a write of a key that it deletes") {
  remove("m:a");
  hset("m:a", "x", "1");
  send_all();
  CHECK(database.take_log() == "m:a; m:a x 1");
}

TEST_CASE_FIXTURE(WritingTree, "O20, O23: each batch waits until the backups know of it") {
  static LogAtPosition fake_log;
  server.aof.log = &fake_log;
  server.backups.gates_replies.store(true);
  for (const Bytes key : {"m:a", "m:b"}) {
    const auto batches_before = database.batches.load();
    server.backups.answered.store(LogAtPosition::kPosition - 1);
    hset(key, "x", "1");
    std::future<void> sent = std::async(std::launch::async, [this] { send_all(); });
    sent.wait_for(std::chrono::milliseconds(20));  // time for a writer that would not wait
    CHECK(database.batches.load() == batches_before);
    server.backups.answered.store(LogAtPosition::kPosition);
    sent.get();
  }
  CHECK(database.take_log() == "m:a x 1; m:b x 1");
}

TEST_CASE_FIXTURE(WritingTree, "a hot counter keeps at most two steps while each answer is lost") {
  int count = 0;
  const auto increment = [&] {
    count++;
    hset("m:a", "y", std::to_string(count).c_str(), std::to_string(count - 1).c_str());
  };
  database.on_batch = [&](const std::string&) {
    increment();
    return "-TRYAGAIN away";
  };
  increment();
  run_until([&] { return count == 5; });
  CHECK(entry("m:a").steps.size() == 2);
}

TEST_CASE_FIXTURE(Started, "the writes that version 0.5.0 has logged go before its deletes") {
  const std::vector<Bytes> records[] = {{"OUTBOX", "m:a", "PUT", "1", "delete", "-1", "0"},
                                        {"OUTBOX", "m:b", "PUT", "2", "string", "-1", "0", "x"}};
  for (const std::vector<Bytes>& argv : records)
    REQUIRE(apply_outbox_record(server, argv, nullptr));
  send_all();
  CHECK(database.take_log() == "CLAIM; m:b x, m:a");
}

}  // namespace cobnut::store
