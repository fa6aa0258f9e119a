#include "archive/writer/history_writer.h"

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <utility>

#include "archive/reader/listing.h"
#include "archive/testing/test_archive.h"
#include "archive/writer/pruning.h"
#include "config/durations.h"
#include "persist/testing/test_log.h"

namespace cobnut::archive {
namespace {

using WriterPhase = HistoryWriter::Phase;
using StreamPhase = HistoryWriter::StreamPhase;
using BasePhase = HistoryWriter::BasePhase;

// A master with a log on disk. The test decides what is acknowledged and synced, and when the log
// answers a request for a base. Its frames are old, so that no test depends on the clock.
struct ScriptedMaster final : HistorySource {
  explicit ScriptedMaster(aof::testing::TestLog& its_log) : log(its_log) {}

  const std::string& name() const override { return history; }
  const std::string& shard() const override { return no_shard; }
  std::vector<std::string> ancestors() const override { return earlier; }
  std::vector<SlotChange> slot_changes() const override { return {}; }
  std::vector<MovingSpan> moving_spans() const override { return {}; }
  Progress update() override { return progress; }
  bool serves() const override { return has_lease; }
  void end(EndReason end_reason) override {
    if (!progress.has_ended()) progress.end_reason = end_reason;
  }
  aof::LogTail& tail() override { return log_tail; }
  void ask_for_base() override { base_requests++; }
  void ask_for_rewrite() override { rewrites++; }
  bool is_synced(const aof::LogEnd&) override { return disk_syncs; }
  void note_archived(const Point& point) override { archived = point; }
  bool has_archived_all() const override {
    return archived && archived->end.changed == written.changed;
  }
  bool is_takeover() const override { return false; }
  bool take_other_master() override { return std::exchange(has_other_master, false); }

  void begin_file(uint8_t flags = 0) {
    log.begin(written.offset.file + 1, 0, flags);
    written.offset.file++;
    note_written();
  }
  void write(size_t value_bytes = 10) {
    log.frame(aof::testing::command_record({"SET", "key", std::string(value_bytes, 'v')}), 0,
              kFramesMs + static_cast<int64_t>(written.changed));
    written.changed++;
    note_written();
  }
  void note_written() {
    written.offset.byte = log.size();
    files[{.number = written.offset.file}] = log.size();
    log_tail.note_written(written);
  }
  void acknowledge() { progress.acknowledged = {written, {1, kFramesMs}, ""}; }
  void list_base() { log_tail.note_cut(log.directory, aof::LogCut{written, files, 0, 0, base_ms}); }
  void refuse_base() { log_tail.note_cut(log.directory, Error{"the AOF lacks keys"}); }

  static constexpr int64_t kFramesMs = 1'000'000;
  aof::testing::TestLog& log;
  aof::LogTail log_tail;
  aof::LogEnd written;
  std::map<aof::FileName, uint64_t> files;
  int64_t base_ms = kFramesMs;
  std::string history = new_history_name(kFramesMs), no_shard;
  std::vector<std::string> earlier;
  Progress progress;
  std::optional<Point> archived;
  bool disk_syncs = true, has_other_master = false, has_lease = true;
  int base_requests = 0, rewrites = 0;
};

// Runs a writer step by step. Each put is checked against the rules L2 and L3.
struct WriterTest {
  WriterTest() {
    schedule.keep_ms = kDayMs;
    bucket.before_put = [this](const std::string& name, Bytes content) -> Status {
      check_put(name, content);
      if (!fails_every_other_put) return Ok{};
      has_failed_put = !has_failed_put;
      return has_failed_put ? Status(Error{"the bucket is away"}) : Ok{};
    };
    master->begin_file();
    master->write();
    make_writer();
  }

  void make_writer() {
    writer = std::make_unique<HistoryWriter>(*master, "host:6379", bucket, health, schedule,
                                             [this](int64_t ms) { return on_pause(ms); });
  }

  void check_put(const std::string& name, Bytes content) {
    const auto first_attempt = attempts.try_emplace(name, content).first;
    CHECK((first_attempt->second == content));
    Result<ListedPieces> pieces = ListedPieces::read(bucket);
    if (const std::optional<VersionId> version = VersionId::parse(name)) {
      Result<History> history = decode_history(*version, content);
      const uint64_t last = history->stream_pieces;
      CHECK((last == 0 || pieces->all.contains({{history->name}, last})));
      CHECK((history->newest_base.number == 0 ||
             bucket.objects.contains(history->newest_base.name())));
      return;
    }
    CHECK(manifest().is_readable);
    if (!BaseId::parse(name)) return;
    Result<Base> base = decode_base(name, content);
    for (const auto& [file_name, file] : base->files) CHECK(!pieces->all.first_missing(file.runs));
  }

  ListedHistory manifest() {
    Result<Catalog> catalog = Catalog::read(bucket);
    const ListedHistory* const history = catalog->find(master->history);
    return history != nullptr ? *history : ListedHistory{};
  }

  void step(int count = 1) {
    for (int done = 0; done < count; done++) REQUIRE(writer->step().ok());
  }
  template <typename Condition>
  void step_until(Condition condition) {
    for (int steps = 0; !condition(); steps++) {
      REQUIRE(steps < 100);
      step();
    }
  }
  void reach(WriterPhase phase) {
    master->list_base();
    master->acknowledge();
    step_until([&] { return writer->phase() == phase; });
  }
  void write_and_send(size_t value_bytes = 10) {
    master->write(value_bytes);
    master->acknowledge();
    step_until([&] { return master->has_archived_all(); });
  }

  // Returns the bytes of a file that a restore would get from the newest base and the stream.
  std::string archived_file(uint32_t number) {
    const ListedHistory history = manifest();
    Result<Base> base = read_base(bucket, history.newest_base);
    std::vector<PieceRun> runs = base->files[{.number = number}].runs;
    runs.push_back({{{history.name}, base->next_stream_piece},
                    history.stream_pieces + 1 - base->next_stream_piece});
    std::string bytes, buffer;
    for (const PieceRun& run : runs) {
      for (PieceId id = run.first; id.number < run.first.number + run.count; id.number++) {
        Result<Piece> piece = decode_piece(id, bucket.objects.at(id.name()), buffer);
        if (piece->file.number != number) continue;
        CHECK(piece->offset == bytes.size());
        bytes += piece->bytes;
      }
    }
    return bytes;
  }
  bool has_whole_file(uint32_t number) {
    return archived_file(number) == aof::testing::read_file(log.path(number));
  }

  aof::testing::TestLog log;
  std::unique_ptr<ScriptedMaster> master = std::make_unique<ScriptedMaster>(log);
  testing::TestArchive bucket;
  Health health;
  Schedule schedule;
  Uploader::Pause on_pause = [](int64_t) -> Status { return Ok{}; };
  std::unique_ptr<HistoryWriter> writer;
  std::map<std::string, std::string> attempts;
  bool fails_every_other_put = false, has_failed_put = false;
};

TEST_CASE_FIXTURE(WriterTest, "a history passes through its phases") {
  master->refuse_base();
  step(2);
  CHECK(master->base_requests == 1);
  master->list_base();
  step(2);
  CHECK(writer->phase() == WriterPhase::kStarting);  // The base is not acknowledged yet.
  CHECK(bucket.objects.empty());

  master->acknowledge();
  step();
  CHECK(writer->phase() == WriterPhase::kOpening);
  step(2);
  CHECK(writer->phase() == WriterPhase::kFirstBase);
  CHECK(!manifest().is_restorable());
  CHECK(!master->archived);
  step();
  CHECK(writer->phase() == WriterPhase::kRestorable);
  CHECK(master->has_archived_all());

  master->write();
  master->begin_file();
  master->write();
  master->acknowledge();
  master->end(EndReason::kDemoted);
  step();
  CHECK(writer->phase() == WriterPhase::kDraining);
  CHECK(writer->stream_phase() == StreamPhase::kSending);
  CHECK(writer->run().ok());
  CHECK(manifest().end_reason == EndReason::kDemoted);
  CHECK(manifest().versions.size() == History::kVersionsKept);
  CHECK(has_whole_file(1));
  CHECK(has_whole_file(2));
}

TEST_CASE_FIXTURE(WriterTest, "a history that ends early is restorable only after a shutdown") {
  SUBCASE("it ends before anything is acknowledged") {
    master->list_base();
    master->end(EndReason::kStopped);
    CHECK(writer->run().ok());
    CHECK(bucket.objects.empty());
  }
  SUBCASE("its master steps down during the first base") {
    reach(WriterPhase::kFirstBase);
    master->end(EndReason::kDemoted);
    CHECK(writer->run().ok());
    CHECK(!manifest().is_restorable());
  }
  SUBCASE("its server shuts down during the first base") {
    reach(WriterPhase::kFirstBase);
    master->end(EndReason::kStopped);
    CHECK(writer->run().ok());
    CHECK(manifest().end_reason == EndReason::kStopped);
    CHECK(has_whole_file(1));
  }
}

TEST_CASE_FIXTURE(WriterTest, "only acknowledged and synced bytes are sent") {
  reach(WriterPhase::kRestorable);
  master->write();
  master->acknowledge();
  const std::string acknowledged = aof::testing::read_file(log.path(1));
  master->write();

  const size_t puts = attempts.size();
  int pauses = 0;
  master->disk_syncs = false;
  on_pause = [&](int64_t) -> Status {
    if (master->disk_syncs) return Ok{};
    CHECK(attempts.size() == puts);
    pauses++;
    master->disk_syncs = pauses == 3;
    return Ok{};
  };
  step(3);
  CHECK(pauses == 3);
  master->end(EndReason::kDemoted);
  CHECK(writer->run().ok());
  CHECK((archived_file(1) == acknowledged));
}

TEST_CASE_FIXTURE(WriterTest, "a failed transfer is repeated with the same bytes") {
  fails_every_other_put = true;
  on_pause = [&](int64_t) -> Status {
    schedule.keep_ms++;  // A manifest that was encoded again would show this.
    return Ok{};
  };
  reach(WriterPhase::kRestorable);
  write_and_send();
  CHECK(health.errors.load() == attempts.size());
  CHECK(health.error().empty());
  CHECK(has_whole_file(1));
}

TEST_CASE_FIXTURE(WriterTest, "a later base reuses the pieces of the last base and the stream") {
  reach(WriterPhase::kRestorable);
  write_and_send();
  step();  // The first base is more than a day old, and the stream has added to it.
  CHECK(writer->base_phase() == BasePhase::kRequested);
  master->refuse_base();
  step(2);
  CHECK(master->base_requests == 2);

  master->write();
  master->base_ms += 100;
  master->list_base();
  step();
  CHECK(writer->base_phase() == BasePhase::kAwaitingStream);
  master->write();
  master->acknowledge();
  step_until([&] { return master->has_archived_all(); });
  CHECK(manifest().newest_base.number == 2);
  CHECK(!bucket.objects.contains(PieceId{{master->history, Series::Kind::kBase}, 2}.name()));

  CHECK(prune(bucket, master->history, {10 * kDayMs, kDayMs})->own_damage.empty());
  CHECK(manifest().bases.size() == 1);
  CHECK(has_whole_file(1));
}

TEST_CASE_FIXTURE(WriterTest, "a frame that is larger than a piece counts only when it is whole") {
  reach(WriterPhase::kRestorable);
  master->write(Piece::kBytesMax);
  master->acknowledge();
  step();
  CHECK(bucket.objects.contains(PieceId{{master->history}, 1}.name()));
  CHECK(manifest().stream_pieces == 0);
  step();
  CHECK(manifest().stream_pieces == 2);
  CHECK(has_whole_file(1));
}

TEST_CASE_FIXTURE(WriterTest, "an idle master claims a change when it finds another master") {
  reach(WriterPhase::kRestorable);
  const size_t puts = attempts.size();
  step(3);
  CHECK(attempts.size() == puts);

  const History own = manifest();
  bucket.add_history(own.changed_ms + 1, own.changed_ms + 2, &own);
  CHECK(Catalog::read(bucket)->successor_of(manifest()) != nullptr);
  master->has_other_master = true;
  step();
  CHECK(Catalog::read(bucket)->successor_of(manifest()) == nullptr);
}

TEST_CASE_FIXTURE(WriterTest, "a sign extends the span only while no other master can lead") {
  schedule.sign_ms = 1;
  reach(WriterPhase::kRestorable);
  const auto until_after_sign = [&] {
    master->progress.acknowledged.time.unix_ms += 5000;
    for (const size_t puts = attempts.size(); attempts.size() == puts;) step();
    return manifest().until_ms;
  };
  const int64_t idle_ms = until_after_sign();
  CHECK(idle_ms == master->progress.acknowledged.time.unix_ms);
  master->has_lease = false;
  CHECK(until_after_sign() == idle_ms);
}

TEST_CASE_FIXTURE(WriterTest, "any other failure ends the history") {
  reach(WriterPhase::kRestorable);
  std::string cause;
  int rewrites = 0;
  master->write();
  SUBCASE("a frame is damaged") {
    std::string bytes = aof::testing::read_file(log.path(1));
    bytes.back() ^= 1;
    aof::testing::write_file(log.path(1), bytes);
    cause = "is damaged";
    rewrites = 1;
  }
  SUBCASE("a sync of the log has failed") {
    master->begin_file(aof::FileHeader::kAfterFailedSync);
    cause = "the disk of the AOF has failed";
  }
  SUBCASE("the last manifest is gone") {
    bucket.objects.erase(VersionId{master->history, *manifest().versions.rbegin()}.name());
    cause = "is missing";
  }
  master->acknowledge();
  master->end(EndReason::kStopped);
  const Status sent = writer->run();
  REQUIRE(!sent.ok());
  CHECK(sent.error().find(cause) != std::string::npos);
  CHECK(writer->phase() == WriterPhase::kEnded);
  CHECK(master->rewrites == rewrites);
  CHECK(manifest().stream_pieces == 0);
}

TEST_CASE_FIXTURE(WriterTest, "the next history names its parent, and sends no file again") {
  reach(WriterPhase::kRestorable);
  write_and_send();
  master->end(EndReason::kStopped);
  CHECK(writer->run().ok());

  const std::unique_ptr<ScriptedMaster> parent =
      std::exchange(master, std::make_unique<ScriptedMaster>(log));
  master->earlier = {parent->history};
  master->written = parent->written;
  master->files = parent->files;
  master->base_ms += 100;
  make_writer();
  reach(WriterPhase::kRestorable);
  CHECK(manifest().parent == parent->history);
  CHECK(!ListedPieces::read(bucket)->bytes.contains(master->history));
  CHECK(has_whole_file(1));
  CHECK(!list_archive(bucket)->has_problems);
}

}  // namespace
}  // namespace cobnut::archive
