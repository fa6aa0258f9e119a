// A server whose map m:* has a store. The test plays the loader and the writer.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "commands/testing/test_server.h"
#include "executor/stores/displaced_writes.h"
#include "executor/stores/outbox_records.h"
#include "executor/testing/test_stores.h"

namespace cobnut::testing {

constexpr char kWaitsForStore[] = "";  // a request that waits has no reply

struct StoredMap {
  explicit StoredMap(StoreWrite write = StoreWrite::kBehind, const char* columns = kStringColumns,
                     bool inserts = true)
      : store(add_store(server, write, columns, false, inserts)) {
    store.progress.taken_over.store(0);
  }

  std::string run(const std::string& line) { return node.run(line); }
  Outbox& outbox_of(Bytes key) { return server.shards.of(key_position(key)).outbox; }
  const OutboxEntry& entry(Bytes key) {
    REQUIRE(outbox_of(key).find(key) != nullptr);
    return *outbox_of(key).find(key);
  }
  // The names of the fields that the store is to write.
  std::string changed_fields(Bytes key) {
    std::string names;
    for (const auto& field : entry(key).change->fields) names += field.first;
    return names;
  }
  static void answer(Fetch& fetch, StoreRow row) {
    fetch.row = std::move(row);
    fetch.fresh_until_ms = INT64_MAX;
    fetch.fire();
  }
  // Runs a request that misses, answers its load, and runs it again.
  std::string run_with_row(const std::string& line, StoreRow row) {
    store.asked.clear();
    REQUIRE(run(line) == kWaitsForStore);
    REQUIRE(store.asked.size() == 1);
    answer(*store.asked[0], std::move(row));
    return run(line);
  }
  void note_stored(Bytes key) {
    for (const OutboxStep& step : entry(key).steps)
      if (entry(key).displaced) note_overtaking(server, store, Key(key), *step.change, nullptr);
    outbox_of(key).edit(Key(key),
                        [](OutboxEntry& own) { own.answer = OutboxEntry::Answer::kStored; });
    finish_outbox_entry(server, Key(key), nullptr);
  }
  // The key's entry becomes outdated, and the next read finds this row.
  void outdate(const std::string& key, StoreRow row) {
    set_outbox_entry_aside(server, Key(key), outdated::kReplaced, nullptr);
    run("map.evict " + key);
    run_with_row("type " + key, std::move(row));
  }

  TestServer node;
  Server& server = node.server;
  FakeStore& store;
};

struct StoredHashes : StoredMap {
  StoredHashes() : StoredMap(StoreWrite::kBehind, kHashColumns) {}
};

}  // namespace cobnut::testing
