#include "persist/aof/writer/log_stream.h"

#include <doctest/doctest.h>

#include <atomic>
#include <mutex>
#include <string>
#include <thread>

#include "base/random.h"
#include "command_api/changes/record.h"
#include "persist/aof/files/log_format.h"

namespace cobnut::aof {
namespace {

struct IdleMailbox final : Mailbox {
  void wake() override {}
};

struct TestReader {
  explicit TestReader(LogStream& stream) : reader(stream, mailbox, PauseReason::kReplicasBehind) {
    stream.add(reader);
  }
  IdleMailbox mailbox;
  StreamReader reader;
};

struct Seen {
  std::string records;
  int64_t now_ms;
  uint32_t flags;
  uint64_t end;
};

std::vector<Seen> frames_of(const std::vector<Chunk>& chunks) {
  std::vector<Seen> seen;
  for (Chunk chunk : chunks) {
    for (StreamFrame frame; take_frame(&chunk, &frame);)
      seen.push_back({std::string(frame.records), frame.now_ms, frame.flags, frame.end});
  }
  return seen;
}

std::string deletion_of(Bytes key, uint8_t flags, bool is_unlogged) {
  const Bytes argv[] = {"DEL", key};
  std::string record;
  append_record(record, {.flags = flags, .db = 3, .is_unlogged = is_unlogged, .argv = argv});
  return record;
}

TEST_CASE("log stream: the logged part lacks the marked records, and keeps transactions apart") {
  LogStream stream;
  TestReader log(stream);
  const auto logged_frames = [&] {
    std::vector<Chunk> chunks = log.reader.take();
    for (Chunk& chunk : chunks) {
      const uint64_t end = chunk.end;
      chunk = logged_part(chunk);
      CHECK(chunk.end == end);
    }
    return frames_of(chunks);
  };
  const std::string begins = deletion_of("a", 0, false), marked = deletion_of("m", 0, true);
  const std::string joins = deletion_of("a", Record::kJoined, false);
  stream.append(marked, 1, 0, LogStream::kHasUnlogged);
  CHECK(logged_frames().empty());
  stream.append(begins + joins, 2, 0);
  stream.append(marked, 3, 0, LogStream::kHasUnlogged);
  stream.append(begins + deletion_of("m", Record::kJoined, true) + joins + marked + joins + joins,
                4, FrameHeader::kBeforeAllExpiry, LogStream::kHasUnlogged);
  const std::vector<Seen> seen = logged_frames();
  REQUIRE(seen.size() == 2);
  CHECK(seen[0].records == begins + joins);
  CHECK(seen[1].records == begins + joins + begins + joins);
  CHECK(seen[1].now_ms == 4);
  CHECK(seen[1].flags == FrameHeader::kBeforeAllExpiry);
}

TEST_CASE("log stream: frames come out as they went in, small ones and large ones") {
  LogStream stream;
  TestReader log(stream), replicas(stream);
  std::vector<std::string> given;
  std::vector<uint64_t> ends = {0};
  for (const size_t size : {0, 8, 4096, 700'000, 700'000, 16, 3'000'000, 24, 1'048'544, 8}) {
    given.emplace_back(size, static_cast<char>('a' + given.size()));
    const uint64_t end = stream.append(given.back(), static_cast<int64_t>(given.size()), 1);
    CHECK(end == ends.back() + sizeof(LogStream::Frame) + size);
    ends.push_back(end);
  }
  CHECK(stream.appended() == ends.back());
  CHECK(stream.waiting() == ends.back());
  for (TestReader* each : {&log, &replicas}) {
    std::vector<Chunk> chunks = each->reader.take();
    const std::vector<Seen> seen = frames_of(chunks);
    REQUIRE(seen.size() == given.size());
    for (size_t i = 0; i < given.size(); i++) {
      CHECK(seen[i].records == given[i]);
      CHECK(seen[i].now_ms == static_cast<int64_t>(i) + 1);
      CHECK(seen[i].flags == 1);
      CHECK(seen[i].end == ends[i + 1]);
    }
    CHECK(chunks.back().end == ends.back());
    CHECK(each->reader.take().empty());
    CHECK(each->reader.waiting() == ends.back());  // until they are released
    CHECK(stream.waiting() == ends.back());
    chunks.clear();
    each->reader.release(ends.back());
    CHECK(each->reader.waiting() == 0);
  }
  CHECK(stream.waiting() == 0);
}

TEST_CASE("log stream: it takes over the block of a long batch, and copies a short one") {
  constexpr size_t kLong = RecordBuffer::kLongBytes;
  constexpr size_t kLikeBlock = LogStream::kBlockBytes - sizeof(LogStream::Frame);
  LogStream stream;
  TestReader test(stream);
  RecordBuffer batch;
  char letter = 'a';
  for (const size_t size : {size_t{8}, kLong - 8, kLong, size_t{16}, kLikeBlock, 12 * kLong}) {
    CAPTURE(size);
    const std::string records(size, letter++);
    batch.clear();
    CHECK(batch.records().empty());
    batch.text() += records;
    const char* const written = batch.records().data();
    batch.seal();
    const uint64_t end = stream.append(batch, 7, FrameHeader::kBeforeAllExpiry, 0);
    std::vector<Chunk> chunks = test.reader.take();
    REQUIRE(chunks.size() == 1);
    CHECK((chunks[0].bytes + sizeof(LogStream::Frame) == written) == (size >= kLong));
    const Seen seen = frames_of(chunks).at(0);
    CHECK((seen.records == records));
    CHECK((seen.now_ms == 7 && seen.flags == FrameHeader::kBeforeAllExpiry && seen.end == end));
    chunks.clear();
    test.reader.release(end);
    // Other listeners may still read the batch, so the stream must not use its block again.
    const uint64_t next = stream.append(std::string(kLong, '-'), 8, 0);
    test.reader.take();
    test.reader.release(next);
    CHECK((batch.records() == records));
  }
}

TEST_CASE("log stream: a reader gets what is appended while the stream has it") {
  LogStream stream;
  TestReader log(stream);
  IdleMailbox mailbox;
  StreamReader late(stream, mailbox, PauseReason::kReplicasBehind);
  stream.append("before..", 0, 0);
  CHECK(late.take().empty());
  stream.add(late);
  CHECK(late.waiting() == 0);
  stream.append("between.", 0, 0);
  const std::vector<Chunk> taken = late.take();
  stream.remove(late);
  stream.append("after...", 0, 0);
  CHECK(late.take().empty());
  CHECK(late.waiting() == 0);
  const std::vector<Seen> all = frames_of(log.reader.take());
  REQUIRE(all.size() == 3);
  // What was taken stays, though nobody waits for its release and others write on.
  log.reader.release(stream.appended());
  for (int i = 0; i < 10; i++) {
    stream.append(std::string(900'000, 'x'), 0, 0);
    log.reader.take();
    log.reader.release(stream.appended());
  }
  const std::vector<Seen> seen = frames_of(taken);
  REQUIRE(seen.size() == 1);
  CHECK(seen[0].records == "between.");
}

TEST_CASE("log stream: who is too far behind is known, until it has caught up") {
  LogStream stream;
  TestReader fast(stream), slow(stream);
  const std::string records(1 << 20, 'x');
  fast.reader.set_waiting_max(3 << 20);
  slow.reader.set_waiting_max(5 << 20);
  uint64_t position = 0;
  const auto append = [&](int times) {
    for (int i = 0; i < times; i++) position = stream.append(records, 0, 0);
  };
  append(2);
  CHECK_FALSE(stream.has_reader_behind(position));
  append(1);
  CHECK(stream.has_reader_behind(position));
  CHECK(fast.reader.is_behind());
  CHECK_FALSE(slow.reader.is_behind());
  fast.reader.take();
  fast.reader.release(position);
  CHECK(fast.reader.has_caught_up());
  CHECK_FALSE(stream.has_reader_behind(position));
  append(2);
  CHECK(stream.has_reader_behind(position));
  CHECK(slow.reader.is_behind());
  stream.remove(slow.reader);
  CHECK_FALSE(stream.has_reader_behind(position));
}

TEST_CASE("log stream: something is appended only if nothing has changed since a position") {
  LogStream stream;
  TestReader log(stream);
  const uint64_t changed = stream.append("a change", 0, 0);
  stream.append("a copy..", 0, FrameHeader::kCompactor);
  CHECK(stream.append_unless_changed(changed - 1, "12345678", 0, 0) == 0);
  const uint64_t position = stream.append_unless_changed(changed, "12345678", 0, 0);
  CHECK(position == stream.appended());
  CHECK(frames_of(log.reader.take()).size() == 3);
}

// The log's thread fills in the headers while the other reader looks at the same frames.
TEST_CASE("log stream: each thread's frames stay in order for each reader, and none is lost") {
  constexpr int kThreads = 4, kFrames = 20'000;
  LogStream stream;
  TestReader log(stream), replicas(stream);
  std::vector<std::thread> threads;
  for (int writer = 0; writer < kThreads; writer++) {
    threads.emplace_back([&stream, writer] {
      uint64_t last = 0;
      for (int64_t i = 0; i < kFrames; i++) {
        const uint64_t position = stream.append("12345678", i, static_cast<uint32_t>(writer));
        REQUIRE(position > last);
        last = position;
      }
    });
  }
  const auto read = [&](StreamReader& reader, bool completes) {
    std::vector<int64_t> next(kThreads);
    for (int64_t total = 0; total < kThreads * kFrames;) {
      std::vector<Chunk> chunks = reader.take();
      if (chunks.empty()) std::this_thread::yield();
      for (Chunk chunk : chunks) {
        for (StreamFrame frame; take_frame(&chunk, &frame); total++) {
          REQUIRE(frame.records == "12345678");
          REQUIRE(frame.now_ms == next[frame.flags]++);
          char* const address = chunk.bytes - sizeof(LogStream::Frame) - frame.records.size();
          if (completes) complete(address, {.bytes = 8, .durable = 7}, 1, 2);
        }
      }
      const uint64_t end = chunks.empty() ? 0 : chunks.back().end;
      chunks.clear();
      if (end != 0) reader.release(end);
    }
  };
  threads.emplace_back([&] { read(replicas.reader, false); });
  read(log.reader, true);
  for (std::thread& thread : threads) thread.join();
  CHECK(stream.waiting() == 0);
}

// The frames are long, so that readers often meet one that is being copied. Each mutex stands for a
// shard, and counts its changes. There are more threads than places for copiers.
TEST_CASE("log stream: a reader gets all that was appended, whole and in the order of changes") {
  constexpr int kThreads = 70, kFrames = 40, kShards = 8;
  const auto records_of = [](int64_t change) {
    return std::string(8 * static_cast<size_t>(1 + change * 7919 % 16'000),
                       static_cast<char>('a' + change % 26));
  };
  struct Changes {
    std::mutex mutex;
    int64_t count = 0;
  } shards[kShards];
  LogStream stream;
  TestReader log(stream), replicas(stream);
  std::vector<std::thread> threads;
  for (int writer = 0; writer < kThreads; writer++) {
    threads.emplace_back([&, writer] {
      for (int i = 0; i < kFrames; i++) {
        const int shard = (writer + i) % kShards;
        const std::lock_guard held(shards[shard].mutex);
        const int64_t change = shards[shard].count++;
        stream.append(records_of(change), change, static_cast<uint32_t>(shard));
      }
    });
  }
  const auto read = [&](StreamReader& reader) {
    std::vector<int64_t> next(kShards);
    uint64_t end = 0;
    for (int total = 0; total < kThreads * kFrames;) {
      const uint64_t shown = stream.appended();
      if (shown == end) std::this_thread::yield();
      for (Chunk chunk : reader.take()) {
        for (StreamFrame frame; take_frame(&chunk, &frame); total++) {
          REQUIRE(frame.flags < kShards);
          REQUIRE(frame.now_ms == next[frame.flags]++);
          REQUIRE((frame.records == records_of(frame.now_ms)));
          end = frame.end;
        }
      }
      REQUIRE(end >= shown);
      reader.release(end);
    }
  };
  threads.emplace_back([&] { read(replicas.reader); });
  read(log.reader);
  for (std::thread& thread : threads) thread.join();
  CHECK(stream.waiting() == 0);
}

}  // namespace
}  // namespace cobnut::aof
