// A fake store for tests, without threads or a database. It backs the map "m:*".
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "executor/mirror/mirror.h"
#include "server_state/server.h"
#include "server_state/stores.h"

namespace cobnut::testing {

struct FakeStore final : Store {
  using Store::Store;

  bool submit(FetchPointer fetch) override {
    asked.push_back(std::move(fetch));
    return true;
  }
  void wake() override {}
  std::string load_outage() const override { return {}; }
  std::string write_outage() const override { return {}; }
  bool lacks_column(Bytes) const override { return false; }
  uint64_t ask_columns() override { return 1; }
  bool has_answered_columns(uint64_t) const override { return true; }
  std::optional<std::vector<std::string>> columns_since(int64_t loaded_ms) const override {
    if (loaded_ms > RowOrigin::kThisRun) return std::vector<std::string>();
    std::vector<std::string> names = new_columns;
    if (loaded_ms == RowOrigin::kUnknown)
      names.insert(names.end(), old_columns.begin(), old_columns.end());
    return names;
  }
  size_t column_count() const override { return 0; }
  void note_outdated(Bytes) override {}
  bool begin_fill() override { return false; }
  void retry() override {}
  SignalPointer sync() override { return synced; }
  void note_filled(Bytes) override {}
  StoreStats stats() const override { return {}; }
  Status start(OutboxWriter*) override { return Ok{}; }
  void set_in_force(bool is_in_force) override {
    if (mirror != nullptr) mirror->set_in_force(is_in_force);
  }
  void stop() override {}
  bool has_stopped() const override { return true; }
  void join() override {}

  std::vector<FetchPointer> asked;                    // the submitted loads, which the test answers
  std::vector<std::string> old_columns, new_columns;  // seen at the start, and later
  const SignalPointer synced = std::make_shared<Signal>();
};

constexpr char kStringColumns[] = "id, body, expiry", kHashColumns[] = "id, *, expiry";

inline FakeStore& add_store(Server& server, StoreWrite write, const char* columns,
                            bool follows = false, bool inserts = true) {
  const MapDefinition map{.name = "m:*",
                          .store = {.kind = "sqlite",
                                    .columns = columns,
                                    .write = write,
                                    .inserts = inserts,
                                    .follows = follows},
                          .store_tuning = {.write_delay_ms = 0}};
  const auto store = std::make_shared<FakeStore>(map.name, map.store);
  server.stores.make_store = [store](const MapDefinition&) { return store; };
  Options options = server.options.current();
  options.maps = {map};
  ASSERT(server.maps.prepare(options).ok());
  server.maps.follow(options);
  return *store;
}

}  // namespace cobnut::testing
