#include "cluster/slot_migration/migration_record.h"

#include <doctest/doctest.h>

namespace cobnut::cluster {
namespace {

TEST_CASE("the record of a migration is a line, and only such a line is read") {
  const std::string name(40, 'a'), peer(40, 'b'), replica_set(40, 'c'),
      ids = peer + " " + replica_set;
  const SlotRange ranges[] = {{16383, 16383}, {0, 9}, {10, 99}};
  const MigrationRecord record{name, MigrationRecord::Kind::kGiven, peer, replica_set,
                               slots_in(ranges)};
  CHECK(value_of(record) == "given " + ids + " 0-99 16383-16383");
  CHECK((read_migration_record("move:" + name, value_of(record)) == record));
  CHECK(!read_migration_record("roster", value_of(record)));
  CHECK(!read_migration_record("move:7", value_of(record)));
  CHECK(!read_migration_record("move:" + name, "lent " + ids + " 0-1"));
  for (const char* slots : {"", " 5", " 5-4", " 0-16384", " 4-5 5-6", " -1-3"})
    CHECK(!read_migration_record("move:" + name, "taken " + ids + slots));
}

}  // namespace
}  // namespace cobnut::cluster
