// The files that the log has in its directory. The log's thread keeps the list, and the compactor
// gets a copy of it.
//
// The stream names files by serials (S5 of log_stream.h), the directory by numbers. A file that a
// start has found has its number as its serial. One that a failure or another log begins (W7)
// shares the serial of the file before it.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/result.h"
#include "persist/aof/files/log_files.h"
#include "persist/aof/files/log_format.h"

namespace cobnut::aof {

class Inventory {
 public:
  struct File {
    uint64_t bytes = 0;
    uint32_t serial = 0;  // 0 for a kept file
  };

  static Result<Inventory> of(const LogDirectory& directory);

  void add(FileName name, const File& file);
  void erase(FileName name);
  void set_bytes(uint32_t number, uint64_t bytes);  // only for N.log

  const std::map<FileName, File>& all() const { return files_; }  // the stream first, in its order
  uint64_t bytes() const { return bytes_; }
  uint64_t bytes_of(FileName name) const;  // 0: there is no such file
  size_t kept_files() const;
  // The highest number of this kind; 0: there is none.
  uint32_t newest(FileHeader::Kind kind = FileHeader::Kind::kLog) const;
  // The first file with this serial or a higher one; 0: it is not made yet.
  uint32_t number_of(uint32_t serial) const;

  std::string directory;  // its path
  uint64_t log_id = 0;    // as the newest file's header says
  uint32_t from = 0;      // the same, or as the newest compaction says

 private:
  std::map<FileName, File> files_;
  uint64_t bytes_ = 0;
};

}  // namespace cobnut::aof
