#include "shard/row_change.h"

#include <doctest/doctest.h>

namespace cobnut {
namespace {

using Scope = RowChange::Scope;

RowChange change_of_field(const std::string& field, uint64_t number, Scope scope = Scope::kPatch) {
  return {.row = {StoreRow::Kind::kHash},
          .scope = scope,
          .scope_number = scope == Scope::kPatch ? 0 : number,
          .fields = {{field, number}}};
}

}  // namespace

TEST_CASE("a part that the store has taken is not written again, unless it has changed since") {
  RowChange first = change_of_field("name", 1, Scope::kCreate);
  first.fields.emplace("city", 1);
  first.expiry_number = 1;
  RowChange second = change_of_field("city", 2);
  second.follow(first);
  CHECK(second.fields.size() == 2);
  CHECK(second.scope == Scope::kCreate);
  CHECK(second.changes_expiry());
  REQUIRE(second.has_parts_up_to(1));
  second.forget_parts_up_to(1);
  CHECK(second.fields == decltype(second.fields){{"city", 2}});
  CHECK(second.scope == Scope::kPatch);
  CHECK(!second.changes_expiry());
  CHECK(!second.has_parts_up_to(1));
}

TEST_CASE("a hash that follows a deletion replaces the row, until the store has that") {
  RowChange made = change_of_field("name", 2, Scope::kCreate);
  made.follow({RowChange::Kind::kDelete});
  RowChange later = change_of_field("city", 3);
  later.follow(made);
  later.forget_parts_up_to(1);
  CHECK(later.scope == Scope::kReplace);
  later.forget_parts_up_to(2);
  CHECK(later.scope == Scope::kPatch);
}

TEST_CASE("a change that follows one of version 0.1.0 writes the whole row") {
  RowChange change = change_of_field("name", 2);
  change.follow({.row = {StoreRow::Kind::kHash}});
  CHECK(change.scope == Scope::kWhole);
}

}  // namespace cobnut
