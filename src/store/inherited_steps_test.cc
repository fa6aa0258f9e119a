// A successor gives new changes their places among the steps that it has got from records.
#include <doctest/doctest.h>

#include "command_api/changes/record.h"
#include "server_state/stores.h"
#include "store/testing/test_writer.h"

namespace cobnut::store {
namespace {

constexpr int64_t kHourInMs = 3'600'000;

// The field x of its table is a foreign key, and y is not.
struct LinkedNode : Writing {
  LinkedNode() : Writing(StoreWrite::kBehind, testing::kHashColumns, true) {}

  void write(Bytes name, const char* field, const char* x, const char* y = "0") {
    change(name, {StoreRow::Kind::kHash, {"x", x, "y", y}}, field);
  }
  OutboxStep& last_step(Bytes name) {
    return *shard_of(name).outbox.find_step(entry(name).steps.back().order)->step;
  }
  std::vector<std::vector<std::string>> records_of(Bytes name) {
    std::string text;
    append_outbox_records(text, name, entry(name));
    std::vector<std::vector<std::string>> records;
    std::vector<Bytes> argv;
    Record record;
    for (Bytes rest = text; read_record(&rest, &argv, &record);)
      records.emplace_back(record.argv.begin(), record.argv.end());
    return records;
  }
  bool apply(const std::vector<std::string>& record) {
    return apply_outbox_record(server, std::vector<Bytes>(record.begin(), record.end()), nullptr);
  }
  void copy_from(LinkedNode& other, Bytes name) {
    for (const std::vector<std::string>& record : other.records_of(name)) REQUIRE(apply(record));
  }
};

// It was a master once, and is now the replica of `master`.
struct SuccessorNode : LinkedNode {
  SuccessorNode() {
    become_replica();
    run_rounds();
  }
  // It has sent nothing yet when this returns.
  void succeed(std::initializer_list<Bytes> names) {
    for (const Bytes name : names) copy_from(master, name);
    promote(Succession::kAll);
    run_until([this] { return !store.takes_over(server.replication.role_epoch.load()); });
    database.take_log();
  }
  std::string sent() {
    send_all();
    return database.take_log();
  }

  LinkedNode master;
};

}  // namespace

TEST_CASE_FIXTURE(SuccessorNode, "O31: a new change does not merge past an inherited step") {
  master.write("m:a", "x", "1");
  master.write("m:b", "x", "1");
  succeed({"m:a", "m:b"});
  write("m:a", "x", "2");
  CHECK(sent() == "m:a x 1, m:b x 1, m:a x 2");
}

TEST_CASE_FIXTURE(SuccessorNode, "O31: nor does it if the last inherited change has merged") {
  master.write("m:a", "x", "1");
  master.write("m:b", "x", "1");
  master.write("m:a", "y", "1", "1");
  succeed({"m:a", "m:b"});
  write("m:a", "x", "2", "1");
  CHECK(sent() == "m:a x 1 y 1, m:b x 1, m:a x 2");
}

TEST_CASE_FIXTURE(SuccessorNode, "O31: a write follows an inherited delete that may take its row") {
  master.write("m:a", "x", "1");
  master.remove("m:b");
  succeed({"m:a", "m:b"});
  write("m:a", "x", "1");
  CHECK(sent() == "m:a x 1; m:b, m:a x 1");
}

TEST_CASE_FIXTURE(SuccessorNode, "O31: a hot key gets only one more step") {
  master.write("m:a", "y", "1", "1");
  master.write("m:b", "y", "1", "1");
  succeed({"m:a", "m:b"});
  for (const char* value : {"2", "3", "4"}) {
    write("m:a", "y", "1", value);
    write("m:b", "y", "1", value);
  }
  CHECK(sent() == "m:a y 1, m:b y 4, m:a y 4");
}

TEST_CASE_FIXTURE(SuccessorNode, "O31: a former master does not trust its old catalog") {
  database.failing_command = "FENCE";
  succeed({});
  for (const Bytes name : {"m:a", "m:b", "m:a"}) write(name, "y", "1", "1");
  CHECK(entry("m:a").steps.size() == 2);
}

TEST_CASE_FIXTURE(SuccessorNode, "O31: a write replaces an inherited DEL only within write-delay") {
  int64_t age_ms = 0;
  SUBCASE("the DEL is young") {}
  SUBCASE("it is old") { age_ms = 2 * kHourInMs; }
  SUBCASE("it is from a clock that is ahead") { age_ms = -2 * kHourInMs; }
  master.remove("m:a");
  master.last_step("m:a").deleted_ms -= age_ms;
  store.tuning.write_delay_ms.store(kHourInMs);
  succeed({"m:a"});
  CHECK(last_step("m:a").deleted_ms <= monotonic_clock_ms());
  write("m:a", "x", "1");
  CHECK(entry("m:a").steps.size() == (age_ms > kHourInMs ? 2 : 1));
}

TEST_CASE_FIXTURE(SuccessorNode, "O31: inherited steps keep their requests") {
  for (const Bytes name : {"m:a", "m:b", "m:c"}) master.write(name, "x", "1");
  master.last_step("m:a").transaction = master.last_step("m:b").transaction = 1;
  master.last_step("m:c").transaction = 3;
  succeed({"m:a", "m:b", "m:c"});
  CHECK(last_step("m:a").transaction == 1);
  CHECK(last_step("m:b").transaction == 1);
  CHECK(last_step("m:c").transaction == 3);

  const std::vector<std::string> whole = master.records_of("m:b").back();
  for (size_t at = 4; at < whole.size(); at++) {
    std::vector<std::string> damaged = whole;
    damaged[at] = "x";
    CHECK(!apply(damaged));
    damaged.resize(at);
    CHECK(!apply(damaged));
  }
}

TEST_CASE_FIXTURE(SuccessorNode, "O31: a copy of a replica keeps the steps, after any record") {
  for (const Bytes name : {"m:a", "m:b"}) master.write(name, "x", "1");
  master.write("m:a", "x", "2");
  const std::vector<std::vector<std::string>> records = master.records_of("m:a");
  LinkedNode replica;
  for (auto copied = records.begin(); copied != records.end(); ++copied) {
    REQUIRE(replica.apply(*copied));
    shard_of("m:a").outbox.clear();
    copy_from(replica, "m:a");
    for (auto later = copied + 1; later != records.end(); ++later) REQUIRE(apply(*later));
    CHECK(records_of("m:a") == records);
  }
}

}  // namespace cobnut::store
