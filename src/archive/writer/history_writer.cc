#include "archive/writer/history_writer.h"

#include <algorithm>
#include <utility>

#include "archive/format/manifest_text.h"
#include "archive/writer/inheritance.h"
#include "base/log.h"
#include "config/durations.h"

namespace cobnut::archive {
namespace {

constexpr int64_t kRoundMs = 100, kSoonMs = 5;
constexpr int64_t kClockBackMostMs = 1000;
constexpr int64_t kSaveSentEveryMs = 10'000;
constexpr uint64_t kBaseAfterLeastBytes = 1 << 20;
// A quiet server fills a file with thousands of pieces. A base sends such a file again, whole, so
// that a restore needs few requests.
constexpr uint64_t kSmallPiecesMax = 64;

}  // namespace

HistoryWriter::HistoryWriter(LiveHistory& live, Bucket& bucket, Health& health,
                             const Schedule& schedule, const Uploader::Pause& pause)
    : live_(live),
      tail_(live.tail()),
      bucket_(bucket, live.shard()),
      health_(health),
      schedule_(schedule),
      pause_(pause),
      uploader_(bucket_, health, pause) {
  history_.name = base_id_.history = live.name();
  stream_.next = {{live.name(), Series::Kind::kStream}, 1};
  base_upload_.next = {{live.name(), Series::Kind::kBase}, 1};
}

Status HistoryWriter::run(const std::string& server) {
  history_.server = server;
  Result<bool> has_first_base = await_first_base();
  RETURN_IF_ERROR(has_first_base);
  if (!*has_first_base) return Ok{};
  RETURN_IF_ERROR(begin_history());
  Status sent = send_rounds();
  save_sent_files(tail_.directory(), known_files());
  if (scanner_.has_found_damage()) live_.ask_for_rewrite();
  return sent;
}

// False: the term has ended before anything of it was acknowledged.
Result<bool> HistoryWriter::await_first_base() {
  for (int64_t pause_ms = 1;; pause_ms = std::min(2 * pause_ms, kRoundMs)) {
    const LiveHistory::State state = live_.update();
    if (std::optional<Result<aof::LogCut>> cut = tail_.take_cut()) {
      if (cut->ok()) next_base_ = std::move(**cut);
      if (!cut->ok()) live_.ask_for_base();
    }
    if (next_base_ && state.acknowledged.end.offset >= next_base_->end.offset) {
      sent_ = {next_base_->end, {0, next_base_->time_ms}, state.acknowledged.slots};
      return true;
    }
    if (state.end_reason != EndReason::kOpen) return false;
    RETURN_IF_ERROR(pause_(pause_ms));
  }
}

// The manifest comes before any listing, since it makes the directory of a new archive.
Status HistoryWriter::begin_history() {
  history_.ancestors = live_.ancestors();
  history_.since_ms = history_.changed_ms = history_.until_ms = next_base_->time_ms;
  history_.end = next_base_->end.offset;
  Status done = await_sync(next_base_->end);
  if (done.ok()) done = uploader_.retry([this] { return bucket_.announce(); });
  if (done.ok()) done = put_manifest();
  RETURN_IF_ERROR(done);

  Result<Catalog> catalog = uploader_.read<Catalog>();
  RETURN_IF_ERROR(catalog);
  find_parent(history_, *catalog, *next_base_, tail_);
  base_.files = load_sent_files(tail_.directory());
  Result<ListedPieces> listed =
      base_.files.empty() ? ListedPieces() : uploader_.read<ListedPieces>();
  RETURN_IF_ERROR(listed);
  std::erase_if(base_.files, [&](const auto& file) {
    return listed->all.first_missing(file.second).has_value();
  });
  begin_base();
  return put_manifest();
}

Status HistoryWriter::send_rounds() {
  for (int64_t latest_ms = 0;;) {
    // A restore stops at the first frame that is too late, so it would miss all after such a step.
    const int64_t now_ms = wall_clock_ms();
    latest_ms = std::max({latest_ms, now_ms, history_.changed_ms});
    if (now_ms < latest_ms - kClockBackMostMs) live_.end(EndReason::kBroken);
    const LiveHistory::State state = live_.update();
    const bool is_open = state.end_reason == EndReason::kOpen,
               has_base = history_.newest_base.number != 0;
    if (!is_open && !has_base && state.end_reason != EndReason::kStopped) return Ok{};
    if (!is_open && has_base && history_.end == state.acknowledged.end.offset) {
      history_.end_reason = state.end_reason;
      return publish(state.acknowledged);
    }
    Status done = next_point_ ? Ok{} : choose_next_point(state);
    if (done.ok() && next_point_) done = advance_stream();
    if (done.ok() && !unsent_files_.empty() && (is_open || !has_base)) done = advance_base();
    const bool has_work = next_point_ || !unsent_files_.empty() || !is_open;
    if (!has_work) scanner_.close();
    if (done.ok() && live_.has_archived_all() && live_.take_other_master()) {
      history_.changed_ms = std::max(history_.changed_ms, now_ms);
      done = publish(sent_);
    }
    if (done.ok()) done = pause_(has_work ? 0 : kRoundMs);
    RETURN_IF_ERROR(done);
  }
}

// ---- the stream

bool HistoryWriter::is_manifest_due(const LiveHistory::Point& point) const {
  const int64_t last_ms = sent_.time.clock_ms;
  const bool is_time =
      last_ms == 0 || monotonic_clock_ms() - last_ms >= schedule_.interval_ms.load();
  return (is_time && point.end.changed > sent_.end.changed) || point.slots != sent_.slots;
}

// A complete file goes at once, so that little is left when the interval is over.
bool HistoryWriter::is_stream_due(const LiveHistory::State& state) const {
  const LiveHistory::Point& now = state.acknowledged;
  if (state.end_reason != EndReason::kOpen) return now.end.offset != history_.end;
  return is_manifest_due(now) || now.end.offset.file > history_.end.file;
}

// The stream stops at each cut, so that a piece ends there. A cut that has not come yet lies after
// `state`.
Status HistoryWriter::choose_next_point(const LiveHistory::State& state) {
  if (std::optional<Result<aof::LogCut>> cut = tail_.take_cut()) {
    has_asked_for_base_ = false;
    if (cut->ok()) next_base_ = std::move(**cut);
  }
  if (next_base_ && next_base_->end.offset <= state.acknowledged.end.offset) {
    next_point_ = {next_base_->end, {sent_.time.clock_ms, next_base_->time_ms}, sent_.slots};
  } else if (is_stream_due(state)) {
    next_point_ = state.acknowledged;
  }
  if (is_base_due() && !std::exchange(has_asked_for_base_, true)) live_.ask_for_base();
  return next_point_ ? await_sync(next_point_->end) : Ok{};
}

Status HistoryWriter::await_sync(const aof::LogEnd& end) {
  while (!live_.is_synced(end)) {
    RETURN_IF_ERROR(pause_(kSoonMs));
  }
  return Ok{};
}

Status HistoryWriter::advance_stream() {
  aof::LogOffset& at = history_.end;
  const aof::LogOffset to = next_point_->end.offset;
  const aof::FileName name{.number = at.file};
  RETURN_IF_ERROR(scanner_.open(tail_, name, at.file == to.file ? to.byte : UINT64_MAX));
  const aof::FileHeader& header = scanner_.header();
  if (at.byte == 0 && (header.flags & aof::FileHeader::kAfterFailedSync) != 0)
    return Error{"the disk of the AOF has failed"};
  history_.end_salt = header.salt;
  if (at.byte < scanner_.size()) {
    const auto file = streamed_.try_emplace(name, ArchivedFile{0, at.byte, at.byte, {}}).first;
    Result<bool> has_frames = uploader_.send_piece(scanner_, stream_, file->second);
    RETURN_IF_ERROR(has_frames);
    if (*has_frames) note_frames(stream_.frames);
  }
  if (at.file < to.file && at.byte >= scanner_.size()) {
    at = {at.file + 1, 0};
    tail_.release_stream_before(at.file);
  }
  if (at != to) return Ok{};
  if (next_base_ && next_base_->end.offset == at) begin_base();
  const LiveHistory::Point reached = *std::exchange(next_point_, std::nullopt);
  return is_manifest_due(reached) ? publish(reached) : Ok{};
}

void HistoryWriter::note_frames(const FileScanner::Frames& frames) {
  bytes_since_base_ += frames.end - std::exchange(history_.end.byte, frames.end);
  history_.stream_pieces = stream_.next.number - 1;
  history_.changed_ms = std::max(history_.changed_ms, frames.changed_ms);
  std::vector<Flush>& flushes = history_.flushes;
  for (const Flush& flush : frames.flushes) flushes.emplace_back(flush).base = base_id_.number;
  if (flushes.size() > History::kFlushesMax)
    flushes.erase(flushes.begin(), flushes.end() - History::kFlushesMax);
}

// REQUIRES: the stream is sent up to `point`.
Status HistoryWriter::publish(const LiveHistory::Point& point) {
  history_.until_ms =
      std::max({history_.until_ms, history_.changed_ms, base_id_.time_ms, point.time.unix_ms});
  sent_ = point;
  RETURN_IF_ERROR(check_last_manifest());
  RETURN_IF_ERROR(put_manifest());
  if (const int64_t now_ms = monotonic_clock_ms(); now_ms - saved_ms_ >= kSaveSentEveryMs) {
    saved_ms_ = now_ms;
    save_sent_files(tail_.directory(), known_files());
  }
  if (history_.newest_base.number != 0) live_.note_archived(sent_);
  return Ok{};
}

// The archive may have been emptied, or its volume may have been unmounted.
Status HistoryWriter::check_last_manifest() {
  const std::string name = VersionId{history_.name, version_}.name();
  bool exists = false;
  Status read = uploader_.retry([&]() -> Status {
    auto object = bucket_.get(name);
    RETURN_IF_ERROR(object);
    exists = object->has_value();
    return Ok{};
  });
  return !read.ok() || exists ? read : missing(name);
}

Status HistoryWriter::put_manifest() {
  history_.slot_changes = live_.slot_changes();
  history_.keep_ms = schedule_.keep_ms.load();
  const VersionId id{history_.name, ++version_};
  Status put = uploader_.put(id.name(), encode_history(id, history_));
  if (put.ok() && version_ > History::kVersionsKept) {  // The pruner repeats it after a failure.
    const VersionId old{history_.name, version_ - History::kVersionsKept};
    static_cast<void>(bucket_.remove(old.name()));
  }
  return put;
}

// ---- bases

bool HistoryWriter::is_base_due() const {
  if (next_base_ || !unsent_files_.empty() || bytes_since_base_ == 0) return false;
  return bytes_since_base_ > std::max(base_bytes_, kBaseAfterLeastBytes) ||
         wall_clock_ms() - base_id_.time_ms >= std::min(kDayMs, schedule_.keep_ms.load());
}

// REQUIRES: the stream stands at the cut.
void HistoryWriter::begin_base() {
  aof::LogCut cut = *std::exchange(next_base_, std::nullopt);
  base_ = {known_files(), cut.from, cut.marks, stream_.next.number, 0, base_id_.time_ms};
  std::erase_if(base_.files, [&](const auto& entry) {
    const auto& [name, file] = entry;
    return !cut.files.contains(name) ||
           file.pieces() > kSmallPiecesMax + file.end / Piece::kBytesMax;
  });
  streamed_.clear();
  base_id_.number++;
  base_id_.time_ms = std::max({cut.time_ms, history_.changed_ms, base_id_.time_ms});
  base_bytes_ = bytes_since_base_ = 0;
  for (const auto& [name, bytes] : cut.files) base_bytes_ += bytes;
  unsent_files_ = std::move(cut.files);
}

// It passes the files that the archive has, and sends one piece.
Status HistoryWriter::advance_base() {
  for (; !unsent_files_.empty(); unsent_files_.erase(unsent_files_.begin())) {
    const auto [name, bytes] = *unsent_files_.begin();
    RETURN_IF_ERROR(scanner_.open(tail_, name, bytes));
    ArchivedFile& file = base_.files[name];
    if (file.salt != scanner_.header().salt || file.end > bytes) file = {};
    if (file.end < bytes) {
      const Result<bool> sent = uploader_.send_piece(scanner_, base_upload_, file);
      return sent.ok() ? Status(Ok{}) : Error{sent.error()};
    }
    if (name == aof::FileName{.number = history_.end.file}) history_.end_salt = file.salt;
    tail_.release_from_cut(name);
  }
  return finish_base();
}

Status HistoryWriter::finish_base() {
  base_.next_base_piece = base_upload_.next.number;
  const std::string name = base_id_.name();
  RETURN_IF_ERROR(uploader_.put(name, encode_base(name, base_)));
  history_.newest_base = base_id_;
  saved_ms_ = monotonic_clock_ms() - kSaveSentEveryMs;
  RETURN_IF_ERROR(publish(sent_));
  health_.bases++;
  health_.recover(Health::kHistory);
  if (base_id_.number == 1) {
    log::info("archive", "the history %s can be restored: parent=%s", history_.name.c_str(),
              history_.parent.empty() ? "none" : history_.parent.c_str());
  }
  return Ok{};
}

// The files of the last base, with what the stream has added since.
ArchivedFiles HistoryWriter::known_files() const {
  ArchivedFiles files = base_.files;
  for (const auto& [name, added] : streamed_) {
    ArchivedFile& file = files[name];
    if (added.begin == 0) file = {.salt = added.salt};
    if (file.salt != added.salt || file.end != added.begin) continue;
    for (const PieceRun& run : added.runs) file.append(run);
    file.end = added.end;
  }
  return files;
}

}  // namespace cobnut::archive
