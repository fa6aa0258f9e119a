// Tests the rules by random walks through one migration. Masters on both sides die at any moment. A
// record that was not yet acknowledged then stays or vanishes. Messages come late, twice or never.
#include "cluster/slot_migration/migration_rules.h"

#include <doctest/doctest.h>

#include <random>

namespace cobnut::cluster {
namespace {

// Each value weakens one rule: a node assumes a condition instead of checking it.
enum class Weaker : uint8_t { kNo, kGrantEarly, kRefuseEarly, kTakeBack, kGrantOpen, kClaimEarly };

class MigrationWorld {
 public:
  explicit MigrationWorld(Weaker weaker) : weaker_(weaker) {}

  void happen(uint64_t what) {
    switch (what % 12) {
      case 0:
        written_ += source_serves() ? 1 : 0;
        return;
      case 1:
        return close_and_send();
      case 2:
      case 3:
        return step_source(what / 12 % 4 == 0);
      case 4:
      case 5:
        return step_target();
      case 6:
        given_answered_ = given_;
        return;
      case 7:
        verdict_answered_ = verdict_;
        return;
      case 8:
        requested_ |= complete_;
        return;
      case 9:
        return kill_source(what / 12 % 4);
      default:
        return kill_target(what / 12 % 4);
    }
  }

  // Runs some rounds in which nobody dies and all messages arrive.
  void calm_down() {
    for (int round = 0; round < 5; round++) {
      given_answered_ = given_;
      verdict_answered_ = verdict_;
      step_source(true);
      step_target();
    }
  }

  bool source_serves() const { return !given_ && !closed_; }
  bool target_serves() const { return claimed_; }
  bool has_lost() const {
    return claimed_ &&
           (source_serves() || copied_ != written_ || verdict_ != ImportVerdict::kTaken);
  }

 private:
  void close_and_send() {
    if (!source_serves() || verdict_ != ImportVerdict::kNone) return;
    closed_ = complete_ = true;
    copied_ = written_;
  }

  void step_source(bool is_late) {
    const SourceStep step =
        source_step({.has_record = given_,
                     .is_answered = given_answered_ == given_ || weaker_ == Weaker::kGrantEarly,
                     .is_closed = closed_ || weaker_ == Weaker::kGrantOpen,
                     .is_requested = requested_,
                     .is_late = is_late,
                     .is_refused = refused_ || (is_late && weaker_ == Weaker::kTakeBack)});
    granted_ |= step == SourceStep::kGrant;
    given_ |= step == SourceStep::kRecord;
    if (step == SourceStep::kTakeBack || step == SourceStep::kReopen) given_ = closed_ = false;
  }

  void step_target() {
    const Weaker hurry =
        verdict_ == ImportVerdict::kTaken ? Weaker::kClaimEarly : Weaker::kRefuseEarly;
    const TargetStep step =
        target_step({.record = verdict_,
                     .is_answered = verdict_answered_ == verdict_ || weaker_ == hurry,
                     .is_complete = complete_,
                     .is_granted = granted_});
    if (step == TargetStep::kRecordTaken) verdict_ = ImportVerdict::kTaken;
    if (step == TargetStep::kRecordRefused) verdict_ = ImportVerdict::kRefused;
    claimed_ |= step == TargetStep::kClaim;
    refused_ |= step == TargetStep::kRefuse;
  }

  // If `chance` is 0, the master dies and loses its unacknowledged record. If it is 1, the master
  // dies and the record stays. If it is 2 or 3, nobody dies.
  void kill_source(uint64_t chance) {
    if (chance < 2) closed_ = false;
    if (chance == 0) given_ = given_answered_;
  }
  void kill_target(uint64_t chance) {
    if (chance < 2) complete_ = false;
    if (chance == 0) verdict_ = verdict_answered_;
  }

  const Weaker weaker_;
  bool given_ = false, given_answered_ = false, closed_ = false;
  ImportVerdict verdict_ = ImportVerdict::kNone, verdict_answered_ = ImportVerdict::kNone;
  bool complete_ = false, claimed_ = false;
  int written_ = 0, copied_ = 0;                                // writes that the source answered
  bool requested_ = false, granted_ = false, refused_ = false;  // messages that were ever sent
};

struct WalkEnds {
  int lost = 0, moved = 0, stayed = 0, stuck = 0;
};

WalkEnds walk_migrations(Weaker weaker) {
  constexpr int kWalks = 10'000, kSteps = 100;
  std::mt19937_64 random(1);
  WalkEnds ends;
  for (int walk = 0; walk < kWalks; walk++) {
    MigrationWorld world(weaker);
    for (int step = 0; step < kSteps && !world.has_lost(); step++) world.happen(random());
    if (!world.has_lost()) world.calm_down();
    (world.has_lost()        ? ends.lost
     : world.target_serves() ? ends.moved
     : world.source_serves() ? ends.stayed
                             : ends.stuck)++;
  }
  return ends;
}

TEST_CASE("slot migration: no answered write is lost, and one side serves the slots in the end") {
  const WalkEnds ends = walk_migrations(Weaker::kNo);
  CHECK(ends.lost == 0);
  CHECK(ends.stuck == 0);
  CHECK(ends.moved > 100);
  CHECK(ends.stayed > 100);
}

TEST_CASE("slot migration: each weaker rule loses a write") {
  CHECK(walk_migrations(Weaker::kGrantEarly).lost > 0);
  CHECK(walk_migrations(Weaker::kRefuseEarly).lost > 0);
  CHECK(walk_migrations(Weaker::kTakeBack).lost > 0);
  CHECK(walk_migrations(Weaker::kGrantOpen).lost > 0);
  CHECK(walk_migrations(Weaker::kClaimEarly).lost > 0);
}

}  // namespace
}  // namespace cobnut::cluster
