#include "persist/aof/writer/log_writer.h"

#include <doctest/doctest.h>

#include <atomic>
#include <filesystem>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "persist/aof/reader/log_reader.h"

namespace cobnut::data_log {
namespace {

struct Folder {
  std::string path = std::filesystem::temp_directory_path() / ("log_writer." + random_hex(12));
  ~Folder() { std::filesystem::remove_all(path); }
};

struct Setup {
  Setup() { writer.set_free_least(0); }
  Status begin(const FileHeader& first) {
    auto opened = LogFolder::open(folder.path);
    REQUIRE(opened.ok());
    Status begun = writer.begin(std::move(*opened), first);
    stream.add(writer.reader());
    return begun;
  }
  // The records of all frames that a start would read; "|" for an empty frame.
  std::string read() const {
    auto reader = LogReader::open(folder.path, {});
    REQUIRE(reader.ok());
    std::string records;
    for (;;) {
      auto file = (*reader)->next();
      if (!file.ok()) FAIL(file.error());
      if (*file == nullptr) return records;
      for (const Frame& frame : (*file)->frames)
        records += frame.records.empty() ? "|" : frame.records;
    }
  }
  void append(size_t bytes, char filling) {
    const std::string records(bytes, filling);
    stream.append(records, 1'700'000'000'000, 0);
    written += records;
    writer.nudge();
  }
  void wait_until_durable() {
    writer.sync_soon();
    while (server.data_log.durable.load() < stream.appended()) std::this_thread::yield();
  }

  Folder folder;
  Server server{Options{}, 1};
  LogStream stream;
  LogWriter writer{server, stream, [] {}};
  std::string written;
};

TEST_CASE("log writer: frames are on disk in order, over many files") {
  for (const SyncRule rule : {SyncRule::kAlways, SyncRule::kEverySecond, SyncRule::kNever}) {
    Setup log;
    log.writer.set_rule(rule);
    REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
    for (int i = 0; i < 60; i++) log.append(i % 7 == 0 ? 2'000'000 : 8 * i, 'a' + i % 26);
    log.wait_until_durable();
    for (int i = 0; i < 100; i++) log.append(800, 'A' + i % 26);
    log.writer.end();
    CHECK(log.server.data_log.durable.load() == log.stream.appended());
    CHECK(log.server.data_log.files.load() >= 2);
    std::string read = log.read();
    CHECK(read.back() == '|');  // the clean end
    std::erase(read, '|');
    CHECK(read == log.written);
  }
}

TEST_CASE("log writer: the end of a cycle deletes the files before its beginning") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  for (int i = 0; i < 7; i++) log.append(2'000'000, 'x');
  log.wait_until_durable();
  CHECK(log.server.data_log.copied.load() == 0);
  const LogWriter::Cycle cycle = log.writer.begin_cycle();
  log.stream.append("a copy..", 0, FrameHeader::kCollector);
  const uint64_t appended = log.stream.appended();
  log.writer.end_cycle(cycle, {.from = cycle.serial});
  CHECK(log.stream.appended() == appended);  // the record of its end goes another way (W6)
  while (log.writer.has_ended(cycle) == LogWriter::Ended::kNotYet) std::this_thread::yield();
  CHECK(log.writer.has_ended(cycle) == LogWriter::Ended::kYes);
  CHECK(log.server.data_log.copied.load() == 2 * FrameHeader::kBytes + 8);
  CHECK(std::filesystem::exists(log.folder.path + "/3.log"));
  CHECK_FALSE(std::filesystem::exists(log.folder.path + "/2.log"));
  CHECK_FALSE(std::filesystem::exists(log.folder.path + "/1.log"));
  for (int i = 0; i < 12; i++) log.append(2'000'000, 'y');
  log.writer.end();
  CHECK(log.read().find('y') != std::string::npos);
}

TEST_CASE(
    "log writer: a cycle whose files somebody has deleted does not take the place of the log") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  const auto end_cycle = [&](bool loses_file) {
    LogWriter::Cycle cycle;
    while (cycle = log.writer.begin_cycle(), cycle.serial == 0) std::this_thread::yield();
    log.append(8, 'x');
    if (loses_file) {
      log.wait_until_durable();
      std::filesystem::remove(log.folder.path + "/2.log");
    }
    log.writer.end_cycle(cycle, {.from = cycle.serial});
    while (log.writer.has_ended(cycle) == LogWriter::Ended::kNotYet) std::this_thread::yield();
    return log.writer.has_ended(cycle);
  };
  CHECK(end_cycle(true) == LogWriter::Ended::kWorthless);
  log.writer.retry_soon();
  CHECK(end_cycle(false) == LogWriter::Ended::kYes);
  log.writer.end();
  CHECK(log.read().starts_with("|xxxxxxxx"));
}

TEST_CASE("log writer: another log makes an unfinished cycle worthless") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  const LogWriter::Cycle cycle = log.writer.begin_cycle();
  REQUIRE(log.writer.begin_anew(nullptr, {.flags = FileHeader::kBesideData, .log_id = 8}).ok());
  log.writer.end_cycle(cycle, {.from = cycle.serial});
  CHECK(log.writer.has_ended(cycle) == LogWriter::Ended::kWorthless);
  CHECK(log.writer.begin_cycle().epoch > cycle.epoch);
  CHECK_FALSE(log.writer.is_whole());
}

TEST_CASE("log writer: a cycle that began before another log is worthless, however late") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  std::atomic<bool> begun{false};
  std::vector<LogWriter::Cycle> cycles;
  std::thread collector([&] {
    while (!begun.load()) {
      const LogWriter::Cycle cycle = log.writer.begin_cycle();
      if (cycle.serial != 0) cycles.push_back(cycle);
      while (!begun.load() && log.writer.waiting() > 0) std::this_thread::yield();
    }
  });
  for (int i = 0; i < 24; i++) log.append(2'000'000, 'x');  // more files of the log before
  const Folder next;
  auto opened = LogFolder::open(next.path);
  REQUIRE(opened.ok());
  const FileHeader first{.flags = FileHeader::kBesideData, .log_id = 8};
  REQUIRE(log.writer.begin_anew(std::move(*opened), first).ok());
  begun.store(true);
  collector.join();
  log.wait_until_durable();
  const Inventory files = log.writer.inventory();
  for (const LogWriter::Cycle& cycle : cycles) {
    CAPTURE(cycle.serial);
    const bool is_of_new_log = cycle.serial > files.all().begin()->second.serial;
    CHECK((is_of_new_log || log.writer.has_ended(cycle) == LogWriter::Ended::kWorthless));
  }
}

TEST_CASE("log writer: if another log cannot begin, the one before goes on") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  log.append(800, 'x');
  const Folder gone;
  auto opened = LogFolder::open(gone.path);
  REQUIRE(opened.ok());
  std::filesystem::remove_all(gone.path);
  CHECK_FALSE(log.writer.begin_anew(std::move(*opened), {.number = 1, .log_id = 8}).ok());
  CHECK(log.writer.may_begin_cycle());
  log.append(800, 'y');
  log.writer.end();
  std::string read = log.read();
  std::erase(read, '|');
  CHECK(read == log.written);
}

TEST_CASE("log writer: files have format 1 until a record needs another") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  log.append(80, 'x');
  log.wait_until_durable();
  log.stream.need_format(kSecondFormat);
  for (int i = 0; i < 2; i++) {
    log.append(80, 'y');
    log.wait_until_durable();
  }
  log.writer.end();
  auto reader = LogReader::open(log.folder.path, {});
  REQUIRE(reader.ok());
  const std::vector<StoredFile>& files = (*reader)->files();
  REQUIRE(files.size() == 2);
  CHECK(files[0].header.format == kFirstFormat);
  CHECK(files[1].header.format == kSecondFormat);
  std::string read = log.read();
  std::erase(read, '|');
  CHECK(read == log.written);
}

TEST_CASE("log writer: a frame lies in the file whose serial the stream has told") {
  Setup log;
  log.stream.set_file_bytes(1024);
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  std::map<std::string, uint32_t> serials;
  for (int i = 0; i < 40; i++) {
    const std::string records(i % 10 == 0 ? 2'000'000 : 200 + 8 * i, static_cast<char>('0' + i));
    if (i == 15) log.stream.begin_file();
    if (i == 25) log.stream.need_format(kSecondFormat);
    log.stream.append(records, 0, 0, 0, &serials[records]);
    if (i % 7 == 0) log.wait_until_durable();
  }
  log.wait_until_durable();
  const Inventory files = log.writer.inventory();
  log.writer.end();
  auto reader = LogReader::open(log.folder.path, {});
  REQUIRE(reader.ok());
  for (auto file = (*reader)->next(); file.ok() && *file != nullptr; file = (*reader)->next()) {
    for (const Frame& frame : (*file)->frames) {
      if (const auto told = serials.extract(std::string(frame.records)))
        CHECK(files.number_of(told.mapped()) == (*file)->number);
    }
  }
  CHECK(serials.empty());
}

TEST_CASE("log folder: it is for one server, and must be a folder that can be written") {
  const Folder folder;
  {
    const auto first = LogFolder::open(folder.path);
    CHECK(first.ok());
    const auto second = LogFolder::open(folder.path);
    CHECK_FALSE(second.ok());
  }
  CHECK(LogFolder::open(folder.path).ok());
  CHECK_FALSE(LogFolder::open("/dev/null/log").ok());
}

}  // namespace
}  // namespace cobnut::data_log
