// Writes a dump.rdb, the file in which Redis keeps all keys. The file has a temporary name until it
// is whole and on disk: then it takes the place of the old one. Readers since Redis 7.0 know it,
// unless a member of a collection has a deadline: hashes then need Redis 7.4, sets and sorted sets
// need this server. Streams with producers or released entries need Redis 8.8.
//
// Owner: one thread, which holds no shard.
#pragma once

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <utility>

#include "base/disk_reserve.h"
#include "base/disk_wait.h"
#include "base/result.h"
#include "rdb/key_records.h"

namespace cobnut::rdb {

constexpr int kDumpFileMode = 0640;  // as for the AOF

class FileWriter {
 public:
  // `temporary_tag` goes into the temporary name, since two files may be written at a time.
  static Result<std::unique_ptr<FileWriter>> create(const std::string& path, const FileForm& form,
                                                    const std::string& temporary_tag = "");
  // A file without a name in this directory: it is gone when nobody has it open any more. Empty: in
  // memory. Whoever reads it meanwhile takes file() and written().
  static Result<std::unique_ptr<FileWriter>> create_unnamed(const std::string& directory,
                                                            const FileForm& form);
  ~FileWriter();  // removes what is not finished
  FileWriter(const FileWriter&) = delete;
  FileWriter& operator=(const FileWriter&) = delete;

  void keep_free(DiskReserve reserve) { reserve_ = reserve; }  // writes fail rather than take it
  // A file without a name then moves to memory if its disk lacks room, and file() changes.
  void allow_move_to_memory() { may_move_ = true; }
  bool has_met_reserve() const { return has_met_reserve_; }
  void note_waits_in(DiskWait& wait) { disk_wait_ = &wait; }  // Each write counts as a wait.

  // Servers skip an auxiliary field whose name they do not know. Do not add one between a key and
  // its own auxiliary fields.
  void add_aux_field(Bytes name, Bytes value) { out_.aux_field(name, value); }
  void add_library(Bytes code);  // a function library; call it before all keys
  Status add(int db, const KeyRecords& records);
  const FileForm& form() const { return form_; }
  uint64_t keys() const { return keys_; }
  int file() const { return file_; }
  uint64_t written() const { return written_; }  // bytes
  Status finish();   // all is on disk then, if the file has a name. REQUIRES: once, after all keys
  Status replace();  // renames the file to its path. REQUIRES: it has one; once, last

 private:
  FileWriter(std::string path, std::string temporary, int file, const FileForm& form)
      : path_(std::move(path)),
        temporary_(std::move(temporary)),
        file_(file),
        form_(form),
        out_(form.compressed ? LongTexts::kCompressed : LongTexts::kPlain) {
    header();
  }
  void header();
  Status failed(const char* what, const std::string& why = strerror(errno)) const;
  Status write_out(Bytes bytes);
  Status write_piece(Bytes bytes);
  bool move_to_memory();
  void begin_sync();
  Status raise_version();

  const std::string path_, temporary_;  // empty: it has no name
  int file_;
  const FileForm form_;
  Writer out_;
  DiskReserve reserve_;
  DiskWait* disk_wait_ = nullptr;
  bool has_met_reserve_ = false, may_move_ = false;
  uint64_t written_ = 0, sync_begun_ = 0;  // bytes
  uint64_t sum_ = 0;
  uint64_t keys_ = 0;
  int db_ = -1;  // the database that the file has selected
  uint16_t version_ = kVersionWritten;
};

}  // namespace cobnut::rdb
