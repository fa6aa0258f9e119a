#include "persist/snapshot/staged_dump.h"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/descriptor.h"
#include "base/files.h"
#include "base/format.h"
#include "persist/log_reserve.h"
#include "persist/snapshot/dump_file.h"
#include "rdb/file_writer.h"

namespace cobnut {
namespace {

// Opens a new, empty file with the permissions that every dump gets, or sets errno.
Descriptor create_dump_file(const std::string& path) {
  unlink(path.c_str());
  return Descriptor(
      open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, rdb::kDumpFileMode));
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
  if (!create_dump_file(path).is_open()) return Error{strerror(errno)};
  if (link_in_place(file, path)) return sync_staged(file);
  const Descriptor copy = create_dump_file(path);
  if (!copy.is_open()) return Error{strerror(errno)};
  return copy_and_sync(file, copy.get(), reserve);
}

}  // namespace

StagedDump::StagedDump(const Options& options)
    : path_(dump_path(options)),
      temporary_(formatted("{}/temp-sync-{}.rdb", options.dir, getpid())) {}

StagedDump::~StagedDump() { unlink(temporary_.c_str()); }

Result<std::unique_ptr<StagedDump>> StagedDump::of(int file, const Options& options) {
  std::unique_ptr<StagedDump> staged(new StagedDump(options));
  const std::string& name = staged->temporary_;
  if (const Status stored = store_under(name, file, log_reserve(options)); !stored.ok())
    return Error{"cannot write " + name + ": " + stored.error()};
  return staged;
}

Status StagedDump::replace() { return rename_durably(temporary_, path_); }

}  // namespace cobnut
