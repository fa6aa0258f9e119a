#include "persist/log/log_collector.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "command/value_record.h"
#include "executor/held_shards.h"
#include "executor/stores/outbox_records.h"
#include "persist/dump/dump_file.h"
#include "persist/log/cycle_pace.h"

namespace cobnut::data_log {
namespace {

constexpr size_t kFrameRecordsBytesMax = 256 << 10;  // in one frame, unless one key has more
constexpr uint64_t kWaitingMost = 8 << 20;           // bytes that wait to be written: then it rests
constexpr uint64_t kWaitingMostWhenLate = 32 << 20;
constexpr uint64_t kLeastBytesPerMs = (16 << 20) / 1000;
constexpr std::chrono::milliseconds kRest{1};

int64_t unix_seconds() { return wall_clock_ms() / 1000; }

}  // namespace

// Says when the cycle rests (G3).
class LogCollector::Pace {
 public:
  explicit Pace(const LogCollector& collector)
      : collector_(collector),
        began_ms_(monotonic_clock_ms()),
        appended_(collector.stream_.appended()),
        log_bytes_(collector.server_.data_log.bytes.load() + collector.writer_.waiting()) {}
  ~Pace() { collector_.writer_.set_late_cycle(false); }
  Pace(const Pace&) = delete;
  Pace& operator=(const Pace&) = delete;

  // Decides who goes first from now on. True: the cycle, false: the clients that write.
  bool look() {
    const bool late = has_become_late();
    collector_.writer_.set_late_cycle(late);
    return late;
  }
  void keep() {
    while (!collector_.stopped() && is_ahead()) std::this_thread::sleep_for(kRest);
  }

 private:
  bool is_ahead() {
    const bool late = look();
    if (collector_.stream_.waiting() > (late ? kWaitingMostWhenLate : kWaitingMost)) return true;
    if (late || collector_.hurries_.load()) return false;
    const uint64_t copied = collector_.copied_;
    const auto elapsed_ms = static_cast<uint64_t>(monotonic_clock_ms() - began_ms_) + 1;
    return copied > std::max(6 * written_by_others(), elapsed_ms * kLeastBytesPerMs);
  }

  uint64_t written_by_others() const {
    return collector_.stream_.appended() - appended_ - collector_.copied_;
  }

  // Looks at all shards only when that may matter: new keys give the log more room.
  bool has_become_late() {
    CycleSizes sizes{log_bytes_, alive_, collector_.copied_, written_by_others()};
    if (!is_late(sizes)) return false;
    const Server& server = collector_.server_;
    sizes.alive = alive_ = std::max(server.data_log.base_bytes.load(), entry_bytes(server));
    return is_late(sizes);
  }

  const LogCollector& collector_;
  const int64_t began_ms_;
  const uint64_t appended_;
  const uint64_t log_bytes_;
  uint64_t alive_ = 0;  // of all keys, when they were last counted
};

uint64_t entry_bytes(const Server& server) {
  uint64_t bytes = 0;
  for (const Shard* shard : server.shards) bytes += shard->entry_bytes.get();
  return bytes;
}

LogCollector::LogCollector(Server& server, ChangeFeed& feed, LogWriter& writer)
    : server_(server), feed_(feed), stream_(feed.stream()), writer_(writer) {}

Status LogCollector::start() {
  if (thread_.joinable()) return Ok{};
  Result<Thread> started = start_thread("log-collector", [this] { run(); });
  if (!started.ok()) return Error{started.error()};
  thread_ = std::move(*started);
  return Ok{};
}

void LogCollector::end() {
  {
    const MutexLock lock(mutex_);
    stops_.store(true);
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

uint64_t LogCollector::begin() {
  uint64_t request = 0;
  {
    const MutexLock lock(mutex_);
    request = ++requests_;
    cancelled_.store(false);
    wanted_ = true;
    server_.data_log.cycle_scheduled.store(true);
  }
  changed_.notify_one();
  return request;
}

void LogCollector::cancel() {
  const MutexLock lock(mutex_);
  cancelled_.store(true);
  wanted_ = false;
  server_.data_log.cycle_scheduled.store(false);
}

void LogCollector::swap_databases(int a, int b) {
  for (SlicedWalk& walk : walks_) walk.swap_databases(a, b);
}

// ---- the thread

void LogCollector::run() {
  AppendOnlyLogState& data_log = server_.data_log;
  for (;;) {
    uint64_t request = 0;
    {
      MutexLock lock(mutex_);
      while (!stops_.load() && !wanted_) changed_.wait(lock);
      if (stops_.load()) return;
      wanted_ = false;
      request = requests_;
      data_log.cycle_runs.store(true);
      data_log.cycle_scheduled.store(false);
    }
    const int64_t began_ms = monotonic_clock_ms();
    data_log.cycle_began_s.store(unix_seconds());
    data_log.copied_before.store(data_log.copied.load());
    const bool ended = cycle();
    const int64_t took_ms = monotonic_clock_ms() - began_ms;
    if (!ended) begin_again();
    if (ended) {
      hurries_.store(false);
      served_.store(request);
      data_log.cycles.fetch_add(1);
      log::info("log", "all keys are written once more bytes=%llu ms=%lld",
                static_cast<unsigned long long>(copied_), static_cast<long long>(took_ms));
    }
    data_log.cycle_took_s.store(took_ms / 1000);
    data_log.cycle_ok.store(ended || stopped());
    data_log.cycle_runs.store(false);
  }
}

void LogCollector::begin_again() {
  const MutexLock lock(mutex_);
  wanted_ |= !stopped();
}

// False: it has to begin again, or to stop.
bool LogCollector::cycle() {
  LogWriter::Cycle cycle;
  while (cycle = writer_.begin_cycle(), cycle.from == 0) {
    if (stopped()) return false;
    std::this_thread::sleep_for(kRest);
  }
  feed_.repeat_bookmark();  // the files that have it go
  copied_ = 0;
  Pace pace(*this);
  if (!copy_all(pace)) return false;
  writer_.end_cycle(cycle, copied_);
  auto ended = LogWriter::Ended::kNotYet;
  while (!stopped() && ended == LogWriter::Ended::kNotYet) {
    std::this_thread::sleep_for(kRest);
    pace.look();  // the old files are there until the disk has the end
    ended = writer_.has_ended(cycle);
  }
  return ended == LogWriter::Ended::kYes;
}

bool LogCollector::copy_all(Pace& pace) {
  begin_walk();
  copy_keyless();
  for (size_t i = 0; i < server_.shards.size(); i++) {
    for (bool more = true; more;) {
      if (stopped()) return false;
      with_shard(server_, i, [&] { more = copy_slice(i); });
      pace.keep();
    }
    for (std::optional<std::string> from = ""; from;) {
      if (stopped()) return false;
      with_shard(server_, i, [&] { from = copy_outbox_slice(i, *from); });
      pace.keep();
    }
  }
  return true;
}

// All shards at once, so that a SWAPDB finds all of them begun, or none.
void LogCollector::begin_walk() {
  run_with_all_shards(server_, [this] {
    walks_.clear();
    for (const Shard* shard : server_.shards) walks_.emplace_back(shard->keyspace);
  }).wait();
}

// Libraries and group records. The first shard gives them their place among their changes (I20).
void LogCollector::copy_keyless() {
  with_shard(server_, 0, [this] {
    std::string records;
    for (const auto& [name, value] : server_.group_records.all()) {
      const Bytes words[] = {GroupRecords::kCommand, name, value};
      append_record(records, {.key_word = 0, .words = words});
    }
    for (const std::string& code : libraries_now(server_)) {
      const Bytes words[] = {"FUNCTION", "LOAD", "REPLACE", code};
      append_record(records, {.key_word = 0, .words = words});
    }
    append(0, records);
  });
}

void LogCollector::append(size_t shard, Bytes records) {
  if (records.empty()) return;
  stream_.append(records, server_.shards[shard]->keyspace.now_ms(), FrameHeader::kCollector);
  for (StreamReader* reader : stream_.readers()) reader->nudge();
  copied_ += records.size() + FrameHeader::kBytes;
}

// Returns the key with which it goes on; nothing: all entries are copied. REQUIRES: the shard is
// held.
std::optional<std::string> LogCollector::copy_outbox_slice(size_t index, const std::string& from) {
  constexpr size_t kSliceBytes = 32 << 10;
  const Outbox::Entries& entries = server_.shards[index]->outbox.entries();
  std::string records;
  auto at = entries.lower_bound(from);
  for (; at != entries.end() && records.size() < kSliceBytes; ++at)
    append_outbox_records(records, at->first, at->second);
  if (!records.empty()) stream_.need_format(kOutboxFormat);
  append(index, records);
  return at == entries.end() ? std::nullopt : std::optional(at->first);
}

// False: all of the shard is copied. REQUIRES: it is held.
bool LogCollector::copy_slice(size_t index) {
  Keyspace& keyspace = server_.shards[index]->keyspace;
  const Moment now{.clock_ms = keyspace.clock_ms(), .unix_ms = keyspace.now_ms()};
  keyspace.set_time({.clock_ms = now.clock_ms, .unix_ms = 0});  // nothing is due: G4
  records_.clear();
  const MapTable& maps = keyspace.map_table();
  const auto copy = [&](int db, Bytes key, const Entry& entry) {
    if (maps.sets().unlogged != 0 && !maps.policy_of(db, key).is_logged) return;
    append_value_record(records_, record_of_key(keyspace, now.unix_ms, db, key, entry), entry);
    if (!entry.stays()) return;
    const Bytes stick[] = {"STICK", key};
    append_record(records_,
                  {.flags = Record::kJoined, .db = static_cast<uint16_t>(db), .words = stick});
  };
  const bool more = walks_[index].slice(keyspace, copy,
                                        [this] { return records_.size() < kFrameRecordsBytesMax; });
  keyspace.set_time(now);
  append(index, records_);
  const bool had_large_value = records_.capacity() > 2 * kFrameRecordsBytesMax;
  if (had_large_value) std::string().swap(records_);
  return more;
}

}  // namespace cobnut::data_log
