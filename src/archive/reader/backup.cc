#include "archive/reader/backup.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <vector>

#include "archive/format/objects.h"
#include "archive/format/times.h"
#include "base/descriptor.h"
#include "base/text.h"
#include "command_api/changes/record.h"
#include "persist/aof/reader/log_reader.h"

namespace cobnut::archive {
namespace {

namespace fs = std::filesystem;

// A place at which a log can end. The frame's header describes only the records that stay.
struct Cut {
  uint32_t file = 0;
  aof::FileFrame frame;
};

struct BackupFlush {
  Flush flush;
  Cut cut;
};

// Visits the frames of the stream in their order. Their records are valid only during the call.
Status for_each_frame(const std::string& log,
                      const std::function<void(uint32_t file, const aof::FileFrame&)>& visit) {
  auto reader = aof::LogReader::open(log, {});
  RETURN_IF_ERROR(reader);
  return (*reader)->for_each_file([&](const aof::CheckedFile& file) {
    if (file.marks != nullptr) return Ok{};
    for (const aof::FileFrame& frame : file.frames) visit(file.number, frame);
    return Ok{};
  });
}

// The cut keeps the checksum of the records that stay, so it needs none of them later.
Cut cut_of(uint32_t file, aof::FileFrame frame, uint64_t bytes) {
  frame.header.records_sum = aof::sum_of(frame.records.substr(0, bytes));
  frame.header.bytes = bytes;
  frame.records = {};
  return {file, frame};
}

void add_flushes(uint32_t file, const aof::FileFrame& frame, std::vector<BackupFlush>& flushes) {
  if ((frame.header.flags & aof::FrameHeader::kCompactor) != 0) return;
  std::vector<Bytes> argv;
  uint64_t atomic_from = 0;
  for (Bytes rest = frame.records; !rest.empty();) {
    const uint64_t at = frame.records.size() - rest.size();
    Record record;
    if (!read_record(&rest, &argv, &record)) return;
    if ((record.flags & Record::kJoined) == 0) atomic_from = at;
    if (record.kind != Record::Kind::kCommand) continue;
    const bool is_flushdb = equal_ignore_case(record.argv[0], "flushdb");
    if (!is_flushdb && !equal_ignore_case(record.argv[0], "flushall")) continue;
    const Flush flush{.time_ms = frame.header.now_ms,
                      .db = is_flushdb ? std::optional(record.db) : std::nullopt,
                      .record = {file, frame.offset + aof::FrameHeader::kBytes + atomic_from}};
    flushes.push_back({flush, cut_of(file, frame, atomic_from)});
  }
}

std::string point_before(const Flush& flush) { return History().point_before(flush); }

Result<std::optional<Cut>> find_cut(const std::string& log, const std::string& until,
                                    int64_t now_ms) {
  std::optional<Cut> cut;
  if (until.empty()) return cut;
  if (until.starts_with(kBeforeFlush)) {
    std::vector<BackupFlush> flushes;
    RETURN_IF_ERROR(for_each_frame(log, [&](uint32_t file, const aof::FileFrame& frame) {
      add_flushes(file, frame, flushes);
    }));
    for (const auto& [flush, its_cut] : flushes) {
      if (point_before(flush) == until) return std::optional(its_cut);
    }
    return Error{"--until " + printable(until) + ": the backup has no such flush"};
  }
  const std::optional<int64_t> time_ms = parse_until(until, now_ms);
  if (!time_ms) return wrong_until(until);
  bool has_earlier = false;
  RETURN_IF_ERROR(for_each_frame(log, [&](uint32_t file, const aof::FileFrame& frame) {
    if (!cut && frame.header.now_ms > *time_ms) cut = cut_of(file, frame, 0);
    has_earlier |= !cut;
  }));
  if (cut && !has_earlier)
    return Error{"the backup begins at " + utc_text(cut->frame.header.now_ms)};
  return cut;
}

Status shorten_file(const std::string& path, const Cut& cut) {
  const Descriptor file(open(path.c_str(), O_RDWR | O_CLOEXEC));
  char bytes[aof::FileHeader::kBytes];
  if (pread(file.get(), bytes, sizeof bytes, 0) != sizeof bytes)
    return aof::disk_error("read", path);
  Result<aof::FileHeader> header = aof::decode_file_header({bytes, sizeof bytes});
  RETURN_IF_ERROR(header);
  const aof::FrameHeader& frame = cut.frame.header;
  const std::string encoded = frame.bytes == 0 ? "" : encode(frame, header->salt, cut.frame.offset);
  const auto offset = static_cast<off_t>(cut.frame.offset);
  if (pwrite(file.get(), encoded.data(), encoded.size(), offset) != std::ssize(encoded) ||
      ftruncate(file.get(), offset + static_cast<off_t>(encoded.size() + frame.bytes)) != 0)
    return aof::disk_error("write to", path);
  return Ok{};
}

Status copy_files(const std::string& backup, const aof::LogDirectory& copy,
                  const std::optional<Cut>& cut) {
  using Kind = aof::FileHeader::Kind;
  for (const Kind kind : {Kind::kKept, Kind::kLog}) {
    std::vector<uint32_t> numbers;
    RETURN_IF_ERROR(aof::disk_status("list", backup, aof::numbers_in(backup, &numbers, kind)));
    for (const uint32_t number : numbers) {
      if (cut && kind == Kind::kLog && number > cut->file) break;
      const std::string name = "/" + aof::file_name(number, kind);
      const std::string source = backup + name, path = copy.path() + name;
      std::error_code error;
      fs::copy_file(source, path, error);
      if (!error) fs::permissions(path, fs::perms::owner_write, fs::perm_options::add, error);
      if (error) return Error{"cannot copy " + source + ": " + error.message()};
      if (cut && kind == Kind::kLog && number == cut->file)
        RETURN_IF_ERROR(shorten_file(path, *cut));
      RETURN_IF_ERROR(aof::disk_status("sync", path, sync_file(path)));
    }
  }
  return Ok{};
}

}  // namespace

std::optional<std::string> backup_at(const std::string& path) {
  if (!path.starts_with('/')) return std::nullopt;
  for (const std::string& log : {path, path + "/log"}) {
    std::vector<uint32_t> numbers;
    if (aof::numbers_in(log, &numbers) == 0 && !numbers.empty()) return log;
  }
  return std::nullopt;
}

Result<Listing> list_backup(const std::string& backup) {
  std::vector<BackupFlush> flushes;
  RETURN_IF_ERROR(for_each_frame(backup, [&](uint32_t file, const aof::FileFrame& frame) {
    add_flushes(file, frame, flushes);
  }));
  Listing listing{.text = "note   this is a backup\n"};
  for (const auto& [flush, cut] : flushes) listing.text += flush_line(flush, point_before(flush));
  return listing;
}

// The whole backup is verified first. So if the copy cannot be read, the cut is at fault.
Result<int64_t> copy_backup(const std::string& backup, const aof::LogDirectory& copy,
                            const std::string& until, int64_t now_ms) {
  Result<std::optional<Cut>> cut = find_cut(backup, until, now_ms);
  RETURN_IF_ERROR(cut);
  if (!*cut) RETURN_IF_ERROR(for_each_frame(backup, [](uint32_t, const aof::FileFrame&) {}));
  RETURN_IF_ERROR(copy_files(backup, copy, *cut));
  int64_t newest_ms = 0;
  const Status read = for_each_frame(copy.path(), [&](uint32_t, const aof::FileFrame& frame) {
    newest_ms = std::max(newest_ms, frame.header.now_ms);
  });
  if (read.ok()) return newest_ms;
  if (!*cut) return Error{read.error()};
  return Error{"a compaction has dropped the data of that point, so it needs an earlier backup"};
}

}  // namespace cobnut::archive
