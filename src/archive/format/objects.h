// An archive has three kinds of objects: pieces of the log's files, bases, and the manifests of
// histories. This file encodes and decodes them. All times are Unix time. Each error names the
// object.
#pragma once

#include <bitset>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "archive/format/names.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/result.h"
#include "persist/aof/writer/log_tail.h"

namespace cobnut::archive {

// ---- pieces

// A piece holds some bytes of one file: whole frames, or a part of a frame that is too large for
// one piece. The object keeps `file` and `offset` in a skippable frame of zstd, so `zstd -d` gives
// just the bytes.
struct Piece {
  static constexpr size_t kBytesMax = 9 << 20;  // A log file of the usual size fits into one piece.
  aof::FileName file;
  uint64_t offset = 0;
  Bytes bytes;
};

Status encode_piece(const PieceId& id, const Piece& piece, std::string& object);
// The bytes of the result point into `buffer`.
Result<Piece> decode_piece(const PieceId& id, Bytes object, std::string& buffer);

// A run is `count` pieces of one series with consecutive numbers.
struct PieceRun {
  PieceId first;
  uint64_t count = 0;
};

// ---- bases

// Lists the pieces that hold the bytes from `begin` to `end` of a file. In a base, `begin` is 0.
struct ArchivedFile {
  uint64_t salt = 0;  // The salt of the file's header tells it from other files of the same name.
  uint64_t begin = 0, end = 0;
  std::vector<PieceRun> runs;

  void append(const PieceRun& run);
  uint64_t pieces() const;
};
using ArchivedFiles = std::map<aof::FileName, ArchivedFile>;

// A base lists the files of a complete log, as a start would have found them at one time.
struct Base {
  ArchivedFiles files;
  // A base may borrow the files of an earlier history's base. These pieces of earlier streams then
  // follow the files, and the history's own stream follows them (L12).
  std::vector<PieceRun> borrowed_stream = {};
  // These describe the log's last compaction, like the fields of aof::FileHeader with these names.
  uint32_t from = 0, marks = 0;
  // The history's two series continue with these numbers after the base.
  uint64_t next_stream_piece = 1, next_base_piece = 1;
  int64_t previous_ms = 0;  // The previous base had this time. An error names that base by it.
};

std::string encode_base(const std::string& name, const Base& base);
Result<Base> decode_base(const std::string& name, Bytes object);

// ---- histories

// Describes a FLUSHALL or FLUSHDB in the stream, so that a restore can stop just before it.
struct Flush {
  int64_t time_ms = 0;
  std::optional<uint16_t> db;  // FLUSHALL has no database.
  aof::LogOffset record;       // Its command, transaction or script begins here.
  uint64_t base = 0;           // The last base before it has this number.
};

using SlotSet = std::bitset<kSlots>;
SlotSet slots_in(const std::string& text);  // It reads the form of SlotChange::slots.

// From this time on, the master of a shard owned these slots.
struct SlotChange {
  int64_t time_ms = 0;
  std::string slots;  // They are written as in "0-5460,6000".
};

// Keys may have been leaving the master of a shard after the first time, and up to the second.
struct MovingSpan {
  int64_t after_ms = 0, until_ms = 0;
};

// Tells why a history has ended. Manifests store these numbers, so their order must stay.
enum class EndReason : uint8_t {
  kOpen,     // The history goes on, or its server was killed.
  kStopped,  // Its server has shut down.
  kDemoted,  // Its master has become a replica.
  kBroken,   // Its master went on, but the history could not follow the later changes.
};

// This is the content of a history's manifest.
struct History {
  static constexpr size_t kFlushesMax = 1000, kSlotChangesMax = 256, kMovingSpansMax = 256;
  static constexpr uint64_t kVersionsKept = 2;
  static constexpr int64_t kSignsMissed = 3;  // After so many, its master is gone.

  std::string name, server;
  int64_t keep_ms = 0;  // Its master has this archive-keep.
  int64_t sign_ms = 0;  // Even an idle master writes a manifest this often. With 0 it does not.
  // Its server has taken the archive over: its data were restored, or came from elsewhere.
  bool is_takeover = false;

  // Its data have passed through these histories, the newest first. The last one had no ancestors.
  std::vector<std::string> ancestors;
  std::string parent;     // This is the newest ancestor that was restorable.
  int64_t leaves_ms = 0;  // The first change that the parent lacks has this time.
  // If an ancestor's clock was ahead of ours, this is the time of that ancestor's last change.
  int64_t inherited_ms = 0;

  int64_t since_ms = 0;    // Its first base has this time.
  int64_t changed_ms = 0;  // Its last change has this time.
  int64_t until_ms = 0;    // It has every write that was acknowledged up to this time.
  EndReason end_reason = EndReason::kOpen;

  BaseId newest_base;          // The number is 0 until the first base is complete.
  uint64_t stream_pieces = 0;  // The stream has at least so many pieces.
  aof::LogOffset end;          // These pieces hold the log up to here.
  uint64_t end_salt = 0;  // The file of `end` has this salt, which tells it from other logs' files.

  std::vector<Flush> flushes;
  std::vector<SlotChange> slot_changes;
  std::vector<MovingSpan> moving_spans = {};

  std::string slots_at(int64_t time_ms) const;
  // Returns the argument of --until that restores everything before this flush.
  std::string point_before(const Flush& flush) const;
};

constexpr Bytes kBeforeFlush = "before-flush-";

std::string encode_history(const VersionId& id, const History& history);
Result<History> decode_history(const VersionId& id, Bytes object);

}  // namespace cobnut::archive
