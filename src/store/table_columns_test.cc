#include "store/table_columns.h"

#include <doctest/doctest.h>

namespace cobnut::store {

TEST_CASE("a write loses the field of a dropped column, but not that of a renamed one") {
  const RowChange change{.row = {StoreRow::Kind::kHash, {"x", "1", "y", "2"}},
                         .fields = {{"x", 1}, {"y", 1}}};
  TableColumns columns;
  CHECK(!columns.lacks("z"));
  CHECK(columns.set({"x", "y"}));
  CHECK(!columns.set({"y", "x"}));
  CHECK(columns.lacks("z"));
  SUBCASE("dropped") {
    columns.set({"x"});
    const std::shared_ptr<const RowChange> rest = columns.without_dropped(change);
    REQUIRE(rest != nullptr);
    CHECK(rest->row.texts == std::vector<std::string>{"x", "1"});
    CHECK(!rest->fields.contains("y"));
    columns.set({"x", "y"});
  }
  SUBCASE("renamed") { columns.set({"x", "z"}); }
  CHECK(columns.without_dropped(change) == nullptr);
}

}  // namespace cobnut::store
