#ifdef COBNUT_HAS_SQLITE

#include "store_program/sql/sqlite_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <optional>
#include <utility>

#include "base/descriptor.h"
#include "base/mutex.h"
#include "store_program/serving.h"

namespace cobnut::store_program {
namespace {

// While it is open, no other file gets its inode number. Closing a descriptor ends the process's
// locks on the file, which SQLite relies on, unless it has O_PATH.
class PinnedFile {
 public:
  explicit PinnedFile(const std::string& path, int mode = O_PATH)
      : descriptor_(open(path.c_str(), mode | O_CLOEXEC)) {}

  bool exists() const { return descriptor_.is_open(); }
  int descriptor() const { return descriptor_.get(); }

  struct stat status() const {
    struct stat own {};
    if (exists()) fstat(descriptor(), &own);
    return own;
  }

  bool is_at(const std::string& path) const {
    const struct stat own = status();
    struct stat there {};
    return stat(path.c_str(), &there) == 0 && there.st_dev == own.st_dev &&
           there.st_ino == own.st_ino;
  }

 private:
  Descriptor descriptor_;
};

struct FileWithWal {
  std::string path;  // without symlinks
  PinnedFile file, wal;
};

Mutex noted_wal_mutex;
// A process serves one address, so only the file that it has opened last matters.
std::optional<FileWithWal> noted_wal GUARDED_BY(noted_wal_mutex);

bool has_moved(sqlite3* database) {
  int answer = 0;
  sqlite3_file_control(database, "main", SQLITE_FCNTL_HAS_MOVED, &answer);
  return answer != 0;
}

// Each connection that uses a WAL keeps a lock on its file. A rename sets the file's ctime.
bool have_met(const PinnedFile& file, const PinnedFile& wal) {
  struct flock lock {};
  lock.l_type = F_WRLCK;
  if (fcntl(file.descriptor(), F_OFD_GETLK, &lock) != 0 || lock.l_type != F_UNLCK) return true;
  const timespec written = wal.status().st_mtim, replaced = file.status().st_ctim;
  return std::pair(written.tv_sec, written.tv_nsec) > std::pair(replaced.tv_sec, replaced.tv_nsec);
}

// The WAL may have the last commits of the old file, so it is not deleted.
MaybeFailure rename_old_wal(const std::string& path, const PinnedFile& wal) {
  const std::string name = path + "-wal", new_name = name + "-replaced";
  const std::string event =
      "the SQLite file " + path + " has been replaced beside the old file's WAL";
  const PinnedFile file(path, O_RDONLY);
  if (!file.exists())
    return unavailable("the SQLite file " + path + " has been replaced or removed");
  if (flock(file.descriptor(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return unavailable(event + ", which another process is moving");
  }
  if (!wal.is_at(name)) return {};
  if (have_met(file, wal)) {
    return misconfigured(event +
                         ", which another program has used since; stop that program, "
                         "remove the -wal and -shm files, and replace the file again");
  }
  if ((unlink((path + "-shm").c_str()) != 0 && errno != ENOENT) ||
      rename(name.c_str(), new_name.c_str()) != 0) {
    return misconfigured(event + ", which cannot be moved: " + strerror(errno));
  }
  tell_operator(event + ", which is now " + new_name +
                "; a rename can corrupt the new file, so use .restore of sqlite3");
  return {};
}

}  // namespace

// With a directory in front, no name is special: neither :memory: nor file:name.
std::string sqlite_path(const Settings& settings) {
  return (settings.address.starts_with('/') ? "" : "./") + settings.address;
}

// SQLite alone misses a changed symlink.
bool is_replaced(sqlite3* database, const Settings& settings) {
  const char* opened = sqlite3_db_filename(database, "main");
  std::error_code ignored;
  return has_moved(database) || !opened ||
         !std::filesystem::equivalent(settings.address, opened, ignored);
}

bool note_wal(sqlite3* database) {
  const std::string path = sqlite3_db_filename(database, "main");
  PinnedFile wal(path + "-wal");
  if (!wal.exists()) return false;
  const MutexLock lock(noted_wal_mutex);
  PinnedFile file(path);
  if (has_moved(database) || !file.exists()) return false;
  noted_wal.emplace(FileWithWal{path, std::move(file), std::move(wal)});
  return true;
}

MaybeFailure set_aside_old_wal(sqlite3* database) {
  const std::string path = sqlite3_db_filename(database, "main");
  const MutexLock lock(noted_wal_mutex);
  if (!noted_wal || noted_wal->path != path || noted_wal->file.is_at(path)) return {};
  if (noted_wal->wal.is_at(path + "-wal")) {
    if (auto failure = rename_old_wal(path, noted_wal->wal)) return failure;
  }
  noted_wal.reset();
  return {};
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_SQLITE
