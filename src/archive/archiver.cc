#include "archive/archiver.h"

#include <sys/utsname.h>

#include <algorithm>
#include <thread>

#include "archive/writer/pruner.h"
#include "base/log.h"
#include "config/durations.h"
#include "executor/locks/shard_guard.h"

namespace cobnut::archive {
namespace {

constexpr int64_t kStopMostMs = 10'000, kHurriedStopMostMs = 2000;
// After a failure, the pause before the next history doubles within these bounds.
constexpr int64_t kNextHistoryLeastMs = 1000, kNextHistoryMostMs = 60'000;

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
std::string cause_of_gap(LiveHistory& live, const Status& written) {
  const Progress progress = live.update();
  if (!written.ok()) return written.error();
  if (progress.end_reason == EndReason::kBroken)
    return "the AOF is interrupted, or the clock was set back";
  const bool is_unsent = !live.archived() && progress.acknowledged.end.offset.file != 0;
  return is_unsent ? "this master has stepped down before its first base" : "";
}

}  // namespace

Archiver::Archiver(Server& server, Options options, aof::AofManager& log, aof::ChangeFeed& feed)
    : server_(server),
      log_(log),
      feed_(feed),
      options_(std::move(options)),
      bucket_(open_bucket(options_)),
      complete_ms_(monotonic_clock_ms()) {}

// ---- main thread

Status Archiver::start() {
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
  schedule_.keep_ms.store(*parse_duration_ms(options.archive_keep));
  const std::shared_ptr<LiveHistory> current = live();
  const bool is_complete = current ? current->has_archived_all() : !leads(server_);
  if (is_complete) complete_ms_.store(monotonic_clock_ms());
  if (!current) {
    begin_history_if_due();
    return;
  }
  current->update();
  current->tail().keep_reserve(options.min_free_disk);
  if (const std::optional<Point> archived = current->archived())
    complete_ms_.store(std::max(complete_ms_.load(), archived->time.clock_ms));
}

void Archiver::begin_history_if_due() {
  if (!leads(server_)) {
    health_.recover(Health::kTransfer);
    health_.recover(Health::kHistory);
    return;
  }
  // If the last history has failed, the next one waits for a running AOF rewrite to end, because
  // the rewrite may be replacing the file that caused the failure.
  const bool awaits_rewrite = next_history_ms_.load() != 0 && server_.aof.compaction_runs.load();
  if (!obstacle().empty() || awaits_rewrite || monotonic_clock_ms() < next_history_ms_.load())
    return;
  const auto next = std::make_shared<LiveHistory>(server_, log_);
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
}

// ---- any thread

std::shared_ptr<LiveHistory> Archiver::live() const {
  const MutexLock lock(mutex_);
  return live_;
}

std::string Archiver::obstacle() const {
  if (!server_.aof.on.load()) return "appendonly is no";
  return server_.aof.write_ok.load() ? "" : "the AOF cannot be written";
}

void Archiver::note_demotion() {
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
  if (!current && (!server_.lifecycle.has_data() || !leads(server_))) return stats;
  stats.error = obstacle();
  if (stats.error.empty()) stats.error = health_.error();
  if (!stats.error.empty()) {
    stats.state = ArchiveState::kFailing;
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
  int64_t backoff_ms = 0;
  while (thread_.wait_for_work([this] { return live() != nullptr; })) {
    const std::shared_ptr<LiveHistory> current = live();
    const Status written = write_history(*current);
    current->end(EndReason::kBroken);
    current->tail().release_all();
    if (const std::string cause = cause_of_gap(*current, written); !cause.empty()) {
      health_.gaps++;
      log::warning("archive", "the history %s ends, and a gap follows until the next base: %s",
                   current->name().c_str(), cause.c_str());
    }
    if (!written.ok() && !thread_.is_stopping()) health_.fail(Health::kHistory, written.error());
    backoff_ms = std::clamp(current->archived() ? 0 : 2 * backoff_ms, kNextHistoryLeastMs,
                            kNextHistoryMostMs);
    next_history_ms_.store(written.ok() ? 0 : monotonic_clock_ms() + backoff_ms);
    const MutexLock lock(mutex_);
    live_.reset();
  }
}

Status Archiver::write_history(LiveHistory& live) {
  Pruner pruner(open_bucket(options_), live, health_, schedule_);
  RETURN_IF_ERROR(pruner.start());
  const auto pause = [&](int64_t ms) -> Status {
    if (ms > 0) thread_.wait_for(std::chrono::milliseconds(ms));
    if (thread_.is_stopping()) return Error{"the server stops before all is sent"};
    RETURN_IF_ERROR(live.tail().check_held());
    return pruner.check_own_objects();
  };
  HistoryWriter writer(live, address_of(options_), *bucket_, health_, schedule_, pause);
  return writer.run();
}

}  // namespace cobnut::archive
