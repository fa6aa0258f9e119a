#include "persist/aof/aof_manager.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/random.h"
#include "command_api/changes/effects.h"
#include "config/config_command.h"
#include "executor/locks/shard_guard.h"
#include "executor/stores/outbox_records.h"
#include "persist/aof/compactor/log_verify.h"
#include "persist/aof/compactor/unlogged_maps.h"
#include "persist/aof/files/log_backup.h"
#include "persist/aof/files/off_mark.h"
#include "persist/aof/replay/last_run.h"
#include "persist/aof/replay/log_start.h"
#include "persist/aof/replay/redis_files.h"
#include "persist/snapshot/aof_import.h"
#include "persist/snapshot/dump_file.h"
#include "server_state/stores.h"

namespace cobnut::aof {
namespace {

constexpr std::chrono::milliseconds kPoll{1};
constexpr uint64_t kShortDiskBytes = 4 << 20;  // free space, for a lower min-free-disk

std::string directory_of(const Options& options) { return options.dir + "/log"; }

OnCorruption on_corruption(LogCorrupt option) {
  return option == LogCorrupt::kCut    ? OnCorruption::kCut
         : option == LogCorrupt::kSkip ? OnCorruption::kSkip
                                       : OnCorruption::kStop;
}

// An AOF that is only implied goes on with no log that the last run did not use.
Result<std::unique_ptr<LogDirectory>> open_at_start(const Options& options) {
  if (!options.found.has_live_aof) {
    if (options.is_written("appendonly")) return LogDirectory::open(directory_of(options));
    RETURN_IF_ERROR(move_outdated_log_away(options.dir));
  }
  auto opened = LogDirectory::open(directory_of(options));
  if (opened.ok()) return opened;
  return Error{opened.error() + ". To start without the AOF, set appendonly no"};
}

// Returns false if there are no append-only files of Redis to load.
Result<bool> import_at_start(Server& server, const Options& options) {
  if (!options.is_written("appendonly") && is_redis_aof_older_than_snapshots(options)) return false;
  return import_aof(server, options.dir,
                    {.directory = options.appenddirname,
                     .name = options.appendfilename,
                     .cuts_torn_end = options.aof_load_truncated});
}

void warn_of_turned_off_log(const Options& options) {
  log::warning("aof",
               "the AOF in {} was loaded. It lacks the changes that were made with appendonly no "
               "after its end",
               directory_of(options));
}

}  // namespace

AofManager::AofManager(Server& server, ChangeFeed& feed)
    : server_(server),
      feed_(feed),
      writer_(server, feed.stream(),
              [this] {
                compactor_.hurry();
                compactor_.begin();
              }),
      compactor_(server, feed, writer_, [this] { after_compaction(); }) {
  server.aof.log = this;
}

AofManager::~AofManager() { end(); }

Options AofManager::options_now() const {
  const OptionsReadGuard reads(server_.options);
  return server_.options.current();
}

void AofManager::copy_options(const Options& options) {
  writer_.set_fsync_policy(options.appendfsync);
  writer_.set_free_least(options.min_free_disk);
  always_.store(options.appendfsync == AppendFsync::kAlways);
  compactor_.set_limits(options);
}

// ---- the start

Status AofManager::check_log_is_free() const {
  const Options options = options_now();
  if (options.appendonly && is_log_locked(options.dir)) RETURN_IF_ERROR(open_at_start(options));
  return Ok{};
}

Status AofManager::load_at_start(DumpSaver& saver) {
  const Options options = options_now();
  copy_options(options);
  RETURN_IF_ERROR(check_no_restore(options.dir));
  if (!options.appendonly) {
    const std::string newer = warn_of_unread(options);
    if (newer == directory_of(options)) dump_at_start_ = fingerprint_of(dump_path(options));
    return saver.load_at_start(&checkpoint_);
  }
  auto directory = open_at_start(options);
  RETURN_IF_ERROR(directory);
  if (options.archive_url.empty()) {
    LogTail::remove_links(directory_of(options));
  } else {
    inherited_tail_ = LogTail::inherit(directory_of(options));
    writer_.set_first_tail(inherited_tail_);
  }
  post_with_all_shards(server_, [this] { keep_locations(true); }).wait();
  if (is_dump_newer(options, directory_of(options)))
    return load_dump_instead(options, saver, std::move(*directory));
  const ReadOptions how{.on_corruption = on_corruption(options.log_corrupt),
                        .cuts_torn_end = options.aof_load_truncated};
  const auto then = [&](const LoadedLog& begun) {
    return begun.log_id == 0 ? Status(Ok{}) : write_on(options, begun, std::move(*directory));
  };
  const std::string newer = newer_redis_file(options, **directory);
  const bool was_turned_off = read_off_mark(directory_of(options)).last != 0;
  cut_unfinished_copies(**directory, std::max(options.min_free_disk, kShortDiskBytes));
  auto begun = load_log(server_, directory_of(options),
                        {.read = how, .then = then, .tail = inherited_tail_.get()});
  RETURN_IF_ERROR(begun);
  if (begun->log_id != 0) {
    if (!server_.aof.lacks_keys.load()) checkpoint_ = begun->checkpoint;
    if (begun->has_damage) write_anew();
    if (!newer.empty()) warn_of(newer);
    if (newer.empty() && was_turned_off) warn_of_turned_off_log(options);
    return Ok{};
  }
  auto imported = import_at_start(server_, options);
  RETURN_IF_ERROR(imported);
  if (!*imported) {
    RETURN_IF_ERROR(saver.load_at_start(&checkpoint_));
  }
  return begin_log(begun->next_number, std::move(*directory));
}

// After the log that was loaded. REQUIRES: all shards are held.
Status AofManager::write_on(const Options& options, const LoadedLog& begun,
                            std::unique_ptr<LogDirectory> directory) {
  const bool lacks_keys = server_.aof.lacks_keys.load();
  const bool had_unlogged = lacks_keys && drop_unlogged_keys(server_);
  if (begun.checkpoint &&
      !lacks_keys) {  // replicas that go on from there must hear of every removal
    for (Shard* shard : server_.shards) shard->keyspace.leave_expiry_to_master(true);
  }
  server_.aof.base_bytes.store(std::min(begun.live_bytes, entry_bytes(server_)));
  const FileHeader first{.number = begun.next_number,
                         .from = begun.from,
                         .marks = begun.marks,
                         .log_id = begun.log_id};
  writer_.drain_room().add_all();
  Status writes = write_from(first, std::move(directory), begun.has_damage);
  RETURN_IF_ERROR(writes);
  compactor_.resume_after(begun.live_bytes, begun.has_locations);
  compactor_.walk().resume_after(begun.swaps, begun.fragmented);
  if (!begun.removals.empty()) feed_.write_for_log(begun.removals);
  if (had_unlogged || (lacks_keys && begun.checkpoint))
    forget_unlogged_keys(server_.maps.in_force());
  judge_outbox(directory_of(options), begun.ends_cleanly);
  return writes;
}

// REQUIRES: all shards are held.
void AofManager::judge_outbox(const std::string& directory, bool ends_cleanly) {
  const bool is_snapshot = has_snapshot_mark(directory);
  server_.stores.has_read_log = !is_snapshot;
  server_.stores.has_all_changes = ends_cleanly && !is_snapshot;
  const std::string records = set_aside_at_start(server_, is_snapshot);
  if (!records.empty()) feed_.write_for_log(records);
  is_snapshot_ = is_snapshot;
}

// The mark stays until the disk has all that follows from it, for the outbox and for the cluster.
void AofManager::unmark_snapshot() {
  if (!is_snapshot_) return;
  post_with_all_shards(server_, [this] {
    if (settle().ok()) remove_snapshot_mark(path());
  }).wait();
}

// The files of the old log stay until the new one holds all keys.
Status AofManager::load_dump_instead(const Options& options, DumpSaver& saver,
                                     std::unique_ptr<LogDirectory> directory) {
  log::info("aof",
            "{} was saved after the AOF in {} was turned off, so it is loaded instead, and a new "
            "AOF is started",
            options.dbfilename, directory->path());
  RETURN_IF_ERROR(saver.load_at_start(&checkpoint_));
  auto number = directory->next_number();
  RETURN_IF_ERROR(number);
  return begin_log(*number, std::move(directory));
}

std::string AofManager::warn_of_unread(const Options& options) {
  std::string unread = log_newer_than_dump(options);
  if (unread.empty()) return unread;
  log::warning(
      "aof",
      "{} is newer than {}, and is not read, since appendonly is no. To load its keys, stop this "
      "server and start it with appendonly yes; CONFIG SET appendonly yes replaces them",
      unread, options.dbfilename);
  return unread;
}

void AofManager::warn_of(const std::string& newer) const {
  log::warning("aof",
               "{} is newer than the AOF in {}, which was loaded. To load what Redis has written, "
               "stop this server, move that directory away and start again",
               newer, path());
}

// The damage goes with its files. Until then, a start with log-corrupt stop would find it again.
void AofManager::write_anew() {
  log::info("aof", "parts of the AOF were skipped, so it is being rewritten");
  compactor_.hurry();
  compactor_.begin();
}

// What dump.rdb has brought is not in the log yet. A first number above 1 means that there are
// files of an older log, which must not count any more, even if there is no key.
Status AofManager::begin_log(uint32_t number, std::unique_ptr<LogDirectory> directory) {
  FileHeader first{.number = number, .log_id = secure_random()};
  bool beside_data = false;
  Status writes = Ok{};
  post_with_all_shards(server_, [&] {
    beside_data = has_data() || number > 1;
    if (beside_data) first.flags = FileHeader::kBesideData;
    writes = write_from(first, std::move(directory));
  }).wait();
  if (writes.ok() && !beside_data) compactor_.resume_after(0, true);
  return writes.ok() && beside_data ? write_first_compaction() : writes;
}

// REQUIRES: all shards are held.
Status AofManager::write_from(const FileHeader& first, std::unique_ptr<LogDirectory> directory,
                              bool has_damage) {
  ASSERT(server_.shards.are_all_held());  // E2
  set_path(directory->path());
  RETURN_IF_ERROR(begin_writer(std::move(directory), first, has_damage));
  server_.aof.on.store(true);
  server_.aof.gates_replies.store(always_.load());
  feed_.add_reader(writer_.reader(), this);
  return Ok{};
}

// With the thread of the compactions, so that a rewrite never finds that it cannot be made.
Status AofManager::begin_writer(std::unique_ptr<LogDirectory> directory, const FileHeader& first,
                                bool has_damage) {
  RETURN_IF_ERROR(compactor_.start());
  Status begun = writer_.begin(std::move(directory), first, has_damage);
  compactor_.fit_files_to_disk();
  return begun;
}

// Nobody is served before it is over. Otherwise a start after a crash would load the old file
// again, and what clients had written since then would be lost.
Status AofManager::write_first_compaction() {
  compactor_.set_awaited(true);
  compactor_.begin();
  return finish_first_compaction();
}

Status AofManager::finish_first_compaction() {
  compactor_.set_awaited(true);
  Status finished = await_all_keys();
  compactor_.set_awaited(false);
  return finished;
}

Status AofManager::await_all_keys() {
  const AppendOnlyLogState& aof = server_.aof;
  const uint64_t shortages = compactor_.shortages();
  const auto is_wanted = [this] {  // until appendonly no, or SHUTDOWN NOSAVE
    return server_.aof.on.load() && server_.lifecycle.shutdown_may_wait();
  };
  const auto has_all = [this] { return is_whole() && compactor_.has_served(refill_.load()); };
  if (is_wanted() && !has_all()) compactor_.hurry();
  while (is_wanted() && !has_all()) {
    if (!aof.write_ok.load() || compactor_.shortages() != shortages)
      return Error{path() + ": the AOF cannot be written; free some space on its disk"};
    if (const std::string obstacle = compactor_.obstacle(); !obstacle.empty())
      return Error{path() + ": the AOF does not hold all keys yet: " + obstacle};
    const bool rests = !aof.compaction_scheduled.load() && !aof.compaction_runs.load();
    if (rests && is_wanted() && !has_all()) compactor_.begin();  // the last one has lacked room
    std::this_thread::sleep_for(kPoll);
  }
  return Ok{};
}

std::string AofManager::path() const {
  const MutexLock guard(mutex_);
  return path_;
}

void AofManager::set_path(const std::string& path) {
  directory_id_ = directory_id(path);
  const MutexLock guard(mutex_);
  path_ = path;
}

// REQUIRES: all shards are held.
bool AofManager::has_data() const {
  const bool has_keys = std::ranges::any_of(
      server_.shards, [](const Shard* shard) { return shard->keyspace.stats().keys.get() != 0; });
  return has_keys || !server_.side_data.empty();
}

// ---- the end

Status AofManager::settle() {
  if (!server_.aof.on.load()) return Ok{};
  return writer_.while_quiescent([] { return Status(Ok{}); });
}

void AofManager::begin_stop() { compactor_.end(); }

void AofManager::end() { writer_.end(); }

// ---- changes

// REQUIRES: all shards are held.
void AofManager::keep_locations(bool keeps) {
  DEBUG_ASSERT(server_.shards.are_all_held());  // A1, E2
  for (Shard* shard : server_.shards) shard->keyspace.keep_locations(keeps);
  writer_.drain_room().clear();
}

void AofManager::appended(const Effects& effects, uint32_t serial) {
  for (Shard* shard : effects.shards())
    shard->keyspace.locations().note_file(LogLocation::Area::kStream, serial);
  compactor_.walk().note_changes(effects);
  bool may_change_collection = false;
  for (const Effects::Change& change : effects.changes()) {
    if (change.event == Event::kSet) continue;
    may_change_collection = true;
    if (change.whole == Effects::Change::Whole::kSwapped)
      compactor_.walk().swap_databases(serial, change.db, change.other_db);
  }
  if (may_change_collection) writer_.drain_room().follow(effects);
  if (effects.moved_in().empty()) return;
  for (const Effects::Moved& moved : effects.moved_in())
    compactor_.walk().note_moved_in(moved.db, moved.key);
  for (const Effects::Change& change : effects.changes()) {
    if (change.kind == Mutation::Kind::kRemoved && !change.is_whole())
      compactor_.walk().note_moved_out(change.db, change.key);
  }
}

std::string AofManager::refusal(DiskUse use) const {
  return server_.aof.on.load() ? writer_.refusal(use) : std::string();
}

uint64_t AofManager::room_for_changes() const {
  const uint64_t until = writer_.changes_until();
  return until - std::min(until, appended());
}

// ---- compactions

bool AofManager::begin_compaction() {
  if (!server_.aof.on.load()) return ask_for_single_rewrite();
  const bool runs = server_.aof.compaction_runs.load();
  writer_.retry_soon();
  compactor_.begin();
  return !runs;
}

void AofManager::tick() {
  const AppendOnlyLogState& aof = server_.aof;
  end_refill();
  watch_single_rewrite();
  watch_suspension();
  compactor_.fit_files_to_disk();
  if (was_suspended_) return;
  if (!aof.on.load() || aof.compaction_runs.load() || aof.compaction_scheduled.load()) return;
  if (compactor_.is_due()) begin_generational_compaction();
}

// A suspended log has no compactions, and the log that follows it needs a full one (W11).
void AofManager::watch_suspension() {
  const bool is_suspended = writer_.is_suspended() && server_.aof.on.load();
  const bool has_ended = std::exchange(was_suspended_, is_suspended) && !is_suspended;
  if (is_suspended) {
    compactor_.cancel();
    server_.aof.compaction_ok.store(false);
    writer_.set_live_bytes(compactor_.estimate_living());
  } else if (has_ended && server_.aof.on.load() && !is_whole()) {
    compactor_.hurry();
    compactor_.begin();
  }
}

// ---- maps

// Old values must not come back when the persistence of a map is turned on again. No reply about
// such a map waits for the disk, so this waits instead. REQUIRES: all shards are held.
void AofManager::forget_unlogged_keys(const MapTable& maps) {
  feed_.write_for_log(clear_records(maps));
  compactor_.walk().spoil_partial_copy();  // These records may delete its first parts.
  if (const Status settled = settle(); !settled.ok()) {
    log::warning("aof", "the AOF may still hold keys of a map without persistence: {}",
                 settled.error());
  }
}

void AofManager::follow_maps(const MapTable& before, const MapTable& after) {
  if (leaves_out_more(before, after)) forget_unlogged_keys(after);
  if (!leaves_out_more(after, before)) return;
  writer_.break_tail();
  refill_.store(compactor_.begin());
}

// The main thread does not wait for the shards, since a slow script may hold them.
void AofManager::end_refill() {
  uint64_t request = refill_.load();
  const bool is_over = compactor_.has_served(request) || !server_.aof.on.load();
  if (request == 0 || !is_over || !refill_.compare_exchange_strong(request, 0)) return;
  post_with_all_shards(server_, [this] {
    if (refill_.load() == 0) server_.maps.end_refill();  // else another one has begun
  });
}

// ---- CONFIG SET

Status AofManager::follow(const Options& before, const Options& after) {
  copy_options(after);
  Status status = Ok{};
  if (after.appendonly && !before.appendonly) status = turn_on(after);
  if (after.appendonly && before.appendonly && after.dir != before.dir)
    status = change_directory(after);
  if (!after.appendonly && before.appendonly) turn_off(before);
  if (!status.ok()) {
    copy_options(before);
    return status;
  }
  if (after.appendonly && (!before.appendonly || after.dir != before.dir))
    note_log_use(after.dir, true);
  server_.aof.gates_replies.store(after.appendonly && always_.load());
  // Every waiting client checks whether it still has to wait.
  server_.positions_moved();
  server_.resume_clients();
  return Ok{};
}

// The log begins beside the keys that are there, and counts from the end of its first compaction
// on.
Status AofManager::begin_beside_data(const std::string& path) {
  std::unique_ptr<LogDirectory> directory;
  if (path != this->path() || directory_id(path) != directory_id_) {
    auto opened = LogDirectory::open(path);
    RETURN_IF_ERROR(opened);
    directory = std::move(*opened);
  }
  FileHeader first{.flags = FileHeader::kBesideData, .number = 1, .log_id = secure_random()};
  Status begun = Ok{};
  if (writer_.runs()) {
    begun = writer_.begin_anew(std::move(directory), first);
  } else {
    auto number = directory->next_number();
    RETURN_IF_ERROR(number);
    first.number = *number;
    // An older log was off since the start.
    if (first.number > 1 && read_off_mark(path).last == 0)
      write_off_mark(*directory, {.last = first.number - 1, .dump = dump_at_start_});
    begun = begin_writer(std::move(directory), first, false);
  }
  if (begun.ok()) set_path(path);
  return begun;
}

Status AofManager::begin_recording(const Options& options) {
  RETURN_IF_ERROR(begin_beside_data(directory_of(options)));
  keep_locations(true);
  feed_.add_reader(writer_.reader(), this);
  return Ok{};
}

Status AofManager::turn_on(const Options& options) {
  end_single_rewrite();
  if (Status begun = begin_recording(options); !begun.ok())
    return config_set_failed("appendonly", begun.error());
  server_.aof.on.store(true);
  compactor_.begin();
  return Ok{};
}

// The directory before keeps all that was changed until now. Nobody has to hold shards: each change
// is in the old log or in the new one, and the compaction copies what the new one lacks.
Status AofManager::change_directory(const Options& options) {
  const std::string before = path(), after = directory_of(options);
  Status begun = begin_beside_data(after);
  compactor_.begin();  // also after an error, which has ended the one that ran
  if (!begun.ok()) return config_set_failed("dir", begun.error());
  log::info("aof",
            "the AOF continues in {}; when INFO shows aof_rewrite_in_progress:0 and "
            "aof_rewrite_scheduled:0, {} is no longer needed",
            after, before);
  return Ok{};
}

void AofManager::turn_off(const Options& before) {
  server_.aof.on.store(false);
  server_.aof.failed.store(false);
  server_.write_guards.set(WriteGuard::kLog, false);
  compactor_.cancel();
  // A BGSAVE that runs writes older keys than the log has, so it begins again.
  server_.saving.saver->restart();
  writer_.turn_off(fingerprint_of(dump_path(before)));
  feed_.remove_reader(writer_.reader());  // now, since what it has not taken would be lost
  keep_locations(false);
}

// ---- DEBUG

// With appendonly no, it reads what there is of an earlier log, as Redis does. While a log does not
// hold everything yet, the one before it is too old to take the location of the keys in memory.
Status AofManager::reload() {
  const Lifecycle::LongStep step(server_.lifecycle);
  const Options& options = server_.options.current();
  const bool on = server_.aof.on.load();
  const std::string directory = on ? path() : directory_of(options);
  const auto load = [&] {
    Status loaded = reload_log(server_, directory,
                               {.cuts_torn_end = options.aof_load_truncated, .may_fall_back = !on});
    if (!loaded.ok() && on) compactor_.begin();  // a sound log again, of the keys in memory
    return loaded;
  };
  return writer_.runs() ? writer_.while_quiescent(load) : load();
}

Status AofManager::verify() {
  if (!compactor_.trusts_locations()) return Ok{};  // the next compaction copies all keys
  const Lifecycle::LongStep step(server_.lifecycle);
  return writer_.while_quiescent([this] { return verify_locations(server_, writer_.inventory()); });
}

Status AofManager::begin_anew() {
  feed_.stream().note_unrecorded_change();  // The last checkpoint is that of the old keys (E4).
  if (!server_.aof.on.load() && !is_rewriting_once()) return Ok{};
  Status begun = begin_beside_data(path());
  compactor_.begin();  // also after an error, which has ended the one that ran
  return begun;
}

}  // namespace cobnut::aof
