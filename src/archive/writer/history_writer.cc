#include "archive/writer/history_writer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "archive/format/manifest_text.h"
#include "archive/format/times.h"
#include "base/assert.h"
#include "base/log.h"
#include "config/durations.h"

namespace cobnut::archive {
namespace {

constexpr int64_t kIdleRoundMs = 100;
constexpr int64_t kSyncPollMs = 5;
constexpr int64_t kClockBackMostMs = 1000;
constexpr int64_t kSaveSentEveryMs = 10'000, kSaveSentInBaseEveryMs = 1000;
constexpr int64_t kFreeFilesEveryMs = 1000;
constexpr uint64_t kBaseAfterLeastBytes = 1 << 20;
constexpr uint64_t kSmallPiecesMax = 64;

// A quiet server fills a file with thousands of small pieces. A base sends such a file again,
// whole, so that a restore needs few requests.
bool has_too_many_pieces(const ArchivedFile& file) {
  return file.pieces() > kSmallPiecesMax + file.end / Piece::kBytesMax;
}

}  // namespace

HistoryWriter::HistoryWriter(HistorySource& source, const std::string& server, Bucket& bucket,
                             Health& health, const Schedule& schedule, const Uploader::Pause& pause)
    : source_(source),
      tail_(source.tail()),
      bucket_(bucket, source.shard()),
      health_(health),
      schedule_(schedule),
      pause_(pause),
      uploader_(bucket_, health, pause) {
  history_.name = source.name();
  history_.server = server;
  base_id_.history = source.name();
  stream_.next = {{source.name(), Series::Kind::kStream}, 1};
  base_upload_.next = {{source.name(), Series::Kind::kBase}, 1};
}

// ---- the history

Status HistoryWriter::run() {
  while (phase_ != Phase::kEnded) {
    RETURN_IF_ERROR(step());
  }
  return Ok{};
}

Status HistoryWriter::step() {
  ASSERT(phase_ != Phase::kEnded);  // Nothing follows an error, so a history has no holes (L9).
  Status worked = phase_ == Phase::kStarting  ? await_first_base()
                  : phase_ == Phase::kOpening ? open_history()
                                              : run_round();
  if (!worked.ok()) become_ended();
  return worked;
}

Status HistoryWriter::await_first_base() {
  const Progress progress = source_.update();
  receive_base();
  if (base_phase_ == BasePhase::kIdle) request_base();  // The log has refused the last request.
  const Point& acknowledged = progress.acknowledged;
  if (base_phase_ == BasePhase::kAwaitingStream &&
      next_base_.end.offset <= acknowledged.end.offset) {
    published_ = {.end = next_base_.end,
                  .time = {.clock_ms = 0, .unix_ms = next_base_.time_ms},
                  .slots = acknowledged.slots};
    become(Phase::kOpening);
    return Ok{};
  }
  if (progress.has_ended()) {
    become_ended();
    return Ok{};
  }
  return pause_(start_pause_ms_.grow());
}

// The first manifest comes before any listing, because it creates the directory of a new archive.
// The second one adds the parent.
Status HistoryWriter::open_history() {
  history_.ancestors = source_.ancestors();
  history_.is_takeover = source_.is_takeover();
  history_.since_ms = next_base_.time_ms;
  history_.changed_ms = next_base_.time_ms;
  history_.until_ms = next_base_.time_ms;
  history_.end = next_base_.end.offset;
  RETURN_IF_ERROR(await_sync(next_base_.end));
  RETURN_IF_ERROR(uploader_.retry([this] { return bucket_.announce(); }));
  RETURN_IF_ERROR(put_manifest());
  Result<std::optional<Backlog>> backlog = inherit();
  RETURN_IF_ERROR(backlog);
  if (*backlog) {
    begin_with(**backlog);
  } else {
    begin_base();
  }
  held_file_ = history_.end.file;
  tail_.hold_stream_from(held_file_);
  RETURN_IF_ERROR(put_manifest());
  become(Phase::kFirstBase);
  return Ok{};
}

// Finds the parent, what it lacks, and the files that earlier histories have sent and the bucket
// still holds. The cause of a gap in this process may lie in the backlog, so none is sent then.
Result<std::optional<Backlog>> HistoryWriter::inherit() {
  Result<Catalog> catalog = uploader_.retry([this] { return Catalog::read(bucket_); });
  RETURN_IF_ERROR(catalog);
  std::optional<Backlog> backlog = find_parent(history_, *catalog, next_base_, tail_);
  const bool is_gap_counted = health_.has_counted_gap.exchange(false);
  if (is_gap_counted) backlog.reset();

  const bool borrows = backlog && backlog->continues_parent;
  base_.files = load_sent_files(tail_.directory());
  Result<ListedPieces> listed = ListedPieces{};
  if (borrows || !base_.files.empty())
    listed = uploader_.retry([this] { return ListedPieces::read(bucket_); });
  RETURN_IF_ERROR(listed);
  std::erase_if(base_.files, [&](const auto& file) {
    return listed->all.first_missing(file.second.runs) || health_.has_damage(file.second);
  });
  if (borrows) {
    const ListedHistory& parent = *catalog->find(history_.parent);
    auto base = uploader_.retry([&] { return borrow_base(bucket_, parent, *listed); });
    RETURN_IF_ERROR(base);
    borrowed_base_ = std::move(*base);
    if (!borrowed_base_) backlog.reset();
  }
  report_beginning(*catalog, !backlog && !is_gap_counted);
  health_.timeline.note_catalog(std::move(*catalog));
  return backlog;
}

// Only this history knows that an earlier process has left changes unsent. A history that has
// broken has counted its own gap.
void HistoryWriter::report_beginning(const Catalog& catalog, bool leaves_gap) {
  const auto is_restorable = [](const auto& entry) { return entry.second.is_restorable(); };
  const ListedHistory* const parent = catalog.find(history_.parent);
  if (parent == nullptr && std::ranges::any_of(catalog.histories, is_restorable)) {
    log::warning("archive",
                 "the archive holds other data, which this server does not continue. If it has "
                 "lost them, restore them: see --list-archive");
  }
  if (parent == nullptr || !leaves_gap || parent->end_reason == EndReason::kBroken) return;
  const int64_t from_ms = std::max(parent->until_ms + 1, history_.leaves_ms);
  if (from_ms >= history_.since_ms) return;
  health_.gaps++;
  log::warning("archive", "the history {} lacks its last changes, so there is a gap from {} to {}",
               parent->name, utc_text(from_ms), utc_text(history_.since_ms));
}

// With a borrowed base, the one that the log has listed is the second. Otherwise the first base has
// the listed files as they were before the backlog.
void HistoryWriter::begin_with(Backlog backlog) {
  next_point_ = published_;
  stream_phase_ = StreamPhase::kSending;
  history_.end = backlog.from;
  history_.end_salt = backlog.salt;
  if (borrowed_base_) {
    base_id_.number++;
  } else {
    const aof::FileName last{.number = backlog.from.file};
    tail_.hold_stream_from(last.number);
    for (aof::FileName name{.number = last.number + 1}; next_base_.files.erase(name); name.number++)
      tail_.release_from_cut(name);
    next_base_.files[last] = backlog.from.byte;
    next_base_.end.offset = backlog.from;
    begin_base();
  }
  base_id_.time_ms = backlog.time_ms;
}

Status HistoryWriter::run_round() {
  const int64_t now_ms = wall_clock_ms();
  end_if_clock_went_back(now_ms);
  const Progress progress = source_.update();
  if (progress.has_ended() && phase_ == Phase::kRestorable) become(Phase::kDraining);

  // A shutdown leaves time to complete the first base. Any other end gives that base up. A
  // borrowed base makes the history restorable all the same, so its end must be known.
  if (phase_ == Phase::kFirstBase && progress.has_ended() &&
      progress.end_reason != EndReason::kStopped) {
    history_.end_reason = progress.end_reason;
    if (history_.newest_base.number != 0) RETURN_IF_ERROR(put_manifest());
    become_ended();
    return Ok{};
  }
  if (phase_ == Phase::kDraining && history_.end == progress.acknowledged.end.offset) {
    history_.end_reason = progress.end_reason;
    RETURN_IF_ERROR(publish(progress.acknowledged));
    become_ended();
    return Ok{};
  }

  RETURN_IF_ERROR(send_pieces(progress));
  const bool has_work = stream_phase_ == StreamPhase::kSending ||
                        base_phase_ == BasePhase::kSending || progress.has_ended();
  if (!has_work) scanner_.close();
  RETURN_IF_ERROR(answer_other_master(now_ms));
  RETURN_IF_ERROR(leave_sign(progress));
  RETURN_IF_ERROR(free_sent_files());
  return pause_(has_work ? 0 : kIdleRoundMs);
}

Status HistoryWriter::send_pieces(const Progress& progress) {
  // A pruner would take pieces for garbage if their history had no manifest (L3).
  ASSERT_OP(version_, >, 0U);
  if (stream_phase_ == StreamPhase::kIdle) RETURN_IF_ERROR(choose_next_point(progress));
  if (stream_phase_ == StreamPhase::kSending) RETURN_IF_ERROR(advance_stream());
  if (base_phase_ == BasePhase::kSending && phase_ != Phase::kDraining) return advance_base();
  return Ok{};
}

// A restore stops at the first frame that is later than the wanted time. So it would miss the
// frames that follow a step back of the clock, and these must go into a new history.
void HistoryWriter::end_if_clock_went_back(int64_t now_ms) {
  latest_ms_ = std::max({latest_ms_, now_ms, history_.changed_ms});
  if (now_ms < latest_ms_ - kClockBackMostMs) source_.end(EndReason::kBroken);
}

// An idle master claims a change when it learns of another master's later history. Otherwise that
// history would pass for its successor (L5).
Status HistoryWriter::answer_other_master(int64_t now_ms) {
  if (!source_.has_archived_all()) return Ok{};
  if (!source_.take_other_master()) return Ok{};
  history_.changed_ms = std::max(history_.changed_ms, now_ms);
  return publish(published_);
}

// Each manifest is a sign of life (L10). An idle master's sign also says that nothing has changed
// up to now, unless another master may have been elected meanwhile.
Status HistoryWriter::leave_sign(const Progress& progress) {
  if (history_.sign_ms == 0 || monotonic_clock_ms() - version_ms_ < history_.sign_ms) return Ok{};
  const Point& now = progress.acknowledged;
  if (now.end.changed <= published_.end.changed && source_.serves())
    history_.until_ms = std::max(history_.until_ms, now.time.unix_ms);
  return put_next_manifest();
}

// The phases follow each other in the order of their declaration. Only become_ended() skips any.
void HistoryWriter::become(Phase next) {
  ASSERT_EQ(static_cast<int>(next), static_cast<int>(phase_) + 1);
  phase_ = next;
}

// After a round has run, the next history can reuse the pieces, and needs any damage repaired.
void HistoryWriter::become_ended() {
  const bool has_run_rounds = phase_ != Phase::kStarting && phase_ != Phase::kOpening;
  phase_ = Phase::kEnded;
  if (!has_run_rounds) return;
  save_sent_files(tail_.directory(), known_files());
  if (scanner_.has_found_damage()) source_.ask_for_rewrite();
}

// ---- the stream

// A complete file goes at once, so that little is left to send when archive-interval is over.
bool HistoryWriter::is_stream_due(const Progress& progress) const {
  const Point& now = progress.acknowledged;
  if (progress.has_ended()) return now.end.offset != history_.end;
  return is_manifest_due(now) || now.end.offset.file > history_.end.file;
}

// The stream stops at the end of each base, so that a piece ends there. It cannot pass a base that
// the log has not listed yet: such a base ends after `progress`, which the caller has read before.
Status HistoryWriter::choose_next_point(const Progress& progress) {
  receive_base();
  if (base_phase_ == BasePhase::kAwaitingStream &&
      next_base_.end.offset <= progress.acknowledged.end.offset) {
    next_point_ = {.end = next_base_.end,
                   .time = {.clock_ms = published_.time.clock_ms, .unix_ms = next_base_.time_ms},
                   .slots = published_.slots};
    stream_phase_ = StreamPhase::kSending;
  } else if (is_stream_due(progress)) {
    next_point_ = progress.acknowledged;
    stream_phase_ = StreamPhase::kSending;
  }
  if (base_phase_ == BasePhase::kIdle && is_base_due()) request_base();
  if (stream_phase_ == StreamPhase::kIdle) return Ok{};
  return await_sync(next_point_.end);
}

Status HistoryWriter::await_sync(const aof::LogEnd& end) {
  while (!source_.is_synced(end)) {
    RETURN_IF_ERROR(pause_(kSyncPollMs));
  }
  return Ok{};
}

// Sends at most one piece of the file at which the stream stands.
Status HistoryWriter::advance_stream() {
  aof::LogOffset& at = history_.end;
  const aof::LogOffset to = next_point_.end.offset;
  const aof::FileName name{.number = at.file};
  const bool is_last_file = at.file == to.file;
  RETURN_IF_ERROR(scanner_.open(tail_, name, is_last_file ? to.byte : UINT64_MAX));
  const aof::FileHeader& header = scanner_.header();
  if (at.byte == 0 && (header.flags & aof::FileHeader::kAfterFailedSync) != 0)
    return Error{"the disk of the AOF has failed"};
  history_.end_salt = header.salt;

  if (at.byte < scanner_.size()) {
    RETURN_IF_ERROR(send_stream_piece(name));
    // Later bytes of the file may be neither synced nor acknowledged (L1).
    if (is_last_file) ASSERT_OP(at.byte, <=, to.byte);
  }
  if (at.file < to.file && at.byte >= scanner_.size()) {
    at = {at.file + 1, 0};
    RETURN_IF_ERROR(scanner_.open(tail_, {.number = at.file}));
    history_.end_salt = scanner_.header().salt;
  }
  if (at != to) return Ok{};
  return reach_next_point();
}

Status HistoryWriter::send_stream_piece(aof::FileName name) {
  const uint64_t offset = history_.end.byte;
  if (!streamed_.contains(name)) streamed_[name] = {.begin = offset, .end = offset};
  ArchivedFile& file = streamed_[name];
  ASSERT_EQ(file.end, offset);  // Each piece continues the one before, without a hole (L9).
  Result<bool> has_completed_frames = uploader_.send_piece(scanner_, stream_, file);
  RETURN_IF_ERROR(has_completed_frames);
  if (*has_completed_frames) note_frames(stream_.frames);
  return Ok{};
}

// Adds frames that the stream has sent to what the next manifest says.
void HistoryWriter::note_frames(const FileScanner::Frames& frames) {
  bytes_since_base_ += frames.end - history_.end.byte;
  history_.end.byte = frames.end;
  history_.stream_pieces = stream_.next.number - 1;
  history_.changed_ms = std::max(history_.changed_ms, frames.changed_ms);
  std::vector<Flush>& flushes = history_.flushes;
  for (Flush flush : frames.flushes) {
    flush.base = base_id_.number;
    flushes.push_back(flush);
  }
  if (flushes.size() > History::kFlushesMax)
    flushes.erase(flushes.begin(), flushes.end() - History::kFlushesMax);
}

Status HistoryWriter::reach_next_point() {
  stream_phase_ = StreamPhase::kIdle;
  if (borrowed_base_) RETURN_IF_ERROR(put_borrowed_base());
  if (base_phase_ == BasePhase::kAwaitingStream && next_base_.end.offset == history_.end)
    begin_base();
  if (!is_manifest_due(next_point_)) return Ok{};
  return publish(next_point_);
}

// ---- manifests

// A change of keys waits for archive-interval, except for the first. A change of slots never waits.
bool HistoryWriter::is_manifest_due(const Point& point) const {
  if (point.slots != published_.slots) return true;
  if (point.end.changed <= published_.end.changed) return false;
  const int64_t last_ms = published_.time.clock_ms;
  return last_ms == 0 || monotonic_clock_ms() - last_ms >= schedule_.interval_ms.load();
}

// Writes a manifest that covers `point`.
Status HistoryWriter::publish(const Point& point) {
  ASSERT(point.end.offset <= history_.end);  // The pieces precede the manifest (L3).
  history_.until_ms =
      std::max({history_.until_ms, history_.changed_ms, base_id_.time_ms, point.time.unix_ms});
  published_ = point;
  RETURN_IF_ERROR(put_next_manifest());
  save_progress(kSaveSentEveryMs);
  if (phase_ != Phase::kFirstBase) source_.note_archived(published_);
  return Ok{};
}

// After a kill, the next history need not send these files again.
void HistoryWriter::save_progress(int64_t every_ms) {
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms - saved_ms_ < every_ms) return;
  saved_ms_ = now_ms;
  save_sent_files(tail_.directory(), known_files());
}

// Fails if the last manifest is gone. Then somebody has emptied the archive or unmounted its
// volume, and a new manifest would count pieces that are gone too.
Status HistoryWriter::put_next_manifest() {
  const std::string name = VersionId{history_.name, version_}.name();
  auto last = uploader_.retry([&] { return bucket_.get(name); });
  RETURN_IF_ERROR(last);
  return last->has_value() ? put_manifest() : missing(name);
}

// Each manifest gets a new name, because a name never changes its content (L2).
Status HistoryWriter::put_manifest() {
  history_.slot_changes = source_.slot_changes();
  history_.moving_spans = source_.moving_spans();
  history_.keep_ms = schedule_.keep_ms.load();
  history_.sign_ms = schedule_.sign_ms.load();
  version_++;
  version_ms_ = monotonic_clock_ms();
  const VersionId id{history_.name, version_};
  RETURN_IF_ERROR(uploader_.put(id.name(), encode_history(id, history_)));
  health_.timeline.note_manifest(history_);
  if (phase_ != Phase::kOpening && !borrowed_base_) {
    held_file_ = history_.end.file;
    tail_.hold_stream_from(held_file_);
  }
  if (version_ > History::kVersionsKept) {
    const VersionId old{history_.name, version_ - History::kVersionsKept};
    static_cast<void>(bucket_.remove(old.name()));  // If this fails, the pruner removes it later.
  }
  return Ok{};
}

// After a kill, the next history continues where the last manifest ends. So a sent file stays until
// a manifest counts it, and one is written early if such a file takes up room.
Status HistoryWriter::free_sent_files() {
  const bool may_free = history_.end.file > held_file_ && tail_.held_bytes() > 0 && !borrowed_base_;
  if (!may_free || monotonic_clock_ms() - version_ms_ < kFreeFilesEveryMs) return Ok{};
  return put_next_manifest();
}

// ---- bases

// A base is due when the stream has outgrown the last one, so that a restore replays little. It is
// also due after a day or archive-keep, so that the pruner can delete old pieces.
bool HistoryWriter::is_base_due() const {
  if (bytes_since_base_ == 0) return false;
  if (bytes_since_base_ > std::max(base_bytes_, kBaseAfterLeastBytes)) return true;
  return wall_clock_ms() - base_id_.time_ms >= std::min(kDayMs, schedule_.keep_ms.load());
}

void HistoryWriter::request_base() {
  ASSERT(base_phase_ == BasePhase::kIdle);
  base_phase_ = BasePhase::kRequested;
  source_.ask_for_base();
}

// Takes the log's answer to the request for a base, if that answer has come.
void HistoryWriter::receive_base() {
  if (base_phase_ != BasePhase::kRequested) return;
  std::optional<Result<aof::LogCut>> answer = tail_.take_cut();
  if (!answer) return;
  if (answer->ok()) {
    next_base_ = std::move(answer->value());
    base_phase_ = BasePhase::kAwaitingStream;
  } else {
    base_phase_ = BasePhase::kIdle;
  }
}

// The new base reuses the pieces of the last base and of the stream, and no others (L6).
void HistoryWriter::begin_base() {
  ASSERT(base_phase_ == BasePhase::kAwaitingStream);
  // A restore continues the base with the next piece of the stream, without a hole (L9).
  ASSERT(history_.end == next_base_.end.offset);
  base_ = {.files = known_files(),
           .from = next_base_.from,
           .marks = next_base_.marks,
           .next_stream_piece = stream_.next.number,
           .next_base_piece = 0,  // finish_base() sets it.
           .previous_ms = base_id_.time_ms};
  std::erase_if(base_.files, [&](const auto& file) {
    return !next_base_.files.contains(file.first) || has_too_many_pieces(file.second) ||
           health_.has_damage(file.second);
  });
  base_id_.number++;
  base_id_.time_ms = std::max({next_base_.time_ms, history_.changed_ms, base_id_.time_ms});

  streamed_.clear();
  bytes_since_base_ = 0;
  unsent_files_ = std::exchange(next_base_.files, {});
  base_bytes_ = 0;
  for (const auto& [name, bytes] : unsent_files_) base_bytes_ += bytes;
  base_phase_ = BasePhase::kSending;
}

Status HistoryWriter::put_borrowed_base() {
  const std::string name = base_id_.name();
  RETURN_IF_ERROR(uploader_.put(name, encode_base(name, *borrowed_base_)));
  history_.newest_base = base_id_;
  borrowed_base_.reset();
  return put_manifest();
}

// Skips the files that the archive has, and sends one piece of the first that it lacks.
Status HistoryWriter::advance_base() {
  while (!unsent_files_.empty()) {
    const auto [name, bytes] = *unsent_files_.begin();
    RETURN_IF_ERROR(scanner_.open(tail_, name, bytes));
    ArchivedFile& file = base_.files[name];
    const bool is_other_file = file.salt != scanner_.header().salt || file.end > bytes;
    if (is_other_file) file = {};
    if (file.end < bytes) {
      RETURN_IF_ERROR(uploader_.send_piece(scanner_, base_upload_, file));
      save_progress(kSaveSentInBaseEveryMs);
      return Ok{};
    }
    if (name == aof::FileName{.number = history_.end.file}) history_.end_salt = file.salt;
    tail_.release_from_cut(name);
    unsent_files_.erase(name);
  }
  const bool has_backlog = history_.end < published_.end.offset;
  return has_backlog ? Status(Ok{}) : finish_base();
}

Status HistoryWriter::finish_base() {
  ASSERT(unsent_files_.empty());  // The pieces precede the base that lists them (L3).
  base_.next_base_piece = base_upload_.next.number;
  const std::string name = base_id_.name();
  RETURN_IF_ERROR(uploader_.put(name, encode_base(name, base_)));
  history_.newest_base = base_id_;
  base_phase_ = BasePhase::kIdle;
  const bool is_first = phase_ == Phase::kFirstBase;
  if (is_first) become(Phase::kRestorable);

  save_progress(0);
  RETURN_IF_ERROR(publish(published_));
  health_.bases++;
  health_.recover(Health::kHistory);
  if (is_first) {
    tail_.forget_break();
    log::info("archive", "the history {} can be restored: parent={}", history_.name,
              history_.parent.empty() ? "none" : history_.parent);
  }
  return Ok{};
}

// Returns the files of the last base, with what the stream has added since.
ArchivedFiles HistoryWriter::known_files() const {
  ArchivedFiles files = base_.files;
  for (const auto& [name, added] : streamed_) {
    ArchivedFile& file = files[name];
    if (added.begin == 0) file = {.salt = added.salt};
    const bool continues_file = file.salt == added.salt && file.end == added.begin;
    if (!continues_file) continue;
    for (const PieceRun& run : added.runs) file.append(run);
    file.end = added.end;
  }
  return files;
}

}  // namespace cobnut::archive
