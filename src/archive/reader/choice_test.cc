#include "archive/reader/choice.h"

#include <doctest/doctest.h>

#include "archive/testing/test_archive.h"

namespace cobnut::archive {
namespace {

// The history's name, or the error.
std::string master_at(Bucket& bucket, int64_t time_ms) {
  Result<Catalog> catalog = Catalog::read(bucket);
  auto history = history_at(*catalog, time_ms);
  return history.ok() ? (*history)->name : history.error();
}

bool is_gap(const std::string& answer) { return answer.find("in a gap") != std::string::npos; }

TEST_CASE("a restore follows the master of that time") {
  testing::TestArchive archive;
  History first = archive.add_history(100, 200);
  CHECK(master_at(archive, 99).find("before the oldest point") != std::string::npos);
  CHECK(master_at(archive, 100) == first.name);
  CHECK(master_at(archive, 900) == first.name);

  SUBCASE("a gap begins at the first change that the parent lacks") {
    History second = archive.add_history(300, 400, &first);
    second.leaves_ms = 250;
    archive.publish(second);
    CHECK(master_at(archive, 249) == first.name);
    CHECK(is_gap(master_at(archive, 250)));
    CHECK(master_at(archive, 300) == second.name);
    CHECK(master_at(archive, kNewestMs) == second.name);
  }
  SUBCASE("a broken history has an end") {
    first.end_reason = EndReason::kBroken;
    archive.publish(first);
    CHECK(is_gap(master_at(archive, 201)));
    CHECK(master_at(archive, kNewestMs) == first.name);
  }
  SUBCASE("a server that comes back empty makes it ask, until the data are restored") {
    archive.add_history(300, 400);
    CHECK(master_at(archive, kNewestMs).starts_with("several histories"));
    const History restored = archive.add_history(500, 600, &first);
    CHECK(master_at(archive, kNewestMs) == restored.name);
  }
  SUBCASE("a copy that runs beside the original makes it ask") {
    archive.add_history(150, 400, &first);
    CHECK(master_at(archive, 149) == first.name);
    CHECK(master_at(archive, 160).starts_with("several histories"));
    CHECK(master_at(archive, kNewestMs).starts_with("several histories"));
  }
  SUBCASE("times do not decide between two deployments") {
    History staging = archive.add_history(150, 250);
    CHECK(master_at(archive, 220).starts_with("several histories"));
    staging = archive.add_history(300, 400, &staging);
    CHECK(master_at(archive, 350).starts_with("several histories"));
    staging.changed_ms = staging.until_ms = 2000;
    archive.publish(staging);
    CHECK(master_at(archive, 220).starts_with("several histories"));
    CHECK(master_at(archive, 1900) == staging.name);
    first.keep_ms = 9000;
    archive.publish(first);
    CHECK(master_at(archive, kNewestMs).starts_with("several histories"));
  }
  SUBCASE("a manifest that the bucket refuses reaches only its own points") {
    const History second = archive.add_history(300, 400, &first);
    archive.refused = {VersionId{first.name, 1}.name()};
    CHECK(master_at(archive, kNewestMs) == second.name);
    CHECK(master_at(archive, 150).starts_with("cannot read"));
  }
  SUBCASE("an old master that returns and steps down does not count") {
    const History promoted = archive.add_history(300, 310, &first);
    History returned = archive.add_history(400, 410, &first);
    returned.end_reason = EndReason::kDemoted;
    archive.publish(returned);
    CHECK(master_at(archive, kNewestMs) == promoted.name);
  }
  SUBCASE("a history without its manifest is not passed over") {
    const History second = archive.add_history(300, 400, &first);
    archive.objects.erase(VersionId{second.name, 1}.name());
    CHECK(master_at(archive, kNewestMs).ends_with(second.name + ".* is missing"));
    CHECK(master_at(archive, 150) == first.name);
  }
}

TEST_CASE("at any time a slot belongs to one numbered shard") {
  Catalogs catalogs;
  const auto add_shard = [&](const char* id, const char* slots, int64_t since_ms,
                             int64_t until_ms) {
    testing::TestArchive archive;
    History history = archive.add_history(since_ms, until_ms);
    history.slot_changes = {{since_ms, slots}};
    archive.publish(history);
    catalogs[id] = *Catalog::read(archive);
  };
  const auto shard_at = [&](int64_t time_ms, const char* number) {
    Result<Choice> choice = choose(catalogs, {"now", "", number}, time_ms);
    return choice.ok() ? choice->shard : choice.error();
  };
  add_shard("a", "0-8191", 100, 200);
  add_shard("b", "8192-16383", 100, 120);
  SUBCASE("a new cluster follows") {
    add_shard("c", "0-99", 300, 400);
    add_shard("d", "100-16383", 300, 400);
    CHECK(shard_at(150, "0") + shard_at(150, "1") == "ab");
    CHECK(shard_at(350, "0") + shard_at(350, "1") == "cd");
    CHECK(shard_at(350, "2").starts_with("there was no such shard"));
  }
  SUBCASE("a shard of another cluster runs beside them") {
    add_shard("c", "0-99", 110, 400);
    CHECK(shard_at(150, "0").starts_with("several clusters"));
  }
}

TEST_CASE("the point before a flush lies before that flush on every shard") {
  std::map<std::string, Catalog> catalogs;
  std::string until;
  for (const int64_t flush_ms : {150, 170, 160}) {
    testing::TestArchive archive;
    History history = archive.add_history(100, 200);
    history.flushes = {{.time_ms = flush_ms, .record = {1, 160}, .base = 1}};
    archive.publish(history);
    catalogs["at " + std::to_string(flush_ms)] = *Catalog::read(archive);
    until = history.point_before(history.flushes[0]);
  }
  CHECK(choose(catalogs, {until, "", "at 150"}, 0)->time_ms == 150);
  CHECK(choose(catalogs, {until, "", "at 150"}, 0)->before.has_value());
  CHECK(choose(catalogs, {until, "", "at 170"}, 0)->time_ms == 159);
}

TEST_CASE("a guest that took over does not stand for an owner that returns") {
  testing::TestArchive archive;
  const History first = archive.add_history(100, 200);
  History guest = archive.add_history(300, 400, &first);
  guest.is_takeover = true;
  guest.leaves_ms = 300;
  archive.publish(guest);
  History later = archive.add_history(500, 600, &first);
  later.leaves_ms = 250;
  archive.publish(later);
  CHECK(master_at(archive, 249) == first.name);
  CHECK(is_gap(master_at(archive, 250)));
  CHECK(master_at(archive, 350).find("--history " + later.name) != std::string::npos);
  later.is_takeover = true;  // An operator has restored older data.
  archive.publish(later);
  CHECK(master_at(archive, 350) == guest.name);
}

}  // namespace
}  // namespace cobnut::archive
