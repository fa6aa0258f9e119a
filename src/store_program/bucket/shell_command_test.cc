#include "store_program/bucket/shell_command.h"

#include <doctest/doctest.h>

namespace cobnut::store_program::bucket {
namespace {

TEST_CASE("shell command: its output may reach the limit, but not pass it") {
  const Heartbeat nothing = [] {};
  CHECK(*output_of_command("printf 12; printf 34", nothing, {.output_bytes = 4}) == "1234");
  CHECK(output_of_command("printf 12345", nothing, {.output_bytes = 4}).error() ==
        "it has printed more than 4 bytes");
}

TEST_CASE("shell command: one that does not end is killed, with or without its stdout") {
  for (const char* command : {"sleep 3600", "exec sleep 3600 >&-"})
    CHECK(
        output_of_command(command, [] {}, {.time_ms = 50}).error().starts_with("it has not ended"));
}

}  // namespace
}  // namespace cobnut::store_program::bucket
