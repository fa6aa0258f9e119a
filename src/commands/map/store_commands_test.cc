// The rules of src/store/README.md that commands show. They test executor/stores, which knows no
// command. The test plays the loader and the writer.
#include <doctest/doctest.h>

#include <deque>
#include <map>
#include <random>
#include <string>
#include <utility>

#include "cluster/runtime/replica_set_data.h"
#include "commands/testing/stored_map.h"
#include "commands/testing/test_server.h"
#include "executor/stores/loaded_rows.h"
#include "executor/stores/outbox_records.h"
#include "executor/testing/test_stores.h"
#include "server_state/stores.h"
#include "store_protocol/store_protocol.h"

namespace cobnut::testing {
namespace {

struct WithDefaults : StoredHashes {
  WithDefaults() {
    using Default = CatalogColumn::Default;
    store.set_catalog({.columns = {{"name"},
                                   {"credits", false, Default::kConstant, "100"},
                                   {"role", false, Default::kConstant, "user"},
                                   {"serial", false, Default::kComputed},
                                   {"price", false, Default::kConstant, "5200.00", true, 2},
                                   {"exact", false, Default::kNull, "", true}}});
  }
};

struct NeverInserting : StoredMap {
  NeverInserting() : StoredMap(StoreWrite::kBehind, kHashColumns, false) {}
};

struct WrittenThrough : StoredMap {
  WrittenThrough() : StoredMap(StoreWrite::kThrough) {}
  std::string run(const std::string& line, RequestWait& wait) {
    node.request_wait = &wait;
    return node.run(line);
  }
  // As the writer does while writes are paused: the entry stays.
  void note_refused(Bytes key) {
    outbox_of(key).edit(Key(key), [](OutboxEntry& own) {
      own.outcome = {"no", true};
      own.settle_tickets(own.number, own.outcome);
      own.answer = OutboxEntry::Answer::kRefused;
    });
  }
};

StoreRow string_row(const std::string& text) { return {StoreRow::Kind::kString, {text}}; }

}  // namespace

TEST_CASE_FIXTURE(StoredMap, "O1: a client's change enters the outbox, also DEL of an absent key") {
  CHECK(run("mset m:a 1 other 2") == "+OK");
  CHECK(entry("m:a").change->row.texts == std::vector<std::string>{"1"});
  CHECK(run("del m:b") == ":0");
  CHECK(entry("m:b").change->kind == RowChange::Kind::kDelete);
  CHECK(entry("m:b").number > entry("m:a").number);
  CHECK(server.stores.outbox_keys() == 2);
}

TEST_CASE_FIXTURE(StoredMap, "O1: what only changes memory stays out of the outbox") {
  StoreRow row = string_row("row");
  row.expiry_ms = node.now_ms + 1000;
  REQUIRE(run_with_row("get m:a", row) == "\"row\"");
  SUBCASE("an eviction") { CHECK(run("map.evict m:a") == ":1"); }
  SUBCASE("a flush") { CHECK(run("flushall") == "+OK"); }
  SUBCASE("expiry in the background") {
    node.now_ms += 60'000;
    node.run_background();
  }
  SUBCASE("expiry that a client's write finds") {
    node.now_ms += 60'000;
    CHECK(run_with_row("set m:a 1 xx", {}) == "nil");
  }
  SUBCASE("a replayed command") {
    node.client.replays = true;
    CHECK(run("del m:a") == ":1");
  }
  CHECK(run("dbsize") == ":0");
  CHECK(server.stores.outbox_keys() == 0);
}

TEST_CASE_FIXTURE(StoredMap, "O1: a key that a migration brings stays out of the outbox") {
  run("set other value");
  const std::string payload = run("dump other");
  CHECK(run("restore-asking m:a 0 " + payload) == "+OK");
  CHECK(server.stores.outbox_keys() == 0);
  CHECK(run("restore m:a 0 " + payload + " replace") == "+OK");
  CHECK(server.stores.outbox_keys() == 1);
}

TEST_CASE_FIXTURE(StoredMap, "O2: a miss is answered from the outbox") {
  run("set m:a new");
  run("del m:b");
  run("flushall");
  CHECK(run("mget m:a m:b") == "[\"new\", nil]");
  run("map.evict m:a");
  CHECK(run("append m:a er") == ":5");
  CHECK(store.asked.empty());
}

TEST_CASE_FIXTURE(StoredMap,
                  "O3: a load from before a change is not used, with or without answer") {
  for (const bool is_answered : {false, true}) {
    for (const std::string change : {"set m:a 1", "del m:a", "flushall", "map.evict m:a", ""}) {
      CAPTURE(is_answered);
      CAPTURE(change);
      run("flushall");
      REQUIRE(run("get m:a") == kWaitsForStore);
      const FetchPointer load = store.asked.back();
      if (is_answered) answer(*load, string_row("old"));
      if (change.empty()) {
        store.progress.taken_over.store(++server.replication.role_epoch);
      } else {
        run(change);
      }
      if (server.stores.outbox_keys() > 0) {
        note_stored("m:a");
        run("map.evict m:a");
      }
      if (!is_answered) answer(*load, string_row("old"));
      CHECK(run_with_row("get m:a", string_row("new")) == "\"new\"");
    }
  }
}

TEST_CASE_FIXTURE(StoredMap, "O6: a new master serves the map only after its takeover") {
  run("mset m:a 1 other 2");
  server.replication.role_epoch++;
  CHECK(run("get m:a") == kWaitsForStore);
  CHECK(run("set m:a 3") == kWaitsForStore);
  CHECK(run("get other") == "\"2\"");
  store.progress.taken_over.store(server.replication.role_epoch.load());
  CHECK(run("get m:a") == "\"1\"");
}

TEST_CASE_FIXTURE(StoredHashes, "O8: an entry names only the parts that clients have changed") {
  using Scope = RowChange::Scope;
  CHECK(run_with_row("hset m:a x 5", {StoreRow::Kind::kHash, {"x", "1", "y", "2", "z", "3"}}) ==
        ":0");
  CHECK(changed_fields("m:a") == "x");
  run("hdel m:a y");
  CHECK(changed_fields("m:a") == "xy");
  CHECK(entry("m:a").change->scope == Scope::kPatch);
  CHECK(!entry("m:a").change->changes_expiry());

  note_stored("m:a");
  run("expire m:a 100");
  CHECK(changed_fields("m:a").empty());
  CHECK(entry("m:a").change->changes_expiry());

  run("del m:a");
  run("hset m:a z 4");
  CHECK(entry("m:a").change->scope == Scope::kReplace);
  CHECK(run_with_row("hset m:b z 4", {}) == ":1");
  CHECK(entry("m:b").change->scope == Scope::kCreate);
}

TEST_CASE_FIXTURE(StoredHashes, "F10: a load gets the fields that were pending when it began") {
  const Key key("m:a");
  run_with_row("hset m:a x 5", {StoreRow::Kind::kHash, {"x", "1", "y", "2", "z", "3"}});
  run("hdel m:a z");
  drop_row(server.shards.of(key.position), key);
  REQUIRE(run("hget m:a x") == kWaitsForStore);
  const StoreRow row{StoreRow::Kind::kHash, {"x", "1", "y", "9", "z", "3"}};
  answer(*store.asked.back(), row);
  SUBCASE("they wait") { CHECK(run("hvals m:a") == R"(["5", "9"])"); }
  SUBCASE("the store has taken them since") {
    note_stored("m:a");
    CHECK(run("hvals m:a") == R"(["5", "9"])");
  }
  SUBCASE("they were given up") {
    remove_outbox_entry(server, key, nullptr);
    CHECK(run_with_row("hvals m:a", row) == R"(["1", "9", "3"])");
  }
  SUBCASE("O9: they are outdated") {
    set_outbox_entry_aside(server, key, outdated::kReplaced, nullptr);
    CHECK(run_with_row("hvals m:a", row) == R"(["1", "9", "3"])");
  }
  SUBCASE("a write that needs no row does not wait") {
    CHECK(run("del m:a") == ":0");
    CHECK(run("exists m:a") == ":0");
  }
}

TEST_CASE_FIXTURE(StoredHashes, "O17: writes of other fields neither wait nor cancel the load") {
  run_with_row("hset m:a x 5", {StoreRow::Kind::kHash, {"x", "1", "y", "2"}});
  store.new_columns = {"z"};
  REQUIRE(run("hincrby m:a z 1") == kWaitsForStore);
  CHECK(run("hincrby m:a x 1") == ":6");
  note_stored("m:a");
  CHECK(run("hincrby m:a y 1") == ":3");
  answer(*store.asked.back(), {StoreRow::Kind::kHash, {"x", "1", "y", "2", "z", "100"}});
  CHECK(run("hincrby m:a z 1") == ":101");
  CHECK(run("hvals m:a") == R"(["6", "3", "101"])");
  CHECK(changed_fields("m:a") == "yz");

  Shard& shard = server.shards.of(key_position("m:a"));
  run("map.evict m:a");
  shard.origins.sweep(shard.keyspace, shard.outbox);
  CHECK(shard.origins.bytes() > 0);
  note_stored("m:a");
  shard.origins.sweep(shard.keyspace, shard.outbox);
  CHECK(shard.origins.bytes() == 0);
}

TEST_CASE_FIXTURE(StoredMap, "O16: a busy key needs its row once the store has its SET") {
  run("set m:a 1");
  const uint64_t set = entry("m:a").number;
  run("incr m:a");
  RowChange change = *entry("m:a").change;
  CHECK(!change.needs_row());
  change.forget_parts_up_to(set);
  CHECK(change.needs_row());
}

TEST_CASE_FIXTURE(StoredHashes,
                  "O19: a write knows the value that it has built on, until one is set") {
  run_with_row("hincrby m:a x 5", {StoreRow::Kind::kHash, {"x", "1"}});
  run("hincrby m:a x 5");
  run("hsetnx m:a y 1");
  const auto basis = [&](Bytes field) { return entry("m:a").change->basis_of(field); };
  CHECK((basis("x")->old == "1" && basis("x")->is_sum));
  CHECK((!basis("y")->old && !basis("y")->is_sum));
  run("hset m:a x 7");
  run("hincrby m:a x 1");
  CHECK(basis("x") == nullptr);
}

TEST_CASE_FIXTURE(StoredMap, "O15: a full outbox merges changes that it would keep apart") {
  run("mset m:a 1 m:b 1");
  run("mset m:a 2 m:b 2");
  CHECK(entry("m:a").steps.size() == 2);
  store.tuning.queue_keys.store(4);
  CHECK(run("mset m:a 3 m:b 3") == "+OK");
  CHECK(entry("m:a").steps.size() == 2);
  CHECK(store.progress.forced_merges.load() == 2);
}

TEST_CASE_FIXTURE(NeverInserting, "O16: a map that never inserts refuses to make a row") {
  const auto is_refused = [](const std::string& reply) {
    return reply.starts_with("-STORE") && reply.find("never inserts") != Bytes::npos;
  };
  CHECK(is_refused(run_with_row("hincrby m:a x 1", {})));
  CHECK(is_refused(run("hset m:a x 1")));
  CHECK(run("hdel m:a x") == ":0");
  CHECK(run("expire m:a 10") == ":0");
  CHECK(server.stores.outbox_keys() == 0);
  CHECK(run_with_row("hset m:b x 1", {StoreRow::Kind::kHash}) == ":1");  // all its fields are NULL
  CHECK(entry("m:b").change->needs_row());
  CHECK(run("del m:b") == ":1");
  CHECK(is_refused(run("hset m:b x 1")));
}

TEST_CASE_FIXTURE(WithDefaults, "O17: a script writes a key of unknown age, but no new column") {
  run_with_row("hget m:a name", {StoreRow::Kind::kHash, {"name", "a"}});
  server.shards.of(key_position("m:a")).origins.set("m:a", {});
  store.old_columns = {"name", "credits", "role"};
  store.new_columns = {"grade"};
  node.client.never_waits = true;
  CHECK(run("hincrby m:a credits 1") == ":1");
  CHECK(run("hincrby m:a grade 1").find("loaded again") != Bytes::npos);
  CHECK(run("hdel m:a role") == ":0");
  CHECK(changed_fields("m:a") == "creditsrole");
}

TEST_CASE_FIXTURE(WithDefaults, "O21: a new row's key has the constant defaults, unnamed") {
  SUBCASE("HSET") { CHECK(run_with_row("hset m:a name a role user", {}) == ":2"); }
  SUBCASE("HSETNX") { CHECK(run_with_row("hsetnx m:a role user", {}) == ":1"); }
  SUBCASE("HINCRBY") { CHECK(run_with_row("hincrby m:a price 1", {}) == ":5201"); }
  SUBCASE("after a DEL") {
    run("del m:a");
    CHECK(run("hset m:a name a") == ":1");
  }
  CHECK(!entry("m:a").change->fields.contains("credits"));
  CHECK(!entry("m:a").change->needs_row());
  run("map.evict m:a");
  CHECK(run("hincrby m:a credits -1") == ":99");
  CHECK(run("hdel m:a role") == ":1");
  CHECK(entry("m:a").change->fields.contains("role"));
}

TEST_CASE_FIXTURE(WithDefaults, "O21: the defaults stay if the row is loaded before its insert") {
  const Key key("m:a");
  run_with_row("hset m:a name a", {});
  drop_row(server.shards.of(key.position), key);
  CHECK(run_with_row("hincrby m:a credits -1", {}) == ":99");
}

TEST_CASE_FIXTURE(WithDefaults, "O21: a row of NULLs and a replayed command get no defaults") {
  CHECK(run_with_row("hincrby m:a credits -1", {StoreRow::Kind::kHash}) == ":-1");
  CHECK(run("hdel m:a credits") == ":1");
  CHECK(run("hincrby m:a credits -1") == ":-1");
  run("del m:a");
  node.client.replays = true;
  run("hset m:a name a");
  CHECK(run("hlen m:a") == ":1");
}

TEST_CASE_FIXTURE(WithDefaults, "O21: a write does not take a computed default for NULL") {
  const auto is_refused = [&](const std::string& line) {
    return run(line).starts_with("-STORE the database computes the default of the column 'serial'");
  };
  run_with_row("exists m:a", {});
  CHECK(is_refused("hincrby m:a serial 1"));
  CHECK(run("hset m:a name a") == ":1");
  SUBCASE("it waits for the insert") {
    for (const char* line : {"hincrby m:a serial 1", "hsetnx m:a serial 1", "hdel m:a serial"})
      CHECK(run(line) == kWaitsForStore);
    note_stored("m:a");
    run("map.evict m:a");
    CHECK(run_with_row("hincrby m:a serial 1", {StoreRow::Kind::kHash, {"serial", "7"}}) == ":8");
  }
  SUBCASE("it cannot wait") {
    node.client.never_waits = true;
    CHECK(is_refused("hincrbyfloat m:a serial 1"));
    CHECK(run("hdel m:a serial") == ":0");
    CHECK(run("hincrby m:a serial 1") == ":1");
  }
}

TEST_CASE_FIXTURE(StoredHashes, "O21: defaults of which nothing is known refuse no write") {
  const auto computed = CatalogColumn::Default::kComputed;
  store.set_catalog({.columns = {{"x", true, computed}, {"y", true, computed}}});
  CHECK(run_with_row("hincrby m:a x 1", {}) == ":1");
  CHECK(run("hincrby m:a y 1") == kWaitsForStore);
  node.client.never_waits = true;
  CHECK(run("hincrby m:a y 1") == ":1");
}

TEST_CASE_FIXTURE(WithDefaults, "HINCRBYFLOAT of a numeric column computes in decimals") {
  CHECK(run_with_row("hincrbyfloat m:a price 10.43", {}) == "\"5210.43\"");
  CHECK(run("hincrbyfloat m:a price 0.005") == "\"5210.44\"");
  CHECK(run("hincrbyfloat m:a price 0x1p-2") == "\"5210.69\"");
  CHECK(run("hincrbyfloat m:a exact 5200") == "\"5200\"");
  CHECK(run("hincrbyfloat m:a exact 1e-20") == "\"5200.00000000000000000001\"");
  run("hset m:a name 5200.00");
  run("hset other price 5200.00");
  CHECK(run("hincrbyfloat m:a name 10.43") == run("hincrbyfloat other price 10.43"));
}

TEST_CASE_FIXTURE(StoredMap, "INCRBYFLOAT of a numeric column computes in decimals") {
  store.set_catalog({.columns = {{.name = "body", .is_decimal = true, .scale = 3}}});
  CHECK(run_with_row("incrbyfloat m:a 10.43", string_row("5200.000")) == "\"5210.43\"");
  CHECK(run_with_row("incrbyfloat m:b -0.0005", {}) == "\"-0.001\"");
}

TEST_CASE_FIXTURE(WrittenThrough, "O10: each reply that shows a write-through waits for it") {
  RequestWait writer, reader, repeater, later;
  CHECK(run("set m:a 1", writer) == "+OK");
  CHECK(run("get m:a", reader) == "\"1\"");
  store.table.has_checks.store(false);
  CHECK(run("setnx m:a 1", repeater) == ":0");
  const uint64_t first = entry("m:a").number;
  CHECK(run("set m:a 2", later) == "+OK");
  for (RequestWait* wait : {&writer, &reader, &repeater}) CHECK(wait->next_ticket(0) != nullptr);

  std::string error;
  SUBCASE("the store takes the first write") {}
  SUBCASE("the store refuses it") { error = "no"; }
  outbox_of("m:a").edit(Key("m:a"), [&](OutboxEntry& own) {
    own.settle_tickets(first, {error, true});
  });
  for (RequestWait* wait : {&writer, &reader, &repeater}) {
    CHECK(wait->next_ticket(0) == nullptr);
    CHECK(wait->tickets_error() == (error.empty() ? "" : "STORE no; 'm:a' is not stored"));
  }
  CHECK(later.next_ticket(0) != nullptr);
}

TEST_CASE_FIXTURE(WrittenThrough, "O13: requests get their keys in the order of their arrival") {
  RequestWait first, both, crosswise, last;
  CHECK(run("del m:a", first) == ":0");
  CHECK(run("mset m:a 1 m:b 1", both) == kWaitsForStore);
  CHECK(run("del m:b m:a m:b", crosswise) == kWaitsForStore);
  CHECK(run("set m:b 2", last) == kWaitsForStore);
  note_stored("m:a");
  CHECK(both.next_signal(0) == nullptr);
  CHECK(crosswise.next_signal(0) != nullptr);
  crosswise = {};  // its client has gone
  CHECK(last.next_signal(0) == nullptr);
  CHECK(run("set m:b 2", last) == kWaitsForStore);
  CHECK(run("mset m:a 1 m:b 1", both) == "+OK");
  CHECK(last.next_signal(0) == nullptr);
  CHECK(run("set m:b 2", last) == "+OK");
  CHECK(outbox_of("m:a").queues().size() + outbox_of("m:b").queues().size() == 0);
}

TEST_CASE_FIXTURE(WrittenThrough, "O13: queues that all clients have left do not pile up") {
  for (int i = 0; i < 100; i++) {
    RequestWait first, leaver;
    run("del m:{a}" + std::to_string(i), first);
    REQUIRE(run("del m:{a}" + std::to_string(i), leaver) == kWaitsForStore);
  }
  CHECK(outbox_of("m:{a}").queues().size() == 1);
}

TEST_CASE_FIXTURE(WrittenThrough,
                  "O13: a refused entry that has yet to go takes no further write") {
  store.table.has_checks.store(false);
  RequestWait first, second;
  CHECK(run("set m:a 1", first) == "+OK");
  note_refused("m:a");
  CHECK(run("incr m:a", second) == kWaitsForStore);
  CHECK(second.next_signal(0) != nullptr);
}

TEST_CASE_FIXTURE(StoredMap, "O12: keys, outbox and replica set records go with the membership") {
  run("set m:a 1");
  REQUIRE(server.replica_set_records.set(nullptr, "name", "text"));
  const TicketPointer ticket = outbox_of("m:a").ticket(Key("m:a"));
  cluster::drop_replica_set_data(server, nullptr);
  CHECK(run("dbsize") == ":0");
  CHECK(server.side_data.empty());
  CHECK(server.stores.outbox_keys() == 0);
  CHECK(ticket->has_fired());
  CHECK(!ticket->outcome.error.empty());
}

TEST_CASE_FIXTURE(StoredMap, "O1 to O3: random commands beside slow loads see their last write") {
  std::mt19937 random(57);
  std::map<std::string, std::string> written, rows;  // an empty value: there is none
  std::deque<std::pair<FetchPointer, std::string>> loads;
  const auto send = [&](const std::string& key) {
    if (outbox_of(key).find(key) == nullptr) return;
    const StoreRow& row = entry(key).change->row;
    rows[key] = row.texts.empty() ? "" : row.texts[0];
    note_stored(key);
  };
  int hits = 0;
  for (int step = 0; step < 5000; step++) {
    CAPTURE(step);
    const std::string key = "m:" + std::to_string(random() % 3), text = std::to_string(step);
    const auto choice = random() % 12;
    if (choice == 0) {
      node.run({"set", key, written[key] = text});
    } else if (choice == 1) {
      run("del " + key);
      written[key].clear();
    } else if (choice == 2) {
      if (node.run({"append", key, text}) != kWaitsForStore) written[key] += text;
    } else if (choice == 3) {
      run(step % 8 == 0 ? "flushall" : "map.evict " + key);
    } else if (choice < 6) {
      send(key);
    } else if (choice < 8 && !loads.empty()) {
      const auto& [fetch, value] = loads.front();
      answer(*fetch, value.empty() ? StoreRow{} : string_row(value));
      loads.pop_front();
    } else if (const std::string reply = run("get " + key); reply != kWaitsForStore) {
      REQUIRE(reply == (written[key].empty() ? "nil" : in_quotes(written[key])));
      hits++;
    }
    for (const FetchPointer& fetch : std::exchange(store.asked, {}))
      loads.emplace_back(fetch, rows[fetch->key]);
  }
  CHECK(hits > 1000);
  for (const auto& [key, value] : written) {
    send(key);
    CHECK(rows[key] == value);
  }
}

}  // namespace cobnut::testing
