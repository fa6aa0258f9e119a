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

namespace cobnut::aof {
namespace {

struct Directory {
  std::string path = std::filesystem::temp_directory_path() / ("log_writer." + random_hex(12));
  ~Directory() { std::filesystem::remove_all(path); }
};

struct Setup {
  Setup() { writer.set_free_least(0); }
  Status begin(const FileHeader& first) {
    auto opened = LogDirectory::open(directory.path);
    REQUIRE(opened.ok());
    Status begun = writer.begin(std::move(*opened), first);
    stream.add(writer.reader());
    return begun;
  }
  // The records of all frames that a start would read; "|" for an empty frame.
  std::string read() const {
    auto reader = LogReader::open(directory.path, {});
    REQUIRE(reader.ok());
    std::string records;
    for (;;) {
      auto file = (*reader)->next();
      if (!file.ok()) FAIL(file.error());
      if (*file == nullptr) return records;
      for (const FileFrame& frame : (*file)->frames)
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
    while (server.aof.durable.load() < stream.appended()) std::this_thread::yield();
  }

  Directory directory;
  Server server{Options{}, 1};
  LogStream stream;
  LogWriter writer{server, stream, [] {}};
  std::string written;
};

TEST_CASE("log writer: frames are on disk in order, over many files") {
  for (const AppendFsync rule : {AppendFsync::kAlways, AppendFsync::kEverysec, AppendFsync::kNo}) {
    Setup log;
    log.writer.set_fsync_policy(rule);
    REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
    for (int i = 0; i < 60; i++) log.append(i % 7 == 0 ? 2'000'000 : 8 * i, 'a' + i % 26);
    log.wait_until_durable();
    for (int i = 0; i < 100; i++) log.append(800, 'A' + i % 26);
    log.writer.end();
    CHECK(log.server.aof.durable.load() == log.stream.appended());
    CHECK(log.server.aof.files.load() >= 2);
    std::string read = log.read();
    CHECK(read.back() == '|');  // the clean end
    std::erase(read, '|');
    CHECK(read == log.written);
  }
}

TEST_CASE("log writer: the end of a compaction deletes the files before its beginning") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  for (int i = 0; i < 7; i++) log.append(2'000'000, 'x');
  log.wait_until_durable();
  CHECK(log.server.aof.copied.load() == 0);
  const LogWriter::Compaction compaction = log.writer.begin_compaction();
  log.stream.append("a copy..", 0, FrameHeader::kCompactor);
  const uint64_t appended = log.stream.appended();
  log.writer.end_compaction(compaction, {.from = compaction.serial});
  CHECK(log.stream.appended() == appended);  // the record of its end goes another way (W6)
  while (log.writer.has_ended(compaction) == LogWriter::Ended::kNotYet) std::this_thread::yield();
  CHECK(log.writer.has_ended(compaction) == LogWriter::Ended::kYes);
  CHECK(log.server.aof.copied.load() == 2 * FrameHeader::kBytes + 8);
  CHECK(std::filesystem::exists(log.directory.path + "/3.log"));
  CHECK_FALSE(std::filesystem::exists(log.directory.path + "/2.log"));
  CHECK_FALSE(std::filesystem::exists(log.directory.path + "/1.log"));
  for (int i = 0; i < 12; i++) log.append(2'000'000, 'y');
  log.writer.end();
  CHECK(log.read().find('y') != std::string::npos);
}

// The log's thread finds the end together with the frames, so it has not synced their files yet.
TEST_CASE("log writer: a compaction may mark a file that has no final name yet") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  for (int round = 0; round < 50; round++) {
    const FileName marked{.number = log.writer.begin_compaction().serial};
    const LogWriter::Compaction compaction = log.writer.begin_compaction();
    log.writer.end_compaction(compaction, {.from = compaction.serial, .marked = {marked}});
    while (log.writer.has_ended(compaction) == LogWriter::Ended::kNotYet) std::this_thread::yield();
    REQUIRE(log.writer.has_ended(compaction) == LogWriter::Ended::kYes);
    CHECK(std::filesystem::exists(log.directory.path + "/" + file_name(marked.number)));
  }
}

TEST_CASE(
    "log writer: a cycle whose files somebody has deleted does not take the place of the log") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  const auto end_compaction = [&](bool loses_file) {
    LogWriter::Compaction compaction;
    while (compaction = log.writer.begin_compaction(), compaction.serial == 0)
      std::this_thread::yield();
    log.append(8, 'x');
    if (loses_file) {
      log.wait_until_durable();
      std::filesystem::remove(log.directory.path + "/2.log");
    }
    log.writer.end_compaction(compaction, {.from = compaction.serial});
    while (log.writer.has_ended(compaction) == LogWriter::Ended::kNotYet) std::this_thread::yield();
    return log.writer.has_ended(compaction);
  };
  CHECK(end_compaction(true) == LogWriter::Ended::kInvalidated);
  log.writer.retry_soon();
  CHECK(end_compaction(false) == LogWriter::Ended::kYes);
  log.writer.end();
  CHECK(log.read().starts_with("|xxxxxxxx"));
}

TEST_CASE("log writer: another log makes an unfinished compaction invalid") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  const LogWriter::Compaction compaction = log.writer.begin_compaction();
  REQUIRE(log.writer.begin_anew(nullptr, {.flags = FileHeader::kBesideData, .log_id = 8}).ok());
  log.writer.end_compaction(compaction, {.from = compaction.serial});
  CHECK(log.writer.has_ended(compaction) == LogWriter::Ended::kInvalidated);
  CHECK(log.writer.begin_compaction().incarnation > compaction.incarnation);
  CHECK_FALSE(log.writer.is_whole());
}

TEST_CASE("log writer: a compaction that began before another log is invalid, however late") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  std::atomic<bool> begun{false};
  std::vector<LogWriter::Compaction> compactions;
  std::thread compactor([&] {
    while (!begun.load()) {
      const LogWriter::Compaction compaction = log.writer.begin_compaction();
      if (compaction.serial != 0) compactions.push_back(compaction);
      while (!begun.load() && log.writer.waiting() > 0) std::this_thread::yield();
    }
  });
  for (int i = 0; i < 24; i++) log.append(2'000'000, 'x');  // more files of the log before
  const Directory next;
  auto opened = LogDirectory::open(next.path);
  REQUIRE(opened.ok());
  const FileHeader first{.flags = FileHeader::kBesideData, .log_id = 8};
  REQUIRE(log.writer.begin_anew(std::move(*opened), first).ok());
  begun.store(true);
  compactor.join();
  log.wait_until_durable();
  const Inventory files = log.writer.inventory();
  for (const LogWriter::Compaction& compaction : compactions) {
    CAPTURE(compaction.serial);
    const bool is_of_new_log = compaction.serial > files.all().begin()->second.serial;
    CHECK((is_of_new_log || log.writer.has_ended(compaction) == LogWriter::Ended::kInvalidated));
  }
}

TEST_CASE("log writer: if another log cannot begin, the one before goes on") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  log.append(800, 'x');
  const Directory gone;
  auto opened = LogDirectory::open(gone.path);
  REQUIRE(opened.ok());
  std::filesystem::remove_all(gone.path);
  CHECK_FALSE(log.writer.begin_anew(std::move(*opened), {.number = 1, .log_id = 8}).ok());
  CHECK(log.writer.may_begin_compaction());
  log.append(800, 'y');
  log.writer.end();
  std::string read = log.read();
  std::erase(read, '|');
  CHECK(read == log.written);
}

TEST_CASE("log writer: each file has the newest format") {
  Setup log;
  REQUIRE(log.begin({.number = 1, .log_id = 7}).ok());
  log.append(80, 'x');
  log.wait_until_durable();
  log.stream.end_file();
  for (int i = 0; i < 2; i++) {
    log.append(80, 'y');
    log.wait_until_durable();
  }
  log.writer.end();
  auto reader = LogReader::open(log.directory.path, {});
  REQUIRE(reader.ok());
  const std::vector<StoredFile>& files = (*reader)->files();
  REQUIRE(files.size() == 2);
  CHECK(files[0].header.format == kFormat);
  CHECK(files[1].header.format == kFormat);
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
    if (i == 25) log.stream.end_file();
    log.stream.append(records, 0, 0, 0, &serials[records]);
    if (i % 7 == 0) log.wait_until_durable();
  }
  log.wait_until_durable();
  const Inventory files = log.writer.inventory();
  log.writer.end();
  auto reader = LogReader::open(log.directory.path, {});
  REQUIRE(reader.ok());
  for (auto file = (*reader)->next(); file.ok() && *file != nullptr; file = (*reader)->next()) {
    for (const FileFrame& frame : (*file)->frames) {
      if (const auto told = serials.extract(std::string(frame.records)))
        CHECK(files.number_of(told.mapped()) == (*file)->number);
    }
  }
  CHECK(serials.empty());
}

TEST_CASE("log directory: it is for one server, and must be a directory that can be written") {
  const Directory directory;
  {
    const auto first = LogDirectory::open(directory.path);
    CHECK(first.ok());
    const auto second = LogDirectory::open(directory.path);
    CHECK_FALSE(second.ok());
  }
  CHECK(LogDirectory::open(directory.path).ok());
  CHECK_FALSE(LogDirectory::open("/dev/null/log").ok());
}

}  // namespace
}  // namespace cobnut::aof
