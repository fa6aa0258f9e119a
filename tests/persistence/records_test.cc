// The records of random commands are replayed on redis-server 7.0.15: it knows every word and every
// value, and has the same content afterwards. Only deadlines of members are left out, which no
// version has like that.
#include <doctest/doctest.h>

#include "base/clock.h"
#include "command_api/changes/record_content.h"
#include "commands/testing/test_effects.h"
#include "commands/testing/test_requests.h"
#include "rdb/writer.h"
#include "tests/support/server_process.h"

namespace cobnut::test {
namespace {

using testing::KeptEffects;
using testing::RequestGenerator;
using testing::Strings;
using testing::TestServer;

bool sets_member_deadline(const std::string& command) {
  if (command == "hsetex" || command == "hgetex") return true;
  const bool of_members = command[0] == 'h' || command[0] == 's' || command[0] == 'z';
  return of_members && (command.find("expire") != std::string::npos ||
                        command.find("persist") != std::string::npos);
}

bool extends_stream(const Strings& request) {
  return request[0] == "xcfgset" || request[0] == "xidmprecord" || request[0] == "xnack" ||
         (request[0] == "xadd" && request[2].starts_with("idmp"));
}

// A value as a replica gets it.
Strings restore_request(const Record& record) {
  rdb::Writer payload;
  payload.raw(record.value);
  const int64_t expiry_ms = std::max<int64_t>(record.expiry_ms, 0);
  return {
      "RESTORE", std::string(record.key), std::to_string(expiry_ms), payload.finish(), "REPLACE",
      "ABSTTL"};
}

Strings request_of(const Record& record) {
  if (record.kind == Record::Kind::kValue) return restore_request(record);
  const std::optional<RenameContent> rename = rename_in(record);
  if (!rename) return {record.argv.begin(), record.argv.end()};
  const bool is_move = rename->command == RenameContent::Command::kMove;
  return {std::string(rename->command_name()), std::string(rename->from),
          is_move ? std::to_string(rename->to_db) : std::string(rename->to)};
}

class Replica {
 public:
  explicit Replica(const ServerProcess& redis) : client_(redis.connect()) {}

  void take(const KeptEffects::Batch& batch) {
    testing::for_each_record(batch.records, [this](const Record& record) {
      if (record.is_log_only) return;
      if (record.db != db_) run({"SELECT", std::to_string(db_ = record.db)});
      run(request_of(record));
    });
  }
  Answer run(const Strings& argv) {
    Answer answer = client_.run(argv);
    std::string text;
    for (const std::string& arg : argv) text += testing::in_quotes(arg.substr(0, 200)) + " ";
    REQUIRE_MESSAGE(!answer.is_error(), text << " -> " << answer.text());
    return answer;
  }

 private:
  Connection client_;
  int db_ = 0;
};

// A digest has scores as text, and redis-server 7.0 writes more digits than later versions. So this
// compares the scores as numbers, and then sets them to 0 on both sides.
void compare_scores(Replica& replica, TestServer& server, int db) {
  server.client.db = db;
  replica.run({"SELECT", std::to_string(db)});
  const Answer keys = replica.run({"KEYS", "*"});
  for (size_t k = 0; k < keys.size(); k++) {
    const std::string key = keys.text(k);
    if (replica.run({"TYPE", key}).text() != "zset") continue;
    const Answer pairs = replica.run({"ZRANGE", key, "0", "-1", "WITHSCORES"});
    for (size_t i = 0; i < pairs.size(); i += 2) {
      // CH counts the member if it is new, or had another score.
      CHECK(server.run(Strings{"zadd", key, "ch", pairs.text(i + 1), pairs.text(i)}) == ":0");
      const Strings reset = {"zadd", key, "0", pairs.text(i)};
      server.run(reset);
      replica.run(reset);
    }
  }
}

TEST_CASE("records: redis-server understands them") {
  const ServerProcess redis({"--enable-debug-command", "yes"}, 1, redis_binary());
  REQUIRE(redis.ok());
  Replica replica(redis);
  TestServer server;
  // Ahead of the replica's clock, so that nothing expires there before a record says so.
  server.now_ms = wall_clock_ms() + 3'600'000;
  REQUIRE(server.server.options
              .update([](Options& options) -> Status {
                options.enable_debug_command = AllowFrom::kYes;
                return Ok{};
              })
              .ok());
  KeptEffects kept(server);
  RequestGenerator asker(server, 1);
  for (int step = 0; step < rounds(20'000); step++) {
    const Strings request = asker.request();
    // redis-server 7.0 has neither deadlines of members nor keys that eviction spares.
    if (sets_member_deadline(request[0]) || request[0] == "bless" || request[0] == "stick")
      continue;
    if (request[0].find('.') != std::string::npos) continue;  // nor modules
    if (extends_stream(request)) continue;
    server.client.db = static_cast<int>(asker.below(3));
    if (asker.one_in(20)) server.now_ms += asker.between(1, 1500);
    server.run(request);
    for (const KeptEffects::Batch& batch : kept.take()) replica.take(batch);
  }
  server.now_ms += 10'000;
  server.run_background();
  for (const KeptEffects::Batch& batch : kept.take()) replica.take(batch);
  for (int db = 0; db < 3; db++) compare_scores(replica, server, db);
  CHECK("+" + replica.run({"DEBUG", "DIGEST"}).text() == server.run("debug digest"));
}

}  // namespace
}  // namespace cobnut::test
