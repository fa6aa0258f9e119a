// Tests each part with one example. The random walks in tests/simulator check the rule as a whole.
#include "cluster/backups/rule.h"

#include <doctest/doctest.h>

#include "cluster/testing/test_ids.h"

namespace cobnut::cluster {
namespace {

Roster roster_with(std::vector<CopyList> lists) {
  return {{5, 2}, id_of('9'), id_of('a'), std::move(lists)};
}

TEST_CASE("rule: a copy acknowledges only what it may be trusted with after a crash") {
  CHECK(may_acknowledge(Trust::kNone, 30, 20, 0));
  CHECK(may_acknowledge(Trust::kBeginning, 30, 20, 20));
  CHECK_FALSE(may_acknowledge(Trust::kBeginning, 30, 20, 19));
  CHECK(may_acknowledge(Trust::kAll, 30, 20, 30));
  CHECK_FALSE(may_acknowledge(Trust::kAll, 30, 20, 29));
  CHECK(DataVersion::of(Trust::kNone, {5, 2}, 30).is_empty());
}

TEST_CASE("rule: an epoch is promised once, and earlier masters are not followed") {
  Promise promise(5);
  CHECK_FALSE(promise.give(5));
  CHECK(promise.give(6));
  CHECK_FALSE(promise.follow(5));
  CHECK(promise.follow(8));
  CHECK_FALSE(promise.give(7));
}

TEST_CASE("rule: a master answers what enough copies of each list have") {
  Acknowledgements acks;
  acks.take(id_of('a'), 30);
  acks.take(id_of('b'), 20);
  acks.take(id_of('b'), 5);  // It arrives out of order.
  acks.take(id_of('c'), 10);
  CHECK(acks.reach({ids_of("abcd"), 1}) == 20);
  CHECK(acks.reach({ids_of("abcd"), 3}) == 0);
  CHECK(acks.reach({ids_of("a"), 2}) == 30);
  CHECK(acks.reach({ids_of("abc"), 0}) == 10);
  const Roster roster = roster_with({{ids_of("ac"), 1}, {ids_of("ab"), 1}});
  CHECK(acks.answerable(roster, 10) == 10);
  CHECK(acks.answerable(roster, 11) == 0);
}

TEST_CASE("rule: most witnesses agree in place of a silent copy") {
  const Roster roster =
      roster_with({{ids_of("ab"), 1, ids_of("123")}, {ids_of("a"), 1, ids_of("123")}});
  RosterRound round(roster, 20);
  Acknowledgements acks;
  CHECK_FALSE(round.may_tell_witnesses(acks));
  acks.take(id_of('a'), 20);
  CHECK(round.may_tell_witnesses(acks));
  round.take_stored(id_of('1'), roster.version);
  round.take_stored(id_of('2'), {5, 1});
  CHECK_FALSE(round.may_end_change(acks));
  round.take_stored(id_of('3'), roster.version);
  CHECK(round.may_end_change(acks));
  CHECK_FALSE(round.is_answered(acks));
  CHECK(round.is_refused(ids_of("1")));
}

TEST_CASE("rule: a witness refuses older rosters, and masters before its promise") {
  Witness witness;
  CHECK(witness.store({5, 2}));
  CHECK_FALSE(witness.allow(6, {5, 1}));
  CHECK(witness.allow(6, {5, 2}));
  CHECK_FALSE(witness.allow(6, {5, 2}));
  CHECK_FALSE(witness.store({5, 3}));
}

TEST_CASE("rule: a candidate needs all copies but the backups, and none with newer data") {
  const Roster roster = roster_with({{ids_of("abc"), 1}});
  Candidacy candidacy(id_of('b'), 6, {roster.version, 30, true});
  candidacy.take_answer(id_of('c'), 5, {roster.version, 20, true});
  CHECK_FALSE(candidacy.may_win(roster));
  SUBCASE("a whole copy answers") {
    candidacy.take_answer(id_of('c'), 6, {roster.version, 30, true});
    CHECK(candidacy.may_win(roster));
    candidacy.take_answer(id_of('a'), 6, {roster.version, 31, false});
    CHECK_FALSE(candidacy.may_win(roster));
  }
  SUBCASE("a copy that has lost its end counts only if all answer") {
    candidacy.take_answer(id_of('c'), 6, {roster.version, 20, false});
    CHECK_FALSE(candidacy.may_win(roster));
    candidacy.take_answer(id_of('a'), 6, {});
    CHECK(candidacy.may_win(roster));
  }
}

TEST_CASE("rule: a candidate needs most witnesses for its own epoch") {
  const Roster roster = roster_with({{ids_of("ab"), 1, ids_of("123")}});
  Candidacy candidacy(id_of('b'), 6, {roster.version, 30, true});
  candidacy.take_allowance(id_of('1'), 6);
  candidacy.take_allowance(id_of('2'), 5);
  CHECK_FALSE(candidacy.may_win(roster));
  candidacy.take_allowance(id_of('2'), 6);
  CHECK(candidacy.may_win(roster));
}

}  // namespace
}  // namespace cobnut::cluster
