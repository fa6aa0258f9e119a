#include "archive/writer/pruning.h"

#include <doctest/doctest.h>

#include <random>

#include "archive/reader/listing.h"
#include "archive/testing/test_archive.h"

namespace cobnut::archive {
namespace {

struct PruningTest {
  template <typename Id>
  bool has(const Id& id) const {
    return archive.objects.contains(id.name());
  }
  void prune_at(const History& own, int64_t now_ms, int64_t keep_ms = 1000) {
    CHECK(prune(archive, own.name, {now_ms, keep_ms})->own_damage.empty());
    CHECK(!list_archive(archive)->has_problems);
  }

  testing::TestArchive archive;
  History first = archive.add_history(100, 300);
  const PieceId old = archive.add_base(first, 200);
};

TEST_CASE_FIXTURE(PruningTest, "pruning keeps what a point within archive-keep needs") {
  SUBCASE("a base goes when the next one is old enough") {
    prune_at(first, 1199);
    CHECK(has(BaseId{first.name, 1, 100}));
    prune_at(first, 1200);
    CHECK(archive.objects.size() == 4);  // the manifest, a base, its piece, and the stream's
  }
  SUBCASE("a piece outlives its history while a successor uses it, wherever a pass ends") {
    History second = archive.add_history(400, 500, &first);
    archive.add_base(second, 450, old);
    for (;;) {
      archive.removals_left = 1;
      if (prune(archive, second.name, {9000, 1000})->refusal.empty()) break;
      CHECK(!list_archive(archive)->has_problems);
    }
    CHECK(!has(VersionId{first.name, 1}));
    CHECK(has(old));
    CHECK(archive.objects.size() == 4);
  }
  SUBCASE("a server that started empty keeps the others' newest point, and their archive-keep") {
    first.end_reason = EndReason::kStopped;
    archive.publish(first);
    const History second = archive.add_history(350, 360, &first);
    const History empty = archive.add_history(400, 500);
    prune_at(empty, 1100, 1);
    CHECK(has(BaseId{first.name, 1, 100}));
    prune_at(empty, 1'000'000'000);
    CHECK(has(second.newest_base));
  }
  SUBCASE("a restored copy spares an idle master, which learns of it") {
    History copy = archive.add_history(400, 500, &first);
    copy.server = "drill:6379";
    archive.publish(copy);
    prune_at(copy, 1100, 1);
    CHECK(has(BaseId{first.name, 1, 100}));
    CHECK(prune(archive, first.name, {1100, 1000})->other_master == "drill:6379");
    CHECK(prune(archive, copy.name, {1100, 1000})->other_master.empty());
  }
  SUBCASE("a refused deletion stops no other, and its base stays whole") {
    History other = archive.add_history(400, 500);
    archive.add_base(other, 450);
    archive.refused = {BaseId{first.name, 1, 100}.name()};
    archive.reads_refused = false;
    CHECK(!prune(archive, first.name, {9000, 1000})->refusal.empty());
    CHECK(!has(BaseId{other.name, 1, 400}));
    CHECK(!list_archive(archive)->has_problems);
  }
  SUBCASE("a history that begins during the pass keeps its pieces") {
    std::optional<History> late;
    archive.before_list = [&](const std::string& directory) {
      if (directory == kDataPrefix && !late) late = archive.add_history(8000, 8000);
    };
    prune_at(first, 9000);
    CHECK(has(PieceId{{late->name}, 1}));
  }
  SUBCASE("a piece that may still be arriving is not offered for verification") {
    const PieceId arriving{{first.name}, first.stream_pieces + 1};
    archive.objects[arriving.name()] = "half";
    Result<Pruned> pruned = prune(archive, first.name, {9000, 1000});
    CHECK(
        (has(arriving) && !pruned->complete.contains(arriving) && pruned->complete.contains(old)));
  }
  SUBCASE("nothing goes if the newest point is damaged") {
    archive.objects.erase(old.name());
    archive.removals_left = 0;
    CHECK(prune(archive, first.name, {9000, 1000})->own_damage.find(old.name()) !=
          std::string::npos);
  }
}

TEST_CASE_FIXTURE(PruningTest, "a history stays as long as any of its writers asks") {
  SUBCASE("a shorter archive-keep reaches the ancestors only by an order") {
    first.end_reason = EndReason::kStopped;
    archive.publish(first);
    const History second = archive.add_history(400, 500, &first);
    prune_at(second, 1100, 1);
    CHECK(has(BaseId{first.name, 1, 100}));
    CHECK(prune(archive, second.name, {1100, 1, true}).ok());
    CHECK(!has(VersionId{first.name, 1}));
  }
  SUBCASE("an order does not reach the histories before a takeover") {
    History drill = archive.add_history(400, 500, &first);
    drill.is_takeover = true;
    archive.publish(drill);
    CHECK(prune(archive, drill.name, {1100, 1, true}).ok());
    CHECK(has(BaseId{first.name, 1, 100}));
  }
  SUBCASE("an ancestor stays as long as another line that continues it asks") {
    History production = archive.add_history(400, 500, &first);
    production.keep_ms = 9000;
    archive.publish(production);
    const History copy = archive.add_history(410, 500, &first);
    CHECK(prune(archive, copy.name, {5000, 1, true}).ok());
    CHECK(has(BaseId{first.name, 1, 100}));
  }
}

TEST_CASE("a set of pieces equals a plain set") {
  std::mt19937 random(1);
  const auto any_run = [&] {
    return PieceRun{{{random() % 2 == 0 ? "a" : "b"}, random() % 400}, 1 + random() % 5};
  };
  PieceSet set;
  std::set<PieceId> plain;
  for (int step = 0; step < 500; step++) {
    PieceRun added = any_run(), asked = any_run();
    for (set.add(added); added.count-- > 0; added.first.number++) plain.insert(added.first);
    const std::optional<PieceId> found = set.first_missing(asked);
    for (; asked.count > 0 && plain.contains(asked.first); asked.count--) asked.first.number++;
    CHECK((asked.count == 0 ? !found : found == asked.first));
  }
}

TEST_CASE_FIXTURE(PruningTest, "a borrowed base keeps the parent's stream") {
  History second = archive.add_history(400, 500, &first);
  const PieceId borrowed{{first.name}, 2}, reused{{first.name, Series::Kind::kBase}, 1};
  const std::string name = second.newest_base.name();
  Base base{.files = {}, .borrowed_stream = {{borrowed, 1}}};
  base.files[{.number = 1}].append({old, 1});
  archive.objects[name] = encode_base(name, base);
  archive.add_base(second, 450, reused);
  prune_at(second, 1449);
  CHECK(!has(VersionId{first.name, 1}));
  CHECK((has(old) && has(borrowed) && has(reused)));
  prune_at(second, 1450);
  CHECK((!has(old) && !has(borrowed) && has(reused)));
}

TEST_CASE_FIXTURE(PruningTest, "a busy master learns of another one that has run beside it") {
  History staging = archive.add_history(150, 280);
  staging.server = "staging:6379";
  staging.sign_ms = 10;
  archive.publish(staging);
  CHECK(prune(archive, first.name, {300, 1000})->other_master == "staging:6379");
  first.until_ms = 400;
  archive.publish(first);
  CHECK(prune(archive, first.name, {400, 1000})->other_master.empty());
}

}  // namespace
}  // namespace cobnut::archive
