#include "commands/map/entry_query.h"

#include <doctest/doctest.h>

#include "commands/testing/test_server.h"
#include "commands/testing/test_views.h"

namespace cobnut::testing {
namespace {

// Keeps the arguments that the query is a view of.
struct QueryOfLine {
  explicit QueryOfLine(std::string_view line) : argv(split_line(line)) {}
  const Strings argv;
  const std::vector<Bytes> views{argv.begin(), argv.end()};
  Result<EntryQuery> query = read_entry_query(views);
};

}  // namespace

TEST_CASE("entry query: all parts are read, and the arguments after ARGS are no keywords") {
  QueryOfLine all("MaTcH a* WHERE f > 1 and g != and COUNT 7 noresult ARGS count 1");
  REQUIRE(all.query.ok());
  CHECK(all.query->pattern == "a*");
  REQUIRE(all.query->conditions.size() == 2);
  CHECK(all.query->conditions[1].field == "g");
  CHECK(all.query->conditions[1].value == "and");
  CHECK(all.query->calls_max == 7);
  CHECK(!all.query->has_results);
  CHECK(std::ranges::equal(all.query->arguments, std::vector<Bytes>{"count", "1"}));
  QueryOfLine least("match args args");
  REQUIRE(least.query.ok());
  CHECK(least.query->calls_max == UINT64_MAX);
  CHECK(least.query->has_results);
  CHECK(least.query->arguments.empty());
}

TEST_CASE("entry query: a malformed one gets an error that names the fault") {
  const auto error_of = [](const std::string& line) {
    const QueryOfLine read(line);
    return read.query.ok() ? "none" : read.query.error();
  };
  for (const char* line : {"", "match", "count 1 match *", "match * other", "match * count",
                           "match * where f =", "match * and f = 1",
                           "match * where f = 1 where g = 1", "match * where f = 1 and"})
    CHECK_MESSAGE(error_of(line) == "ERR syntax error", line);
  for (const std::string count : {"0", "-1", "1.5", "99999999999999999999"})
    CHECK(error_of("match * count " + count) == "ERR COUNT must be a whole number from 1 on");
  CHECK(error_of("match * where f <> 1").starts_with("ERR the operator of WHERE"));
  std::string many = "match * where f = 1";
  for (size_t i = 1; i < EntryQuery::kConditionsMax; i++) many += " and f = 1";
  CHECK(error_of(many) == "none");
  CHECK(error_of(many + " and f = 1") == "ERR WHERE has at most 64 conditions");
}

TEST_CASE("entry query: two decimals compare exactly, all else as bytes") {
  struct Case {
    std::string field, value;
    int order;
  };
  const Case cases[] = {{"9", "10", -1},    {"1.0", "1", 0},
                        {"1e2", "99", -1},  {"-inf", "-5", 1},
                        {"-0.0", "+0", 0},  {"-10", "-9.5", -1},
                        {".5", "0.49", 1},  {"007", "7.", 0},
                        {"0x10", "16", -1}, {"-", "0", -1},
                        {"9", "10x", 1},    {"nan", "5", 1},
                        {"nan", "nan", 0},  {"", "0", -1},
                        {"\xff", "a", 1},   {"9223372036854775807", "9223372036854775806.0", 1}};
  for (const auto& [field, value, order] : cases) {
    const std::pair<const char*, bool> operators[] = {{"=", order == 0}, {"!=", order != 0},
                                                      {"<", order < 0},  {"<=", order <= 0},
                                                      {">", order > 0},  {">=", order >= 0}};
    for (const auto& [op, holds] : operators) {
      const std::string condition = op + (" " + value);
      QueryOfLine read("match * where f " + condition);
      CHECK_MESSAGE(read.query->conditions[0].holds_for(field) == holds, field, condition);
    }
  }
}

TEST_CASE("entry query: only a hash with all the fields meets conditions") {
  TestServer server;
  server.run("hset small n 5 s text due 1");
  server.run({"hset", "large", "n", "5", "s", "text", "due", "1", "long", std::string(500, 'x')});
  server.run("set string 5");
  const auto meets = [&](const char* key, const std::string& conditions) {
    QueryOfLine read("match * " + conditions);
    return read.query->is_met_by(*found_in(server, key).entry, server.now_ms + 100);
  };
  for (const char* key : {"small", "large"}) {
    CHECK(meets(key, "where n = 5 and s > a and due = 1"));
    CHECK(!meets(key, "where n = 5 and s < a"));
    CHECK(!meets(key, "where absent != 1"));
    server.run({"hpexpire", key, "10", "fields", "1", "due"});
    CHECK(!meets(key, "where due = 1"));
  }
  CHECK(meets("string", ""));
  CHECK(!meets("string", "where n != 1"));
}

}  // namespace cobnut::testing
