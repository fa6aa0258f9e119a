#include "cluster/backups/roster.h"

#include <doctest/doctest.h>

#include "cluster/testing/test_ids.h"

namespace cobnut::cluster {
namespace {

Roster changing_roster() {
  return {
      {7, 3}, id_of('9'), id_of('a'), {{ids_of("ab"), 1, ids_of("123")}, {ids_of("ac"), 2, {}}}};
}

// Each letter and each of 1, 2, 3 and 9 after the version becomes an id; '#' is the number 1.
std::string spelled(const std::string& version, Bytes rest) {
  std::string text = version;
  for (const char c : rest)
    text += c == '#' ? "1" : std::isalnum(c) != 0 ? id_of(c).text() : std::string(1, c);
  return text;
}

TEST_CASE("roster: a short list has fewer backups, and backup-count 0 has no witnesses") {
  CHECK(CopyList{ids_of("abc"), 1}.backups() == 1);
  CHECK(CopyList{ids_of("ab"), 2}.backups() == 1);
  CHECK(CopyList{ids_of("a"), 2}.backups() == 0);
  CHECK(CopyList{ids_of("a"), 1, ids_of("123")}.has_witnesses());
  CHECK_FALSE(CopyList{ids_of("a"), 0, ids_of("123")}.has_witnesses());
  CHECK_FALSE(CopyList{ids_of("a"), 1}.has_witnesses());
}

TEST_CASE("roster: most witnesses are more than half, and strangers do not count") {
  const CopyList list = {ids_of("a"), 1, ids_of("1234")};
  CHECK(list.are_most_witnesses(ids_of("124")));
  CHECK_FALSE(list.are_most_witnesses(ids_of("12")));
  CHECK_FALSE(list.are_most_witnesses(ids_of("12256")));
}

TEST_CASE("roster: each successor has a higher version") {
  const Roster roster = changing_roster();
  CHECK(roster.copies() == ids_of("abc"));
  CHECK(roster.witnesses() == ids_of("123"));

  const Roster longer = roster.with_list({ids_of("ad"), 1});
  CHECK(longer.version == RosterVersion{7, 4});
  CHECK(longer.copies() == ids_of("abcd"));

  const Roster ended = longer.with_last_list();
  CHECK(ended.version == RosterVersion{7, 5});
  CHECK(ended.copies() == ids_of("ad"));

  const Roster won = roster.of_winner(id_of('b'), 8);
  CHECK(won.version > ended.version);
  CHECK(won.master == id_of('b'));
  CHECK(won.lists == roster.lists);
}

TEST_CASE("roster: forgotten nodes leave all lists, and a list without copies goes") {
  const Roster rest = changing_roster().without(ids_of("ac2"));
  CHECK(rest.lists == std::vector<CopyList>{{ids_of("b"), 1, ids_of("13")}});
}

TEST_CASE("roster: its text is read back") {
  const Roster roster = changing_roster();
  CHECK(write_roster(roster.without(ids_of("ac"))) == spelled("7 3 ", "9 a #:b:1,2,3"));
  const std::optional<Roster> read = read_roster(write_roster(roster));
  REQUIRE(read);
  CHECK(read->version == roster.version);
  CHECK(read->replica_set == roster.replica_set);
  CHECK(read->master == roster.master);
  CHECK(read->lists == roster.lists);
}

TEST_CASE("roster: bad text is refused") {
  CHECK(read_roster(spelled("7 3 ", "9 a #:a:")));
  for (const char* version : {"", "7 ", "7 0 ", "-1 3 ", "7 x "})
    CHECK_FALSE(read_roster(spelled(version, "9 a #:a:")));
  for (const char* rest : {"", "9 a", "9 a #::1", "9 a :a:", "9 z #:a:", "9 a #:a,,b:", "9 a #:aa:",
                           "9 a #:a:z", "9 a #:a:1:2", "9 a #:a:  #:a:"})
    CHECK_FALSE(read_roster(spelled("7 3 ", rest)));

  Roster longest = changing_roster();
  longest.lists.resize(Roster::kListsMax, {ids_of("a")});
  CHECK(read_roster(write_roster(longest)));
  CHECK_FALSE(read_roster(write_roster(longest.with_list({ids_of("a")}))));
}

}  // namespace
}  // namespace cobnut::cluster
