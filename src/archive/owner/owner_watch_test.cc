#include "archive/owner/owner_watch.h"

#include <doctest/doctest.h>

#include <random>

#include "archive/testing/test_archive.h"

namespace cobnut::archive {
namespace {

using Verdict = OwnerWatch::Verdict;

constexpr int64_t kSignMs = 30'000, kStepMs = 1000;

// A master with its successors, on a clock of the test. It leaves signs while it runs.
struct OwnerModel {
  OwnerModel() { begin(); }

  void begin() {
    const History before = history;
    history = archive.add_history(now_ms, now_ms, before.name.empty() ? nullptr : &before);
    history.sign_ms = kSignMs;
    version = 1;
    runs = true;
    sign();
  }
  void sign() {
    history.until_ms = signed_ms = now_ms;
    const VersionId id{history.name, ++version};
    archive.objects[id.name()] = encode_history(id, history);
  }
  void end(EndReason end_reason) {
    history.end_reason = end_reason;
    if (end_reason != EndReason::kOpen) sign();
    runs = false;
  }
  void step() {
    now_ms += kStepMs;
    if (runs && !archive.is_away && now_ms - signed_ms >= kSignMs) sign();
  }
  // Returns the verdict, or kUnknown after so long.
  Verdict watch_for(OwnerWatch& watch, int64_t ms) {
    for (const int64_t until_ms = now_ms + ms; now_ms < until_ms; step()) {
      Result<Verdict> verdict = watch.look(now_ms);
      if (verdict.ok() && *verdict != Verdict::kUnknown) return *verdict;
    }
    return Verdict::kUnknown;
  }
  OwnerWatch watcher(Role role) { return {archive, "", role, {history.name}}; }

  testing::TestArchive archive;
  History history;
  uint64_t version = 0;
  int64_t now_ms = 1'000'000, signed_ms = 0;
  bool runs = false;
};

TEST_CASE_FIXTURE(OwnerModel, "an owner that returns or is elected waits for nobody") {
  OwnerWatch watch = watcher(Role::kOwner);
  CHECK(*watch.look(now_ms) == Verdict::kGone);
  OwnerWatch stranger(archive, "", Role::kOwner, {});
  CHECK(watch_for(stranger, 3 * kSignMs) == Verdict::kAlive);
}

TEST_CASE_FIXTURE(OwnerModel, "a promoted replica waits for its old master, and is never a copy") {
  OwnerWatch watch = watcher(Role::kPromoted);
  CHECK(watch_for(watch, 10 * kSignMs) == Verdict::kUnknown);
  SUBCASE("the old master steps down") {
    end(EndReason::kDemoted);
    CHECK(watch_for(watch, kStepMs) == Verdict::kGone);
  }
  SUBCASE("it is killed, returns as a master, and is killed again") {
    end(EndReason::kOpen);
    CHECK(watch_for(watch, kSignMs) == Verdict::kUnknown);
    begin();
    CHECK(watch_for(watch, 5 * kSignMs) == Verdict::kUnknown);
    end(EndReason::kOpen);
    CHECK(watch_for(watch, 3 * kSignMs + 2 * kStepMs) == Verdict::kGone);
  }
}

TEST_CASE_FIXTURE(OwnerModel, "a successor never becomes a copy") {
  OwnerWatch watch = watcher(Role::kGuest);
  SUBCASE("the owner has stopped") {
    end(EndReason::kStopped);
    CHECK(*watch.look(now_ms) == Verdict::kGone);
    return;
  }
  end(EndReason::kOpen);
  CHECK(watch_for(watch, kSignMs / 2) == Verdict::kUnknown);
  SUBCASE("a manifest of the dead owner arrives late") { sign(); }
  SUBCASE("another guest takes over first") {
    CHECK(watch_for(watch, 2 * kSignMs) == Verdict::kUnknown);
    history = {};
    begin();
  }
  CHECK(watch_for(watch, 3 * kSignMs + 2 * kStepMs) == Verdict::kGone);
}

TEST_CASE("a guest never takes over from an owner that restarts, fails over or loses its bucket") {
  for (uint32_t seed = 0; seed < 300; seed++) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    OwnerModel owner;
    OwnerWatch watch(owner.archive, "", random() % 2 == 0 ? Role::kGuest : Role::kOwner, {});
    Verdict verdict = owner.watch_for(watch, kStepMs);
    for (int event = 0; event < 10 && verdict == Verdict::kUnknown; event++) {
      const bool is_outage = random() % 4 == 0;
      owner.archive.is_away = is_outage;
      if (!is_outage) owner.end(EndReason{static_cast<uint8_t>(random() % 4)});
      verdict = owner.watch_for(watch, random() % ((is_outage ? 10 : 2) * kSignMs - 2 * kStepMs));
      owner.archive.is_away = false;
      owner.step();
      if (!is_outage) owner.begin();
      if (verdict == Verdict::kUnknown) verdict = owner.watch_for(watch, random() % kSignMs + 1);
    }
    if (verdict == Verdict::kUnknown) verdict = owner.watch_for(watch, 3 * kSignMs);
    REQUIRE(verdict == Verdict::kAlive);
  }
}

TEST_CASE("an origin comes back from its record") {
  const Origin origin{
      true, "", new_history_name(1000), {{"url", "s3://a/b \"c\""}, {"region", ""}}};
  const std::optional<Origin> read = Origin::decode(origin.encode());
  CHECK((read && read->is_copy && read->history == origin.history && read->place == origin.place));
  CHECK(!Origin::decode(""));
}

}  // namespace
}  // namespace cobnut::archive
