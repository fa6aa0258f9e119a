#include "persist/aof/writer/log_tail.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "base/disk_reserve.h"
#include "persist/aof/files/log_files.h"

namespace cobnut::aof {
namespace {

constexpr char kLinkDirectory[] = "/archive";
constexpr char kBreakMark[] = "/broken";
constexpr int kLinkDirectoryMode = 0750, kBreakMarkMode = 0640;
constexpr uint64_t kLinkMarginLeastBytes = 32 << 20;  // the log's growth between two checks
constexpr size_t kUnlinksPerCheckMax = 32;

std::string path_in(const std::string& directory, FileName name) {
  return directory + "/" + file_name(name.number, name.kind);
}

}  // namespace

void LogTail::remove_links(const std::string& log_directory) {
  const std::string directory = log_directory + kLinkDirectory;
  for (const FileName name : files_in(directory)) unlink(path_in(directory, name).c_str());
}

// No link may hide a file that the log has, or will make.
std::shared_ptr<LogTail> LogTail::inherit(const std::string& log_directory) {
  const std::string directory = log_directory + kLinkDirectory;
  if (access(directory.c_str(), F_OK) != 0) return nullptr;
  std::vector<uint32_t> present;
  numbers_in(log_directory, &present);
  auto tail = std::make_shared<LogTail>();
  const MutexLock lock(tail->mutex_);
  tail->log_directory_ = log_directory;
  tail->stream_from_ = 0;
  for (const FileName name : files_in(directory)) {
    const std::string path = path_in(directory, name);
    const bool was_deleted = name.kind == FileHeader::Kind::kLog && !present.empty() &&
                             name.number < present.back() &&
                             !std::ranges::binary_search(present, name.number);
    if (struct stat about{}; was_deleted && stat(path.c_str(), &about) == 0) {
      tail->links_[name] = static_cast<uint64_t>(about.st_size);
      tail->held_bytes_ += tail->links_[name];
    } else {
      unlink(path.c_str());
    }
  }
  return tail;
}

// ---- the writer

void LogTail::note_cut(const std::string& log_directory, Result<LogCut> cut) {
  const MutexLock lock(mutex_);
  if (is_broken()) return;
  if (cut.ok() && !has_cut_.exchange(true)) {
    log_directory_ = log_directory;
    stream_from_ = std::min(stream_from_, cut->end.offset.file);
    mkdir((log_directory + kLinkDirectory).c_str(), kLinkDirectoryMode);  // else link() will fail
  }
  if (cut.ok()) {
    for (const auto& [name, bytes] : cut->files) cut_files_.insert(name);
    note_written(cut->end);
  }
  cut_ = std::move(cut);
}

void LogTail::note_written(const LogEnd& end) {
  const MutexLock lock(written_mutex_);
  if (has_cut_.load() && !is_broken()) written_ = end;
}

void LogTail::note_break() {
  const MutexLock lock(written_mutex_);
  is_broken_.store(true);
}

void LogTail::note_hidden_break(const std::string& log_directory) {
  const MutexLock lock(mutex_);
  note_break();
  const std::string path = log_directory + kLinkDirectory + kBreakMark;
  const Descriptor mark(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, kBreakMarkMode));
}

// The number of a kept file may come again, so an existing link stays.
void LogTail::before_delete(const std::string& log_directory, FileName name) {
  const MutexLock lock(mutex_);
  if (log_directory != log_directory_ || !is_needed(name) || links_.contains(name)) return;
  const std::string from = path_in(log_directory, name);
  const std::string to = path_in(log_directory + kLinkDirectory, name);
  struct stat about {};
  if (stat(from.c_str(), &about) != 0 || link(from.c_str(), to.c_str()) != 0) {
    loss_ = "cannot link " + to + ": " + strerror(errno);
    return need_nothing();
  }
  links_[name] = static_cast<uint64_t>(about.st_size);
  held_bytes_ += links_[name];
}

// ---- the reader

std::optional<Result<LogCut>> LogTail::take_cut() {
  const MutexLock lock(mutex_);
  return std::exchange(cut_, std::nullopt);
}

LogEnd LogTail::written() const {
  const MutexLock lock(written_mutex_);
  return written_;
}

std::string LogTail::directory() const {
  const MutexLock lock(mutex_);
  return log_directory_ + kLinkDirectory;
}

Result<int> LogTail::open(FileName name) {
  const MutexLock lock(mutex_);
  if (!loss_.empty()) return Error{loss_};
  const std::string path =
      path_in(log_directory_ + (links_.contains(name) ? kLinkDirectory : ""), name);
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return Error{"cannot open " + path + ": " + strerror(errno)};
  return file;
}

void LogTail::release_from_cut(FileName name) {
  MutexLock lock(mutex_);
  cut_files_.erase(name);
  lock.unlock();
  unlink_needless(SIZE_MAX);
}

void LogTail::release_cuts() {
  MutexLock lock(mutex_);
  cut_files_.clear();
  lock.unlock();
  unlink_needless(SIZE_MAX);
}

void LogTail::hold_stream_from(uint32_t file) {
  MutexLock lock(mutex_);
  if (stream_from_ != UINT32_MAX) stream_from_ = file;
  lock.unlock();
  unlink_needless(SIZE_MAX);
}

void LogTail::release_all() {
  MutexLock lock(mutex_);
  need_nothing();
  lock.unlock();
  unlink_needless(SIZE_MAX);
}

bool LogTail::follows_hidden_break() const {
  return access((directory() + kBreakMark).c_str(), F_OK) == 0;
}

// The mutex keeps a new break from creating the mark between the check and the deletion.
void LogTail::forget_break() {
  const MutexLock lock(mutex_);
  if (!is_broken()) unlink((log_directory_ + kLinkDirectory + kBreakMark).c_str());
}

// ---- the disk

bool LogTail::is_needed(FileName name) const {
  if (cut_files_.contains(name)) return true;
  if (name.kind != FileHeader::Kind::kLog || name.number < stream_from_) return false;
  return !has_cut_.load() || name.number <= written().offset.file;
}

void LogTail::need_nothing() {
  note_break();
  cut_files_.clear();
  stream_from_ = UINT32_MAX;
}

// The links leave as much free as a temporary file of their size does (base/disk_reserve.h).
void LogTail::keep_reserve(uint64_t min_free_bytes) {
  if (held_bytes() == 0) return;
  const uint64_t margin = std::max(std::min(held_bytes(), min_free_bytes), kLinkMarginLeastBytes);
  const Descriptor opened(::open(directory().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (free_disk_of(opened.get()) < min_free_bytes + margin) {
    const MutexLock lock(mutex_);
    loss_ = "the files that wait for the archive have reached the reserve of the disk";
    need_nothing();
  }
  unlink_needless(kUnlinksPerCheckMax);
}

Status LogTail::check_held() const {
  const MutexLock lock(mutex_);
  return loss_.empty() ? Status(Ok{}) : Error{loss_};
}

void LogTail::unlink_needless(size_t files_max) {
  std::vector<std::string> paths;
  MutexLock lock(mutex_);
  for (auto at = links_.begin(); at != links_.end() && paths.size() < files_max;) {
    if (is_needed(at->first)) {
      ++at;
      continue;
    }
    paths.push_back(path_in(log_directory_ + kLinkDirectory, at->first));
    held_bytes_ -= at->second;
    at = links_.erase(at);
  }
  lock.unlock();
  for (const std::string& path : paths) unlink(path.c_str());
}

}  // namespace cobnut::aof
