#include "executor/mirror/shard_marks.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

struct ComparedShard {
  ComparedShard() {
    marks.catch_up();
    marks.note_compared(progress.resets());
  }
  Knowledge of_present(Bytes key) const { return marks.knowledge_of(Key(key), true); }

  KeyDirectory directory;
  ProgressTracker progress{directory, [] { return MirrorProgress::kNoRole; }};
  ShardMarks marks{progress, 10};
};

}  // namespace

TEST_CASE_FIXTURE(ComparedShard, "an absent key is known after the scan, unless it has a mark") {
  CHECK(marks.knowledge_of(Key("a"), false) == Knowledge::kUnknown);
  progress.note_scanned(progress.resets(), progress.now().gaps);
  CHECK(marks.knowledge_of(Key("a"), false) == Knowledge::kKnown);
  REQUIRE(marks.add("a", Knowledge::kReported));
  CHECK(marks.knowledge_of(Key("a"), false) == Knowledge::kUnknown);
}

TEST_CASE_FIXTURE(ComparedShard, "F11: only a report during its load queues a key again") {
  REQUIRE(marks.add("a", Knowledge::kUnknown));
  REQUIRE(marks.add("a", Knowledge::kReported));
  CHECK(of_present("a") == Knowledge::kUnknown);
  CHECK(progress.now().marked == 1);

  REQUIRE(marks.begin_load("a"));
  REQUIRE(marks.add("a", Knowledge::kReported));
  CHECK(progress.now().marked == 2);
  marks.end_load("a");
  CHECK(of_present("a") == Knowledge::kReported);

  REQUIRE(marks.begin_load("a"));
  marks.end_load("a");
  CHECK(of_present("a") == Knowledge::kKnown);
}

TEST_CASE_FIXTURE(ComparedShard, "F14: after a reset, only a key that a command loads is known") {
  REQUIRE(marks.add("a", Knowledge::kReported));
  const uint64_t earlier_resets = progress.resets();
  progress.reset();
  CHECK(of_present("b") == Knowledge::kUnknown);

  marks.catch_up();
  marks.note_compared(earlier_resets);
  CHECK(of_present("a") == Knowledge::kUnknown);
  CHECK(of_present("b") == Knowledge::kUnknown);
  REQUIRE(marks.begin_load("a"));
  marks.note_loaded(Key("a"));
  CHECK(!marks.awaits_load("a"));
  CHECK(of_present("a") == Knowledge::kKnown);
}

TEST_CASE_FIXTURE(ComparedShard, "a start of a mirror removes its marks") {
  REQUIRE(marks.add("a", Knowledge::kReported));
  progress.start_over();
  marks.catch_up();
  CHECK(!marks.begin_load("a"));
}

TEST_CASE_FIXTURE(ComparedShard, "F12: a lost key whose mark a start has removed makes a gap") {
  const uint64_t gaps = progress.now().gaps;
  REQUIRE(marks.add("a", Knowledge::kUnknown));
  progress.start_over();
  marks.catch_up();
  marks.set_misleading("a", true);
  CHECK(progress.now().gaps > gaps);
}

TEST_CASE_FIXTURE(ComparedShard, "F15: a key whose load fails stays marked") {
  using enum ShardMarks::Failure;
  REQUIRE(marks.add("a", Knowledge::kReported));
  REQUIRE(marks.begin_load("a"));
  CHECK(marks.fail_load("a") == kFirst);
  CHECK(of_present("a") == Knowledge::kUnknown);
  marks.set_misleading("a", true);
  CHECK(marks.fail_load("a") == kOfMisleadingKey);
  CHECK(marks.fail_load("a") == kRepeated);
}

}  // namespace cobnut
