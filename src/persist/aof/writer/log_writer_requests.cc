// What other threads ask the log's thread to do between two writes, since it alone syncs, names
// and deletes files: to begin another log, to leave the files as they are for a while, a backup.
#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <future>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "persist/aof/files/log_backup.h"
#include "persist/aof/writer/log_writer.h"
#include "server_state/stores.h"

namespace cobnut::aof {
namespace {

constexpr std::chrono::seconds kDiskMost{10};  // that somebody waits who holds all shards
constexpr std::chrono::seconds kMarkMost{1};   // the same, for the end of a log
constexpr char kTooSlow[] = "the disk of the data log takes too long";
constexpr char kSuspended[] = "the data log is suspended until its disk has room for all keys";

}  // namespace

// Wakes the log's thread at once, though the caller may hold shards.
void LogWriter::ask(std::function<void()> work) {
  {
    const MutexLock guard(mutex_);
    requests_.push_back(std::move(work));
  }
  wake();
}

void LogWriter::run_requests() {
  std::vector<std::function<void()>> asked;
  {
    const MutexLock guard(mutex_);
    asked.swap(requests_);
  }
  for (const std::function<void()>& work : asked) work();
}

// ---- another log

struct LogWriter::Beginning {
  std::unique_ptr<LogDirectory> directory;  // nullptr: the same
  Inventory files;
  FileHeader first;
  std::promise<int> error;        // 0 or errno
  std::atomic<bool> over{false};  // it counts, or nobody waits for it any more
};

Status LogWriter::begin_anew(std::unique_ptr<LogDirectory> directory, const FileHeader& first) {
  const auto beginning = std::make_shared<Beginning>();
  beginning->first = first;
  if (directory != nullptr) {
    auto number = directory->next_number();
    auto files = Inventory::of(*directory);
    if (!number.ok() || !files.ok()) return Error{number.ok() ? files.error() : number.error()};
    beginning->first.number = *number;
    beginning->files = std::move(*files);
    beginning->directory = std::move(directory);
  }
  std::future<int> error = beginning->error.get_future();
  ask([this, beginning] {
    const int code = begin_log(*beginning);
    if (code == 0) end_suspension();
    beginning->directory.reset();  // whoever gets the answer may open it
    beginning->error.set_value(code);
  });
  const bool in_time = error.wait_for(kDiskMost) == std::future_status::ready;
  if (!in_time && !beginning->over.exchange(true)) return Error{kTooSlow};
  if (const int code = error.get(); code != 0)
    return Error{std::string("cannot begin a file of the data log: ") + strerror(code)};
  return Ok{};
}

// After an error the log before goes on.
int LogWriter::begin_log(Beginning& beginning) {
  if (beginning.over.load()) return ETIMEDOUT;
  if (is_off_) {
    drop_waiting();
    write_pending_off_mark();
  } else {
    write_waiting(Turn::kKept);  // the rest of the log before
  }
  if (file_ != nullptr && !sync(Turn::kKept)) return EIO;
  end_failed_log();
  take_back_chunk();
  std::unique_ptr<StreamFile> file = std::move(file_);
  if (file != nullptr) files_.set_bytes(file->header().number, file->size());
  const FileHeader next = std::exchange(next_, beginning.first);
  Inventory files = files_;
  const bool moves = beginning.directory != nullptr;
  if (moves) {
    directory_.swap(beginning.directory);
    files_ = std::move(beginning.files);
    directory_->remove_provisional_files();
  } else {
    next_.number = next.number;
  }
  invalidate_compactions();
  int error = make_file(0);
  if (beginning.over.exchange(true) && error == 0) {
    directory_->remove(file_->header().number);
    error = ETIMEDOUT;
  }
  if (error == 0) {
    if (moves || is_whole()) first_unfinished_ = file_->header().number;
    disk_.open(directory_->descriptor());
    checks_space_at_ = 0;
    is_whole_.store((next_.flags & FileHeader::kBesideData) == 0);
    is_off_ = is_suspended();
    publish_written(written_);
    pending_off_mark_ = {};
    last_needed_ = file_->header().number;
    retry_after_ms_.reset();
    // The file was made, whatever happened before.
    server_.aof.write_ok.store(!disk_full_ && !is_suspended());
    return 0;
  }

  if (moves) directory_.swap(beginning.directory);
  file_ = std::move(file);
  next_ = next;
  files_ = std::move(files);
  invalidate_compactions();
  publish_files();
  return error;
}

int LogWriter::begin_log_beside_data() {
  Beginning beginning;
  beginning.first = {.flags = FileHeader::kBesideData, .log_id = secure_random()};
  return begin_log(beginning);
}

// ---- no log

void LogWriter::turn_off(const std::string& dump) {
  break_tail();
  const auto over = std::make_shared<std::promise<void>>();
  ask([this, dump, over] {
    end_log(dump);
    over->set_value();
  });
  over->get_future().wait_for(kMarkMost);
}

void LogWriter::end_log(const std::string& dump) {
  write_waiting(Turn::kKept);
  if (file_ != nullptr) sync(Turn::kKept);
  end_failed_log();
  invalidate_compactions();
  is_off_ = true;
  drop_waiting();
  disk_full_ = false;
  disk_.close();
  if (is_suspended_.exchange(false)) {
    is_whole_.store((next_.flags & FileHeader::kBesideData) == 0);
    server_.aof.write_ok.store(true);
  }
  server_.aof.failed.store(false);
  server_.write_guards.set(WriteGuard::kLog, false);
  // A log that never held everything does not count. So a mark that is there speaks of the log
  // before it, and stays.
  if (is_whole()) pending_off_mark_ = {.last = next_.number - 1, .dump = dump};
  if (const int error = write_pending_off_mark(); error != 0) {
    log::warning("aof",
                 "cannot write to {}: {}; until that succeeds, a start with appendonly yes loads "
                 "this AOF, even if dump.rdb is newer",
                 directory_->path(), strerror(error));
  }
}

// Is tried again each second, and before another log begins.
int LogWriter::write_pending_off_mark() {
  if (pending_off_mark_.last == 0) return 0;
  const int error = write_off_mark(*directory_, pending_off_mark_);
  if (error != 0 && error != ENOENT) return error;  // ENOENT: somebody has deleted the directory
  pending_off_mark_ = {};
  return 0;
}

// ---- files that stand still

// Brings to disk what was appended.
Status LogWriter::settle(Turn turn) {
  if (is_suspended()) return Error{kSuspended};
  if (is_off_) return Ok{};
  const uint64_t end = stream_.appended();
  write_waiting(turn);
  const bool written =
      file_ != nullptr && (pending_.empty() || written_ >= end) && !server_.aof.failed.load();
  if (written && sync(turn)) return Ok{};
  return Error{"the disk does not take the last changes of the data log"};
}

Status LogWriter::while_quiescent(const std::function<Status()>& f) {
  struct Stillness {
    std::promise<Status> begun;
    std::promise<void> over;
  };
  const auto stillness = std::make_shared<Stillness>();
  std::future<Status> begun = stillness->begun.get_future();
  ask([this, stillness] {
    stillness->begun.set_value(settle(Turn::kKept));
    stillness->over.get_future().wait();
  });
  const bool in_time = begun.wait_for(kDiskMost) == std::future_status::ready;
  Status status = in_time ? begun.get() : Error{kTooSlow};
  if (status.ok()) status = f();
  stillness->over.set_value();
  return status;
}

// ---- backups

void LogWriter::back_up(const std::string& name, AppendOnlyLog::Done done) {
  ask([this, name, done = std::move(done)] { done(link_all(name)); });
}

Status LogWriter::check_holds_all() const {
  if (!server_.aof.on.load()) return Error{"the data log was turned off"};
  if (is_suspended()) return Error{kSuspended};
  if ((next_.flags & FileHeader::kBesideData) != 0 || !server_.maps.table()->refilled().empty()) {
    return Error{
        "the data log does not hold all keys yet: wait until INFO shows aof_rewrite_in_progress:0"};
  }
  return Ok{};
}

// Begins a new file first. The backup shares the files that it links, so they may not grow any
// more.
Status LogWriter::link_all(const std::string& name) {
  RETURN_IF_ERROR(check_holds_all());
  RETURN_IF_ERROR(settle(Turn::kLent));
  stream_.begin_file();
  if (!settle(Turn::kLent).ok()) {
    return Error{std::string("cannot begin a file of the data log: ") +
                 strerror(disk_full_ ? ENOSPC : EIO)};
  }
  const uint32_t last = newest_named() - 1;
  std::vector<FileName> names;
  for (const auto& [file, file_stat] : files_.all()) {
    if (file.kind == FileHeader::Kind::kKept || file.number <= last) names.push_back(file);
  }
  const NewestFile newest{last, files_.bytes_of({.number = last}), skipped_before_};
  Status linked = Ok{};
  wait_with(Turn::kLent, [&] { linked = link_backup(*directory_, names, newest, name); });
  return linked;
}

// ---- the archive

void LogWriter::cut(const std::shared_ptr<LogTail>& tail) {
  ask([this, tail] {
    Result<LogCut> made = cut_now();
    if (made.ok()) {
      const MutexLock guard(mutex_);
      tail_ = tail;
    }
    tail->note_cut(directory_->path(), std::move(made));
  });
}

void LogWriter::set_first_tail(std::shared_ptr<LogTail> tail) {
  ASSERT(!runs());
  const MutexLock guard(mutex_);
  tail_ = std::move(tail);
}

void LogWriter::break_tail() {
  {
    const MutexLock guard(mutex_);
    if (tail_ != nullptr) tail_->note_break();
  }
  ask([this] {  // A first cut may be under way, so this may be another tail.
    if (tail_ != nullptr) tail_->note_hidden_break(directory_->path());
  });
}

Result<LogCut> LogWriter::cut_now() {
  if (is_off_ || !check_holds_all().ok() || skipped_before_ != 0)
    return Error{"the AOF does not hold all keys yet"};
  write_waiting(Turn::kLent);
  if (file_ == nullptr || sealed_ || server_.aof.failed.load())
    return Error{"the disk does not take the AOF"};
  publish_sizes();
  LogCut made{written_end(), {}, next_.from, next_.marks, wall_clock_ms()};
  for (const auto& [name, file] : files_.all()) made.files[name] = file.bytes;
  return made;
}

}  // namespace cobnut::aof
