#include "persist/aof/files/log_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <functional>

#include "base/clock.h"
#include "base/disk_reserve.h"
#include "base/files.h"
#include "base/yield.h"
#include "config/option_checks.h"
#include "persist/aof/files/log_newest.h"

namespace cobnut::aof {
namespace {

constexpr int kNewDirectory = 0750;  // modes
constexpr int kNewFile = 0640;

Error file_error(const std::string& path, const char* what) {
  return Error{path + ": " + what + ": " + strerror(errno)};
}

// Another program may name its files like ours, as in log/20270109.log, and a new log would delete
// them. A directory with the lock file, or with one file of a log, is ours.
Status refuse_foreign_directory(const std::string& path) {
  std::vector<uint32_t> numbers;
  if (access((path + "/" + kLockName).c_str(), F_OK) == 0) return Ok{};
  numbers_in(path, &numbers);
  std::string foreign;
  for (const uint32_t number : numbers) {
    const std::string name = path + "/" + file_name(number);
    const Descriptor file(::open(name.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    char bytes[FileHeader::kBytes];
    const ssize_t got = read(file.get(), bytes, sizeof bytes);
    if (got <= 0) continue;
    if (may_begin_log_file({bytes, static_cast<size_t>(got)})) return Ok{};
    foreign = name;
  }
  if (foreign.empty()) return Ok{};
  return Error{foreign +
               ": this is no file of a Cobnut log, and the AOF needs that directory. Give "
               "the server another dir"};
}

}  // namespace

Error disk_error(const char* what, const std::string& path, int error) {
  return Error{std::string("cannot ") + what + " " + path + ": " + strerror(error)};
}

Status disk_status(const char* what, const std::string& path, int error) {
  return error == 0 ? Status(Ok{}) : disk_error(what, path, error);
}

int for_each_name(const std::string& directory, const std::function<void(const char*)>& f) {
  DIR* const entries = opendir(directory.c_str());
  if (entries == nullptr) return errno;
  errno = 0;  // the only way to tell an error from the end
  while (const dirent* entry = readdir(entries)) {
    f(entry->d_name);
    errno = 0;
  }
  const int error = errno;
  closedir(entries);
  return error;
}

int numbers_in(const std::string& directory, std::vector<uint32_t>* numbers,
               FileHeader::Kind kind) {
  numbers->clear();
  const int error = for_each_name(directory, [&](const char* name) {
    if (const uint32_t number = number_in(name, kind); number != 0) numbers->push_back(number);
  });
  std::ranges::sort(*numbers);
  return error;
}

std::vector<FileName> files_in(const std::string& directory) {
  std::vector<FileName> names;
  for (const FileHeader::Kind kind : {FileHeader::Kind::kLog, FileHeader::Kind::kKept}) {
    std::vector<uint32_t> numbers;
    numbers_in(directory, &numbers, kind);
    for (const uint32_t number : numbers) names.push_back({kind, number});
  }
  return names;
}

// ---- the directory

DirectoryId directory_id(const std::string& path) {
  struct stat file_stat {};
  if (stat(path.c_str(), &file_stat) != 0) return {};
  return {.device = file_stat.st_dev, .number = file_stat.st_ino};
}

Result<std::unique_ptr<LogDirectory>> LogDirectory::open(const std::string& path) {
  if (mkdir(path.c_str(), kNewDirectory) != 0 && errno != EEXIST)
    return file_error(path, "cannot make the folder of the data log");
  const int directory = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0 && errno == ENOTDIR) return Error{path + ": " + std::string(kLogNameTaken)};
  if (directory < 0) return file_error(path, "cannot open the folder of the data log");
  std::unique_ptr<LogDirectory> opened(new LogDirectory(path, directory));
  RETURN_IF_ERROR(refuse_foreign_directory(path));
  RETURN_IF_ERROR(opened->lock());
  errno =
      sync_parent(path);  // always: an earlier start may have made the directory, and ended then
  if (errno != 0) return file_error(parent_of(path), "cannot sync this folder");
  return opened;
}

Status LogDirectory::lock() {
  lock_.reset(openat(descriptor(), kLockName, O_RDWR | O_CREAT | O_CLOEXEC, kNewFile));
  if (!lock_.is_open()) return file_error(path_, "cannot write to the folder of the data log");
  int result = 0;
  do {
    result = flock(lock_.get(), LOCK_EX | LOCK_NB);
  } while (result != 0 && errno == EINTR);
  if (result == 0) return Ok{};
  if (errno == EWOULDBLOCK)
    return Error{path_ + ": another server uses this data log; give this one another dir"};
  return file_error(path_, "cannot lock the folder of the data log");
}

Result<std::map<uint32_t, uint64_t>> LogDirectory::sizes(FileHeader::Kind kind) const {
  std::vector<uint32_t> numbers;
  errno = numbers_in(path_, &numbers, kind);
  if (errno != 0) return file_error(path_, "cannot read the folder of the data log");
  std::map<uint32_t, uint64_t> sizes;
  for (const uint32_t number : numbers) {
    struct stat file_stat {};
    if (fstatat(descriptor(), file_name(number, kind).c_str(), &file_stat, 0) != 0)
      return file_error(path_ + "/" + file_name(number, kind), "cannot look at this file");
    sizes[number] = static_cast<uint64_t>(file_stat.st_size);
  }
  return sizes;
}

Result<uint32_t> LogDirectory::next_number() const {
  auto newest = read_newest(path_);
  RETURN_IF_ERROR(newest);
  auto sizes = this->sizes();
  RETURN_IF_ERROR(sizes);
  return std::max(newest->number, sizes->empty() ? 0 : sizes->rbegin()->first) + 1;
}

bool LogDirectory::has(uint32_t number, FileHeader::Kind kind) const {
  return faccessat(descriptor(), file_name(number, kind).c_str(), F_OK, 0) == 0;
}

int LogDirectory::remove(uint32_t number, FileHeader::Kind kind) const {
  return unlinkat(descriptor(), file_name(number, kind).c_str(), 0) == 0 ? 0 : errno;
}

void LogDirectory::remove_provisional_files() const {
  for_each_name(path_, [this](const char* name) {
    Bytes final_name = name;
    if (!final_name.ends_with(kProvisionalSuffix)) return;
    final_name.remove_suffix(strlen(kProvisionalSuffix));
    if (number_in(final_name, FileHeader::Kind::kLog) != 0) unlinkat(descriptor(), name, 0);
  });
}

uint64_t LogDirectory::free_bytes() const { return free_disk_of(descriptor()); }

// ---- a file

int StreamFile::create(int directory, const FileHeader& header, Name kind,
                       std::unique_ptr<StreamFile>* file) {
  const bool is_final = kind == Name::kFinal;
  const std::string name =
      is_final ? file_name(header.number, header.kind) : provisional_name(header.number);
  const int flags = O_WRONLY | O_CREAT | O_CLOEXEC | (is_final ? O_EXCL : O_TRUNC);
  const int made = openat(directory, name.c_str(), flags, kNewFile);
  if (made < 0) return errno;
  std::unique_ptr<StreamFile> created(new StreamFile(made, header));
  created->is_named_ = is_final;
  int error = created->write(encode(header));
  if (error == 0 && is_final) error = created->sync();
  if (error == 0 && is_final) error = sync_directory(directory);
  if (error == 0) {
    *file = std::move(created);
  } else {
    unlinkat(directory, name.c_str(), 0);
  }
  return error;
}

int StreamFile::write(Bytes bytes) {
  while (!bytes.empty()) {
    const ssize_t written =
        pwrite(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(size_));
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return written == 0 ? ENOSPC : errno;
    size_ += static_cast<uint64_t>(written);
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return 0;
}

int StreamFile::write_frame(Bytes records, uint32_t flags) {
  const FrameHeader header{.bytes = records.size(),
                           .records_sum = sum_of(records),
                           .now_ms = wall_clock_ms(),
                           .durable = static_cast<uint32_t>(synced_ / kUnit),
                           .flags = flags};
  const uint64_t begin = size_;
  std::string frame = encode(header, header_.salt, begin);
  frame += records;
  const int error = write(frame);
  if (error != 0) cut(begin);
  return error;
}

int StreamFile::sync() {
  if (synced_ == size_) return 0;
  const int error = sync_beside_writes();
  if (error == 0) note_synced(size_);
  return error;
}

void StreamFile::prepare_sync(uint64_t size) const { start_writeback(file_.get(), synced_, size); }

int StreamFile::sync_beside_writes() const { return fdatasync(file_.get()) == 0 ? 0 : errno; }

// Like create(), it replaces no file that somebody else has put there.
int StreamFile::take_final_name(int directory) {
  if (!is_named_) {
    const std::string name = file_name(header_.number);
    if (faccessat(directory, name.c_str(), F_OK, 0) == 0) return EEXIST;
    if (renameat(directory, provisional_name(header_.number).c_str(), directory, name.c_str()) != 0)
      return errno;
    is_named_ = true;
  }
  return sync_directory(directory);
}

int StreamFile::replace_header(const FileHeader& header) {
  const std::string bytes = encode(header);
  const ssize_t written = pwrite(file_.get(), bytes.data(), bytes.size(), 0);
  if (written < static_cast<ssize_t>(bytes.size())) return written < 0 ? errno : ENOSPC;
  header_ = header;
  return sync_beside_writes();
}

void StreamFile::remove(int directory) const {
  const std::string name = is_named_ ? file_name(header_.number) : provisional_name(header_.number);
  unlinkat(directory, name.c_str(), 0);
}

int StreamFile::cut(uint64_t size) {
  if (ftruncate(file_.get(), static_cast<off_t>(size)) != 0) return errno;
  size_ = size;
  synced_ = std::min(synced_, size);
  return 0;
}

}  // namespace cobnut::aof
