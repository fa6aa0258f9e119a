#include "archive/reader/unfinished_log.h"

#include <fcntl.h>

#include <algorithm>
#include <set>

#include "archive/file_scanner.h"
#include "persist/aof/files/log_backup.h"

namespace cobnut::archive {
namespace {

using Kind = aof::FileHeader::Kind;

bool is_whole(const aof::LogDirectory& directory, const BaseFile& wanted) {
  const auto& [name, archived] = wanted;
  const std::string path = aof::file_name(name.number, name.kind);
  FileScanner scanner;
  return scanner.take(openat(directory.descriptor(), path.c_str(), O_RDONLY | O_CLOEXEC), name)
             .ok() &&
         scanner.header().salt == salt_of_whole(archived) && scanner.size() == archived.end &&
         scanner.scan(0, UINT64_MAX).ok();
}

void remove_except(const aof::LogDirectory& directory, const std::set<aof::FileName>& kept) {
  for (const Kind kind : {Kind::kLog, Kind::kKept}) {
    std::vector<uint32_t> numbers;
    aof::numbers_in(directory.path(), &numbers, kind);
    for (const uint32_t number : numbers) {
      if (!kept.contains({kind, number})) directory.remove(number, kind);
    }
  }
  aof::remove_snapshot_mark(directory.path());
}

}  // namespace

// It is as secret as the original's salt, and differs from it.
uint64_t salt_of_whole(const ArchivedFile& file) { return ~file.salt; }

// A restore syncs each file before it creates the next one. So a file is on the disk if the next
// exists.
std::vector<BaseFile> keep_whole_files(const aof::LogDirectory& directory, const Base& base) {
  std::vector<BaseFile> files(base.files.begin(), base.files.end());
  std::ranges::stable_partition(files, [](auto& file) { return file.first.kind == Kind::kKept; });
  std::set<aof::FileName> kept;
  auto lacking = files.begin();
  for (; lacking + 1 != files.end(); ++lacking) {
    const aof::FileName next = lacking[1].first;
    if (!directory.has(next.number, next.kind) || !is_whole(directory, *lacking)) break;
    kept.insert(lacking->first);
  }
  remove_except(directory, kept);
  files.erase(files.begin(), lacking);
  return files;
}

void remove_unfinished(const aof::LogDirectory& directory) { remove_except(directory, {}); }

}  // namespace cobnut::archive
