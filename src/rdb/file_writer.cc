#include "rdb/file_writer.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "base/assert.h"
#include "base/clock.h"
#include "base/files.h"
#include "base/format.h"
#include "base/log.h"
#include "base/numbers.h"
#include "rdb/crc64.h"

namespace cobnut::rdb {
namespace {

constexpr uint64_t kSyncedAtOnce = 1 << 20;  // bytes: the kernel keeps the core for a whole piece

std::string header_of(uint16_t version) { return formatted("REDIS{:04}", version % 10000); }

}  // namespace

Result<std::unique_ptr<FileWriter>> FileWriter::create(const std::string& path,
                                                       const FileForm& form,
                                                       const std::string& temporary_tag) {
  if (path.empty()) return Error{"there is no file to save to: `dbfilename` is empty"};
  const std::string directory = path.substr(0, path.rfind('/') + 1);  // with its slash, or empty
  std::string temporary = formatted("{}temp-{}{}.rdb", directory, temporary_tag, getpid());
  const int file = open(temporary.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, kDumpFileMode);
  if (file < 0) return Error{"cannot create " + temporary + ": " + strerror(errno)};
  return std::unique_ptr<FileWriter>(new FileWriter(path, std::move(temporary), file, form));
}

Result<std::unique_ptr<FileWriter>> FileWriter::create_unnamed(const std::string& directory,
                                                               const FileForm& form) {
  const int file =
      directory.empty() ? memfd_create("cobnut", MFD_CLOEXEC) : open_unnamed_file(directory);
  if (file < 0)
    return Error{"cannot create a file in " + (directory.empty() ? "memory" : directory) + ": " +
                 strerror(errno)};
  return std::unique_ptr<FileWriter>(new FileWriter("", "", file, form));
}

FileWriter::~FileWriter() {
  if (file_ < 0) return;
  close(file_);
  if (!temporary_.empty()) unlink(temporary_.c_str());
}

Status FileWriter::failed(const char* what, const std::string& why) const {
  const std::string name = temporary_.empty() ? "a file for replicas" : temporary_;
  return Error{std::string("cannot ") + what + " " + name + ": " + why};
}

void FileWriter::header() {
  ASSERT(form_.header.empty() || form_.header.size() == kFileHeaderBytes);
  form_.header.empty() ? out_.raw(header_of(version_)) : out_.raw(form_.header);
  add_aux_field("redis-ver", "7.2.4");  // what replicas read does not depend on redis-version
  add_aux_field("redis-bits", "64");
  add_aux_field("ctime", to_text(wall_clock_ms() / 1000));
  add_aux_field("aof-base", "0");
}

void FileWriter::add_library(Bytes code) {
  out_.fixed(Opcode::kFunctions);
  out_.text(code);
}

// A slow disk takes long for a large value. It still shows its progress with each piece.
Status FileWriter::write_out(Bytes bytes) {
  constexpr size_t kPieceBytes = 64 << 10;
  for (size_t at = 0; at < bytes.size(); at += kPieceBytes) {
    RETURN_IF_ERROR(write_piece(bytes.substr(at, kPieceBytes)));
  }
  return Ok{};
}

Status FileWriter::write_piece(Bytes bytes) {
  const DiskWait::Scope waits(disk_wait_);
  if (const Status room = reserve_.admit(file_, written_, bytes.size());
      !room.ok() && !move_to_memory()) {
    has_met_reserve_ = true;
    return failed("write", room.error());
  }
  if (form_.summed) sum_ = crc64(sum_, bytes);
  while (!write_all(file_, bytes)) {
    if ((errno != ENOSPC && errno != EDQUOT) || !move_to_memory()) return failed("write");
  }
  written_ += bytes.size();
  if (written_ - sync_begun_ >= kSyncedAtOnce) begin_sync();
  return Ok{};
}

bool FileWriter::move_to_memory() {
  if (!std::exchange(may_move_, false)) return false;
  Descriptor memory = copy_to_memory(file_, written_);
  if (!memory.is_open()) return false;
  close(std::exchange(file_, memory.release()));
  reserve_ = {};
  log::info("replication", "the disk lacks room for the snapshot, so it is kept in memory");
  return true;
}

// The disk gets the file in pieces, without a wait for them. If it got all of it at the end, every
// sync of the AOF would wait behind that.
void FileWriter::begin_sync() {
  sync_file_range(file_, static_cast<off_t>(sync_begun_),
                  static_cast<off_t>(written_ - sync_begun_), SYNC_FILE_RANGE_WRITE);
  sync_begun_ = written_;
}

Status FileWriter::add(int db, const KeyRecords& records) {
  if (records.keys() == 0 && records.size() == 0) return Ok{};
  if (const Losses lost = records.losses() & form_.refused_losses) return Error{refusal_of(lost)};
  if (db != db_) {
    out_.fixed(Opcode::kDatabase);
    out_.length(static_cast<uint64_t>(db));
    db_ = db;
  }
  records.write_to(out_);
  Status written = write_out(out_.written());
  out_.clear();
  keys_ += records.keys();
  version_ = std::max(version_, records.version());
  return written;
}

// The header says which version a reader needs. That is known only now, and the sum begins with it.
Status FileWriter::raise_version() {
  const std::string header = header_of(version_);
  if (pwrite(file_, header.data(), header.size(), 0) != static_cast<ssize_t>(header.size()))
    return failed("write");
  if (!form_.summed) return Ok{};
  sum_ = 0;
  constexpr size_t kReadAtOnce = 1 << 20;
  std::string bytes(kReadAtOnce, '\0');
  for (off_t at = 0;;) {
    const ssize_t got = pread(file_, bytes.data(), bytes.size(), at);
    if (got < 0) return failed("read");
    if (got == 0) return Ok{};
    sum_ = crc64(sum_, Bytes(bytes.data(), static_cast<size_t>(got)));
    at += got;
  }
}

Status FileWriter::finish() {
  out_.fixed(Opcode::kEnd);
  Status done = write_out(out_.written());
  out_.clear();
  if (done.ok() && form_.header.empty() && version_ != kVersionWritten) done = raise_version();
  RETURN_IF_ERROR(done);
  out_.fixed(form_.summed ? sum_ : uint64_t{0});
  done = write_out(out_.written());
  if (!done.ok() || temporary_.empty()) return done;
  return fsync(file_) == 0 ? done : failed("sync");
}

Status FileWriter::replace() {
  close(std::exchange(file_, -1));
  Status renamed = rename_durably(temporary_, path_);
  if (!renamed.ok()) unlink(temporary_.c_str());
  return renamed;
}

}  // namespace cobnut::rdb
