#include "archive/format/objects.h"

#include <cstdlib>

#include "archive/format/manifest_text.h"
#include "base/format.h"
#include "compression/zstd_frames.h"

namespace cobnut::archive {
namespace {

// A skippable frame of zstd begins with this number, and then its size (RFC 8878).
constexpr uint32_t kSkippableMagic = 0x184D2A50;
constexpr size_t kSkippableHeaderBytes = 2 * sizeof(uint32_t);

std::string text_of(aof::FileName name) { return aof::file_name(name.number, name.kind); }

aof::FileName file_named(Bytes text, ManifestLine& line) {
  using Kind = aof::FileHeader::Kind;
  const Kind kind = text.ends_with(".log") ? Kind::kLog : Kind::kKept;
  const aof::FileName name{kind, aof::number_in(text, kind)};
  line.require(name.number != 0);
  return name;
}

void read_flush(ManifestLine& line, std::vector<Flush>& flushes) {
  Flush flush;
  aof::LogOffset& record = flush.record;
  uint16_t db = 0;
  if (line.read("flushdb", flush.time_ms, record.file, record.byte, flush.base, db)) flush.db = db;
  if (flush.db || line.read("flushall", flush.time_ms, record.file, record.byte, flush.base))
    flushes.push_back(flush);
}

void read_slot_change(ManifestLine& line, std::vector<SlotChange>& changes) {
  SlotChange change;
  if (!line.read("slots", change.time_ms, change.slots)) return;
  const bool is_list_of_ranges = change.slots.find_first_not_of("0123456789,-") == Bytes::npos;
  if (line.require(is_list_of_ranges)) changes.push_back(change);
}

}  // namespace

// ---- pieces

Status encode_piece(const PieceId& id, const Piece& piece, std::string& object) {
  ManifestText text(id.name());
  text.add("piece", text_of(piece.file), piece.offset, piece.bytes.size());
  const std::string manifest = text.finish();
  const uint32_t header[] = {kSkippableMagic, static_cast<uint32_t>(manifest.size())};
  object.assign(reinterpret_cast<const char*>(header), sizeof header).append(manifest);
  return compression::append_zstd_frame(object, piece.bytes);
}

Result<Piece> decode_piece(const PieceId& id, Bytes object, std::string& buffer) {
  const std::string name = id.name();
  if (object.size() < kSkippableHeaderBytes || load_as<uint32_t>(object.data()) != kSkippableMagic)
    return damaged(name, "it has no header");
  const Bytes manifest =
      object.substr(kSkippableHeaderBytes, load_as<uint32_t>(&object[sizeof kSkippableMagic]));
  Piece piece;
  size_t size = 0;
  Status read = read_manifest(name, manifest, [&](ManifestLine& line) {
    std::string file;
    if (line.read("piece", file, piece.offset, size)) piece.file = file_named(file, line);
  });
  RETURN_IF_ERROR(read);
  if (size == 0 || size > Piece::kBytesMax) return damaged(name, "its size is out of range");
  buffer.reserve(Piece::kBytesMax);
  buffer.resize(size);
  read =
      compression::read_zstd_frame(object.substr(kSkippableHeaderBytes + manifest.size()), buffer);
  if (!read.ok()) return damaged(name, read.error());
  piece.bytes = buffer;
  return piece;
}

// ---- bases

void ArchivedFile::append(const PieceRun& run) {
  if (!runs.empty() && runs.back().first.series == run.first.series &&
      runs.back().first.number + runs.back().count == run.first.number) {
    runs.back().count += run.count;
  } else {
    runs.push_back(run);
  }
}

uint64_t ArchivedFile::pieces() const {
  uint64_t count = 0;
  for (const PieceRun& run : runs) count += run.count;
  return count;
}

std::string encode_base(const std::string& name, const Base& base) {
  ManifestText text(name);
  text.add("compaction", base.from, base.marks);
  text.add("next", base.next_stream_piece, base.next_base_piece);
  text.add("previous", base.previous_ms);
  for (const auto& [file_name, file] : base.files) {
    text.add("file", text_of(file_name), file.salt, file.end);
    for (const PieceRun& run : file.runs) text.add("pieces", run.first.name(), run.count);
  }
  for (const PieceRun& run : base.borrowed_stream) text.add("stream", run.first.name(), run.count);
  return text.finish();
}

Result<Base> decode_base(const std::string& name, Bytes object) {
  Base base;
  ArchivedFile* last = nullptr;
  const Status read = read_manifest(name, object, [&](ManifestLine& line) {
    line.read("compaction", base.from, base.marks);
    line.read("next", base.next_stream_piece, base.next_base_piece);
    line.read("previous", base.previous_ms);
    std::string text;
    if (ArchivedFile file; line.read("file", text, file.salt, file.end)) {
      last = &base.files[file_named(text, line)];
      *last = file;
    }
    if (uint32_t count = 0; line.read("pieces", text, count)) {
      const std::optional<PieceId> first = PieceId::parse(text);
      if (line.require(first && last != nullptr)) last->runs.push_back({*first, count});
    }
    if (uint32_t count = 0; line.read("stream", text, count)) {
      const std::optional<PieceId> first = PieceId::parse(text);
      if (line.require(first.has_value())) base.borrowed_stream.push_back({*first, count});
    }
  });
  RETURN_IF_ERROR(read);
  return base;
}

// ---- histories

SlotSet slots_in(const std::string& text) {
  SlotSet slots;
  const char* at = text.c_str();
  while (*at != '\0') {
    char* end = nullptr;
    const size_t first = strtoul(at, &end, 10);
    const size_t last = *end == '-' ? strtoul(end + 1, &end, 10) : first;
    for (size_t slot = first; slot <= last && slot < kSlots; slot++) slots.set(slot);
    at = *end == '\0' ? end : end + 1;
  }
  return slots;
}

std::string History::slots_at(int64_t time_ms) const {
  std::string slots = slot_changes.empty() ? "" : slot_changes.front().slots;
  for (const SlotChange& change : slot_changes) {
    if (change.time_ms <= time_ms) slots = change.slots;
  }
  return slots;
}

std::string History::point_before(const Flush& flush) const {
  const std::string place =
      name + aof::file_name(flush.record.file) + std::to_string(flush.record.byte);
  return formatted("{}{:08x}", kBeforeFlush, aof::sum_of(place));
}

std::string encode_history(const VersionId& id, const History& history) {
  ManifestText text(id.name());
  text.add("server", history.server, history.keep_ms);
  if (history.sign_ms != 0) text.add("signs", history.sign_ms);
  if (history.is_takeover) text.add("takeover");
  for (const std::string& ancestor : history.ancestors) text.add("ancestor", ancestor);
  if (!history.parent.empty())
    text.add("parent", history.parent, history.leaves_ms, history.inherited_ms);
  text.add("span", history.since_ms, history.changed_ms, history.until_ms);
  text.add("ending", static_cast<int>(history.end_reason));
  text.add("base", history.newest_base.number, history.newest_base.time_ms);
  text.add("stream", history.stream_pieces, history.end.file, history.end.byte, history.end_salt);
  for (const auto& [time_ms, db, record, base] : history.flushes) {
    if (db) {
      text.add("flushdb", time_ms, record.file, record.byte, base, *db);
    } else {
      text.add("flushall", time_ms, record.file, record.byte, base);
    }
  }
  for (const auto& [time_ms, slots] : history.slot_changes) text.add("slots", time_ms, slots);
  for (const auto& [after_ms, until_ms] : history.moving_spans)
    text.add("moving", after_ms, until_ms);
  return text.finish();
}

Result<History> decode_history(const VersionId& id, Bytes object) {
  History history;
  history.name = id.history;
  history.newest_base.history = id.history;
  const Status read = read_manifest(id.name(), object, [&](ManifestLine& line) {
    line.read("server", history.server, history.keep_ms);
    line.read("signs", history.sign_ms);
    history.is_takeover |= line.read("takeover");
    if (std::string name; line.read("ancestor", name) && line.require(is_history_name(name)))
      history.ancestors.push_back(name);
    if (line.read("parent", history.parent, history.leaves_ms, history.inherited_ms))
      line.require(is_history_name(history.parent));
    line.read("span", history.since_ms, history.changed_ms, history.until_ms);
    if (uint8_t end_reason = 0; line.read("ending", end_reason))
      history.end_reason = EndReason{end_reason};
    line.read("base", history.newest_base.number, history.newest_base.time_ms);
    line.read("stream", history.stream_pieces, history.end.file, history.end.byte,
              history.end_salt);
    read_flush(line, history.flushes);
    read_slot_change(line, history.slot_changes);
    if (MovingSpan span; line.read("moving", span.after_ms, span.until_ms))
      history.moving_spans.push_back(span);
  });
  RETURN_IF_ERROR(read);
  return history;
}

}  // namespace cobnut::archive
