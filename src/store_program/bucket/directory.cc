// A bucket in a directory: each object is a file. Several processes may use it at once.
#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "base/clock.h"
#include "base/files.h"
#include "base/random.h"
#include "store_program/bucket/backend.h"
#include "store_protocol/bucket_protocol.h"

namespace cobnut::store_program::bucket {
namespace {

constexpr mode_t kDirectoryMode = 0750, kObjectMode = 0640;  // as in the AOF
// Temporary files are in the root. No object's name has a "~", so the session does not list them.
constexpr char kTemporaryPrefix[] = ".cobnut-upload~";
constexpr int64_t kStaleSeconds = 3'600;
constexpr int kRenameAttemptsMax = 8;

Error path_error(const std::string& path, int error = errno) {
  return Error{path + ": " + strerror(error)};
}

// A missing directory is empty, and an entry that vanishes meanwhile is skipped.
Status for_each_entry(const std::string& path,
                      const std::function<Status(const std::string&, const struct stat&)>& take) {
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(opendir(path.c_str()), closedir);
  if (!directory) return errno == ENOENT ? Status(Ok{}) : path_error(path);
  for (;;) {
    errno = 0;
    const dirent* entry = readdir(directory.get());
    if (entry == nullptr) return errno == 0 || errno == ENOENT ? Status(Ok{}) : path_error(path);
    const std::string name = entry->d_name;
    if (name == "." || name == "..") continue;
    struct stat about {};
    if (fstatat(dirfd(directory.get()), name.c_str(), &about, 0) != 0) {
      if (errno == ENOENT) continue;
      return path_error(path);
    }
    RETURN_IF_ERROR(take(name, about));
  }
}

// Returns 0 or an errno.
int write_synced_file(const std::string& path, Bytes content) {
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, kObjectMode);
  if (file < 0) return errno;
  const int error = write_all(file, content) && fsync(file) == 0 ? 0 : errno;
  return close(file) != 0 && error == 0 ? errno : error;
}

class DirectoryBackend final : public Backend {
 public:
  explicit DirectoryBackend(std::string root) : root_(std::move(root)) {}

  Status put(const std::string& name, Bytes content) override {
    RETURN_IF_ERROR(had_root_ ? find_root() : make_root());
    had_root_ = true;
    remove_stale_temporaries();
    const std::string temporary = path_of(kTemporaryPrefix + random_hex(16));
    int error = write_synced_file(temporary, content);
    if (error == 0) error = move_into_place(temporary, name);
    if (error != 0) unlink(temporary.c_str());
    // Another process may have made a directory and not synced its parent yet.
    for (std::string directory = name; error == 0 && directory != ".";) {
      directory = parent_of(directory);
      error = sync_directory(path_of(directory));
    }
    return error == 0 ? Status(Ok{}) : path_error(root_, error);
  }

  Result<std::optional<std::string>> get(const std::string& name) override {
    std::string content;
    content.reserve(kBucketObjectBytesMax);  // the allocator would keep a freed buffer of each size
    const int error = read_whole_file(path_of(name), kBucketObjectBytesMax, content);
    if (error == 0) return std::optional(std::move(content));
    if (error != ENOENT) return path_error(root_, error);
    RETURN_IF_ERROR(find_root());
    return std::optional<std::string>();
  }

  // The root may come or go at any time, so it is checked before and after each directory.
  Status list(const std::string& directory, const Visit& visit) override {
    RETURN_IF_ERROR(find_root());
    const auto take = [&](const std::string& entry, const struct stat& about) -> Status {
      if (S_ISDIR(about.st_mode)) return list(directory + entry + "/", visit);
      if (S_ISREG(about.st_mode)) visit(directory + entry, static_cast<uint64_t>(about.st_size));
      return Ok{};
    };
    RETURN_IF_ERROR(for_each_entry(path_of(directory), take));
    return find_root();
  }

  // The sync keeps the order of deletions: no manifest returns after its data has gone.
  Status remove(const std::string& name) override {
    if (unlink(path_of(name).c_str()) != 0 && errno != ENOENT) return path_error(root_);
    std::string directory = parent_of(name);
    while (directory != "." && rmdir(path_of(directory).c_str()) == 0)
      directory = parent_of(directory);
    const int error = sync_directory(path_of(directory));
    return error == 0 || error == ENOENT ? find_root() : path_error(root_, error);
  }

 private:
  std::string path_of(const std::string& name) const { return root_ + "/" + name; }

  Status find_root() const {
    return access(path_of(".").c_str(), F_OK) == 0 ? Status(Ok{}) : path_error(root_);
  }

  // A missing parent may be a volume that is not mounted, so it is not made.
  Status make_root() const {
    if (find_root()) return Ok{};
    if (mkdir(root_.c_str(), kDirectoryMode) != 0 && errno != EEXIST) return path_error(root_);
    const int error = sync_directory(path_of(".."));
    return error == 0 ? Status(Ok{}) : path_error(root_, error);
  }

  // Returns 0 or an errno. Another process may remove a new directory while it is still empty.
  int move_into_place(const std::string& temporary, const std::string& name) const {
    const std::string path = path_of(name);
    for (int attempt = 1; rename(temporary.c_str(), path.c_str()) != 0; attempt++) {
      if (errno != ENOENT || attempt == kRenameAttemptsMax) return errno;
      for (size_t end = name.find('/'); end != Bytes::npos; end = name.find('/', end + 1)) {
        const std::string directory = path_of(name.substr(0, end));
        if (mkdir(directory.c_str(), kDirectoryMode) != 0 && errno != EEXIST && errno != ENOENT)
          return errno;
      }
    }
    return 0;
  }

  // A process that is killed during put() leaves such a file.
  void remove_stale_temporaries() {
    const int64_t now_s = wall_clock_ms() / 1000;
    if (now_s - swept_s_ < kStaleSeconds) return;
    swept_s_ = now_s;
    (void)for_each_entry(root_, [&](const std::string& entry, const struct stat& about) -> Status {
      if (entry.starts_with(kTemporaryPrefix) && now_s - about.st_mtime > kStaleSeconds)
        unlink(path_of(entry).c_str());
      return Ok{};
    });
  }

  const std::string root_;
  bool had_root_ = false;  // If it vanishes then, its volume may have been unmounted.
  int64_t swept_s_ = 0;    // Unix time
};

}  // namespace

std::unique_ptr<Backend> open_directory(std::string root) {
  return std::make_unique<DirectoryBackend>(std::move(root));
}

}  // namespace cobnut::store_program::bucket
