#include "persist/aof/files/log_backup.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <system_error>

#include "base/files.h"

namespace cobnut::aof {
namespace {

constexpr int kBackupDirectoryMode = 0750;  // mode
constexpr char kSnapshotMark[] = "/snapshot";

Status make_directory(const std::string& path) {
  return mkdir(path.c_str(), kBackupDirectoryMode) == 0 ? Status(Ok{}) : disk_error("make", path);
}

void remove_directory(const std::string& path) {
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
}

Status link_files(const LogDirectory& directory, std::span<const FileName> files,
                  const NewestFile& newest, const std::string& to) {
  RETURN_IF_ERROR(make_directory(to));
  for (const FileName& file : files) {
    const std::string name = "/" + file_name(file.number, file.kind);
    if (link((directory.path() + name).c_str(), (to + name).c_str()) != 0)
      return disk_error("link", to + name);
  }
  RETURN_IF_ERROR(disk_status("write", to, write_newest(to, newest)));
  RETURN_IF_ERROR(add_snapshot_mark(to));
  return disk_status("sync", to, sync_directory(to));
}

}  // namespace

Status link_backup(const LogDirectory& directory, std::span<const FileName> files,
                   const NewestFile& newest, const std::string& name) {
  const std::string backups = parent_of(directory.path()) + "/backups";
  const std::string path = backups + "/" + name, unfinished = backups + "/." + name;
  struct stat file_stat {};
  if (lstat(path.c_str(), &file_stat) == 0) return Error{"there is already a backup " + path};
  if (stat(backups.c_str(), &file_stat) != 0) {
    RETURN_IF_ERROR(make_directory(backups));
  }
  RETURN_IF_ERROR(disk_status("sync the folder of", backups, sync_parent(backups)));
  remove_directory(unfinished);  // a server that was killed may have left it
  Status linked = link_files(directory, files, newest, unfinished);
  if (linked.ok() && rename(unfinished.c_str(), path.c_str()) != 0)
    linked = disk_error("make", path);
  if (linked.ok()) return disk_status("sync", backups, sync_directory(backups));
  remove_directory(unfinished);
  return linked;
}

bool has_snapshot_mark(const std::string& directory) {
  return access((directory + kSnapshotMark).c_str(), F_OK) == 0;
}

Status add_snapshot_mark(const std::string& directory) {
  return make_directory(directory + kSnapshotMark);
}

void remove_snapshot_mark(const std::string& directory) {
  rmdir((directory + kSnapshotMark).c_str());
}

Status check_no_restore(const std::string& dir) {
  const std::string path = dir + "/" + kRestoringName;
  if (access(path.c_str(), F_OK) != 0) return Ok{};
  return Error{"a restore into this directory has not finished: run it again, or delete " + path};
}

bool is_shared_file(const std::string& path) {
  struct stat file_stat {};
  return stat(path.c_str(), &file_stat) != 0 || file_stat.st_nlink > 1;
}

}  // namespace cobnut::aof
