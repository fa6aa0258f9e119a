#include "persist/aof/files/log_backup.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <system_error>

#include "base/files.h"

namespace cobnut::data_log {
namespace {

constexpr int kBackupFolderMode = 0750;  // mode
constexpr char kSnapshotMark[] = "/snapshot";

Error failed(const char* what, const std::string& path, int error) {
  return Error{std::string("cannot ") + what + " " + path + ": " + strerror(error)};
}

Status make_folder(const std::string& path) {
  return mkdir(path.c_str(), kBackupFolderMode) == 0 ? Status(Ok{}) : failed("make", path, errno);
}

Status sync(const std::string& folder) {
  const int error = sync_folder(folder);
  return error == 0 ? Status(Ok{}) : failed("sync", folder, error);
}

void remove_folder(const std::string& path) {
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
}

Status link_files(const LogFolder& folder, std::span<const FileName> files,
                  const NewestFile& newest, const std::string& to, bool is_marked) {
  if (Status made = make_folder(to); !made.ok()) return made;
  for (const FileName& file : files) {
    const std::string name = "/" + file_name(file.number, file.kind);
    if (link((folder.path() + name).c_str(), (to + name).c_str()) != 0)
      return failed("link", to + name, errno);
  }
  if (const int error = write_newest(to, newest); error != 0) return failed("write", to, error);
  if (is_marked && mkdir((to + kSnapshotMark).c_str(), kBackupFolderMode) != 0)
    return failed("make", to + kSnapshotMark, errno);
  return sync(to);
}

}  // namespace

Status link_backup(const LogFolder& folder, std::span<const FileName> files,
                   const NewestFile& newest, const std::string& name, bool is_marked) {
  const std::string backups = parent_of(folder.path()) + "/backups";
  const std::string path = backups + "/" + name, unfinished = backups + "/." + name;
  struct stat facts {};
  if (lstat(path.c_str(), &facts) == 0) return Error{"there is already a backup " + path};
  if (stat(backups.c_str(), &facts) != 0) {
    if (Status made = make_folder(backups); !made.ok()) return made;
  }
  if (const int error = sync_parent(backups); error != 0)
    return failed("sync the folder of", backups, error);
  remove_folder(unfinished);  // of a server that was killed
  Status linked = link_files(folder, files, newest, unfinished, is_marked);
  if (linked.ok() && rename(unfinished.c_str(), path.c_str()) != 0)
    linked = failed("make", path, errno);
  if (linked.ok()) return sync(backups);
  remove_folder(unfinished);
  return linked;
}

bool has_snapshot_mark(const std::string& folder) {
  return access((folder + kSnapshotMark).c_str(), F_OK) == 0;
}

void remove_snapshot_mark(const std::string& folder) { rmdir((folder + kSnapshotMark).c_str()); }

}  // namespace cobnut::data_log
