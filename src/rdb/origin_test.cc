#include "rdb/origin.h"

#include <doctest/doctest.h>

namespace cobnut::rdb {
namespace {

const Origin kWritten{std::string(40, 'c'), 12345678901, 9};

Origin read_with(Bytes other_name, Bytes other_value) {
  Origin origin;
  for (const auto& [name, value] : kWritten.aux_fields())
    origin.read(name, name == other_name ? other_value : Bytes(value));
  return origin;
}

TEST_CASE("origin: its fields are read back, and later ones change nothing") {
  Origin origin = read_with("", "");
  origin.read("repl-offset", "1");
  CHECK(origin.is_whole());
  CHECK(origin.aux_fields() == kWritten.aux_fields());
}

TEST_CASE("origin: a field that can't be right leaves it unknown") {
  CHECK(!read_with("repl-id", "abc").is_whole());
  CHECK(!read_with("repl-id", std::string(40, 'x')).is_whole());
  CHECK(!read_with("repl-offset", "9223372036854775807").is_whole());
  CHECK(!read_with("repl-offset", "many").is_whole());
  CHECK(!read_with("repl-stream-db", "-1").is_whole());
  CHECK(!read_with("repl-stream-db", "65536").is_whole());
}

}  // namespace
}  // namespace cobnut::rdb
