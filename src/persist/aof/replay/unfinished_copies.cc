#include "persist/aof/replay/unfinished_copies.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/numbers.h"
#include "persist/aof/files/log_backup.h"
#include "persist/aof/files/log_newest.h"
#include "persist/aof/reader/log_reader.h"

namespace cobnut::aof {
namespace {

// Less is no compaction, but perhaps a checkpoint or the mark of a graceful stop.
constexpr uint64_t kUnfinishedBytesMin = 64 << 10;
// Large collections may need all the free space for their pops, but can do without this part (W15).
constexpr uint64_t kHarmlessPartOfRoom = 64;

// The offset after the last frame that a start needs. Nothing: the file is damaged.
std::optional<uint64_t> needed_bytes_of(const LogReader& log, const StoredFile& file) {
  auto bytes = FileBytes::read(log.path_of(file.number));
  if (!bytes.ok()) return std::nullopt;
  FrameReader reader(file.header, (*bytes)->bytes());
  uint64_t needed = FileHeader::kBytes;
  for (FileFrame frame; reader.next(&frame);) {
    const bool is_copy = (frame.header.flags & FrameHeader::kCompactor) != 0;
    if (is_copy ? compaction_in(frame).from != 0 : !frame.records.empty()) needed = reader.offset();
  }
  const uint64_t known = file.number == log.newest().number ? log.newest().bytes : 0;
  if (reader.offset() < known) return std::nullopt;
  const bool may_be_torn = file.number == log.files().back().number && !reader.was_durable();
  if (!reader.problem().empty() && !may_be_torn) return std::nullopt;
  return needed;
}

// The log then ends after `bytes` of files()[last]. Returns 0 or errno. Numbers may not have gaps,
// so the newest file goes first, and the directory is synced before each step (N2).
int cut_log_after(const LogDirectory& directory, const LogReader& log, size_t last,
                  uint64_t bytes) {
  const std::vector<StoredFile>& files = log.files();
  // A full disk has no room for another name. Without any, the log is read as it stands.
  if (unlinkat(directory.descriptor(), kNewestName, 0) != 0 && errno != ENOENT) return errno;
  for (size_t i = files.size() - 1; i > last; i--) {
    if (const int error = directory.sync(); error != 0) return error;
    if (unlink(log.path_of(files[i].number).c_str()) != 0) return errno;
  }
  if (const int error = directory.sync(); error != 0) return error;
  if (bytes == files[last].bytes) return 0;
  const std::string path = log.path_of(files[last].number);
  return truncate(path.c_str(), static_cast<off_t>(bytes)) == 0 ? sync_file(path) : errno;
}

}  // namespace

void cut_unfinished_copies(const LogDirectory& directory, uint64_t reserve) {
  auto opened = LogReader::open(directory.path(), {});
  if (!opened.ok()) return;
  const LogReader& log = **opened;
  const std::vector<StoredFile>& files = log.files();
  if (files.empty() || !log.left_out().empty() || log.newest().skipped_before != 0) return;
  uint64_t freed = 0, needed = 0;
  size_t last = files.size() - 1;
  for (;; last--) {
    const StoredFile& file = files[last];
    const std::optional<uint64_t> bytes = needed_bytes_of(log, file);
    if (!bytes) return;
    needed = *bytes;
    const bool tells_of_failure = (file.header.flags & FileHeader::kAfterFailedSync) != 0;
    if (needed > FileHeader::kBytes || last == 0 || tells_of_failure) break;
    if (file.header.previous_file_bytes != files[last - 1].bytes) return;
    freed += file.bytes;
  }
  // A log without the end of its compaction is damaged, and the start reports that.
  if (needed == FileHeader::kBytes && last == 0 && log.from() != 0) return;
  if (is_shared_file(log.path_of(files[last].number))) needed = files[last].bytes;
  freed += files[last].bytes - needed;
  const uint64_t room = beyond(directory.free_bytes(), reserve);
  if (freed < std::max(kUnfinishedBytesMin, room / kHarmlessPartOfRoom)) return;
  if (const int error = cut_log_after(directory, log, last, needed); error != 0) {
    log::warning("aof", "cannot remove the copies of an unfinished compaction: %s",
                 strerror(error));
    return;
  }
  log::info("aof", "the disk is short of space, so an unfinished compaction is removed bytes=%llu",
            static_cast<unsigned long long>(freed));
}

}  // namespace cobnut::aof
