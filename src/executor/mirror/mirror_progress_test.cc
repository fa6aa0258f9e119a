#include "executor/mirror/mirror_progress.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

// The first pass began at the time 1000, and has found no row.
struct ScannedProgress {
  static constexpr uint64_t kRole = 7;
  static constexpr int64_t kMaxStaleMs = 500;

  ScannedProgress() {
    progress.set_method(MirrorMethod::kFollow, {});
    finish_scan();
    progress.note_pass(kRole, 1000, progress.now().gaps);
  }
  void finish_scan() { progress.note_scanned(progress.resets(), progress.now().gaps); }
  void settle_all() { progress.settle_up_to(progress.now().marked); }
  std::optional<int64_t> as_of_ms() const { return progress.now().as_of_ms(kRole); }

  uint64_t role = kRole;
  KeyDirectory directory;
  ProgressTracker progress{directory, [this] { return role; }};
};

}  // namespace

TEST_CASE_FIXTURE(ScannedProgress, "F14: a reset stops the age until its scan is loaded") {
  progress.reset();
  CHECK(!progress.is_scanned());
  REQUIRE(progress.enqueue("a", true));
  finish_scan();
  CHECK(progress.is_scanned());
  progress.note_followed(kRole, 1100, kMaxStaleMs);
  CHECK(as_of_ms() == 1000);

  settle_all();
  progress.note_followed(kRole, 1200, kMaxStaleMs);
  CHECK(as_of_ms() == 1200);
  CHECK(!progress.now().as_of_ms(kRole + 1));
}

TEST_CASE_FIXTURE(ScannedProgress, "F13: no pass from before a gap brings the age back") {
  const MirrorProgress before = progress.now();
  progress.note_gap();
  progress.note_scanned(before.resets, before.gaps);
  progress.note_pass(kRole, 1100, before.gaps);
  CHECK(!progress.is_scanned());
  CHECK(!as_of_ms());
  progress.note_pass(kRole, 1200, progress.now().gaps);
  CHECK(as_of_ms() == 1200);
}

TEST_CASE_FIXTURE(ScannedProgress, "F13: a lost key voids the age until it is loaded") {
  const MirrorProgress before = progress.now();
  REQUIRE(progress.enqueue("lost", true));
  progress.note_loss();
  CHECK(progress.now().losses > before.losses);
  CHECK(!as_of_ms());
  SUBCASE("later keys do not matter") {
    REQUIRE(progress.enqueue("later", true));
    uint64_t last = 0;
    CHECK(progress.next_keys(1, &last) == std::vector<std::string>{"lost"});
    progress.settle_up_to(last);
    CHECK(as_of_ms() == 1000);
  }
  SUBCASE("a start forgets the key, and so makes a gap") {
    progress.start_over();
    CHECK(!progress.now().has_queued_keys());
    CHECK(progress.now().gaps > before.gaps);
    CHECK(!as_of_ms());
  }
}

TEST_CASE_FIXTURE(ScannedProgress, "a mirror's full queue takes only keys that have a mark") {
  REQUIRE(progress.enqueue(std::string(MirrorProgress::kQueueBytesMax / 2, 'k'), true));
  CHECK(progress.enqueue("marked", false));
  CHECK(as_of_ms() == 1000);
  CHECK(!progress.enqueue("new", true));
  CHECK(!as_of_ms());
  settle_all();
  CHECK(progress.enqueue("new", true));
}

TEST_CASE_FIXTURE(ScannedProgress, "F17: only a gap in loaded data forbids to inherit an age") {
  role = MirrorProgress::kNoRole;
  progress.note_gap();
  progress.inherit(kRole, 900);
  CHECK(as_of_ms() == 900);
  role = kRole;
  progress.note_gap();
  progress.inherit(kRole, 900);
  CHECK(!as_of_ms());
}

TEST_CASE_FIXTURE(ScannedProgress, "F18: only a pass makes a polled mirror younger") {
  progress.set_method(MirrorMethod::kPoll, {});
  progress.note_followed(kRole, 1100, kMaxStaleMs);
  CHECK(as_of_ms() == 1000);
  progress.promise(1100);
  CHECK(!as_of_ms());
  progress.note_pass(kRole, 1100, progress.now().gaps);
  CHECK(as_of_ms() == 1100);
}

TEST_CASE_FIXTURE(ScannedProgress, "F19: the keys of a new slot come from the directory") {
  SUBCASE("without one, the slot makes a gap") {
    CHECK(!progress.keys_of_new_slot(5, kRole));
    CHECK(!progress.is_scanned());
  }
  SUBCASE("an unfinished one voids the age until the scan's keys are loaded") {
    directory.begin_scan(kRole);
    directory.add(5, "a");
    CHECK(progress.keys_of_new_slot(5, kRole) == std::vector<std::string>{"a"});
    CHECK(!as_of_ms());
    REQUIRE(progress.enqueue("b", true));
    finish_scan();
    CHECK(!as_of_ms());
    settle_all();
    CHECK(as_of_ms() == 1000);
  }
}

TEST_CASE_FIXTURE(ScannedProgress, "a mirror with trouble serves until it is max-stale old") {
  CHECK(progress.stats(kRole, 1499, kMaxStaleMs).state == MirrorState::kWhole);
  progress.set_trouble(MirrorState::kFailing, "locked");
  const MirrorStats stats = progress.stats(kRole, 1499, kMaxStaleMs);
  CHECK(stats.state == MirrorState::kFailing);
  CHECK(stats.cause == "locked");
  CHECK(stats.age_ms == 499U);
  CHECK(stats.serves);
  CHECK(!progress.stats(kRole, 1500, kMaxStaleMs).serves);
}

}  // namespace cobnut
