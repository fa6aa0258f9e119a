#include "persist/change_feed.h"

#include <doctest/doctest.h>

#include "executor/locks/shard_guard.h"
#include "executor/testing/test_executor.h"
#include "persist/aof/files/log_format.h"

namespace cobnut::aof {
namespace {

using cobnut::testing::Harness;
using cobnut::testing::make_session;
using cobnut::testing::TestMailbox;

// How many records are in the frames that a reader gets.
size_t records_for(StreamReader& reader) {
  size_t count = 0;
  std::vector<Bytes> argv;
  std::vector<Chunk> chunks = reader.take();
  if (chunks.empty()) return 0;
  const uint64_t end = chunks.back().end;
  for (Chunk& chunk : chunks) {
    for (StreamFrame frame; take_frame(&chunk, &frame);) {
      for (Record record; !frame.records.empty(); count++)
        REQUIRE(read_record(&frame.records, &argv, &record));
    }
  }
  chunks.clear();
  reader.release(end);
  return count;
}

struct Counted final : ChangeFeed::Follower {
  void appended(const Effects& effects, uint32_t) override {
    CHECK_FALSE(effects.changes().empty());
    calls++;
  }
  size_t calls = 0;
};

struct Setup {
  Harness harness;
  std::unique_ptr<Session> session = make_session();
  ChangeFeed feed{harness.server};
  TestMailbox mailbox;
  StreamReader log{feed.stream(), mailbox, PauseReason::kLogBehind};
  StreamReader replicas{feed.stream(), mailbox, PauseReason::kReplicasBehind};

  ~Setup() { harness.mailbox.discard_all(); }  // clients that may write again are told by messages

  void put(const std::string& key, const std::string& value) {
    const std::string request = "*3\r\n$3\r\nput\r\n$" + std::to_string(key.size()) + "\r\n" + key +
                                "\r\n$" + std::to_string(value.size()) + "\r\n" + value + "\r\n";
    REQUIRE(harness.run(*session, request) == "+OK\r\n");
  }
};

TEST_CASE("change feed: it records while somebody reads, the log and replicas alike") {
  Setup s;
  Counted counted;
  s.put("a", "1");
  CHECK(s.feed.appended() == 0);
  CHECK_FALSE(s.harness.server.change_listeners.any());
  s.feed.add_reader(s.replicas);
  s.put("a", "2");
  CHECK(records_for(s.replicas) == 1);
  s.feed.add_reader(s.log, &counted);
  s.put("b", "1");
  CHECK(counted.calls > 0);
  CHECK(records_for(s.log) == 1);
  CHECK(records_for(s.replicas) == 1);
  s.feed.remove_reader(s.replicas);
  s.put("b", "2");
  CHECK(records_for(s.log) == 1);
  CHECK(records_for(s.replicas) == 0);
  const size_t calls = counted.calls;
  const uint64_t last = s.feed.appended();
  s.feed.remove_reader(s.log);
  s.feed.remove_reader(s.log);
  s.put("b", "3");
  CHECK(counted.calls == calls);
  CHECK(s.feed.appended() == last);
  CHECK_FALSE(s.harness.server.change_listeners.any());
}

TEST_CASE("change feed: commands that write pause for the reader that is behind") {
  Setup s;
  const Pauses& pauses = s.harness.server.pauses;
  const auto behind = [&] {
    return std::pair(pauses.has(s.log.pause_reason()), pauses.has(s.replicas.pause_reason()));
  };
  s.feed.add_reader(s.log);
  s.feed.add_reader(s.replicas);
  s.log.set_waiting_max(100'000);
  s.replicas.set_waiting_max(200'000);
  s.put("a", std::string(120'000, 'x'));
  CHECK(behind() == std::pair(true, false));
  s.feed.end_pause(s.log);  // it has not caught up
  CHECK(behind() == std::pair(true, false));
  records_for(s.log);
  s.feed.end_pause(s.log);
  CHECK(behind() == std::pair(false, false));
  s.put("a", std::string(90'000, 'x'));
  CHECK(behind() == std::pair(false, true));
  s.feed.remove_reader(s.replicas);
  CHECK(behind() == std::pair(false, false));
}

const ReplicationCheckpoint kCheckpoint{
    .id = std::string(ReplicationCheckpoint::kIdDigits, 'a'), .offset = 5, .db = 1};

TEST_CASE("change feed: a checkpoint is appended only if nothing has changed since") {
  Setup s;
  CHECK_FALSE(s.feed.checkpoint(kCheckpoint, 0));  // nobody reads
  s.feed.add_reader(s.log);
  s.put("a", "1");
  const uint64_t changed = s.feed.appended();
  CHECK_FALSE(s.feed.checkpoint(kCheckpoint, changed - 1));
  CHECK(s.feed.checkpoint(kCheckpoint, changed));
  s.feed.repeat_checkpoint();
  CHECK(records_for(s.log) == 3);
  s.put("a", "2");
  s.feed.repeat_checkpoint();
  CHECK(records_for(s.log) == 1);
}

TEST_CASE("change feed: a replica's checkpoint stands in the frame of its changes") {
  Setup s;
  Server& server = s.harness.server;
  s.feed.add_reader(s.log);
  s.put("a", "1");
  records_for(s.log);
  for (const bool has_changes : {true, false}) {
    const auto write = [&](Effects* effects) {
      const Key key(Bytes("a"));
      Keyspace& keyspace = server.shards.of(key.position).keyspace;
      if (has_changes) keyspace.remove(0, key, keyspace.peek(0, key), Event::kDel);
      effects->write_checkpoint(kCheckpoint);
    };
    REQUIRE(try_with_shards(server, server.shards.all(), write));
    std::vector<Chunk> chunks = s.log.take();
    REQUIRE(chunks.size() == 1);
    StreamFrame frame;
    REQUIRE(take_frame(&chunks[0], &frame));
    CHECK(chunks[0].size == 0);
    CHECK(((frame.flags & FrameHeader::kCompactor) == 0) == has_changes);
    CHECK(frame.records.ends_with(record_of(kCheckpoint)));
    CHECK((frame.records.size() > kCheckpointRecordBytes) == has_changes);
  }
}

}  // namespace
}  // namespace cobnut::aof
