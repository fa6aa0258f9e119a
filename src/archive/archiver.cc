#include "archive/archiver.h"

#include <sys/utsname.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "archive/writer/pruner.h"
#include "base/backoff.h"
#include "base/log.h"
#include "config/durations.h"
#include "executor/locks/shard_guard.h"
#include "persist/aof/aof_manager.h"

namespace cobnut::archive {
namespace {

constexpr int64_t kStopMostMs = 10'000, kHurriedStopMostMs = 2000;
constexpr char kUnarchivedMaster[] =
    "nothing is archived, because only a master sends: give the master this archive-url";

std::string address_of(const Options& options) {
  utsname machine{};
  uname(&machine);
  return machine.nodename +
         (":" + std::to_string(options.port != 0 ? options.port : options.tls_port));
}

uint64_t seconds_up(int64_t ms) {
  return static_cast<uint64_t>(std::max<int64_t>(ms, 1) + 999) / 1000;
}

// Returns why a gap follows this history, which has ended. The text is empty if all was sent.
std::string cause_of_gap(LiveHistory& live, Result<bool> written) {
  const Progress progress = live.update();
  if (!written.ok()) return written.error();
  if (!*written) return "";
  if (progress.end_reason == EndReason::kBroken)
    return "the AOF is interrupted, or the clock was set back";
  const bool is_unsent = !live.archived() && progress.acknowledged.end.offset.file != 0;
  return is_unsent ? "this master has stepped down before its first base" : "";
}

}  // namespace

Archiver::Archiver(Server& server, Options options, aof::AofManager& log, aof::ChangeFeed& feed,
                   Standing& standing)
    : server_(server),
      log_(log),
      feed_(feed),
      options_(std::move(options)),
      bucket_(open_bucket(place_of(options_))),
      admission_(server, standing, options_.archive_url),
      complete_ms_(monotonic_clock_ms()) {}

// ---- main thread

Status Archiver::start(bool is_snapshot) {
  admission_.start(is_snapshot);
  inherited_tail_ = log_.take_inherited_tail();
  complete_ms_.store(monotonic_clock_ms());
  Status started = thread_.start(
      "archive", [this] { run(); }, ThreadKind::kBackground);
  if (started.ok()) tick();
  return started;
}

void Archiver::tick() {
  const OptionsReadGuard reads(server_.options);
  const Options& options = server_.options.current();
  schedule_.interval_ms.store(*parse_duration_ms(options.archive_interval));
  schedule_.sign_ms.store(sign_period_ms(schedule_.interval_ms.load()));
  follow_keep(*parse_duration_ms(options.archive_keep));
  admission_.tick();
  watch_master();
  const std::shared_ptr<LiveHistory> current = live();
  const bool is_complete = current ? current->has_archived_all() : !leads(server_);
  if (is_complete) complete_ms_.store(monotonic_clock_ms());
  if (!current) {
    watch_inherited_tail(options.min_free_disk);
    begin_history_if_due();
    return;
  }
  if (admission_.is_copy()) current->end(EndReason::kDemoted);
  current->update();
  current->tail().keep_reserve(options.min_free_disk);
  if (const std::optional<Point> archived = current->archived())
    complete_ms_.store(std::max(complete_ms_.load(), archived->time.clock_ms));
}

// A shorter archive-keep may be a mistake, so there is time to undo it (L11).
void Archiver::follow_keep(int64_t wanted_ms) {
  const int64_t now_ms = monotonic_clock_ms(), present_ms = schedule_.keep_ms.load();
  const bool is_ordered = is_pruning_ordered_.exchange(false);
  if (wanted_ms < present_ms && std::exchange(shorter_keep_ms_, wanted_ms) != wanted_ms) {
    const int64_t delay_ms = std::min(present_ms, kDayMs);
    shorter_keep_due_ms_ = now_ms + delay_ms;
    log::warning("archive", "the shorter archive-keep takes effect in {}, or with ARCHIVE PRUNE",
                 duration_text(delay_ms));
  }
  if (wanted_ms < present_ms && now_ms < shorter_keep_due_ms_ && !is_ordered) return;
  shorter_keep_ms_ = 0;
  schedule_.keep_ms.store(wanted_ms);
  if (is_ordered) schedule_.forces_pruning.store(true);
}

// Redis's users take their backups on a replica. But only a master archives.
void Archiver::watch_master() {
  constexpr int64_t kPatienceMs = 3000;
  const int64_t now_ms = monotonic_clock_ms();
  const bool is_unarchived = server_.replication.is_replica.load() && !server_.cluster.has_bus() &&
                             lineage_of(server_).empty() && follows_master(server_);
  if (!is_unarchived || unarchived_since_ms_ == 0) unarchived_since_ms_ = now_ms;
  const bool is_sure = now_ms - unarchived_since_ms_ >= kPatienceMs;
  if (!has_unarchived_master_.exchange(is_sure) && is_sure)
    log::warning("archive", "{}", kUnarchivedMaster);
}

// A replica cannot tell when its master has archived these files' changes, so it holds none.
void Archiver::watch_inherited_tail(uint64_t min_free_bytes) {
  if (inherited_tail_ == nullptr) return;
  inherited_tail_->keep_reserve(min_free_bytes);
  if (inherited_tail_->is_broken() || follows_master(server_) || admission_.is_copy())
    release_inherited_tail();
}

void Archiver::release_inherited_tail() {
  if (const auto tail = std::move(inherited_tail_)) tail->release_all();
}

void Archiver::begin_history_if_due() {
  if (!leads(server_) || admission_.is_copy()) {
    health_.recover(Health::kTransfer);
    health_.recover(Health::kHistory);
    return;
  }
  // If the last history has failed, the next one waits for a running AOF rewrite to end, because
  // the rewrite may be replacing the file that caused the failure.
  const bool awaits_rewrite = next_history_ms_.load() != 0 && server_.aof.compaction_runs.load();
  if (!obstacle().empty() || awaits_rewrite || monotonic_clock_ms() < next_history_ms_.load())
    return;
  auto tail = inherited_tail_ ? std::move(inherited_tail_) : std::make_shared<aof::LogTail>();
  const auto next = std::make_shared<LiveHistory>(server_, log_, std::move(tail));
  {
    const MutexLock lock(mutex_);
    live_ = next;
  }
  post_with_all_shards(server_, [&feed = feed_, next] { next->begin(feed); });
  thread_.wake();
}

void Archiver::begin_stop() {
  const int64_t most_ms = server_.lifecycle.hurries() ? kHurriedStopMostMs : kStopMostMs;
  stop_by_ms_ = monotonic_clock_ms() + most_ms;
  if (const std::shared_ptr<LiveHistory> current = live()) current->end(EndReason::kStopped);
  thread_.wake();
}

bool Archiver::may_end() const { return live() == nullptr || monotonic_clock_ms() >= stop_by_ms_; }

void Archiver::end() {
  while (!may_end()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  thread_.request_stop();
  bucket_->cancel();
  thread_.stop();
  if (!is_exiting()) release_inherited_tail();
}

// ---- any thread

std::shared_ptr<LiveHistory> Archiver::live() const {
  const MutexLock lock(mutex_);
  return live_;
}

bool Archiver::is_exiting() const { return server_.lifecycle.phase() > Phase::kServing; }

std::string Archiver::obstacle() const {
  if (!server_.aof.on.load()) return "appendonly is no";
  return server_.aof.write_ok.load() ? "" : "the AOF cannot be written";
}

void Archiver::note_demotion() {
  admission_.note_demotion();
  if (const std::shared_ptr<LiveHistory> current = live()) current->end(EndReason::kDemoted);
}

ArchiveStats Archiver::stats() const {
  ArchiveStats stats{.state = ArchiveState::kStandby,
                     .interval_s = seconds_up(schedule_.interval_ms.load()),
                     .sent_bytes = health_.sent_bytes.load(),
                     .bases = health_.bases.load(),
                     .errors = health_.errors.load(),
                     .gaps = health_.gaps.load(),
                     .compression_us = health_.compression_us.load()};
  const std::shared_ptr<LiveHistory> current = live();
  if (has_unarchived_master_.load()) stats.error = kUnarchivedMaster;
  if (!current && (!server_.lifecycle.has_data() || !leads(server_))) return stats;
  stats.error = obstacle();
  if (stats.error.empty()) stats.error = health_.error();
  if (admission_.is_copy()) {
    stats.state = ArchiveState::kCopy;
    stats.error =
        "another server owns this archive: change archive-url, or send ARCHIVE AS SUCCESSOR";
  } else if (!stats.error.empty()) {
    stats.state = ArchiveState::kFailing;
  } else if (std::string awaited = admission_.obstacle(); !awaited.empty()) {
    stats.state = ArchiveState::kWaiting;
    stats.error = std::move(awaited);
  } else if (current && current->archived()) {
    stats.state = ArchiveState::kOk;
  } else {
    stats.state = ArchiveState::kStarting;
  }
  if (!current || !current->has_archived_all())
    stats.age_s = seconds_up(monotonic_clock_ms() - complete_ms_.load());
  if (current) {
    stats.history = current->name();
    stats.held_bytes = current->tail().held_bytes();
  }
  return stats;
}

// ---- the archive's thread

void Archiver::run() {
  Backoff backoff_ms(1000, 60'000);  // before the next history, after a failure
  while (thread_.wait_for_work([this] { return live() != nullptr; })) {
    const std::shared_ptr<LiveHistory> current = live();
    Result<bool> written = write_history(*current);
    close_history(*current, written);
    if (!written.ok() && !thread_.is_stopping()) health_.fail(Health::kHistory, written.error());
    if (current->archived()) backoff_ms.reset();
    backoff_ms.grow();
    next_history_ms_.store(written.ok() ? 0 : monotonic_clock_ms() + backoff_ms.pause());
    const MutexLock lock(mutex_);
    live_.reset();
  }
}

// A server that exits leaves the unsent files of the stream to its next start (L12).
void Archiver::close_history(LiveHistory& live, const Result<bool>& written) {
  live.end(EndReason::kBroken);
  const std::string cause = cause_of_gap(live, written);
  if (live.update().end_reason == EndReason::kStopped && is_exiting()) {
    live.tail().release_cuts();
    if (cause.empty()) return;
    log::warning("archive", "the history {} lacks its last changes until the next start: {}",
                 live.name(), cause);
    return;
  }
  live.tail().release_all();
  if (cause.empty()) return;
  health_.gaps++;
  health_.has_counted_gap.store(true);
  log::warning("archive", "the history {} ends, and a gap follows until the next base: {}",
               live.name(), cause);
}

// Returns false if this server was not admitted, and has sent nothing.
Result<bool> Archiver::write_history(LiveHistory& live) {
  Pruner pruner(open_bucket(place_of(options_)), live, health_, schedule_);
  const auto pause = [&](int64_t ms) -> Status {
    if (ms > 0) thread_.wait_for(std::chrono::milliseconds(ms));
    if (thread_.is_stopping()) return Error{"the server stops before all is sent"};
    RETURN_IF_ERROR(live.tail().check_held());
    return pruner.check_own_objects();
  };
  Result<bool> is_admitted = admission_.await(live, *bucket_, health_, pause);
  if (!is_admitted.ok() || !*is_admitted) return is_admitted;
  RETURN_IF_ERROR(pruner.start());
  HistoryWriter writer(live, address_of(options_), *bucket_, health_, schedule_, pause);
  RETURN_IF_ERROR(writer.run());
  return true;
}

}  // namespace cobnut::archive
