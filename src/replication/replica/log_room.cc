#include "replication/replica/log_room.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/descriptor.h"
#include "base/disk_reserve.h"
#include "base/log.h"
#include "base/text.h"
#include "config/options.h"
#include "executor/admission/disk_use.h"
#include "executor/replay.h"
#include "persist/aof/files/log_files.h"
#include "replication/replica/hidden_command.h"
#include "replication/replica/incoming_stream.h"
#include "server_state/append_only_log.h"

namespace cobnut::replication {
namespace {

// It is longer than a master waits before it drops a late replica from the in-sync set.
constexpr int64_t kRoomPatienceMs = 3000;
// After a compaction, the writer of the AOF gets this long to notice the free space.
constexpr int64_t kAfterCompactionMs = 1000;
// A full sync fails after it has dropped the old keys, if the new AOF cannot begin its first file.
constexpr uint64_t kFirstFileBytes = 256 << 10;
// Beyond min-free-disk, a new AOF leaves at most twice its ballast free (disk_space.h).
constexpr uint64_t kTwoBallastsBytes = 4 << 20;
// The rest of the stream is parsed anew after each part.
constexpr uint64_t kPartBytesMin = 256 << 10;

// A file that a backup shares frees no space.
uint64_t bytes_freed_by_deleting(const std::string& directory) {
  uint64_t bytes = 0;
  for (const auto kind : {aof::FileHeader::Kind::kLog, aof::FileHeader::Kind::kKept}) {
    std::vector<uint32_t> numbers;
    aof::numbers_in(directory, &numbers, kind);
    for (const uint32_t number : numbers) {
      const std::string path = directory + "/" + aof::file_name(number, kind);
      struct stat file {};
      if (stat(path.c_str(), &file) == 0 && file.st_nlink == 1)
        bytes += static_cast<uint64_t>(file.st_size);
    }
  }
  return bytes;
}

DiskUse disk_use_of_request(std::span<const Bytes> argv) {
  const CommandSpec* const spec = replayed_row(argv);
  if (spec == nullptr || (spec->flags & kWrite) == 0) return DiskUse::kNothing;
  return spec->flags & kDenyOom ? DiskUse::kGrow : disk_use_of_command(*spec);
}

// Returns the greatest use among the commands of a part.
DiskUse disk_use_of_part(const StreamPart& part) {
  DiskUse use = DiskUse::kNothing;
  const auto add = [&](std::span<const Bytes> argv) {
    use = std::max(use, disk_use_of_request(argv));
  };
  for (size_t i = 0; i < part.requests.size() && use != DiskUse::kGrow; i++) {
    const std::span<const Bytes> argv = part.argv_of(part.requests[i]);
    equal_ignore_case(argv[0], "echo") ? with_hidden_command(argv, add) : add(argv);
  }
  return use;
}

}  // namespace

bool LogRoom::is_log_large() const {
  return aof_.on.load() && aof_.bytes.load() > options_.min_free_disk / 2;
}

// An AOF that cannot be written has its own limit (MasterLink::Home::is_log_full()).
bool LogRoom::is_short() const {
  if (!aof_.on.load() || !aof_.write_ok.load()) return false;
  const uint64_t room = aof_.log->room_for_changes();
  if (room < wanted_bytes_) return true;
  // A restart forgets the part that has waited, so any next part must fit.
  const bool lacks_next_part = wanted_bytes_ == 0 && room < 2 * kPartBytesMin;
  return is_log_large() && (lacks_next_part || !aof_.log->refusal(DiskUse::kChange).empty());
}

uint64_t LogRoom::room_for_new_log() const {
  // The changes that wait for a full disk would take the room of the first file.
  if (!aof_.write_ok.load() && aof_.log->is_whole()) return 0;
  const std::string path = options_.dir + "/log";
  const Descriptor directory(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const uint64_t free = free_disk_of(directory.get());
  if (free == UINT64_MAX || free < kFirstFileBytes) return 0;
  const uint64_t room = free + bytes_freed_by_deleting(path);
  return room - std::min(room, options_.min_free_disk);
}

// The writer asks for an eighth more than the keys. Another eighth lets them grow during the sync.
bool LogRoom::fits(uint64_t bytes) const {
  const uint64_t room = room_for_new_log();
  return room > kTwoBallastsBytes && bytes <= (room - kTwoBallastsBytes) / 5 * 4;
}

size_t LogRoom::part_bytes() const {
  return aof_.on.load() ? std::max(aof_.log->room_for_changes() / 2, kPartBytesMin) : SIZE_MAX;
}

// Each kind of write goes on for one step longer than on a master (disk_space.h), and removals
// never wait. So a master with an equal disk refuses first, and its deletions arrive here.
bool LogRoom::must_wait(const StreamPart& part) {
  wanted_bytes_ = part.bytes->size();
  const bool lacks_room = is_short();
  has_warned_ &= lacks_room;
  const DiskUse use = lacks_room ? disk_use_of_part(part) : DiskUse::kNothing;
  const bool waits = use == DiskUse::kGrow ||
                     (use == DiskUse::kChange && !aof_.log->refusal(DiskUse::kPop).empty());
  if (use != DiskUse::kGrow) wanted_bytes_ = 0;
  if (!waits) {
    end_wait();
    return false;
  }
  if (wait_.due_ms == 0) wait_.due_ms = monotonic_clock_ms() + kRoomPatienceMs;
  if (!std::exchange(has_warned_, true)) {
    log::warning("replication",
                 "the disk of the AOF is nearly full, so this replica accepts no changes from its "
                 "master until it has room");
  }
  return true;
}

// The keys do not change during the wait. So one compaction frees all that can be freed, and the
// compactor's own pause after a setback causes no needless full sync.
bool LogRoom::waits_in_vain(int64_t now_ms) {
  if (wait_.due_ms == 0 || !is_short()) return false;
  if (aof_.compaction_scheduled.load() || aof_.compaction_runs.load())
    wait_.due_ms = std::max(wait_.due_ms, now_ms + kAfterCompactionMs);
  if (now_ms < wait_.due_ms) return false;
  wait_.due_ms = now_ms + kAfterCompactionMs;
  if (std::exchange(wait_.has_asked_for_compaction, true)) return fits(0);
  aof_.log->begin_generational_compaction();
  return false;
}

}  // namespace cobnut::replication
