// Outdated writes beside the commands of clients and operators (O9 and O29 of src/store/README.md).
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "commands/testing/stored_map.h"
#include "server_state/stores.h"

namespace cobnut::testing {

TEST_CASE_FIXTURE(StoredHashes, "O9: an outdated entry is not served, until the operator says so") {
  run_with_row("hset m:a x old", {});
  set_outbox_entry_aside(server, Key("m:a"), outdated::kReplaced, nullptr);
  run("map.evict m:a");
  CHECK(run_with_row("hget m:a x", {StoreRow::Kind::kHash, {"x", "newer"}}) == "\"newer\"");
  SUBCASE("a later write takes over none of its parts") {
    run("hset m:a y 1");
    CHECK(changed_fields("m:a") == "y");
    CHECK(entry("m:a").set_aside.empty());
  }
  SUBCASE("MAP.STORE RETRY lets it stand for the row again") {
    CHECK(run("map.store m:* retry") == ":1");
    CHECK(run("hget m:a x") == "\"old\"");
  }
}

TEST_CASE_FIXTURE(StoredHashes, "O29: later writes leave the other parts of an outdated entry") {
  const StoreRow row{StoreRow::Kind::kHash, {"x", "10", "y", "20", "z", "30"}};
  struct Case {
    std::vector<std::string> outdated, later;
    std::string values;  // after RETRY, or empty if nothing is left to retry
  };
  const Case cases[] = {
      {{"hset m:a x 1 y 2"}, {"hset m:a y 3", "hset m:a z 4"}, R"(["1", "3", "4"])"},
      {{"hset m:a x 1 y 2"}, {"hset m:a y 3", "hdel m:a x"}, ""},
      {{"hset m:a x 1"}, {"del m:a"}, ""},
      {{"hdel m:a x"}, {"hset m:a y 3"}, R"([nil, "3", "30"])"},
      {{"hincrby m:a x 1"}, {"hincrby m:a x 1", "hincrby m:a x 1"}, R"(["13", "20", "30"])"},
      {{"hincrby m:a x 5"}, {"hset m:a x 7"}, ""},
      {{"hset m:a x 100"}, {"hincrby m:a x 2"}, R"(["102", "20", "30"])"},
      {{"hdel m:a x"}, {"hincrby m:a x 2"}, R"(["2", "20", "30"])"},
      {{"del m:a"}, {"hset m:a y 3", "hincrby m:a z 4"}, R"([nil, "3", "4"])"},
      {{"del m:a", "hset m:a x 1"}, {"hincrby m:a x 2"}, R"(["3", nil, nil])"}};
  for (const Case& each : cases) {
    for (const bool is_stored : {false, true}) {
      INFO(each.outdated[0], ", then ", each.later[0], is_stored ? ", which is stored" : "");
      run("map.store m:* drop m:a");
      run("map.evict m:a");
      run_with_row("hlen m:a", row);
      for (const std::string& line : each.outdated) run(line);
      outdate("m:a", row);
      for (const std::string& line : each.later) {
        run(line);
        if (is_stored) note_stored("m:a");
      }
      const bool is_left = !each.values.empty();
      const bool is_listed = is_left || !is_stored;
      CHECK(server.stores.stats(store, server.maps.in_force().find("m:*")).set_aside == is_listed);
      CHECK(run("map.store m:* retry") == (is_listed ? ":1" : ":0"));
      if (is_left) CHECK(run("hmget m:a x y z") == each.values);
      const OutboxEntry* const left = outbox_of("m:a").find("m:a");
      CHECK((left != nullptr && left->steps.back().is_in_doubt) == is_left);
      CHECK(run("map.store m:* retry") == ":0");
    }
  }
}

TEST_CASE_FIXTURE(StoredHashes, "O29: a write that has displaced another can be outdated too") {
  const StoreRow row{StoreRow::Kind::kHash, {"x", "100", "y", "20"}};
  const char* const cases[][4] = {
      {"hset m:a x 700", "hincrby m:a x 8", "hincrby m:a x 1", R"(["709", "20"])"},
      {"hincrby m:a x 1", "hincrby m:a x 1", "hincrby m:a x 10", R"(["112", "20"])"},
      {"del m:a", "hset m:a x 1", "hset m:a y 2", R"(["1", "2"])"}};
  for (const auto& [first, second, third, values] : cases) {
    INFO(first);
    run("map.store m:* drop m:a");
    run("map.evict m:a");
    run_with_row("hlen m:a", row);
    for (const char* const line : {first, second}) {
      run(line);
      outdate("m:a", row);
    }
    run(third);
    note_stored("m:a");
    CHECK(run("map.store m:* retry") == ":1");
    CHECK(run("hmget m:a x y") == values);
    CHECK(!entry("m:a").steps.back().is_delete());
  }
}

TEST_CASE_FIXTURE(StoredMap, "O29: a new string replaces an outdated one, but no increment does") {
  const StoreRow row{StoreRow::Kind::kString, {"10"}};
  run_with_row("incrby m:a 5", row);
  SUBCASE("a new value") {
    outdate("m:a", row);
    run("set m:a 7");
    note_stored("m:a");
    CHECK(run("map.store m:* retry") == ":0");
  }
  SUBCASE("an increment moves the basis, so the row can still tell whether it has the old one") {
    outdate("m:a", {StoreRow::Kind::kString, {"15"}});
    run("incr m:a");
    note_stored("m:a");
    CHECK(entry("m:a").change->basis_of("")->old == "11");
    CHECK(*entry("m:a").change->row.value_of("") == "16");
  }
  SUBCASE("after a delete, it counts from 0") {
    run("del m:a");
    outdate("m:a", row);
    run("incr m:a");
    note_stored("m:a");
    CHECK(run("map.store m:* retry") == ":1");
    CHECK(run("get m:a") == "\"1\"");
  }
  SUBCASE("DROP spares the pending write") {
    outdate("m:a", row);
    run("incr m:a");
    CHECK(run("map.store m:* drop m:a") == ":1");
    CHECK(entry("m:a").displaced == nullptr);
    CHECK(run("get m:a") == "\"11\"");
  }
}

TEST_CASE_FIXTURE(StoredMap, "O29: an outdated string gets a later edit, or conflicts with it") {
  const StoreRow row{StoreRow::Kind::kString, {"row"}};
  struct Case {
    std::vector<std::string> outdated, later;
    std::string value, basis;  // The last outdated write has them. "-" is no basis.
  };
  const Case cases[] = {{{"append m:a A"}, {"append m:a B", "append m:a C"}, "rowABC", "rowBC"},
                        {{"set m:a new"}, {"append m:a B"}, "newB", "-"},
                        {{"del m:a"}, {"append m:a B"}, "B", "-"},
                        {{"del m:a", "set m:a new"}, {"append m:a B"}, "newB", "-"},
                        {{"set m:a new"}, {"setrange m:a 3 B"}, "new", "row"},
                        {{"del m:a", "set m:a new"}, {"setrange m:a 0 B"}, "new", "row"}};
  for (const Case& each : cases) {
    for (const bool is_stored : {false, true}) {
      INFO(each.outdated.back(), ", then ", each.later[0], is_stored ? ", which is stored" : "");
      run("map.store m:* drop m:a");
      run("map.evict m:a");
      run_with_row("strlen m:a", row);
      for (const std::string& line : each.outdated) run(line);
      outdate("m:a", row);
      for (const std::string& line : each.later) {
        run(line);
        if (is_stored) note_stored("m:a");
      }
      CHECK(run("map.store m:* retry") == ":1");
      const OutboxEntry& retried = entry("m:a");
      const RowChange::Basis* const basis = retried.steps.back().change->basis_of("");
      CHECK(retried.change->row.texts[0] == each.value);
      CHECK((basis != nullptr ? basis->old.value_or("") : "-") == each.basis);
      if (basis != nullptr) CHECK(std::ranges::none_of(retried.steps, &OutboxStep::is_delete));
    }
  }
}

}  // namespace cobnut::testing
