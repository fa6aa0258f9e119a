#include "archive/reader/download.h"

#include <fcntl.h>

#include <algorithm>
#include <set>
#include <span>
#include <vector>

#include "archive/file_scanner.h"
#include "archive/format/manifest_text.h"
#include "archive/format/times.h"
#include "archive/reader/listing.h"
#include "archive/reader/log_builder.h"
#include "archive/shard_bucket.h"
#include "base/clock.h"
#include "persist/aof/files/log_backup.h"

namespace cobnut::archive {
namespace {

constexpr int64_t kProgressEveryMs = 2000;

using BaseFile = std::pair<aof::FileName, ArchivedFile>;

// A restored file has this salt if it holds just this file of a base. The last file of a base gets
// a random one, since the stream continues it.
// It is as secret as the original's salt, and differs from it.
uint64_t salt_of_whole(const ArchivedFile& file) { return ~file.salt; }

bool is_whole(const aof::LogDirectory& directory, const BaseFile& wanted) {
  const auto& [name, archived] = wanted;
  const std::string path = aof::file_name(name.number, name.kind);
  FileScanner scanner;
  return scanner.take(openat(directory.descriptor(), path.c_str(), O_RDONLY | O_CLOEXEC), name)
             .ok() &&
         scanner.header().salt == salt_of_whole(archived) && scanner.size() == archived.end &&
         scanner.scan(0, UINT64_MAX).ok();
}

void remove_except(const aof::LogDirectory& directory, const std::set<aof::FileName>& kept) {
  for (const aof::FileName name : aof::files_in(directory.path())) {
    if (!kept.contains(name)) directory.remove(name.number, name.kind);
  }
  aof::remove_snapshot_mark(directory.path());
}

// Deletes all other files, and returns the files that the directory then lacks, in the order in
// which a restore must write them. The base's newest N.log is always the last of them.
// REQUIRES: the base has such a file.
// A restore syncs each file before it creates the next one. So a file is on the disk if the next
// exists.
std::vector<BaseFile> keep_whole_files(const aof::LogDirectory& directory, const Base& base) {
  std::vector<BaseFile> files(base.files.begin(), base.files.end());
  std::ranges::stable_partition(
      files, [](auto& file) { return file.first.kind == aof::FileHeader::Kind::kKept; });
  std::set<aof::FileName> kept;
  auto lacking = files.begin();
  for (; lacking + 1 != files.end(); ++lacking) {
    const aof::FileName next = lacking[1].first;
    if (!directory.has(next.number, next.kind) || !is_whole(directory, *lacking)) break;
    kept.insert(lacking->first);
  }
  remove_except(directory, kept);
  files.erase(files.begin(), lacking);
  return files;
}

class Download {
 public:
  Download(const DownloadJob& job, PieceReader& reader)
      : builder_(job.directory), reader_(reader), progress_(job.progress) {}

  Status fetch_base(const BaseId& id, const Base& base, std::span<const BaseFile> lacking) {
    for (const auto& [name, file] : base.files) base_bytes_ += file.end;
    bytes_ = base_bytes_;
    for (const auto& [name, file] : lacking) bytes_ -= file.end;
    fprintf(progress_, "reading the base of %s: %s\n", utc_text(id.time_ms).c_str(),
            size_text(base_bytes_).c_str());
    if (bytes_ > 0) fprintf(progress_, "resuming after %s\n", size_text(bytes_).c_str());
    for (const auto& [name, file] : lacking) {
      if (name != lacking.back().first) builder_.set_next_salt(salt_of_whole(file));
      RETURN_IF_ERROR(fetch_runs(file.runs));
      if (!builder_.has_read(name, file)) return damaged(id.name(), "its pieces do not fit");
    }
    return Ok{};
  }

  // A master may have sent more pieces than its manifest counts. Some services show the last of
  // them before it is complete.
  Status fetch_stream(const Choice& choice, const Base& base, Bytes last_records) {
    builder_.begin_stream({base.from, base.marks, choice.time_ms, choice.before});
    RETURN_IF_ERROR(fetch_runs(base.borrowed_stream));
    PieceId id{{choice.history->name, Series::Kind::kStream}, base.next_stream_piece};
    for (; !builder_.is_done(); id.number++) {
      auto object = reader_.get(id);
      RETURN_IF_ERROR(object);
      Result<Piece> piece = decode(id, *object);
      if (piece.ok()) {
        RETURN_IF_ERROR(add(id, *piece));
      } else if (id.number <= choice.history->stream_pieces) {
        const int64_t sound_ms = std::max(builder_.newest_ms(), choice.base->time_ms);
        return Error{piece.error() + ". Try a time before " + utc_text(sound_ms)};
      } else {
        if (*object)
          fprintf(progress_, "warning: %s; it is not listed yet\n", piece.error().c_str());
        break;
      }
    }
    return builder_.finish(last_records);
  }

  bool has_disk_failed() const { return builder_.has_disk_failed(); }

  int64_t time_reached(const Choice& choice) const {
    const int64_t end_ms = std::max(choice.end_ms, builder_.newest_ms());
    return builder_.is_done() ? choice.time_ms : std::min(choice.time_ms, end_ms);
  }

 private:
  Status fetch_runs(const std::vector<PieceRun>& runs) {
    for (const PieceRun& run : runs) {
      for (PieceId id = run.first; id.number - run.first.number < run.count; id.number++) {
        if (builder_.is_done()) return Ok{};
        auto object = reader_.get(id);
        RETURN_IF_ERROR(object);
        Result<Piece> piece = decode(id, *object);
        RETURN_IF_ERROR(piece);
        RETURN_IF_ERROR(add(id, *piece));
      }
    }
    return Ok{};
  }

  Result<Piece> decode(const PieceId& id, const std::optional<std::string>& object) {
    return object ? decode_piece(id, *object, buffer_) : missing(id.name());
  }

  Status add(const PieceId& id, const Piece& piece) {
    if (monotonic_clock_ms() - shown_ms_ >= kProgressEveryMs) show_progress();
    bytes_ += piece.bytes.size();
    return builder_.add(id.name(), piece);
  }

  void show_progress() {
    shown_ms_ = monotonic_clock_ms();
    const std::string place = bytes_ < base_bytes_
                                  ? std::to_string(100 * bytes_ / base_bytes_) + "% of the base"
                                  : "changes up to " + utc_text(builder_.newest_ms());
    fprintf(progress_, "read %s: %s\n", size_text(bytes_).c_str(), place.c_str());
  }

  LogBuilder builder_;
  PieceReader& reader_;
  FILE* const progress_;
  std::string buffer_;
  uint64_t bytes_ = 0, base_bytes_ = 0;
  int64_t shown_ms_ = monotonic_clock_ms();
};

// Returns the pieces in the order in which Download takes them.
std::vector<PieceRun> plan_of(std::span<const BaseFile> files,
                              const std::vector<PieceRun>& stream) {
  std::vector<PieceRun> plan;
  for (const auto& [name, file] : files)
    plan.insert(plan.end(), file.runs.begin(), file.runs.end());
  plan.insert(plan.end(), stream.begin(), stream.end());
  return plan;
}

// Finds the large pieces, of which only a few may be in memory at once. The size of a file tells
// that for a base. A short stream is not worth a listing, so all of its pieces count as large.
ListedPieces find_large_pieces(Bucket& bucket, const Base& base,
                               const std::vector<PieceRun>& stream) {
  constexpr uint64_t kSmallFileBytesMax = 1 << 20, kShortStreamPiecesMax = 32;
  ListedPieces pieces;
  for (const PieceRun& run : stream) {
    const std::string directory = kDataPrefix + run.first.series.history + "/";
    if (run.count <= kShortStreamPiecesMax || !pieces.add(bucket, directory).ok())
      pieces.large.add_from(run.first);
  }
  for (const auto& [name, file] : base.files) {
    for (const PieceRun& run : file.runs) {
      if (file.end > kSmallFileBytesMax && !pieces.all.contains(run.first)) pieces.large.add(run);
    }
  }
  return pieces;
}

}  // namespace

Downloaded download(const DownloadJob& job) {
  using Fault = Downloaded::Fault;
  const Choice& choice = job.choice;
  const std::unique_ptr<Bucket> whole = job.open();
  ShardBucket bucket(*whole, choice.shard);
  Result<Base> base = read_base(bucket, *choice.base);
  if (!base.ok()) return {Error{base.error()}, Fault::kBase};
  if (base->files.empty() || base->files.begin()->first.kind != aof::FileHeader::Kind::kLog)
    return {damaged(choice.base->name(), "it lists no log"), Fault::kBase};
  const std::vector<BaseFile> lacking = keep_whole_files(job.directory, *base);
  const std::vector<PieceRun> stream = stream_after(*base, *choice.history);
  const ListedPieces listed = find_large_pieces(bucket, *base, stream);
  PieceReader reader(job.open, choice.shard, plan_of(lacking, stream), listed);
  Download running(job, reader);
  const auto failure = [&](const Status& failed, Fault usual) -> Downloaded {
    return {Error{failed.error()}, running.has_disk_failed() ? Fault::kDisk : usual};
  };
  if (const Status fetched = running.fetch_base(*choice.base, *base, lacking); !fetched.ok())
    return failure(fetched, Fault::kBase);
  if (const Status fetched = running.fetch_stream(choice, *base, job.last_records); !fetched.ok())
    return failure(fetched, Fault::kStream);
  return {running.time_reached(choice)};
}

void remove_unfinished(const aof::LogDirectory& directory) { remove_except(directory, {}); }

}  // namespace cobnut::archive
