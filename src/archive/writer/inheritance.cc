#include "archive/writer/inheritance.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "persist/aof/files/log_files.h"
#include "persist/file_bytes.h"

namespace cobnut::archive {
namespace {

constexpr char kSentName[] = "sent";

// Returns the time of the first change in this log that the parent lacks. If the parent was sent
// from this very log, the search begins at its last offset. Another server's log can only be
// compared by time. The result is 0 if compactions have removed the files that could tell.
int64_t first_change_after(const History& parent, const aof::LogCut& first_base,
                           aof::LogTail& tail) {
  FileScanner scanner;
  const auto open = [&](uint32_t number) {
    const auto file = first_base.files.find({.number = number});
    return file != first_base.files.end() && scanner.open(tail, file->first, file->second).ok();
  };
  const bool is_same_log = open(parent.end.file) && scanner.header().salt == parent.end_salt;
  aof::LogOffset at = parent.end;
  int64_t known_until_ms = 0;
  if (!is_same_log) {
    known_until_ms = parent.until_ms;
    at = {first_base.end.offset.file, 0};
    while (open(at.file) && scanner.header().made_ms > known_until_ms) at.file--;
  }
  for (; at.file <= first_base.end.offset.file; at = {at.file + 1, 0}) {
    if (!open(at.file)) return 0;
    while (at.byte < scanner.size()) {
      Result<FileScanner::Frames> frame = scanner.scan(at.byte, 0);
      if (!frame.ok()) return 0;
      if (frame->changed_ms > known_until_ms) return frame->changed_ms;
      at.byte = frame->end;
    }
  }
  return first_base.time_ms;
}

}  // namespace

void find_parent(History& history, const Catalog& catalog, const aof::LogCut& first_base,
                 aof::LogTail& tail) {
  for (const std::string& name : history.ancestors) {
    const ListedHistory* const parent = catalog.find(name);
    if (parent == nullptr || !parent->is_restorable()) continue;
    history.parent = name;
    const bool is_clock_behind = parent->changed_ms > wall_clock_ms();
    history.inherited_ms = std::max(is_clock_behind ? parent->changed_ms : 0, parent->inherited_ms);
    history.leaves_ms = std::min(first_change_after(*parent, first_base, tail), first_base.time_ms);
    return;
  }
}

void save_sent_files(const std::string& directory, ArchivedFiles files) {
  const int opened = open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (opened < 0) return;
  replace_file(opened, kSentName, encode_base(kSentName, {.files = std::move(files)}));
  close(opened);
}

ArchivedFiles load_sent_files(const std::string& directory) {
  auto file = FileBytes::read(directory + "/" + kSentName);
  Result<Base> sent = decode_base(kSentName, file.ok() ? (*file)->bytes() : Bytes());
  return sent.ok() ? std::move(sent->files) : ArchivedFiles();
}

}  // namespace cobnut::archive
