// The directory of the AOF, and the file in it that is being written (log_format.h).
//
// Functions that can fail on the disk return 0 or errno, since the writer handles each error
// differently. Owner: the thread that has the writer's turn (W8). Before the log's thread runs, it
// is the thread that opens the directory. The compactor's thread owns the kept files.
#pragma once

#include <cerrno>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/descriptor.h"
#include "base/files.h"
#include "base/result.h"
#include "persist/aof/files/log_format.h"

namespace cobnut::aof {

inline bool is_full(int error) { return error == ENOSPC || error == EDQUOT; }

// These turn an errno into a text such as "cannot sync PATH: Input/output error".
Error disk_error(const char* what, const std::string& path, int error = errno);
Status disk_status(const char* what, const std::string& path, int error);  // 0 gives Ok

constexpr char kLockName[] = "lock";  // the file that LogDirectory locks

constexpr char kUsedName[] = "used", kUnusedName[] = "unused";  // see replay/last_run.h

// A file of the stream is called N.log.new until the disk has all files before it (W1).
constexpr char kProvisionalSuffix[] = ".new";
inline std::string provisional_name(uint32_t number) {
  return file_name(number) + kProvisionalSuffix;
}

// Calls `f` for each entry of the directory, also for "." and "..".
int for_each_name(const std::string& directory, const std::function<void(const char*)>& f);
// The numbers of the log's files in a directory, in ascending order.
int numbers_in(const std::string& directory, std::vector<uint32_t>* numbers,
               FileHeader::Kind kind = FileHeader::Kind::kLog);
std::vector<FileName> files_in(const std::string& directory);  // both kinds; it ignores errors

// Which directory a path leads to now. It may be another one after somebody has moved the first
// away.
struct DirectoryId {
  uint64_t device = 0;
  uint64_t number = 0;  // 0: there is none
  bool operator==(const DirectoryId&) const = default;
};
DirectoryId directory_id(const std::string& path);

class LogDirectory {
 public:
  // Makes the directory if it is missing, and locks it until the object goes. The error says what
  // to do.
  static Result<std::unique_ptr<LogDirectory>> open(const std::string& path);

  const std::string& path() const { return path_; }
  std::string path_of(uint32_t number) const { return path_ + "/" + file_name(number); }
  int descriptor() const { return directory_.get(); }
  // Bytes of the files, by their numbers.
  Result<std::map<uint32_t, uint64_t>> sizes(FileHeader::Kind kind = FileHeader::Kind::kLog) const;
  // The first file number of a new log. It is above all files that exist, or that the directory
  // names (log_newest.h).
  Result<uint32_t> next_number() const;
  // Makes the creation and deletion of files durable.
  int sync() const { return sync_directory(descriptor()); }
  bool has(uint32_t number, FileHeader::Kind kind = FileHeader::Kind::kLog) const;
  int remove(uint32_t number, FileHeader::Kind kind = FileHeader::Kind::kLog) const;
  // Those that a start has not taken over follow a gap in the stream.
  void remove_provisional_files() const;
  uint64_t free_bytes() const;  // on its disk; UINT64_MAX: unknown

 private:
  LogDirectory(std::string path, int directory) : path_(std::move(path)), directory_(directory) {}

  Status lock();

  const std::string path_;
  const Descriptor directory_;
  Descriptor lock_;
};

class StreamFile {
 public:
  // Makes a file in the directory with this descriptor. With a final name, it returns when the
  // header and the name are on disk. With a provisional name, it syncs nothing.
  enum class Name : uint8_t { kFinal, kProvisional };
  static int create(int directory, const FileHeader& header, Name kind,
                    std::unique_ptr<StreamFile>* file);

  // Appends. What was written before an error stays: the caller goes on at size().
  int write(Bytes bytes);
  // Appends a frame. After an error the file is as before.
  int write_frame(Bytes records, uint32_t flags);
  int sync();              // all that was written
  int cut(uint64_t size);  // truncates the file
  // A sync in two steps. Another thread may append during the first. The second gets the size from
  // before the first.
  int sync_beside_writes() const;
  void note_synced(uint64_t size) { synced_ = size; }
  // Starts the writeback of the first `size` bytes, beside writes too. It yields (base/yield.h).
  void prepare_sync(uint64_t size) const;
  // It returns when the name is on disk. Another thread may append meanwhile.
  int take_final_name(int directory);
  int replace_header(const FileHeader& header);  // and syncs
  void remove(int directory) const;
  bool is_named() const { return is_named_; }
  const FileHeader& header() const { return header_; }
  uint64_t size() const { return size_; }
  uint64_t synced() const { return synced_; }
  bool is_synced() const { return synced_ == size_; }

 private:
  StreamFile(int file, const FileHeader& header) : file_(file), header_(header) {}

  const Descriptor file_;
  FileHeader header_;
  bool is_named_ = true;
  uint64_t size_ = 0;
  uint64_t synced_ = 0;
};

}  // namespace cobnut::aof
