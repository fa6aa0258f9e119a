// What a writer concludes from its record of attempts, and from the rows of cobnut_writers.
#include <doctest/doctest.h>

#include "server_state/stores.h"
#include "store/attempts/map_attempts.h"
#include "store/testing/test_writer.h"

namespace cobnut::store {
namespace {

// The predecessor has stored the attempt 4, and may have sent the steps 7 and 9 in the attempt 6.
AttemptRecord record_with_open_attempt(bool uses_table = true) {
  AttemptRecord record{.history = "h", .lineage = 3, .doubt_until = 2, .rows_name = "m:* w"};
  record.sessions[0] = {"old-4", Attempt{"old-6", uses_table, {7, 9}}};
  return record;
}

struct WritingWithTable : Started {
  explicit WritingWithTable(StoreWrite write = StoreWrite::kBehind) : Started(write) {
    database.has_writers = true;
    run_rounds();
    database.take_log();
  }
  // The next batch is committed or not, and its answer is lost.
  void lose_next_answer(bool commits) {
    database.commits_failed_batches = commits;
    database.on_batch = [is_next = true](const std::string&) mutable {
      return std::exchange(is_next, false) ? "-TRYAGAIN away" : "";
    };
  }
};

}  // namespace

TEST_CASE("a record of attempts is read as it was written, and one of a later version is not") {
  const AttemptRecord record = record_with_open_attempt();
  CHECK(record.text() == "1 h 3 0 2 m:*\tw old-4 old-6 1 7,9 - - 0 -");
  CHECK(AttemptRecord::parse(record.text()) == record);
  CHECK(!AttemptRecord::parse("2" + record.text().substr(1)));
}

TEST_CASE("O23: a recovered step is unsent only if the last record says so") {
  MapAttempts attempts;
  attempts.begin_role(record_with_open_attempt(), true, 20);
  CHECK((attempts.is_in_doubt(2) && !attempts.is_in_doubt(7) && !attempts.is_in_doubt(20)));
  CHECK((attempts.holds_step(7) && !attempts.holds_step(8)));
  attempts.begin_role(record_with_open_attempt(false), true, 20);
  CHECK((attempts.is_in_doubt(9) && !attempts.is_in_doubt(10)));
  attempts.begin_role(record_with_open_attempt(), false, 20);
  CHECK((attempts.is_in_doubt(20) && !attempts.is_in_doubt(21)));
  attempts.begin_role(std::nullopt, true, 20);
  CHECK(attempts.is_in_doubt(20));
}

TEST_CASE("O23: a new step is not taken for one of the record that had its order") {
  MapAttempts attempts;
  attempts.begin_role(record_with_open_attempt(), true, 0);
  CHECK((!attempts.is_in_doubt(1) && !attempts.holds_step(7)));
}

TEST_CASE("O25: the id in the row tells the outcome of an open attempt") {
  using enum MapAttempts::Finding;
  using enum MapAttempts::Outcome;
  const std::tuple<const char*, MapAttempts::Outcome, MapAttempts::Finding> cases[] = {
      {"old-6", kStored, kAsExpected},
      {"old-4", kNotStored, kAsExpected},
      {"new-0", kInDoubt, kNoRow},
      {"other-6", kInDoubt, kOtherWriter},
      {"old-3", kInDoubt, kLostCommits}};
  for (const auto& [id, outcome, finding] : cases) {
    MapAttempts attempts;
    attempts.begin_role(record_with_open_attempt(), true, 20);
    CHECK(attempts.note_adoption("owner", {id, "new-0"}) == finding);
    CHECK(attempts.outcome(0) == outcome);
    CHECK(attempts.is_in_doubt(9) == (outcome == kInDoubt));
    attempts.end(0);
    attempts.begin(0, {21});
    CHECK(attempts.mark_of(0).predecessor == id);
    CHECK(counter_of_attempt(attempts.open(0)->id) > 4);
  }
}

TEST_CASE_FIXTURE(WritingWithTable, "O25: after a lost answer, only an unstored batch goes again") {
  bool commits = false;
  SUBCASE("it was committed") { commits = true; }
  SUBCASE("it was not") {}
  set("m:a", "1");
  lose_next_answer(commits);
  send_all();
  CHECK(database.take_log() ==
        std::string("ADOPT; m:a 1; CLAIM; ADOPT") + (commits ? "" : "; m:a 1"));
  CHECK(is_cached("m:a") == !commits);
}

TEST_CASE_FIXTURE(WritingWithTable, "O26: no batch begins during a handover or a stop") {
  set("m:a", "1");
  server.pauses.begin(PauseReason::kFailover);
  run_rounds();
  server.pauses.end(PauseReason::kFailover);
  server.stores.batches.is_stopping.store(true);
  run_rounds();
  CHECK(database.batches.load() == 0);
  server.stores.batches.is_stopping.store(false);
  send_all();
  CHECK(database.batches.load() == 1);
}

TEST_CASE_FIXTURE(WritingWithTable,
                  "O26: an outcome that comes too late waits for the pause's end") {
  set("m:a", "1");
  database.on_batch = [this](const std::string&) {
    server.pauses.begin(PauseReason::kFailover);
    return "";
  };
  run_until([this] { return database.batches.load() == 1; });
  run_rounds();
  CHECK(entry("m:a").steps.front().is_under_way);
  server.pauses.end(PauseReason::kFailover);
  send_all();
  CHECK(database.batches.load() == 1);
}

}  // namespace cobnut::store
