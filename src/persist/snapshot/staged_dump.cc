#include "persist/snapshot/staged_dump.h"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "base/files.h"
#include "persist/log_reserve.h"
#include "persist/snapshot/dump_file.h"

namespace cobnut {
namespace {

// Opens a new, empty file with the permissions that every dump gets. -1: see errno.
int create_dump_file(const std::string& path) {
  unlink(path.c_str());
  return open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
}

// Puts `file` in the place of an empty one, with its permissions. That works only if it was opened
// with O_TMPFILE in the same file system.
bool link_in_place(int file, const std::string& path) {
  struct stat empty {};
  const std::string name = "/proc/self/fd/" + std::to_string(file);
  return stat(path.c_str(), &empty) == 0 && unlink(path.c_str()) == 0 &&
         linkat(AT_FDCWD, name.c_str(), AT_FDCWD, path.c_str(), AT_SYMLINK_FOLLOW) == 0 &&
         fchmod(file, empty.st_mode & 0777) == 0;
}

Status sync_staged(int file) { return fsync(file) == 0 ? Status(Ok{}) : Error{strerror(errno)}; }

Status copy_and_sync(int from, int to, DiskReserve reserve) {
  constexpr size_t kPieceBytes = 512 << 10;
  for (off_t at = 0;;) {
    RETURN_IF_ERROR(reserve.admit(to, static_cast<uint64_t>(at), kPieceBytes));
    const ssize_t copied = sendfile(to, from, &at, kPieceBytes);
    if (copied == 0) return sync_staged(to);
    if (copied < 0 && errno != EINTR) return Error{strerror(errno)};
  }
}

Status store_under(const std::string& path, int file, DiskReserve reserve) {
  const int empty = create_dump_file(path);
  if (empty < 0) return Error{strerror(errno)};
  close(empty);
  if (link_in_place(file, path)) return sync_staged(file);
  const int copy = create_dump_file(path);
  if (copy < 0) return Error{strerror(errno)};
  Status copied = copy_and_sync(file, copy, reserve);
  close(copy);
  return copied;
}

}  // namespace

StagedDump::StagedDump(const Options& options)
    : directory_(options.dir),
      path_(dump_path(options)),
      temporary_(directory_ + "/temp-sync-" + std::to_string(getpid()) + ".rdb") {}

StagedDump::~StagedDump() { unlink(temporary_.c_str()); }

Result<std::unique_ptr<StagedDump>> StagedDump::of(int file, const Options& options) {
  std::unique_ptr<StagedDump> staged(new StagedDump(options));
  const std::string& name = staged->temporary_;
  if (const Status stored = store_under(name, file, log_reserve(options)); !stored.ok())
    return Error{"cannot write " + name + ": " + stored.error()};
  return staged;
}

Status StagedDump::replace() {
  if (rename(temporary_.c_str(), path_.c_str()) != 0)
    return Error{"cannot rename " + temporary_ + " to " + path_ + ": " + strerror(errno)};
  if (const int error = sync_directory(directory_); error != 0)
    return Error{"cannot sync the folder of " + path_ + ": " + strerror(error)};
  return Ok{};
}

}  // namespace cobnut
