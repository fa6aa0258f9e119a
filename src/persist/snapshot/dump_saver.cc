#include "persist/snapshot/dump_saver.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/clock.h"
#include "base/files.h"
#include "base/format.h"
#include "base/log.h"
#include "base/machine_memory.h"
#include "base/numbers.h"
#include "base/text.h"
#include "base/yield.h"
#include "config/option_table.h"
#include "executor/locks/shard_guard.h"
#include "executor/stores/outbox_records.h"
#include "persist/log_reserve.h"
#include "persist/plain_bytes.h"
#include "persist/snapshot/dump_file.h"
#include "persist/snapshot/staged_dump.h"
#include "persist/snapshot/warm_snapshot.h"
#include "rdb/crc64.h"
#include "server_state/compression.h"
#include "server_state/loaded_hashes.h"

namespace cobnut {
namespace {

// The pauses after a failure.
constexpr int64_t kSavePauseMsMin = 5000, kDumpPauseMsMax = 60'000;

constexpr int64_t kSnapshotFirstMs = 1000;  // that BGSAVE waits for one that was refused

int64_t now_s() { return wall_clock_ms() / 1000; }

// Tells a file from each one that takes its place. 0: there is none.
uint64_t stamp_of_dump(const std::string& path) {
  struct stat about {};
  if (stat(path.c_str(), &about) != 0) return 0;
  const uint64_t parts[] = {about.st_dev, about.st_ino, static_cast<uint64_t>(about.st_mtim.tv_sec),
                            static_cast<uint64_t>(about.st_mtim.tv_nsec)};
  return rdb::crc64(0, {reinterpret_cast<const char*>(parts), sizeof parts}) | 1;
}

}  // namespace

DumpSaver::DumpSaver(Server& server) : server_(server), writer_(server) {
  server.saving.saver = this;
  server.saving.last_save_s.store(now_s());
}

DumpSaver::~DumpSaver() { end(); }

void DumpSaver::end() {
  ends_.store(true);
  cancelled_.store(true);
  if (thread_.joinable()) thread_.join();
}

uint64_t DumpSaver::changes() const { return server_.sums.sizes().changes; }

// ---- SAVE, the start and the end

void DumpSaver::saved(uint64_t changes_before) {
  SaveState& saving = server_.saving;
  saving.changes_saved.store(changes_before);
  saving.last_save_s.store(now_s());
  set_last_ok(true);
  retries_.store(false);
  saving.saves.fetch_add(1);
}

// A BGSAVE that runs has older data than the file that is about to become dump.rdb.
void DumpSaver::discard_bgsave() {
  if (server_.saving.running.load()) writer_.abandon();
  const MutexLock lock(replacing_);
  cancelled_.store(true);
}

Status DumpSaver::adopt(StagedDump& dump) {
  discard_bgsave();
  RETURN_IF_ERROR(dump.replace());
  own_stamp_.store(stamp_of_dump(dump_path(server_.options.current())));
  server_.saving.changes_saved.store(changes());
  return Ok{};
}

Status DumpSaver::save() {
  const Lifecycle::LongStep step(server_.lifecycle);
  discard_bgsave();
  const std::string path = dump_path(server_.options.current());
  const uint64_t before = changes();
  const int64_t began_ms = monotonic_clock_ms();
  Status written = write_dump(server_, path);
  if (!written.ok()) {
    log::warning("save", "saving failed: {}", written.error());
    return written;
  }
  own_stamp_.store(stamp_of_dump(path));
  saved(before);
  log::info("save", "{} is written ms={}", path, monotonic_clock_ms() - began_ms);
  return written;
}

bool DumpSaver::is_dump_own() {
  discard_bgsave();
  const uint64_t stamp = stamp_of_dump(dump_path(server_.options.current()));
  return stamp != 0 && stamp == own_stamp_.load();
}

void DumpSaver::retire_dump() {
  const std::string path = dump_path(server_.options.current()), away = path + ".outdated";
  if (const Status moved = rename_durably(path, away); !moved.ok())
    return log::warning("save", "the next start brings old values back: {}", moved.error());
  log::info("save", "{} lacks the last changes, so it is moved to {}", path, away);
}

Status DumpSaver::reload(const Reload& how) {
  const Lifecycle::LongStep step(server_.lifecycle);
  if (how.flush) drop_everything(server_);
  auto loaded = load_dump(server_, dump_path(server_.options.current()), {.replaces = how.merge});
  if (!loaded.ok()) {
    log::warning("save", "DEBUG RELOAD: {}", loaded.error());
    return Error{"Error trying to load the RDB dump, check server logs."};
  }
  server_.saving.changes_saved.store(changes());
  return Ok{};
}

Status DumpSaver::load_at_start(std::optional<ReplicationCheckpoint>* checkpoint) {
  const OptionsReadGuard reads(server_.options);
  const Options& options = server_.options.current();
  if (has_fresh_warm_snapshot(options) && load_warm_snapshot(checkpoint)) return Ok{};
  const std::string path = dump_path(options);
  if (access(path.c_str(), F_OK) != 0) {
    if (errno == ENOENT) return Ok{};
    return Error{"cannot look for " + path + ": " + strerror(errno)};
  }
  if (const Status loaded = load_file(path, checkpoint); !loaded.ok()) {
    return Error{loaded.error() +
                 "; to start without it, move the file away, or name another dbfilename"};
  }
  own_stamp_.store(stamp_of_dump(path));
  return Ok{};
}

// Returns false if it cannot be loaded. A cache then starts cold. After keys were dropped, no
// replica may go on from the old offset.
bool DumpSaver::load_warm_snapshot(std::optional<ReplicationCheckpoint>* checkpoint) {
  const Status loaded = load_file(warm_snapshot_path(server_.options.current()), checkpoint);
  if (!loaded.ok()) log::warning("save", "this start is cold: {}", loaded.error());
  const std::span<Shard* const> shards = server_.shards.all();
  lock_shards(server_, shards);
  if (!loaded.ok()) drop_everything(server_);
  if (loaded.ok() && drop_outdated_warm_keys(server_)) checkpoint->reset();
  publish_all_memory(shards);
  unlock_shards(server_, shards);
  return loaded.ok();
}

Status DumpSaver::load_file(const std::string& path,
                            std::optional<ReplicationCheckpoint>* checkpoint) {
  SaveState& saving = server_.saving;
  const int64_t began_ms = monotonic_clock_ms();
  saving.loading_began_s.store(now_s());
  const std::span<Shard* const> shards = server_.shards.all();
  lock_shards(server_, shards);
  advance_clocks(shards);
  LoadedHashShrinker shrinker(server_);
  const auto progress = [&](size_t bytes) {
    saving.loaded_bytes.store(bytes);
    shrinker.before_eviction();
    if (server_.compression.needs_recompression()) return;  // a loop would evict
    publish_all_memory(shards);
    unlock_shards(server_, shards);  // loops free what they replace
    lock_shards(server_, shards);
    advance_clocks(shards);
  };
  rdb::Origin origin;
  auto loaded = load_dump(server_, path, {.progress = progress, .origin = &origin});
  set_aside_at_start(server_, true);
  publish_all_memory(shards);
  unlock_shards(server_, shards);
  RETURN_IF_ERROR(loaded);
  if (origin.is_whole()) *checkpoint = {origin.id, origin.offset, static_cast<uint16_t>(origin.db)};
  log::info("save", "{} is loaded keys={} ms={}", path, *loaded, monotonic_clock_ms() - began_ms);
  return Ok{};
}

void DumpSaver::end_loading() { server_.saving.changes_saved.store(changes()); }

// ---- BGSAVE

// The thread is made while all shards are held, which I2 forbids: who asked for the save is to hear
// whether there is one. It comes to the shards when the caller has left them.
Saver::Begun DumpSaver::begin(bool schedule) {
  SaveState& saving = server_.saving;
  if (saving.running.load()) {
    if (schedule) again_.store(true);
    return schedule ? Begun::kScheduled : Begun::kBusy;
  }
  if (saving.snapshot_runs.load()) {
    again_.store(true);
    return Begun::kScheduled;
  }
  path_ = dump_path(server_.options.current());
  form_ = dump_form(server_.options.current());
  origin_ = origin_now(server_);
  reserve_ = snapshot_reserve(server_.options.current(), server_.aof);
  changes_before_ = changes();
  saving.began_s.store(now_s());
  cancelled_.store(false);
  retries_.store(false);
  Result<Thread> started = start_thread(
      "bgsave", [this] { run(); }, ThreadKind::kSave);
  if (!started.ok()) {
    failed(started.error());
    return Begun::kFailed;
  }
  thread_ = std::move(*started);
  writer_.begin(form_);
  saving.running.store(true);
  return Begun::kBegun;
}

bool DumpSaver::cancel() {
  const bool was_scheduled = again_.exchange(false);
  const bool was_given_up = retries_.exchange(false);
  if (!server_.saving.running.load()) return was_scheduled || was_given_up;
  cancelled_.store(true);
  writer_.abandon();
  return true;
}

void DumpSaver::restart() {
  if (!cancel()) return;
  discard_bgsave();
  begin(true);
}

void DumpSaver::begin_soon() {
  if (beginning_.exchange(true)) return;
  post_with_all_shards(server_, [this] {
    begin(false);
    beginning_.store(false);
  });
}

Result<std::unique_ptr<rdb::FileWriter>> DumpSaver::create_bgsave_file() {
  const DiskWait::Scope waits(&writer_.disk_wait());
  return rdb::FileWriter::create(path_, form_, "bgsave-");
}

Status DumpSaver::write_bgsave(bool* has_met_reserve) {
  auto file = create_bgsave_file();
  RETURN_IF_ERROR(file);
  (*file)->keep_free(reserve_);
  (*file)->note_waits_in(writer_.disk_wait());
  const auto goes_on = [this]() -> Status {
    return cancelled_.load() ? Error{"cancelled"} : Status(Ok{});
  };
  write_origin(**file, origin_);
  writer_.write_side_data(**file);
  Status written = writer_.write_keys(**file, goes_on);
  writer_.end();  // No writer waits while the file is synced, renamed or deleted.
  if (written.ok()) written = (*file)->finish();
  *has_met_reserve = (*file)->has_met_reserve();
  RETURN_IF_ERROR(written);
  drop_cached_pages(path_);  // Otherwise replace() would free them all in one system call.
  const MutexLock lock(replacing_);
  if (cancelled_.load()) return Error{"cancelled"};
  RETURN_IF_ERROR((*file)->replace());
  own_stamp_.store(stamp_of_dump(path_));
  return Ok{};
}

// Writes may be refused until the next attempt. So the pause grows only with what an attempt costs.
void DumpSaver::failed(const std::string& why, int64_t took_ms, bool has_met_reserve) {
  log::warning("save", "BGSAVE failed: {}", why);
  has_met_reserve_.store(has_met_reserve);
  save_retry_ms_.store(monotonic_clock_ms() +
                       std::clamp(10 * took_ms, kSavePauseMsMin, kDumpPauseMsMax));
  set_last_ok(false);
}

void DumpSaver::run() {
  SaveState& saving = server_.saving;
  const int64_t began_ms = monotonic_clock_ms();
  bool has_met_reserve = false;
  const Status written = write_bgsave(&has_met_reserve);
  const int64_t took_ms = monotonic_clock_ms() - began_ms;
  writer_.end();
  saving.last_took_s.store(took_ms / 1000);
  if (written.ok()) {
    saved(changes_before_);
    stall_pause_ms_.reset();
    log::info("save", "BGSAVE: {} is written ms={}", path_, took_ms);
  } else if (retries_.load()) {
    // Each attempt may pause writers again, so the pause doubles with each stall in a row.
    save_retry_ms_.store(monotonic_clock_ms() + stall_pause_ms_.grow());
    log::info("save", "the disk has answered, so BGSAVE is tried again after seconds={}",
              stall_pause_ms_.pause() / 1000);
  } else if (cancelled_.load()) {
    log::info("save", "BGSAVE was cancelled");
  } else {
    failed(written.error(), took_ms, has_met_reserve);
  }
  finished_.store(true);
}

// ---- snapshots for replicas

bool DumpSaver::has_turn_for_snapshot() {
  if (monotonic_clock_ms() < snapshot_retry_ms_.load()) return false;
  if (server_.saving.running.load()) snapshot_refused_ms_.store(monotonic_clock_ms());
  return !writes() && !ends_.load();
}

std::shared_ptr<SyncSnapshot> DumpSaver::begin_snapshot(const SyncSnapshot::Request& order) {
  if (!has_turn_for_snapshot()) return nullptr;
  const Options& options = server_.options.current();
  rdb::FileForm form = dump_form(options);
  form.deadlines = order.deadlines;
  form.backlen = order.backlen.value_or(form.backlen);
  form.header = order.header;
  form.refused_losses = order.refused_losses;
  reserve_ = snapshot_reserve(options, server_.aof);
  auto snapshot = std::make_shared<SyncSnapshot>(order.on_change);
  Result<Thread> started = start_thread(
      "snapshot",
      [this, order, form, directory = options.dir, weak = std::weak_ptr(snapshot)] {
        const Status written = write_sync_snapshot(weak, order, directory, form);
        writer_.end();
        const auto there = weak.lock();
        // A refusal must not delay the snapshots of other replicas.
        const bool is_refused = !written.ok() && written.error().starts_with(rdb::kRefusalOfCopy);
        if (there != nullptr || writer_.is_abandoned()) note_snapshot(written.ok() || is_refused);
        if (there != nullptr) there->end(written);
        finished_.store(true);
      },
      ThreadKind::kSave);
  if (!started.ok()) {
    log::warning("replication", "cannot start a thread for a full sync: {}", started.error());
    return nullptr;
  }
  thread_ = std::move(*started);
  writer_.begin(form);
  sync_snapshot_ = snapshot;
  server_.saving.began_s.store(now_s());
  server_.saving.snapshot_runs.store(true);
  snapshot_refused_ms_.store(0);
  return snapshot;
}

// Replicas ask again at once, whatever has failed. So each failure in a row doubles the pause.
void DumpSaver::note_snapshot(bool is_whole) {
  if (is_whole) return snapshot_pause_ms_.reset();
  const int64_t pause_ms = snapshot_pause_ms_.grow();
  if (ends_.load()) return;
  snapshot_retry_ms_.store(monotonic_clock_ms() + pause_ms);
  log::warning("replication", "a snapshot has failed, so the next full sync waits seconds={}",
               pause_ms / 1000);
}

// In memory it needs about the room that the keys would without compression, layouts and the tier.
bool DumpSaver::has_room_in_memory() const {
  return 2 * (server_.budget.used() + bytes_spared(server_)) < available_memory();
}

Result<std::unique_ptr<rdb::FileWriter>> DumpSaver::create_sync_file(const std::string& directory,
                                                                     const rdb::FileForm& form) {
  const DiskWait::Scope waits(&writer_.disk_wait());
  auto file = rdb::FileWriter::create_unnamed(directory, form);
  if (file.ok()) (*file)->keep_free(reserve_);
  if (file.ok() && has_room_in_memory()) (*file)->allow_move_to_memory();
  if (!file.ok() && has_room_in_memory()) file = rdb::FileWriter::create_unnamed("", form);
  return file;
}

// It does not touch dump.rdb, nor what INFO tells of the last save. If it fails, its replicas try
// again.
Status DumpSaver::write_sync_snapshot(const std::weak_ptr<SyncSnapshot>& snapshot,
                                      const SyncSnapshot::Request& order,
                                      const std::string& directory, const rdb::FileForm& form) {
  auto file = create_sync_file(directory, form);
  RETURN_IF_ERROR(file);
  rdb::FileWriter& writer = **file;
  writer.note_waits_in(writer_.disk_wait());
  const auto grow = [&]() -> Status {
    if (ends_.load()) return Error{"the server stops"};
    const auto there = snapshot.lock();
    if (there == nullptr) return Error{"no replica needs it any more"};
    return there->grow(writer.file(), writer.written());
  };
  if (order.with_functions) writer_.write_side_data(writer);
  Status written = order.with_keys ? writer_.write_keys(writer, grow) : Ok{};
  writer_.end();  // No writer waits while trailing_fields does, or while the file is deleted.
  RETURN_IF_ERROR(written);
  if (order.trailing_fields) {
    for (const auto& [name, text] : order.trailing_fields()) writer.add_aux_field(name, text);
  }
  written = writer.finish();
  return written.ok() ? grow() : std::move(written);
}

// ---- a disk that hangs

void DumpSaver::watch_for_stall() {
  if (!writer_.is_stalled() || checks_stall_.exchange(true)) return;
  post_with_all_shards(server_, [this] {
    give_up_if_stalled();
    checks_stall_.store(false);
  });
}

// The status becomes an error, but the write guard stays as it is: the save ends so that writes can
// go on. REQUIRES: all shards are held.
void DumpSaver::give_up_if_stalled() {
  if (!writer_.is_stalled()) return;
  if (server_.saving.running.load()) {
    retries_.store(true);
    cancelled_.store(true);
    server_.saving.last_ok.store(false);
  }
  has_unreported_stall_.store(true);
  writer_.abandon();
}

void DumpSaver::report_stall() {
  if (!has_unreported_stall_.exchange(false)) return;
  const std::string why =
      formatted("its disk has made no progress for {} seconds while writes waited",
                SnapshotWriter::kStallMs / 1000);
  const bool is_bgsave = server_.saving.running.load();
  if (const auto snapshot = sync_snapshot_.lock(); snapshot != nullptr && !is_bgsave)
    snapshot->end(Error{why});
  log::warning("save",
               "{} is given up: {}. Writes go on, and it is tried again when the disk answers",
               is_bgsave ? "BGSAVE" : "the snapshot for a full sync", why);
}

// ---- ten times a second

bool DumpSaver::save_point_reached() const {
  const std::vector<std::string> words = split_words(server_.options.current().save);
  const int64_t elapsed_s = now_s() - server_.saving.last_save_s.load();
  for (size_t i = 0; i + 1 < words.size(); i += 2) {
    const int64_t seconds = parse_int(words[i]).value_or(INT64_MAX);
    const auto least = static_cast<uint64_t>(parse_int(words[i + 1]).value_or(INT64_MAX));
    if (elapsed_s < seconds) continue;
    if (changes() - server_.saving.changes_saved.load() >= std::max<uint64_t>(least, 1))
      return true;
  }
  return false;
}

void DumpSaver::tick() {
  const bool has_finished = finished_.exchange(false);
  report_stall();  // before the next snapshot can begin
  writer_.free_abandoned();
  watch_for_stall();
  if (has_finished) {
    thread_.join();
    // As soon as one flag is clear, a loop may begin the next thread and set the other flag.
    if (!server_.saving.running.exchange(false)) server_.saving.snapshot_runs.store(false);
  }
  const OptionsReadGuard reads(server_.options);
  if (writes()) return writer_.set_delay(server_.options.current().rdb_key_save_delay);
  if (monotonic_clock_ms() - snapshot_refused_ms_.load() < kSnapshotFirstMs) return;
  if (again_.exchange(false)) return begin_soon();
  const bool waits = !server_.saving.last_ok.load() && monotonic_clock_ms() < save_retry_ms_.load();
  if (!waits && (retries_.load() || save_point_reached())) begin_soon();
}

// ---- before a command writes

// A save that has stopped at the reserve did so to let writes go on, and the log keeps them.
bool DumpSaver::refuses_writes() const {
  const Options& options = server_.options.current();
  if (has_met_reserve_.load() && options.appendonly) return false;
  return !server_.saving.last_ok.load() && options.stop_writes_on_bgsave_error &&
         !options.save.empty();
}

void DumpSaver::set_last_ok(bool is_ok) {
  server_.saving.last_ok.store(is_ok);
  server_.write_guards.set(WriteGuard::kSaver, !is_ok);
}

}  // namespace cobnut
