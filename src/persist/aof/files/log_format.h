// The files of the AOF, as they stand on disk: DIR/log/N.log. All of them together are one
// ordered stream of frames. A frame holds what one holder of shards has changed before it left
// them, as records (command_api/changes/record.h). It takes effect as a whole. Beside the stream
// there may be files N.kept, which a compaction has filled with copies of old values, and which
// have numbers of their own.
//
// Frames and records begin at multiples of 8. Numbers are little endian. Sums are the low 32 bits
// of XXH3.
//
//   file header, 128 bytes
//     0  "COBNUTLG"  u16 format that wrote it  u16 lowest format that can read it
//    12  u8 kind (1: N.log, 2: N.kept)  u8 flags  u16 zero  u32 number
//    20  u32 from: the stream from this file on is everything, as known when the file was made;
//        0: no compaction has finished yet
//    24  u32 marks: the marks of that compaction begin in this file of the stream, and name records
//        of older files that count too; 0: there are none  u32 born: its own number
//    32  u64 id of the log  u64 salt, random for each file  u64 seed of the key hash
//    56  i64 made (Unix ms)  u64 bytes of the file before it (0: unknown)  52 zero bytes
//   124  u32 sum of bytes 0 to 123
//
//   frame header, 32 bytes, then the records
//     0  u32 sum of the salt, the frame's offset (u64) and bytes 4 to 31  u32 sum of the records
//     8  u64 bytes of the records
//    16  i64 now_ms of its commands  u32 durable: so many 8-byte units of this file were on disk
//        when the frame was written  u32 flags
//
// A reader refuses a file that only a later format can read. It reads all earlier formats. What
// a written word means is part of the format too: a command that changes what it does to old
// arguments needs a new name here.
//
// A server writes every file in kFormat, and never appends to a file of an earlier run. So a log
// may have files of several formats. src/persist/README.md lists what each format has added.
//
// After a step of a compaction, `from` may lie within a copy in parts or pieces, and it may equal
// that of the compaction before. Then the higher `marks` tells the newer one.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace cobnut::aof {

constexpr uint16_t kFormat = 8;  // the one that this server writes, and the newest that it reads
constexpr size_t kUnit = 8;      // bytes

struct FileHeader {
  static constexpr size_t kBytes = 128;
  enum Flag : uint8_t {
    kAfterFailedSync = 1,  // the file before it may have lost what it held
    kBesideData = 2,       // the log began beside data that it does not hold
  };
  enum class Kind : uint8_t { kLog = 1, kKept = 2 };
  uint16_t format = kFormat;  // a reader must know at least this format
  Kind kind = Kind::kLog;
  uint8_t flags = 0;
  uint32_t number = 0;
  uint32_t from = 0;
  uint32_t marks = 0;
  uint64_t log_id = 0;
  uint64_t salt = 0;
  uint64_t hash_seed = 0;
  int64_t made_ms = 0;
  uint64_t previous_file_bytes = 0;  // 0: unknown
};

std::string encode(const FileHeader& header);
// `bytes`: the beginning of the file. The error says what is wrong with it.
// Returns false for the first bytes of another program's file, and true for those of a torn one.
bool may_begin_log_file(Bytes bytes);
Result<FileHeader> decode_file_header(Bytes bytes);

struct FrameHeader {
  static constexpr size_t kBytes = 32;
  static constexpr size_t kBytesAt = 8, kDurableAt = 24;  // where `bytes` and `durable` stand
  enum Flag : uint32_t {
    kCompactor = 1,  // copies of what is there: nothing has changed
    kCleanEnd = 2,   // the server has stopped after it
    // A replica has got these records from its master. A replay ignores expiry for them, since only
    // the master removes expired keys.
    kBeforeAllExpiry = 4,
  };
  uint64_t bytes = 0;  // without this header
  uint32_t records_sum = 0;
  int64_t now_ms = 0;
  uint32_t durable = 0;  // in units
  uint32_t flags = 0;
};

uint32_t sum_of(Bytes bytes);
std::string encode(const FrameHeader& header, uint64_t salt, uint64_t offset);
// Completes a header in memory that already has `bytes`, `now_ms` and `flags`. It writes only the
// sums and `durable`, since other threads may read the rest.
void complete(char* address, const FrameHeader& header, uint64_t salt, uint64_t offset);
// False: no frame begins there, or a damaged one.
bool decode_frame_header(Bytes bytes, uint64_t salt, uint64_t offset, FrameHeader* header);

// A file of the directory.
struct FileName {
  FileHeader::Kind kind = FileHeader::Kind::kLog;
  uint32_t number = 0;
  auto operator<=>(const FileName&) const = default;
};

std::string file_name(uint32_t number, FileHeader::Kind kind = FileHeader::Kind::kLog);  // "12.log"
// 0: not the name of such a file.
uint32_t number_in(Bytes file_name, FileHeader::Kind kind = FileHeader::Kind::kLog);

}  // namespace cobnut::aof
