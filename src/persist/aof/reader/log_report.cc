#include "persist/aof/reader/log_report.h"

#include <sys/stat.h>

#include <cstdint>
#include <vector>

#include "base/calendar.h"
#include "base/format.h"
#include "base/text.h"
#include "command_api/changes/record.h"
#include "command_api/changes/record_content.h"
#include "persist/aof/files/log_files.h"
#include "persist/aof/files/off_mark.h"
#include "persist/aof/reader/log_reader.h"
#include "persist/aof/reader/marked_records.h"

namespace cobnut::aof {
namespace {

using Count = unsigned long long;

std::string as_date(int64_t unix_ms) { return format_utc(unix_ms / 1000, "%Y-%m-%d %H:%M:%S UTC"); }

std::string in_quotes(Bytes text) {
  std::string out;
  append_quoted(out, text.substr(0, kShownBytes));
  if (text.size() > kShownBytes) out += formatted("... ({} bytes)", text.size());
  return out;
}

// -- one file

std::string and_marks(uint32_t marks) {
  if (marks == 0) return {};
  return ", with the older records that marks from " + file_name(marks) + " on name";
}

// Describes a record that concerns no single key. read_record() has refused malformed ones.
std::string other_line_of(const Record& record) {
  if (const auto rename = rename_in(record)) {
    return formatted("{}: the value of {} goes to {} in database {}", rename->command_name(),
                     in_quotes(rename->from), in_quotes(rename->to), rename->to_db);
  }
  if (const auto checkpoint = checkpoint_in(record))
    return formatted("bookmark: offset {} of {}", checkpoint->offset, checkpoint->id);
  if (const auto marks = marks_in(record)) {
    const auto kind = static_cast<FileHeader::Kind>(marks->kind);
    return formatted("marks: which of {} values in {}, shard {} of {}, count", marks->count,
                     file_name(marks->file, kind), marks->shard, 1u << marks->shards_log2);
  }
  if (const auto clear = clear_in(record)) {
    std::string line = "no key any more that begins with " + in_quotes(clear->prefix);
    for (const Bytes longer : clear->longer) line += ", except with " + in_quotes(longer);
    return line;
  }
  const StoreContent store = *store_in(record);
  return formatted("store: {} {} {} {}", store.what, store.number, in_quotes(store.map),
                   in_quotes(store.key));
}

std::string piece_line_of(Bytes key, const PieceContent& piece) {
  const std::string copy = formatted("copy {} of {}", piece.copy, in_quotes(key));
  const std::string pieces = std::to_string(piece.count) + " pieces";
  if (piece.step == PieceContent::Step::kOpen) return copy + " begins";
  if (piece.step == PieceContent::Step::kClose) return copy + " ends with " + pieces;
  return formatted("{} has {} from {} on: {}", copy, pieces, piece.first, in_quotes(piece.bytes));
}

std::string line_of(const Record& record) {
  std::string line = record.flags & Record::kJoined ? "  + " : "  ";
  if (record.kind == Record::Kind::kCompaction)
    return line + "cycle: the stream from " + file_name(record.from) + " on holds everything" +
           and_marks(record.marks);
  if (record.db != 0) line += formatted("database {}: ", record.db);
  if (record.flags & Record::kMade) line += "new ";
  if (record.flags & Record::kGone) line += "gone ";
  if (record.flags & Record::kStays) line += "spared ";
  if (record.has_map_ttl) line += "map-ttl ";
  if (!record.has_key() && record.kind != Record::Kind::kCommand)
    return line + other_line_of(record);
  if (record.kind == Record::Kind::kPart) line += "part of the ";
  if (const auto piece = piece_in(record)) return line + piece_line_of(record.key, *piece);
  if (record.kind != Record::Kind::kCommand) {
    line += "value of " + in_quotes(record.key);
    if (record.expiry_ms != -1) line += " until " + std::to_string(record.expiry_ms);
    return line + ": " + in_quotes(record.value);
  }
  for (const Bytes arg : record.argv) line += in_quotes(arg) + " ";
  line.pop_back();
  return line;
}

bool dump_records(Bytes records, FILE* out) {
  std::vector<Bytes> argv;
  for (Record record; !records.empty();) {
    if (!read_record(&records, &argv, &record)) {
      fprintf(out, "  a malformed record, and %zu bytes after it\n", records.size());
      return false;
    }
    fprintf(out, "%s\n", line_of(record).c_str());
  }
  return true;
}

// -- a directory

struct Counts {
  uint64_t frames = 0, records = 0, malformed = 0;
  int64_t last_ms = 0;

  void add(const FileFrame& frame) {
    frames++;
    last_ms = frame.header.now_ms;
    Record record;
    for (Bytes rest = frame.records; !rest.empty();) {
      if (!read_record(&rest, &argv_, &record)) {
        malformed++;
        return;
      }
      records++;
    }
  }

 private:
  std::vector<Bytes> argv_;
};

void print_found(const LogReader& reader, const Counts& counts, FILE* out) {
  if (reader.files().empty()) {
    fprintf(out, "  no usable AOF\n");
  } else {
    uint64_t bytes = 0;
    for (const StoredFile& file : reader.files()) bytes += file.bytes;
    fprintf(out, "  files %s to %s, %llu bytes, %llu frames, %llu records\n",
            file_name(reader.files().front().number).c_str(),
            file_name(reader.files().back().number).c_str(), static_cast<Count>(bytes),
            static_cast<Count>(counts.frames), static_cast<Count>(counts.records));
    if (reader.older_files() > 0) {
      fprintf(out, "  and %zu older files with %llu live records\n", reader.older_files(),
              static_cast<Count>(reader.marked_records()));
    }
  }
  if (counts.frames > 0) fprintf(out, "  last change: %s\n", as_date(counts.last_ms).c_str());
  if (counts.malformed > 0)
    fprintf(out, "  %llu frames have malformed records\n", static_cast<Count>(counts.malformed));
  for (const std::string& note : reader.notes()) fprintf(out, "  %s\n", printable(note).c_str());
  for (const uint32_t number : reader.left_out())
    fprintf(out, "  %s is ignored\n", file_name(number).c_str());
}

bool has_log(const std::string& directory) {
  std::vector<uint32_t> numbers;
  auto newest = read_newest(directory);
  return numbers_in(directory, &numbers) != 0 || !numbers.empty() || !newest.ok() ||
         newest->number != 0;
}

// Only its marks tell that an older file has lost whole frames at its end.
bool fits_its_marks(const CheckedFile& file) {
  MarkedRecords marked(*file.marks);
  if (!marked.are_right() || !file.gaps.empty()) return marked.are_right();
  std::vector<Bytes> argv;
  Record record;
  bool is_used = false;
  for (const FileFrame& frame : file.frames) {
    for (Bytes rest = frame.records; !rest.empty();) {
      if (!read_record(&rest, &argv, &record)) return false;
      if (record.is_whole()) marked.next(key_position(record.key_name()), &is_used);
    }
  }
  return marked.are_all_seen();
}

// False: it cannot be read like this.
bool check_with(const std::string& directory, const ReadOptions& how, FILE* out) {
  const auto fail = [&](const std::string& why) {
    fprintf(out, "  cannot start: %s\n", printable(why).c_str());
    return false;
  };
  auto reader = LogReader::open(directory, how);
  if (!reader.ok()) return fail(reader.error());
  Counts counts;
  const Status read = (*reader)->for_each_file([&](const CheckedFile& file) -> Status {
    if (file.marks == nullptr) {
      for (const FileFrame& frame : file.frames) counts.add(frame);
    } else if (!fits_its_marks(file)) {
      const std::string why = file.path + ": " + MarkedRecords::kMisfit;
      if (!(*reader)->skips_damage_in(file.number)) return Error{why};
      fprintf(out, "  %s\n", printable(why).c_str());
    }
    return Ok{};
  });
  if (!read.ok()) return fail(read.error());
  print_found(**reader, counts, out);
  return counts.malformed == 0;
}

}  // namespace

bool dump_log(const std::string& path, FILE* out) {
  const auto fail = [&](const std::string& why) {
    fprintf(out, "%s: %s\n", printable(path).c_str(), why.c_str());
    return false;
  };
  auto file = FileBytes::read(path);
  if (!file.ok()) return fail(file.error());
  const Bytes bytes = (*file)->bytes();
  auto header = decode_file_header(bytes.substr(0, FileHeader::kBytes));
  if (!header.ok()) return fail(header.error());
  fprintf(out, "%s %u of log %016llx, made %s, format %u%s%s\n",
          header->kind == FileHeader::Kind::kKept ? "kept file" : "file", header->number,
          static_cast<Count>(header->log_id), as_date(header->made_ms).c_str(),
          unsigned{header->format},
          header->flags & FileHeader::kAfterFailedSync ? ", after the disk had failed" : "",
          header->flags & FileHeader::kBesideData ? ", of a log that began beside data" : "");
  if (header->from != 0)
    fprintf(out, "the stream from %s on holds everything%s\n", file_name(header->from).c_str(),
            and_marks(header->marks).c_str());
  FrameReader reader(*header, bytes);
  bool whole = true;
  do {
    for (FileFrame frame; reader.next(&frame);) {
      fprintf(out, "byte %llu: %llu bytes at %lld%s%s\n", static_cast<Count>(frame.offset),
              static_cast<Count>(frame.header.bytes), static_cast<long long>(frame.header.now_ms),
              frame.header.flags & FrameHeader::kCompactor ? ", copied by a cycle" : "",
              frame.header.flags & FrameHeader::kCleanEnd ? ", the server stopped here" : "");
      whole &= dump_records(frame.records, out);
    }
    if (reader.problem().empty()) return whole;
    whole = false;
    fprintf(out, "byte %llu: %s\n", static_cast<Count>(reader.offset()),
            std::string(reader.problem()).c_str());
  } while (reader.skip());
  return false;
}

bool check_log(const std::string& directory, FILE* out) {
  struct stat file_stat {};
  const std::string below = directory + "/log";
  const std::string place =
      stat(below.c_str(), &file_stat) == 0 && S_ISDIR(file_stat.st_mode) ? below : directory;
  fprintf(out, "%s\n", printable(place).c_str());
  if (stat(place.c_str(), &file_stat) != 0 || !S_ISDIR(file_stat.st_mode)) {
    fprintf(out, "  there is no such directory\n");
    return false;
  }
  if (!has_log(place)) {
    fprintf(out, "  there is no AOF in this directory\n");
    return false;
  }
  if (read_off_mark(place).last != 0) {
    fprintf(out,
            "  CONFIG SET appendonly no has turned it off: a start reads dump.rdb instead, if that "
            "was saved later\n");
  }
  if (check_with(place, {}, out)) return true;
  fprintf(out, "with log-corrupt = \"skip\"\n");
  check_with(place, {.on_corruption = OnCorruption::kSkip}, out);
  fprintf(out, "with log-corrupt = \"cut\"\n");
  check_with(place, {.on_corruption = OnCorruption::kCut}, out);
  return false;
}

}  // namespace cobnut::aof
