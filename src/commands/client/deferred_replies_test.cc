// Each kind of command that defers its reply, against each event that may come while it waits.
// The fixture holds all shards, and plays the other threads, so the event always comes in time.
#include <doctest/doctest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <list>

#include "cluster/key_migration/key_migrator.h"
#include "cluster/key_migration/slot_control.h"
#include "commands/testing/test_clients.h"
#include "executor/testing/test_stores.h"
#include "io/sockets.h"
#include "search_service/install.h"
#include "server_state/testing/test_fixed_cluster.h"

namespace cobnut::testing {
namespace {

enum Interruption : uint8_t {
  kUndisturbed = 0,
  kByKill = 1,       // The command ends early.
  kByPause = 2,      // It waits for the end of the pause.
  kByLostRole = 4,   // It ends with an error.
  kByLostLease = 8,  // Its reply is dropped, and the connection is closed.
};
constexpr int kByEach = kByKill | kByPause | kByLostRole | kByLostLease;

// Replies are given by their beginning.
struct DeferringCommand {
  const char* request;
  const char* reply;
  int interrupted = kUndisturbed;  // Other events change nothing.
  const char* role_error = "";
};
constexpr DeferringCommand kDeferringCommands[] = {
    // A command that finds its shard busy reads the role and the lease only when it runs.
    {"hset h:1 n 2", ":0", kByKill | kByPause},
    {"incr h:1", "-WRONGTYPE", kByKill | kByPause},
    {"fcall field 1 h:1 n", "1", kByKill | kByPause},
    // tasks
    {"map.clear h:*", ":1", kByEach, "-ERR MAP.CLEAR stopped after 0 keys: the role"},
    {"map.fcall field match h:* args n", "*2 h:1 1", kByEach,
     "-ERR MAP.FCALL stopped after 0 keys: the role"},
    {"map.fcall refuse match h:*", "-ERR MAP.FCALL stopped after 0 keys: NO", kByEach,
     "-ERR MAP.FCALL stopped after 0 keys: the role"},
    {"ft.search i * timeout 0", "*3 :1 h:1 *2 n 1", kByEach & ~kByLostRole},  // It only reads.
    {"ft.create i schema n numeric", "-Index already exists", kByEach, "-TRYAGAIN the role"},
    {"ft.dropindex i dd", "+OK", kByEach, "-TRYAGAIN the role"},
    {"info keysizes", "# Keysizes db0_distrib_hashes_items:1=1", kByKill},
    // These wait for another thread.
    {"migrate 127.0.0.1 PORT h:1 0 1", "-IOERR", kByLostRole, "-ERR"},
    {"map.sync m:*", "+OK"},
    {"backup daily", "-ERR no disk"},
    {"cluster saveconfig", "-ERR no disk"},
    {"shutdown nosave", "-ERR Errors trying to SHUTDOWN"},
};

struct BackupOnlyLog final : AppendOnlyLog {
  uint64_t appended() const override { return 0; }
  uint64_t waiting() const override { return 0; }
  void sync_soon() override {}
  void try_write() override {}
  void write_now() override {}
  bool begin_compaction() override { return false; }
  void begin_generational_compaction() override {}
  void begin_compaction_step(uint64_t) override {}
  void set_file_bytes(uint64_t) override {}
  bool is_whole() const override { return true; }
  std::string refusal(DiskUse) const override { return {}; }
  uint64_t room_for_changes() const override { return UINT64_MAX; }
  void back_up(const std::string&, Done done) override { end_backup = std::move(done); }
  Status follow(const Options&, const Options&) override { return Ok{}; }
  Status settle() override { return Ok{}; }
  void follow_maps(const MapTable&, const MapTable&) override {}
  Status reload() override { return Ok{}; }
  Status verify() override { return Ok{}; }
  Status begin_anew() override { return Ok{}; }

  Done end_backup;
};

// The only master of a cluster. It has one hash, which is in a map and in an index.
struct DeferralFixture {
  DeferralFixture() {
    cluster.shown->nodes.emplace_back().slots = {{0, kSlots - 1}};
    enable_cluster(server, cluster);
    for (uint32_t slot = 0; slot < kSlots; slot++)
      server.cluster.slots.set(slot, SlotState::kServed);
    set_serving(server, false, INT64_MAX);
    search_service::install(server);
    server.shutdown = [this](const ShutdownFlags&, const auto& done) { end_shutdown = done; };
    Options options = server.options.current();
    options.maps = {{.name = "h:*"}, {.name = "m:*", .store = store.source}};
    REQUIRE(server.maps.prepare(options).ok());
    server.maps.follow(options);
    store.tuning.timeout_ms.store(INT32_MAX);
    REQUIRE_EQ(ask("ft.create i prefix 1 h: schema n numeric"), "+OK");
    REQUIRE_EQ(ask("hset h:1 n 1"), ":1");
    REQUIRE_EQ(ask("function flush"), "+OK");  // The whole process shares the functions.
    REQUIRE_EQ(ask("function load \"#!lua name=deferring\\n"
                   "redis.register_function('refuse', function() return {err='NO'} end) "
                   "redis.register_function('field', function(keys, args) "
                   "return redis.call('hget', keys[1], args[1]) end)\""),
               "deferring");
    server.aof.log = &aof;
    server.aof.on.store(true);
  }
  ~DeferralFixture() {
    clients.send(2, "function flush");
    migrator.end();
    server.search->stop();
    clients.settle();
    close(silent_target);
  }

  std::string ask(const std::string& request) { return await_reply(clients.send(1, request)); }
  bool is_deferred() const { return session.state() == Session::State::kDeferred; }
  std::string await_reply(std::string replies = "") {
    while (is_deferred()) {
      std::this_thread::yield();
      clients.executor.home().wake_due(monotonic_clock_ms());
      replies += clients.settle();
    }
    return replies.erase(0, Bytes("1: ").size());
  }

  void begin(std::string request) {
    sockaddr_in address{};
    socklen_t size = sizeof address;
    getsockname(silent_target, reinterpret_cast<sockaddr*>(&address), &size);
    if (const size_t at = request.find("PORT"); at != std::string::npos)
      request.replace(at, 4, std::to_string(ntohs(address.sin_port)));
    REQUIRE_EQ(ask("config resetstat"), "+OK");
    for (Shard* shard : server.shards) intruders.emplace_back(*shard);
    CHECK_EQ(clients.send(1, request), "");
    CHECK(is_deferred());
  }
  void interrupt(Interruption event) {
    if (event == kByKill) session.info().kill();
    if (event == kByPause) server.client_pause.begin(ClientPause::Kind::kAll, INT64_MAX, 0);
    if (event == kByLostRole) server.replication.role_epoch.fetch_add(1);
    if (event == kByLostLease) server.cluster.lease_losses.fetch_add(1);
  }
  void release() {
    for (Intruder& intruder : intruders) intruder.unlock();
    store.synced->fire();
    if (aof.end_backup) aof.end_backup(Error{"no disk"});
    if (cluster.answer_last) cluster.answer_last({.is_error = true, .text = "ERR no disk"});
    if (end_shutdown) end_shutdown(false);
  }

  const CommandStats& stats() {
    return server.stats[0].command(session.info().last_command.load()->number);
  }
  uint64_t errors_like(Bytes reply) const {
    uint64_t found = 0;
    server.stats[0].errors.each([&](Bytes code, uint64_t count) {
      if (reply.starts_with("-" + std::string(code))) found += count;
    });
    return found;
  }

  FixedCluster cluster;
  BackupOnlyLog aof;
  TestClients clients{false};
  Server& server = clients.server;
  Session& session = clients.client(1);
  FakeStore& store = add_store(server, StoreWrite::kNone, kStringColumns, true);
  KeyMigrator migrator{server};
  const int silent_target = listen_tcp("127.0.0.1", 0, 1)->value_or(-1);  // for MIGRATE
  std::function<void(bool)> end_shutdown;
  std::list<Intruder> intruders;
};

void check_deferral(const DeferringCommand& command, Interruption event) {
  DeferralFixture fixture;
  fixture.begin(command.request);
  CHECK_EQ(fixture.stats().calls.get(), 0);
  fixture.interrupt(event);
  fixture.release();
  const int effect = command.interrupted & event;
  if (effect == kByPause) {
    CHECK_EQ(fixture.clients.settle(), "");
    fixture.server.client_pause.end();
  }
  const std::string reply = fixture.await_reply();
  fixture.server.client_pause.end();
  CAPTURE(reply);
  CHECK_EQ(fixture.session.closing, effect == kByLostLease);
  if (effect == kByLostLease) {
    CHECK(reply.empty());
  } else if (effect == kByKill) {
    CHECK((reply.empty() || reply.ends_with("the client has disconnected")));
    CHECK_EQ(fixture.clients.send(2, "hget h:1 n"), "2: 1");
  } else {
    CHECK(reply.starts_with(effect == kByLostRole ? command.role_error : command.reply));
    const uint64_t errors = reply.starts_with('-') ? 1 : 0;
    CHECK_EQ(fixture.stats().calls.get(), 1);
    CHECK_EQ(fixture.stats().failed.get(), errors);
    CHECK_EQ(fixture.errors_like(reply), errors);
  }
}

TEST_CASE("deferred replies meet a kill, a pause, a lost role and a lost lease, and count once") {
  for (const DeferringCommand& command : kDeferringCommands) {
    for (const Interruption event : {kUndisturbed, kByKill, kByPause, kByLostRole, kByLostLease}) {
      CAPTURE(std::string(command.request));
      CAPTURE(static_cast<int>(event));
      check_deferral(command, event);
    }
  }
}

// Its reply comes in the same turn of the loop, so no event can be placed before it.
TEST_CASE_FIXTURE(DeferralFixture, "a deferred UNSUBSCRIBE counts once") {
  CHECK_EQ(ask("unsubscribe news"), "*3 unsubscribe news :0");
  CHECK_EQ(stats().calls.get(), 1);
}

TEST_CASE_FIXTURE(DeferralFixture, "the time of a deferred MIGRATE includes its transfer") {
  begin("migrate 127.0.0.1 PORT h:1 0 20");
  release();
  CHECK(await_reply().starts_with("-IOERR"));
  CHECK_GE(stats().nanoseconds.get(), 10'000'000);  // It has waited for its timeout.
}

TEST_CASE_FIXTURE(DeferralFixture, "the time of a deferred task includes its steps") {
  REQUIRE_EQ(ask("function load \"#!lua name=slow\\nredis.register_function('slow', function() "
                 "for i = 1, 50 do redis.call('info') end end)\""),
             "slow");
  CHECK_EQ(ask("map.fcall slow match h:* noresult"), ":1");
  const CommandStats& called = server.stats[0].command(command_table().find("info")->number);
  const CommandStats& task = server.stats[0].command(command_table().find("map.fcall")->number);
  CHECK_EQ(called.calls.get(), 50);
  CHECK_GT(task.nanoseconds.get(), called.nanoseconds.get() / 2);  // They use different clocks.
}

}  // namespace
}  // namespace cobnut::testing
