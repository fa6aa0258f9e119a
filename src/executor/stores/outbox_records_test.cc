#include "executor/stores/outbox_records.h"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

#include "command_api/changes/record.h"
#include "executor/stores/outbox_steps.h"
#include "executor/testing/test_executor.h"
#include "executor/testing/test_stores.h"
#include "server_state/stores.h"

namespace cobnut::testing {
namespace {

struct OutboxNode : Harness {
  OutboxNode() { add_store(server, StoreWrite::kBehind, kHashColumns); }

  const OutboxEntry* find(Bytes key) { return shard_of(key).outbox.find(key); }
  void put(Bytes key, uint64_t number, RowChange change, bool is_through = false) {
    put_outbox_entry(server, Key(key), number, std::make_shared<const RowChange>(std::move(change)),
                     is_through, nullptr);
  }
  bool apply(std::vector<Bytes> argv) {
    argv.insert(argv.begin(), kOutboxCommand);
    return apply_outbox_record(server, argv, nullptr);
  }
  void apply_all(Bytes records) {
    std::vector<Bytes> argv;
    for (Record record; !records.empty();) {
      REQUIRE(read_record(&records, &argv, &record));
      REQUIRE(apply_outbox_record(server, record.argv, nullptr));
    }
  }
  // The entry that its records make on another node.
  const OutboxEntry& copy_to(OutboxNode& other, Bytes key) {
    std::string records;
    append_outbox_records(records, key, *find(key));
    other.apply_all(records);
    REQUIRE(other.find(key) != nullptr);
    return *other.find(key);
  }
};

RowChange new_string() { return {.row = {StoreRow::Kind::kString, {"value"}}}; }

}  // namespace

TEST_CASE_FIXTURE(OutboxNode, "O6, O8: records make the same entry, with its changed parts") {
  const RowChange changes[] = {
      {.row = {StoreRow::Kind::kString, {"value"}, 1234}},
      {.kind = RowChange::Kind::kDelete},
      {.kind = RowChange::Kind::kExpire, .row = {.expiry_ms = 1234}},
      {.row = {StoreRow::Kind::kHash, {"x", "1", "y", "2"}, 1234},
       .keeps_expiry = true,
       .scope = RowChange::Scope::kPatch,
       .fields = {{"gone", 7}, {"x", 7}},
       .insert_number = 0},
      {.row = {StoreRow::Kind::kHash}, .scope = RowChange::Scope::kReplace, .expiry_number = 7}};
  OutboxNode other;
  for (const RowChange& change : changes) {
    put("m:a", 7, change);
    const RowChange& copy = *copy_to(other, "m:a").change;
    CHECK(copy.kind == change.kind);
    CHECK(copy.row.texts == change.row.texts);
    CHECK(copy.row.expiry_ms == change.row.expiry_ms);
    CHECK(copy.changes_expiry() == change.changes_expiry());
    CHECK(copy.scope == change.scope);
    CHECK(copy.fields == change.fields);
    CHECK(copy.needs_row() == change.needs_row());
  }
  set_outbox_entry_aside(server, Key("m:a"), "too long", nullptr);
  CHECK(copy_to(other, "m:a").set_aside == "too long");
  CHECK(other.server.stores.next_number() == 8);
}

TEST_CASE_FIXTURE(OutboxNode, "O15, O19: records keep the steps of a key, and what they build on") {
  const auto add = [&](Bytes key, const std::string& field, std::vector<RowChange::Basis> bases) {
    const uint64_t number = server.stores.next_number();
    add_outbox_change(server, *server.maps.store_of_key(0, key), Key(key),
                      {.row = {StoreRow::Kind::kHash, {"x", "1", "y", "2"}},
                       .scope = RowChange::Scope::kPatch,
                       .fields = {{field, number}},
                       .bases = std::move(bases)},
                      {.number = number}, nullptr);
  };
  add("m:a", "x", {{"x", "0", true}});
  add("m:b", "x", {});
  add("m:a", "y", {{"y"}});
  OutboxNode other;
  const OutboxEntry& copy = copy_to(other, "m:a");
  REQUIRE(copy.steps.size() == 2);
  CHECK(copy.change->fields.size() == 2);
  CHECK(copy.steps.front().change->basis_of("x")->old == "0");
  CHECK(copy.steps.back().order == 3);
  CHECK(copy.steps.back().change->fields.size() == 1);
  CHECK(!copy.steps.back().change->basis_of("y")->old);
  CHECK(other.apply({"m:a", "DONE", "9223372036854775804", "1"}));
  CHECK(copy.steps.size() == 1);
  CHECK(copy.change->fields.size() == 1);
}

TEST_CASE_FIXTURE(OutboxNode,
                  "a random record of a step is refused, or leaves the steps in order") {
  const std::vector<Bytes> numbers = {"0", "1", "2", "3", "4", "x"};
  const std::vector<std::vector<Bytes>> choices = {numbers,
                                                   numbers,
                                                   numbers,
                                                   {"plain", "delete", "unordered", "x"},
                                                   {"patch", "whole", ""},
                                                   {"0", "1"},
                                                   {"0", "1"},
                                                   {"x"},
                                                   {"sum", "null", "nothing", ""},
                                                   {"1"}};
  std::mt19937 random(91);
  size_t most = 0;
  for (int i = 0; i < 20'000; i++) {
    const Bytes key = random() % 4 == 0 ? "m:{a}b" : "m:{a}";
    std::vector<Bytes> argv = {key, "DONE",
                               random() % 8 == 0 ? "9223372036854775804" : "9223372036854775805"};
    for (size_t at = 0, end = 1 + 3 * (random() % 4); at < end; at++)
      argv.push_back(choices[at][random() % choices[at].size()]);
    apply({key, "PUT", argv[3], "hash", "-1", "0", "x", "2"});
    apply(argv);
    if (find(key) == nullptr) continue;
    OutboxStep const* before = nullptr;
    for (const OutboxStep& step : find(key)->steps) {
      REQUIRE((before == nullptr || before->order < step.order));
      before = &step;
    }
    most = std::max(most, find(key)->steps.size());
    std::string records;
    append_outbox_records(records, key, *find(key));
    if (random() % 50 == 0) shard_of(key).outbox.clear();
  }
  CHECK(most > 1);
}

TEST_CASE_FIXTURE(OutboxNode, "O6: a write-through is recorded without its value") {
  OutboxNode other;
  put("m:a", 7, new_string(), true);
  CHECK(copy_to(other, "m:a").is_through);
  CHECK(other.shard_of("m:a").outbox.unsent("m:a") == nullptr);
}

TEST_CASE_FIXTURE(OutboxNode, "O4: a record about an earlier change leaves the entry alone") {
  put("m:a", 7, new_string());
  CHECK(apply({"m:a", "ASIDE", "6", "too long"}));
  CHECK(apply({"m:a", "DONE", "6"}));
  REQUIRE(find("m:a") != nullptr);
  CHECK(find("m:a")->set_aside.empty());
  CHECK(apply({"m:a", "DONE", "7"}));
  CHECK(find("m:a") == nullptr);
}

TEST_CASE_FIXTURE(OutboxNode, "O3: each change of an entry cancels the load of its key") {
  Fetches& fetches = shard_of("m:a").fetches;
  const std::vector<Bytes> records[] = {
      {"m:a", "PUT", "7", "through"}, {"m:a", "ASIDE", "7", "why"}, {"m:a", "DONE", "7"}};
  for (const std::vector<Bytes>& argv : records) {
    fetches.add(std::make_shared<Fetch>("m:a", 1, 0));
    CHECK(apply(argv));
    CHECK(fetches.find("m:a") == nullptr);
  }
}

TEST_CASE_FIXTURE(OutboxNode, "O9: a start sets aside what has no store, or comes from a dump") {
  OutboxNode log;
  put("m:a", 1, new_string());
  put("storeless", 2, new_string());
  log.apply_all(set_aside_at_start(server, false));
  CHECK(shard_of("m:a").outbox.unsent("m:a") != nullptr);
  CHECK(shard_of("storeless").outbox.unsent("storeless") == nullptr);
  log.apply_all(set_aside_at_start(server, true));
  CHECK(server.stores.unsent_keys() == 0);
  REQUIRE(log.server.stores.outbox_keys() == 2);
  CHECK(log.find("m:a")->set_aside == outdated::kOldFile);
  CHECK(log.find("storeless")->set_aside == outdated::kNoStore);
}

TEST_CASE_FIXTURE(OutboxNode, "O29: a copy has the displaced steps, and damage to them is found") {
  const RowChange change = {.row = {StoreRow::Kind::kHash, {"x", "1", "y", "2"}},
                            .scope = RowChange::Scope::kPatch,
                            .fields = {{"x", 3}},
                            .bases = {{"x", "0", true}}};
  put("m:a", 7, new_string());
  const DisplacedSteps displaced = {
      {{2, OutboxStep::Kind::kPlain, change}, {5, OutboxStep::Kind::kStructural, change}},
      std::string(outdated::kPromoted)};
  set_displaced_steps(server, Key("m:a"), std::make_shared<const DisplacedSteps>(displaced),
                      nullptr);
  OutboxNode other;
  copy_to(other, "m:a");
  const std::shared_ptr<const DisplacedSteps> copy = copy_to(other, "m:a").displaced;
  REQUIRE(copy != nullptr);
  REQUIRE(copy->steps.size() == 2);
  CHECK(copy->reason == outdated::kPromoted);
  CHECK(copy->steps[1].order == 5);
  CHECK(copy->steps[1].kind == OutboxStep::Kind::kStructural);
  CHECK(copy->steps[1].change.row.texts == change.row.texts);
  CHECK(copy->steps[1].change.basis_of("x")->old == "0");

  const std::vector<Bytes> head = {"m:a", "DONE", "9223372036854775803", "7"};
  std::vector<Bytes> whole = head;
  whole.insert(whole.end(), {outdated::kPromoted, "3", "plain", "5", "hash", "-1", "0", "x", "1",
                             "patch", "0", "1", "x", "sum", "0"});
  CHECK(apply(whole));
  std::mt19937 random(29);
  for (int i = 0; i < 2000; i++) {
    constexpr Bytes kWords[] = {"", "0", "3", "99", "-1", "string", "delete", "whole", "nothing"};
    std::vector<Bytes> damaged(whole.begin(), whole.end() - random() % 2 * (random() % 16));
    damaged[3 + random() % (damaged.size() - 3)] = kWords[random() % std::size(kWords)];
    if (apply(damaged)) REQUIRE(copy_to(other, "m:a").number == 7);
    CHECK(apply(head));
  }
  CHECK(find("m:a")->displaced == nullptr);
}

TEST_CASE_FIXTURE(OutboxNode, "a random record is refused, or leaves an entry that can be copied") {
  const std::vector<std::vector<Bytes>> choices = {
      {"m:a"},
      {"PUT", "PUT", "ASIDE", "DONE", "other"},
      {"1", "1", "2", "0", "-1", "9223372036854775806", "9223372036854775807",
       "9223372036854775808"},
      {"string", "hash", "delete", "expire", "through", "1", "", outdated::kOldLog},
      {"-1", "5", "patch", "whole"},
      {"0", "1"},
      {"x"},
      {"y"}};
  std::mt19937 random(57);
  OutboxNode other;
  int accepted = 0;
  for (int i = 0; i < 10'000; i++) {
    std::vector<Bytes> argv(random() % (choices.size() + 1));
    for (size_t at = 0; at < argv.size(); at++)
      argv[at] = choices[at][random() % choices[at].size()];
    accepted += apply(argv);
    if (find("m:a") != nullptr) REQUIRE(copy_to(other, "m:a").number == find("m:a")->number);
  }
  CHECK(accepted > 500);
  CHECK(accepted < 5000);
}

}  // namespace cobnut::testing
