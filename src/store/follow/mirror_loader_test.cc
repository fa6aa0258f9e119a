// The phases of a mirror's loader. The test calls its steps, plays the loop that inserts the rows,
// and does what the follower would do. A thread plays cobnut-store.
#include "store/follow/mirror_loader.h"

#include <doctest/doctest.h>

#include <future>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "server_state/stores.h"
#include "store/testing/test_writer.h"

namespace cobnut::store {
namespace {

using Phase = MirrorLoader::Phase;
using TableRows = std::map<std::string, std::string>;

struct ChangedKeys final : MutationListener {
  void on_mutation(const Mutation& mutation) override { names.emplace(mutation.key.bytes); }
  void on_flush(int) override {}
  void on_swap(int, int) override {}

  std::set<std::string> names;
};

// The keyspaces point to these two, so they outlive the server.
struct MirrorListeners {
  std::optional<Mirror> mirror;
  ChangedKeys changed;
};

// A master whose mirror "m:*" has a change stream, and has loaded nothing yet.
struct NewMirror : MirrorListeners, testing::Harness {
  NewMirror() {
    database.rows = {{"m:a", "1"}, {"m:b", "2"}, {"m:c", "3"}};
    for (size_t i = 0; i < server.shards.size(); i++)
      with_shard(server, i, [&] { server.shards[i]->keyspace.add_listener(&changed); });
    mirror->has_stream.store(true);
    open_gate();
    // The loader's first thread would also ping, and its last one would serve MAP.LOAD.
    REQUIRE(context.loader_threads.start("store-loader", [this] { store_loader.run(1); }).ok());
  }
  ~NewMirror() override {
    context.stops.store(true);
    context.loader_threads.stop();
  }

  Store& add_mirrored_store() {
    const MapDefinition map{.name = "m:*",
                            .store = {.kind = "sqlite",
                                      .columns = testing::kStringColumns,
                                      .follows = true,
                                      .mirrors = true}};
    const auto fake = std::make_shared<testing::FakeStore>(map.name, map.store);
    fake->mirror = &mirror.emplace(server, *fake);
    server.stores.make_store = [fake](const MapDefinition&) { return fake; };
    Options options = server.options.current();
    options.maps = {map};
    REQUIRE(server.maps.prepare(options).ok());
    server.maps.follow(options);
    return *fake;
  }
  void open_gate() {
    constexpr int64_t kHourMs = 3'600'000;
    store.tuning.timeout_ms.store(kHourMs);
    store.freshness.max_stale_ms.store(kHourMs);
    store.freshness.extend(server.replication.role_epoch.load(), monotonic_clock_ms());
  }

  // A step waits for a loop to insert its rows, so it runs on another thread.
  bool step() {
    std::future<bool> stepped = std::async(std::launch::async, [this] { return loader.step(); });
    while (stepped.wait_for(std::chrono::microseconds(100)) != std::future_status::ready ||
           !mailbox.idle()) {
      mailbox.deliver_all();
      mailbox.run_all();
    }
    return stepped.get();
  }
  // Only the loader's own pause after a failure makes this take time.
  template <typename Condition>
  void step_until(Condition condition) {
    const int64_t deadline_ms = monotonic_clock_ms() + 60'000;
    while (!condition() && monotonic_clock_ms() < deadline_ms) step();
    REQUIRE(condition());
  }
  void step_until_phase(Phase phase) {
    step_until([&] { return loader.phase() == phase; });
  }
  void step_until_whole() {
    step_until([this] { return mirror->progress.now().is_whole(); });
  }

  // Calls f(Shard&, const Key&) while the key's shard is held.
  template <typename F>
  void with_key(Bytes name, F f) {
    const Key key(name);
    with_shard(server, server.shards.index_of(key.position), [&] { f(shard_of(name), key); });
  }
  TableRows in_memory() {
    TableRows rows;
    for (const char* name : {"m:a", "m:b", "m:c", "m:d"}) {
      with_key(name, [&](Shard& shard, const Key& key) {
        TextBuffer buffer;
        if (const Found found = shard.keyspace.peek(0, key)) rows[name] = found->text(buffer);
      });
    }
    return rows;
  }

  aof::testing::TestLog files;
  const StoreSource socket{.kind = "unix:" + files.directory + "/socket"};
  FakeDatabase database{std::string(socket.socket_path())};
  Store& store = add_mirrored_store();
  const std::unique_ptr<Tenure> tenure = tenure_in(files.directory, server, {});
  StoreContext context{server, store, *tenure, {socket, store.name}};
  StoreLoader store_loader{context};
  int settlements = 0;
  MirrorLoader loader{context, store_loader, [this] { settlements++; }};
};

struct WholeMirror : NewMirror {
  WholeMirror() {
    step_until_whole();
    database.take_log();
    changed.names.clear();
    settlements = 0;
  }
};

}  // namespace

TEST_CASE_FIXTURE(NewMirror, "F13: a mirror is whole only when its last page is loaded") {
  CHECK(loader.phase() == Phase::kComparing);
  step_until_phase(Phase::kScanning);
  CHECK(database.take_log().empty());

  CHECK(step());
  CHECK(loader.phase() == Phase::kScanning);
  CHECK(in_memory() == TableRows{{"m:a", "1"}, {"m:b", "2"}});
  CHECK(!mirror->progress.now().is_whole());

  CHECK(step());
  CHECK(loader.phase() == Phase::kFilled);
  CHECK(in_memory() == database.rows);
  CHECK(mirror->progress.now().is_whole());
  database.take_log();
  CHECK(!step());
  CHECK(database.take_log().empty());
}

TEST_CASE_FIXTURE(NewMirror, "F4: a mirror loads nothing while its map is not served") {
  step_until_phase(Phase::kScanning);
  SUBCASE("a reset is under way") { store.freshness.shut(); }
  SUBCASE("it has no change stream") { mirror->has_stream.store(false); }
  CHECK(!step());
  CHECK(database.take_log().empty());
  open_gate();
  mirror->has_stream.store(true);
  step_until_whole();
  CHECK(in_memory() == database.rows);
}

TEST_CASE_FIXTURE(WholeMirror, "F14: a reset compares and then scans, and touches no equal key") {
  const TableRows before = database.rows;
  database.rows = {{"m:a", "1"}, {"m:b", "changed"}, {"m:d", "new"}};
  store.freshness.shut();
  mirror->progress.reset();
  CHECK(!step());
  CHECK(in_memory() == before);

  open_gate();
  step_until_phase(Phase::kScanning);
  CHECK(in_memory() == TableRows{{"m:a", "1"}, {"m:b", "changed"}});
  CHECK(!mirror->progress.now().is_whole());
  step_until_whole();
  CHECK(in_memory() == database.rows);
  CHECK(changed.names == std::set<std::string>{"m:b", "m:c", "m:d"});
}

TEST_CASE_FIXTURE(WholeMirror, "a gap makes a mirror scan again, and load only the absent keys") {
  database.rows["m:d"] = "new";
  mirror->progress.note_gap();
  CHECK(!mirror->progress.now().is_whole());
  CHECK(step());
  CHECK(loader.phase() == Phase::kScanning);
  step_until_whole();
  CHECK(in_memory() == database.rows);
  CHECK(database.take_log() == "SCAN; SCAN; MGET");
}

TEST_CASE_FIXTURE(NewMirror, "after a gap or a reset, a scan finds the rows before the cursor") {
  step_until([this] { return mirror->scanned_rows.load() > 0; });
  REQUIRE(loader.phase() == Phase::kScanning);
  database.rows["m:0"] = "before the cursor";
  SUBCASE("a gap") { mirror->progress.note_gap(); }
  SUBCASE("a reset") { mirror->progress.reset(); }
  step_until_whole();
  CHECK(mirror->scanned_rows.load() == database.rows.size());
  with_key("m:0", [](Shard& shard, const Key& key) {
    CHECK(static_cast<bool>(shard.keyspace.peek(0, key)));
  });
}

TEST_CASE_FIXTURE(WholeMirror, "F13: a pass counts from its start, although resets keep coming") {
  const uint64_t role_epoch = server.replication.role_epoch.load();
  const int64_t before_ms = *mirror->progress.now().as_of_ms(role_epoch);
  while (monotonic_clock_ms() <= before_ms) std::this_thread::yield();
  mirror->progress.reset();
  step_until_phase(Phase::kScanning);
  const int64_t scanning_ms = monotonic_clock_ms();
  CHECK(mirror->serves_queries());
  mirror->progress.reset();
  step_until_phase(Phase::kFilled);
  CHECK(!mirror->progress.now().is_whole());
  CHECK(mirror->progress.now().as_of_ms(role_epoch) > before_ms);
  CHECK(mirror->progress.now().as_of_ms(role_epoch) <= scanning_ms);

  SUBCASE("a gap") { mirror->progress.note_gap(); }
  SUBCASE("a promise of MAP.SYNC") { mirror->progress.promise(scanning_ms + 1); }
  CHECK(!mirror->serves_queries());
}

TEST_CASE_FIXTURE(WholeMirror, "F13: a failed load keeps the old row, and stops the age") {
  const uint64_t role_epoch = server.replication.role_epoch.load();
  const std::optional<int64_t> before_ms = mirror->progress.now().as_of_ms(role_epoch);
  database.failing_command = "MGET";
  with_key("m:a", [this](Shard& shard, const Key& key) { report_row(store, shard, key); });
  step_until([this] { return mirror->stats().state == MirrorState::kFailing; });
  mirror->progress.note_followed(role_epoch, *before_ms + 1000,
                                 store.freshness.max_stale_ms.load());
  CHECK(in_memory() == database.rows);
  CHECK(mirror->progress.now().as_of_ms(role_epoch) == before_ms);
}

TEST_CASE_FIXTURE(WholeMirror, "F11: a reported key stays in memory until its row is loaded") {
  database.rows["m:a"] = "changed";
  with_key("m:a", [this](Shard& shard, const Key& key) { report_row(store, shard, key); });
  CHECK(in_memory()["m:a"] == "1");
  CHECK(mirror->progress.now().is_whole());
  CHECK(mirror->progress.now().settled < mirror->progress.now().marked);

  CHECK(step());
  CHECK(in_memory() == database.rows);
  CHECK(mirror->progress.now().settled == mirror->progress.now().marked);
  CHECK(settlements == 1);
  CHECK(loader.phase() == Phase::kFilled);
}

TEST_CASE_FIXTURE(WholeMirror, "F12: a key that leaves memory is loaded again, without a scan") {
  with_key("m:b", [](Shard& shard, const Key& key) { drop_row(shard, key); });
  CHECK(!mirror->progress.now().is_whole());
  CHECK(step());
  CHECK(mirror->progress.now().is_whole());
  CHECK(in_memory() == database.rows);
  CHECK(database.take_log() == "MGET");
}

TEST_CASE_FIXTURE(NewMirror, "F13: a mirror is not whole until its failed queries have passed") {
  Phase stuck_in = Phase::kScanning;
  SUBCASE("the scan fails") { database.failing_command = "SCAN"; }
  SUBCASE("the loads fail") {
    database.failing_command = "MGET";
    database.rows = {{"m:a", "1"}};
    stuck_in = Phase::kFilled;
  }
  step_until([this] { return mirror->stats().state == MirrorState::kFailing; });
  CHECK(loader.phase() == stuck_in);
  CHECK(!mirror->progress.now().is_whole());
  database.failing_command.clear();
  step_until_whole();
  CHECK(in_memory() == database.rows);
}

}  // namespace cobnut::store
