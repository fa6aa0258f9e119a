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
#include "persist/aof/files/log_files.h"
#include "persist/aof/files/log_newest.h"
#include "persist/aof/replay/log_applier.h"
#include "persist/aof/replay/log_replay.h"
#include "persist/aof/writer/log_tail.h"
#include "persist/snapshot/dump_file.h"

namespace cobnut::aof {
namespace {

Error start_error(const char* what, const std::string& path) {
  return Error{std::string("cannot ") + what + " " + path + ": " + strerror(errno)};
}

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
    return start_error("replace", path);
  errno = sync_directory(directory);
  return errno == 0 ? Status(Ok{}) : start_error("sync", directory);
}

// After a kill, they and the files before them are in the system's memory alone (W1).
Status name_provisional_files(const std::string& directory, const LogReader& reader) {
  for (const uint32_t number : reader.provisional()) {
    const std::string path = reader.path_of(number);
    for (const std::string& each : {reader.path_of(number - 1), path}) {
      errno = sync_file(each);
      if (errno != 0) return start_error("sync", each);
    }
    if (rename(path.c_str(), (directory + "/" + file_name(number)).c_str()) != 0)
      return start_error("rename", path);
    errno = sync_directory(directory);
    if (errno != 0) return start_error("sync", directory);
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
    if (rename(path.c_str(), (path + ".dropped").c_str()) != 0) return start_error("rename", path);
    log::warning("aof", "%s is ignored, and was renamed to %s.dropped", path.c_str(), path.c_str());
  }
  if (!left_out.empty()) {
    errno = sync_directory(directory);
    if (errno != 0) return start_error("sync", directory);
  }
  if (!reader.files().empty()) {
    const StoredFile& last = reader.files().back();
    const std::string path = reader.path_of(last.number);
    if (reader.end_offset() < last.bytes &&
        truncate(path.c_str(), static_cast<off_t>(reader.end_offset())) != 0)
      return start_error("cut", path);
    // After a kill its end is in the system's memory alone.
    errno = sync_file(path);
    if (errno != 0) return start_error("sync", path);
  }
  for (const uint32_t number : reader.needless()) {
    if (tail != nullptr && number < reader.from())
      tail->before_delete(directory, {.number = number});
    if (unlink(reader.path_of(number).c_str()) != 0 && errno != ENOENT)
      return start_error("remove", reader.path_of(number));
  }
  for (const std::string& path : reader.needless_kept()) {
    if (unlink(path.c_str()) != 0 && errno != ENOENT) return start_error("remove", path);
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
  for (const std::string& note : reader.notes()) log::warning("aof", "%s", note.c_str());
  if (replay.failures() > 0) {
    log::warning("aof", "%llu records could not be applied, and are skipped",
                 static_cast<unsigned long long>(replay.failures()));
  }
  uint64_t keys = 0;
  for (const Shard* shard : server.shards) keys += shard->keyspace.stats().keys.get();
  if (!reader.files().empty()) {
    log::info("aof", "the AOF is loaded files=%zu keys=%llu ms=%lld",
              reader.files().size() + reader.older_files(), static_cast<unsigned long long>(keys),
              static_cast<long long>(monotonic_clock_ms() - began_ms));
  }
  return Ok{};
}

Status for_files(LogReader& reader, const std::function<Status(const CheckedFile&)>& f) {
  for (;;) {
    auto file = reader.next();
    RETURN_IF_ERROR(file);
    if (*file == nullptr) return Ok{};
    RETURN_IF_ERROR(f(**file));
  }
}

}  // namespace

std::optional<uint64_t> seed_of_log(const std::string& directory) {
  std::vector<uint32_t> numbers;
  if (numbers_in(directory, &numbers) != 0) return std::nullopt;
  for (size_t i = numbers.size(); i-- > 0;) {
    char bytes[FileHeader::kBytes];
    const std::string path = directory + "/" + file_name(numbers[i]);
    const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) continue;
    const ssize_t got = read(file, bytes, sizeof bytes);
    close(file);
    auto header = decode_file_header({bytes, static_cast<size_t>(std::max<ssize_t>(got, 0))});
    if (header.ok()) return header->hash_seed;
  }
  return std::nullopt;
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
  Status sound = for_files(**checked, [](const CheckedFile&) { return Status(Ok{}); });
  RETURN_IF_ERROR(sound);
  for (const std::string& note : (*checked)->notes()) log::warning("aof", "%s", note.c_str());

  auto reader = LogReader::open(directory, how);
  RETURN_IF_ERROR(reader);
  if (server.replication.replication != nullptr) server.replication.replication->forget_history();
  ChangePermit permit;  // the caller tells the listeners of the whole load
  for (Shard* shard : server.shards) permit.add(shard->keyspace);
  drop_everything(server);
  // A record that cannot be applied costs its own change, and not the keys that follow.
  LogApplier applier(server, **reader, true, 0, server.shards.size());
  applier.begin();
  Status applied = for_files(**reader, [&](const CheckedFile& file) {
    return applier.apply(SortedFile(file, server.shards));
  });
  applier.end();
  server.compression.end_loading();
  if (!applied.ok() || applier.failures() == 0) return applied;
  return Error{to_text(static_cast<int64_t>(applier.failures())) +
               " records of the data log could not be applied"};
}

}  // namespace cobnut::aof
