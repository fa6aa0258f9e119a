#include "persist/aof/replay/log_start.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <functional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/numbers.h"
#include "executor/tier/loading.h"
#include "keyspace/scopes.h"
#include "persist/aof/files/log_backup.h"
#include "persist/aof/files/log_newest.h"
#include "persist/aof/replay/log_applier.h"
#include "persist/aof/replay/log_replay.h"
#include "persist/aof/writer/log_tail.h"
#include "persist/snapshot/dump_file.h"
#include "server_state/compression.h"

namespace cobnut::aof {
namespace {

// The directory must not name what tidy() takes away (N2 of log_newest.h).
Status name_what_stays(const std::string& directory, const LogReader& reader) {
  const NewestFile& named = reader.newest();
  const uint32_t last = reader.next_number() - 1;
  const bool is_cut = !reader.files().empty() && reader.files().back().number == named.number &&
                      reader.end_offset() < named.bytes;
  if (named.number <= last && !is_cut) return Ok{};
  const std::string path = directory + "/" + kNewestName;
  // A full disk may have no room for another name. Without any, the log is read as it stands.
  if (write_newest(directory, {.number = last, .skipped_before = named.skipped_before}) != 0 &&
      unlink(path.c_str()) != 0)
    return disk_error("replace", path);
  return disk_status("sync", directory, sync_directory(directory));
}

// After a kill, they and the files before them are in the system's memory alone (W1).
Status name_provisional_files(const std::string& directory, const LogReader& reader) {
  for (const uint32_t number : reader.provisional()) {
    const std::string path = reader.path_of(number);
    for (const std::string& each : {reader.path_of(number - 1), path}) {
      RETURN_IF_ERROR(disk_status("sync", each, sync_file(each)));
    }
    if (rename(path.c_str(), (directory + "/" + file_name(number)).c_str()) != 0)
      return disk_error("rename", path);
    RETURN_IF_ERROR(disk_status("sync", directory, sync_directory(directory)));
  }
  return Ok{};
}

// Leaves only what counts, in an order that can be broken off anywhere: the next start comes to the
// same end.
Status tidy(const std::string& directory, const LogReader& reader, LogTail* tail) {
  RETURN_IF_ERROR(name_provisional_files(directory, reader));
  RETURN_IF_ERROR(name_what_stays(directory, reader));
  std::vector<uint32_t> left_out = reader.left_out();
  std::ranges::sort(left_out, std::greater());
  for (const uint32_t number : left_out) {
    const std::string path = reader.path_of(number);
    if (rename(path.c_str(), (path + ".dropped").c_str()) != 0) return disk_error("rename", path);
    log::warning("aof", "{} is ignored, and was renamed to {}.dropped", path, path);
  }
  if (!left_out.empty()) {
    RETURN_IF_ERROR(disk_status("sync", directory, sync_directory(directory)));
  }
  if (!reader.files().empty()) {
    const StoredFile& last = reader.files().back();
    const std::string path = reader.path_of(last.number);
    if (reader.end_offset() < last.bytes &&
        truncate(path.c_str(), static_cast<off_t>(reader.end_offset())) != 0)
      return disk_error("cut", path);
    // After a kill its end is in the system's memory alone.
    RETURN_IF_ERROR(disk_status("sync", path, sync_file(path)));
  }
  for (const uint32_t number : reader.needless()) {
    if (tail != nullptr && number < reader.from())
      tail->before_delete(directory, {.number = number});
    if (unlink(reader.path_of(number).c_str()) != 0 && errno != ENOENT)
      return disk_error("remove", reader.path_of(number));
  }
  for (const std::string& path : reader.needless_kept()) {
    if (unlink(path.c_str()) != 0 && errno != ENOENT) return disk_error("remove", path);
  }
  return Ok{};
}

LoadedLog begun_after(const LogReader& reader, const LogReplay& replay) {
  LoadedLog begun{.next_number = reader.next_number(),
                  .log_id = reader.log_id(),
                  .from = reader.from(),
                  .marks = reader.marks(),
                  .swaps = replay.swaps(),
                  .live_bytes = reader.older_bytes(),
                  .has_damage = reader.has_damage() || replay.failures() > 0,
                  .checkpoint = std::nullopt,
                  .ends_cleanly = reader.ends_cleanly() && replay.failures() == 0,
                  .fragmented = replay.fragmented(),
                  .removals = replay.removals()};
  if (replay.failures() == 0 && begun.removals.empty()) begun.checkpoint = reader.checkpoint();
  begun.has_locations = !begun.has_damage;
  for (const StoredFile& file : reader.files()) {
    begun.live_bytes += file.bytes;
    begun.has_locations &= (file.header.flags & FileHeader::kAfterFailedSync) == 0;
  }
  if (!reader.files().empty())
    begun.live_bytes -= reader.files().back().bytes - reader.end_offset();
  return begun;
}

// The shards are as the log says, and still held by `replay`.
Status apply_all(Server& server, LogReader& reader, LogReplay& replay) {
  const int64_t began_ms = monotonic_clock_ms();
  while (!replay.has_failed()) {
    auto file = reader.next();
    RETURN_IF_ERROR(file);
    if (*file == nullptr) break;
    const size_t bytes = (*file)->bytes->bytes().size();
    replay.add(std::move(*file));
    server.saving.loaded_bytes.fetch_add(bytes);
  }
  RETURN_IF_ERROR(replay.finish());
  for (const std::string& note : reader.notes()) log::warning("aof", "{}", note);
  if (replay.failures() > 0) {
    log::warning("aof", "{} records could not be applied, and are skipped", replay.failures());
  }
  uint64_t keys = 0;
  for (const Shard* shard : server.shards) keys += shard->keyspace.stats().keys.get();
  if (!reader.files().empty()) {
    log::info("aof", "the AOF is loaded files={} keys={} ms={}",
              reader.files().size() + reader.older_files(), keys, monotonic_clock_ms() - began_ms);
  }
  return Ok{};
}

// ---- the copies of an unfinished compaction

// Less is no compaction, but perhaps a checkpoint or the mark of a graceful stop.
constexpr uint64_t kUnfinishedBytesMin = 64 << 10;
// Large collections may need all the free space for their pops, but can do without this part (W15).
constexpr uint64_t kHarmlessPartOfRoom = 64;

// The offset after the last frame that a start needs. Nothing: the file is damaged.
std::optional<uint64_t> needed_bytes_of(const LogReader& log, const StoredFile& file) {
  auto bytes = FileBytes::read(log.path_of(file.number));
  if (!bytes.ok()) return std::nullopt;
  FrameReader reader(file.header, (*bytes)->bytes());
  uint64_t needed = FileHeader::kBytes;
  for (FileFrame frame; reader.next(&frame);) {
    const bool is_copy = (frame.header.flags & FrameHeader::kCompactor) != 0;
    if (is_copy ? compaction_in(frame).from != 0 : !frame.records.empty()) needed = reader.offset();
  }
  const uint64_t known = file.number == log.newest().number ? log.newest().bytes : 0;
  if (reader.offset() < known) return std::nullopt;
  const bool may_be_torn = file.number == log.files().back().number && !reader.was_durable();
  if (!reader.problem().empty() && !may_be_torn) return std::nullopt;
  return needed;
}

// The log then ends after `bytes` of files()[last]. Returns 0 or errno. Numbers may not have gaps,
// so the newest file goes first, and the directory is synced before each step (N2).
int cut_log_after(const LogDirectory& directory, const LogReader& log, size_t last,
                  uint64_t bytes) {
  const std::vector<StoredFile>& files = log.files();
  // A full disk has no room for another name. Without any, the log is read as it stands.
  if (unlinkat(directory.descriptor(), kNewestName, 0) != 0 && errno != ENOENT) return errno;
  for (size_t i = files.size() - 1; i > last; i--) {
    if (const int error = directory.sync(); error != 0) return error;
    if (unlink(log.path_of(files[i].number).c_str()) != 0) return errno;
  }
  if (const int error = directory.sync(); error != 0) return error;
  if (bytes == files[last].bytes) return 0;
  const std::string path = log.path_of(files[last].number);
  return truncate(path.c_str(), static_cast<off_t>(bytes)) == 0 ? sync_file(path) : errno;
}

}  // namespace

std::optional<uint64_t> seed_of_log(const std::string& directory) {
  std::vector<uint32_t> numbers;
  if (numbers_in(directory, &numbers) != 0) return std::nullopt;
  for (size_t i = numbers.size(); i-- > 0;) {
    char bytes[FileHeader::kBytes];
    const std::string path = directory + "/" + file_name(numbers[i]);
    const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!file.is_open()) continue;
    const ssize_t got = read(file.get(), bytes, sizeof bytes);
    auto header = decode_file_header({bytes, static_cast<size_t>(std::max<ssize_t>(got, 0))});
    if (header.ok()) return header->hash_seed;
  }
  return std::nullopt;
}

void cut_unfinished_copies(const LogDirectory& directory, uint64_t reserve) {
  auto opened = LogReader::open(directory.path(), {});
  if (!opened.ok()) return;
  const LogReader& log = **opened;
  const std::vector<StoredFile>& files = log.files();
  if (files.empty() || !log.left_out().empty() || log.newest().skipped_before != 0) return;
  uint64_t freed = 0, needed = 0;
  size_t last = files.size() - 1;
  for (;; last--) {
    const StoredFile& file = files[last];
    const std::optional<uint64_t> bytes = needed_bytes_of(log, file);
    if (!bytes) return;
    needed = *bytes;
    const bool tells_of_failure = (file.header.flags & FileHeader::kAfterFailedSync) != 0;
    if (needed > FileHeader::kBytes || last == 0 || tells_of_failure) break;
    if (file.header.previous_file_bytes != files[last - 1].bytes) return;
    freed += file.bytes;
  }
  // A log without the end of its compaction is damaged, and the start reports that.
  if (needed == FileHeader::kBytes && last == 0 && log.from() != 0) return;
  if (is_shared_file(log.path_of(files[last].number))) needed = files[last].bytes;
  freed += files[last].bytes - needed;
  const uint64_t room = beyond(directory.free_bytes(), reserve);
  if (freed < std::max(kUnfinishedBytesMin, room / kHarmlessPartOfRoom)) return;
  if (const int error = cut_log_after(directory, log, last, needed); error != 0) {
    log::warning("aof", "cannot remove the copies of an unfinished compaction: {}",
                 strerror(error));
    return;
  }
  log::info("aof", "the disk is short of space, so an unfinished compaction is removed bytes={}",
            freed);
}

Result<LoadedLog> load_log(Server& server, const std::string& directory,
                           const LogLoadOptions& how) {
  auto opened = LogReader::open(directory, how.read);
  RETURN_IF_ERROR(opened);
  LogReader& reader = **opened;
  uint64_t bytes = reader.older_bytes();
  for (const StoredFile& file : reader.files()) bytes += file.bytes;
  server.saving.loading_bytes.store(bytes);
  server.saving.loaded_bytes.store(0);
  server.saving.loading_began_s.store(wall_clock_ms() / 1000);

  const OptionsReadGuard reads(server.options);  // for the threads of `replay`, too
  LogReplay replay(server, reader, how.read.on_corruption == OnCorruption::kSkip);
  RETURN_IF_ERROR(apply_all(server, reader, replay));
  RETURN_IF_ERROR(tidy(directory, reader, how.tail));
  server.compression.end_loading();
  demote_loaded(server, server.shards.all());  // each thread could only demote its own values
  const LoadedLog begun = begun_after(reader, replay);
  RETURN_IF_ERROR(how.then ? how.then(begun) : Status(Ok{}));
  return begun;
}

Status reload_log(Server& server, const std::string& directory, const ReadOptions& how) {
  auto checked = LogReader::open(directory, how);
  RETURN_IF_ERROR(checked);
  if ((*checked)->files().empty()) return Error{"no data log in " + directory + " holds all keys"};
  RETURN_IF_ERROR((*checked)->for_each_file([](const CheckedFile&) { return Ok{}; }));
  for (const std::string& note : (*checked)->notes()) log::warning("aof", "{}", note);

  auto reader = LogReader::open(directory, how);
  RETURN_IF_ERROR(reader);
  if (server.replication.replication != nullptr) server.replication.replication->forget_history();
  ChangePermit permit;  // the caller tells the listeners of the whole load
  for (Shard* shard : server.shards) permit.add(shard->keyspace);
  drop_everything(server);
  // A record that cannot be applied costs its own change, and not the keys that follow.
  LogApplier applier(server, **reader, true, 0, server.shards.size());
  applier.begin();
  Status applied = (*reader)->for_each_file(
      [&](const CheckedFile& file) { return applier.apply(SortedFile(file, server.shards)); });
  applier.end();
  server.compression.end_loading();
  if (!applied.ok() || applier.failures() == 0) return applied;
  return Error{to_text(static_cast<int64_t>(applier.failures())) +
               " records of the data log could not be applied"};
}

}  // namespace cobnut::aof
