// The three kinds of objects: pieces of the log's files, bases, and the manifests of histories. All
// times are Unix time. Each error names the object.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "archive/format/names.h"
#include "base/bytes.h"
#include "base/result.h"
#include "persist/aof/writer/log_tail.h"

namespace cobnut::archive {

// ---- pieces

// Some bytes of one file: whole frames, or a part of one that is too large. The object has its
// manifest in a skippable frame of zstd, so `zstd -d` gives just these bytes.
struct Piece {
  static constexpr size_t kBytesMax = 9 << 20;  // a file of the usual size fits
  aof::FileName file;
  uint64_t offset = 0;
  Bytes bytes;
};

Status encode_piece(const PieceId& id, const Piece& piece, std::string& object);
Result<Piece> decode_piece(const PieceId& id, Bytes object, std::string& buffer);

struct PieceRun {
  PieceId first;
  uint64_t count = 0;
};

// ---- bases

// The pieces that hold the bytes from `begin` to `end` of a file. In a base, `begin` is 0.
struct ArchivedFile {
  uint64_t salt = 0;
  uint64_t begin = 0, end = 0;
  std::vector<PieceRun> runs;

  void append(const PieceRun& run);
  uint64_t pieces() const;
};
using ArchivedFiles = std::map<aof::FileName, ArchivedFile>;

// An aof::LogCut in the archive.
struct Base {
  ArchivedFiles files;
  uint32_t from = 0, marks = 0;
  uint64_t next_stream_piece = 1, next_base_piece = 1;
  int64_t previous_ms = 0;  // the time of the base before, so that an error can name it
};

std::string encode_base(const std::string& name, const Base& base);
Result<Base> decode_base(const std::string& name, Bytes object);

// ---- histories

struct Flush {
  int64_t time_ms = 0;
  std::optional<uint16_t> db;  // nothing: FLUSHALL
  aof::LogOffset record;       // where its command, transaction or script begins
  uint64_t base = 0;           // the number of the last base before it
};

struct SlotChange {
  int64_t time_ms = 0;
  std::string slots;  // such as "0-5460,6000"
};

enum class EndReason : uint8_t {
  kOpen,  // It goes on, or its server was killed.
  kStopped,
  kDemoted,
  kBroken,  // Its master has made later changes.
};

struct History {
  static constexpr size_t kFlushesMax = 1000, kSlotChangesMax = 256;
  static constexpr uint64_t kVersionsKept = 2;

  std::string name, server;
  int64_t keep_ms = 0;

  // The histories from whose data it descends, the newest first. The last began without any.
  std::vector<std::string> ancestors;
  std::string parent;        // the first of them that was restorable
  int64_t leaves_ms = 0;     // the time of the first change that the parent lacks
  int64_t inherited_ms = 0;  // the last change of an ancestor whose clock was ahead

  int64_t since_ms = 0;    // the time of its first base
  int64_t changed_ms = 0;  // the time of its last change
  int64_t until_ms = 0;    // It has all that was acknowledged up to then.
  EndReason end_reason = EndReason::kOpen;

  BaseId newest_base;  // Its number is 0 until the first is complete.
  uint64_t stream_pieces = 0;
  aof::LogOffset end;  // in the file with the next field as its salt
  uint64_t end_salt = 0;

  std::vector<Flush> flushes;
  std::vector<SlotChange> slot_changes;

  std::string slots_at(int64_t time_ms) const;
  std::string point_before(const Flush& flush) const;  // an argument of --until
};

constexpr Bytes kBeforeFlush = "before-flush-";

std::string encode_history(const VersionId& id, const History& history);
Result<History> decode_history(const VersionId& id, Bytes object);

}  // namespace cobnut::archive
