// The directory of the AOF when the server is killed or the power fails at any step, and on
// systems that refuse some calls. This program's own versions of these calls see all that the log
// does to the disk.
#include "persist/aof/files/log_files.h"

#include <dirent.h>
#include <dlfcn.h>
#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <filesystem>
#include <future>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "persist/aof/reader/log_reader.h"
#include "persist/aof/writer/log_writer.h"
#include "persist/testing/test_log.h"

namespace cobnut::aof {
namespace {

using testing::read_file;
using testing::TestLog;
using testing::write_file;

// What the calls below answer for the directory that is watched. 0: as the system does.
std::atomic<int> directory_sync_error{0}, file_sync_error{0}, lock_error{0}, listing_error{0};

using Files = std::map<std::string, std::string>;  // content by name

// Watches a directory, and keeps what each moment would have left of it.
class Watch {
 public:
  struct State {
    Files files;
    std::string promised;  // what clients were told at that moment
  };

  // Nothing of the directory is on disk yet.
  explicit Watch(const std::string& directory) : directory_(directory) {
    const MutexLock guard(mutex);
    current = this;
  }
  ~Watch() {
    const MutexLock guard(mutex);
    current = nullptr;
  }
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  void promise(const std::string& record) {
    const MutexLock guard(mutex);
    promised_ = record;
  }
  std::vector<State> states() const {
    const MutexLock guard(mutex);
    return states_;
  }

  // -- from the calls below, under `mutex`
  void before_call() {
    const Files now = files();
    keep(now);  // a kill
    Files lost, early;
    for (const auto& [name, file] : synced_names_) lost[name] = synced_[file];
    keep(lost);  // a power cut that takes all that was not synced
    for (const auto& [name, content] : now) early[name] = synced_[number_of(name)];
    keep(early);  // one that leaves the names of files, and not their content
    if (now.contains("newest")) lost["newest"] = now.at("newest");
    keep(lost);
  }
  void synced(int fd) {
    struct stat file_stat {};
    fstat(fd, &file_stat);
    const bool is_directory = S_ISDIR(file_stat.st_mode);
    if (is_directory) synced_directories.insert(file_stat.st_ino);
    if (is_directory && file_stat.st_ino == directory_id(directory_).number) synced_names_.clear();
    for (const auto& [name, content] : files()) {
      if (is_directory && file_stat.st_ino == directory_id(directory_).number)
        synced_names_[name] = number_of(name);
      if (number_of(name) == file_stat.st_ino) synced_[file_stat.st_ino] = content;
    }
  }

  static Mutex mutex;
  static Watch* current;
  std::set<uint64_t> synced_directories;

 private:
  uint64_t number_of(const std::string& name) const {
    return directory_id(directory_ + "/" + name).number;
  }
  Files files() const {
    Files files;
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(directory_, error))
      files[entry.path().filename()] = read_file(entry.path());
    return files;
  }
  void keep(const Files& files) {
    if (states_.empty() || states_.back().files != files || states_.back().promised != promised_)
      states_.push_back({files, promised_});
  }

  const std::string directory_;
  std::map<uint64_t, std::string> synced_;        // content by inode
  std::map<std::string, uint64_t> synced_names_;  // inodes
  std::string promised_;
  std::vector<State> states_;
};
Mutex Watch::mutex;
Watch* Watch::current = nullptr;

void before_call() {
  const MutexLock guard(Watch::mutex);
  if (Watch::current != nullptr) Watch::current->before_call();
}

int sync_with(long call, int fd) {
  before_call();
  struct stat file_stat {};
  fstat(fd, &file_stat);
  const int error = S_ISDIR(file_stat.st_mode) ? directory_sync_error : file_sync_error;
  if (error != 0) {
    errno = error;
    return -1;
  }
  const auto result = static_cast<int>(syscall(call, fd));
  const MutexLock guard(Watch::mutex);
  if (result == 0 && Watch::current != nullptr) Watch::current->synced(fd);
  return result;
}

}  // namespace
}  // namespace cobnut::aof

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" int fsync(int fd) { return cobnut::aof::sync_with(SYS_fsync, fd); }
extern "C" int fdatasync(int fd) { return cobnut::aof::sync_with(SYS_fdatasync, fd); }
extern "C" ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  cobnut::aof::before_call();
  return syscall(SYS_pwrite64, fd, bytes, size, offset);
}
extern "C" int renameat(int from, const char* name, int to, const char* new_name) noexcept {
  cobnut::aof::before_call();
  return static_cast<int>(syscall(SYS_renameat2, from, name, to, new_name, 0));
}
extern "C" int unlinkat(int directory, const char* name, int flags) noexcept {
  cobnut::aof::before_call();
  return static_cast<int>(syscall(SYS_unlinkat, directory, name, flags));
}
extern "C" int flock(int fd, int operation) noexcept {
  if (const int error = cobnut::aof::lock_error; error != 0) {
    errno = error;
    return -1;
  }
  return static_cast<int>(syscall(SYS_flock, fd, operation));
}
extern "C" dirent* readdir(DIR* directory) {
  static const auto next = reinterpret_cast<dirent* (*)(DIR*)>(dlsym(RTLD_NEXT, "readdir"));
  if (const int error = cobnut::aof::listing_error; error != 0) {
    errno = error;
    return nullptr;
  }
  return next(directory);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

namespace cobnut::aof {
namespace {

struct Frames {
  std::string records;
  std::string error;
};
Frames read(const std::string& directory) {
  auto reader = LogReader::open(directory, {});
  if (!reader.ok()) return {{}, reader.error()};
  Frames frames;
  for (;;) {
    auto file = (*reader)->next();
    if (!file.ok()) return {frames.records, file.error()};
    if (*file == nullptr) return frames;
    for (const FileFrame& frame : (*file)->frames) frames.records += frame.records;
  }
}

// A start finds a sound log after each of these moments, with all that was promised.
void check_states(const Watch& watch) {
  size_t checked = 0;
  for (const Watch::State& state : watch.states()) {
    const TestLog log;
    std::string names;
    for (const auto& [name, content] : state.files) {
      write_file(log.directory + "/" + name, content);
      names += name + " (" + std::to_string(content.size()) + ") ";
    }
    CAPTURE(names);
    CAPTURE(checked);
    const Frames found = read(log.directory);
    CHECK(found.error == "");
    CHECK(found.records.find(state.promised) != std::string::npos);
    checked++;
  }
  CHECK(checked > 20);
}

// Each record is another text of 8 bytes.
class Log {
 public:
  explicit Log(const std::string& directory, int first_record = 0)
      : directory_(directory), records_(first_record) {
    server_.aof.on.store(true);
  }
  void begin(const FileHeader& first) {
    auto opened = LogDirectory::open(directory_);
    REQUIRE(opened.ok());
    REQUIRE(writer.begin(std::move(*opened), first).ok());
    stream_.add(writer.reader());
  }
  std::string append(uint32_t flags = 0) {
    std::string record = std::to_string(10'000'000 + records_++);
    stream_.append(record, 1'700'000'000'000, flags);
    return record;
  }
  void wait_for_disk() {
    writer.sync_soon();
    while (server_.aof.durable.load() < stream_.appended()) std::this_thread::yield();
  }
  // Returns the one record that the compaction has copied.
  std::string end_compaction() {
    LogWriter::Compaction compaction;
    while (compaction = writer.begin_compaction(), compaction.serial == 0)
      std::this_thread::yield();
    std::string copy = append(FrameHeader::kCompactor);
    writer.end_compaction(compaction, {.from = compaction.serial});
    while (writer.has_ended(compaction) == LogWriter::Ended::kNotYet) std::this_thread::yield();
    return copy;
  }
  bool back_up(const std::string& name) {
    std::promise<bool> made;
    writer.back_up(name, [&](const Status& status) { made.set_value(status.ok()); });
    return made.get_future().get();
  }

 private:
  const std::string directory_;
  int records_;
  Server server_{Options{}, 1};
  LogStream stream_;

 public:
  LogWriter writer{server_, stream_, [] {}};
};

TEST_CASE("log files: a kill or a power cut at any step leaves a log that a start reads") {
  const TestLog data;
  const std::string directory = data.directory + "/log";
  Watch watch(directory);
  {
    Log log(directory);
    log.begin({.number = 1, .log_id = 7});
    for (const std::string backup : {"a", "b", "c"}) {  // each begins a file
      const std::string record = log.append();
      log.wait_for_disk();
      watch.promise(record);
      CHECK(log.back_up(backup));
      if (backup == "b") watch.promise("");  // the end of the compaction drops it
      if (backup == "b") log.end_compaction();
    }
    const std::string last = log.append();
    log.wait_for_disk();
    watch.promise(last);
    log.writer.end();
  }
  CHECK(read(data.directory + "/backups/c").error == "");
  // Another log begins, and counts when it holds everything.
  Log next(directory, 50);
  next.begin({.flags = FileHeader::kBesideData, .number = 6, .log_id = 8});
  next.append();
  next.wait_for_disk();
  watch.promise("");  // the last one until now, and then this one
  watch.promise(next.end_compaction());
  CHECK(next.back_up("d"));
  next.writer.end();
  check_states(watch);
}

TEST_CASE("log files: a kill or a power cut amid failing syncs leaves a log that a start reads") {
  const TestLog data;
  const std::string directory = data.directory + "/log";
  Watch watch(directory);
  Log log(directory);
  const auto wait_for_file = [&](bool there) {
    while (log.writer.may_begin_compaction() != there) std::this_thread::yield();
  };
  log.begin({.number = 1, .log_id = 7});
  const std::string record = log.append();
  log.wait_for_disk();
  watch.promise(record);
  for (int attempt = 0; attempt < 3; attempt++) {
    log.append(FrameHeader::kCompactor);  // a file with nothing else is deleted
    file_sync_error = EIO;
    log.writer.sync_soon();
    wait_for_file(false);
    file_sync_error = 0;
    log.writer.retry_soon();
    wait_for_file(true);
  }
  CHECK_FALSE(std::filesystem::exists(directory + "/3.log"));
  watch.promise("");
  log.end_compaction();
  log.writer.end();
  check_states(watch);
}

TEST_CASE("log files: what the system refuses is called by its name") {
  const TestLog data;
  const std::string directory = data.directory + "/log";
  SUBCASE("the directory above is synced, whoever has made the log's") {
    for (int turn = 0; turn < 2; turn++) {
      const Watch watch(directory);
      CHECK(LogDirectory::open(directory).ok());
      CHECK(watch.synced_directories.contains(directory_id(data.directory).number));
    }
  }
  SUBCASE("directories that cannot be synced") {
    directory_sync_error = EINVAL;
    Log log(directory);
    log.begin({.number = 1, .log_id = 7});
    CHECK(log.back_up("a"));
    directory_sync_error = EIO;
    CHECK_FALSE(log.back_up("b"));
    directory_sync_error = 0;
  }
  SUBCASE("directories that cannot be read") {
    auto opened = LogDirectory::open(directory);
    REQUIRE(opened.ok());
    listing_error = EIO;
    const std::string in_directory = (*opened)->sizes().error(), in_log = read(directory).error;
    listing_error = 0;
    CHECK(in_directory.find("Input/output error") != std::string::npos);
    CHECK(in_log.find("Input/output error") != std::string::npos);
  }
  SUBCASE("no lock") {
    lock_error = ENOLCK;
    CHECK(LogDirectory::open(directory).error().find("No locks available") != std::string::npos);
    lock_error = EWOULDBLOCK;
    CHECK(LogDirectory::open(directory).error().find("another server") != std::string::npos);
    lock_error = 0;
  }
}

}  // namespace
}  // namespace cobnut::aof
