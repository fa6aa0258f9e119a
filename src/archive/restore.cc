#include "archive/restore.h"

#include <cstring>
#include <filesystem>
#include <thread>
#include <utility>

#include "archive/format/manifest_text.h"
#include "archive/format/times.h"
#include "archive/owner/owner_watch.h"
#include "archive/reader/backup.h"
#include "archive/reader/download.h"
#include "archive/shard_bucket.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/text.h"
#include "persist/aof/files/log_backup.h"

namespace cobnut::archive {
namespace {

namespace fs = std::filesystem;

constexpr int64_t kExactWaitMostMs = 300'000;

// No base is old enough for the wanted time. One may have been lost, so the error names its object.
Error explain_lack_of_base(Bucket& bucket, const ListedHistory& history) {
  if (!history.has_had_base())
    return Error{"the history " + history.name + " has no complete base"};
  if (history.bases.empty())
    return Error{missing(history.newest_base.name()).message + ", or has expired"};
  const BaseId& oldest = *history.bases.begin();
  std::string text = "the oldest point of " + history.name + " is " + utc_text(oldest.time_ms);
  if (Result<Base> base = read_base(bucket, oldest); base.ok() && oldest.number > 1) {
    const BaseId previous{history.name, oldest.number - 1, base->previous_ms};
    text += ": " + missing(previous.name()).message + ", or has expired";
  }
  return Error{text};
}

// The log gets its final name last, so that no server starts with a part of the data (L8).
Status put_in_place(const aof::LogDirectory& built, const RestoreRequest& request,
                    const Restored& restored) {
  Status done = aof::add_snapshot_mark(built.path());
  if (done.ok() && request.prepare) done = request.prepare(restored);
  RETURN_IF_ERROR(done);
  const std::string log = request.dir + "/log";
  int error = built.sync();
  if (error == 0 && rename(built.path().c_str(), log.c_str()) != 0) error = errno;
  if (error == 0) error = sync_directory(request.dir);
  return error == 0 ? done : Error{"cannot make " + log + ": " + strerror(error)};
}

Result<std::unique_ptr<aof::LogDirectory>> open_unfinished(const std::string& dir) {
  std::error_code ignored;  // If this fails, opening the directory fails too, and reports it.
  fs::create_directories(dir, ignored);
  return aof::LogDirectory::open(dir + "/" + aof::kRestoringName);
}

// If a base cannot be read, an earlier one and the stream after it give the same point.
Result<int64_t> download_from_any_base(const RestoreRequest& request, Choice choice,
                                       const std::string& original,
                                       const aof::LogDirectory& directory, FILE* progress) {
  const ListedHistory& history = *choice.history;
  const DownloadJob job{
      patient_buckets(request.place, progress), choice, directory,
      records_of_restore(request.role, {false, original, history.name, request.place}), progress};
  std::string first_error;
  for (auto base = history.bases.find(*choice.base);; --base) {
    choice.base = &*base;
    Downloaded downloaded = download(job);
    if (downloaded.time_ms.ok()) return downloaded.time_ms;
    if (downloaded.fault == Downloaded::Fault::kDisk) remove_unfinished(directory);
    if (first_error.empty()) first_error = downloaded.time_ms.error();
    if (downloaded.fault != Downloaded::Fault::kBase || base == history.bases.begin())
      return Error{first_error};
    fprintf(progress, "warning: %s; trying an earlier base\n", downloaded.time_ms.error().c_str());
  }
}

std::string shortfall(const Choice& choice, int64_t reached_ms) {
  return formatted("the history ends before {}{}. It reaches {}, which is {:.3f} s earlier",
                   utc_text(choice.time_ms),
                   choice.time_ms > wall_clock_ms() ? ", which is in the future" : "",
                   utc_text(reached_ms), static_cast<double>(choice.time_ms - reached_ms) / 1000);
}

// `original` is the shard that has the chosen slots now.
Result<Restored> restore_choice(Bucket& bucket, const Choice& choice, const std::string& original,
                                const RestoreRequest& request, FILE* progress) {
  const ListedHistory& history = *choice.history;
  if (choice.base == nullptr) return explain_lack_of_base(bucket, history);
  if (!history.problem.empty())
    fprintf(progress, "warning: %s; using the version before\n", history.problem.c_str());
  auto directory = open_unfinished(request.dir);
  RETURN_IF_ERROR(directory);
  Result<int64_t> time_ms =
      download_from_any_base(request, choice, original, **directory, progress);
  RETURN_IF_ERROR(time_ms);
  if (choice.time_ms != kNewestMs && *time_ms < choice.time_ms) {
    fprintf(progress, "warning: %s. Any later writes are missing\n",
            shortfall(choice, *time_ms).c_str());
  }
  Restored restored{choice.shard, history.slots_at(choice.time_ms), history.name, *time_ms};
  RETURN_IF_ERROR(put_in_place(**directory, request, restored));
  return restored;
}

Result<Restored> restore_backup(const std::string& backup, const RestoreRequest& request) {
  if (!request.wish.history.empty() || !request.wish.shard.empty())
    return Error{"--history and --shard need an archive, and this is a backup"};
  auto directory = open_unfinished(request.dir);
  RETURN_IF_ERROR(directory);
  remove_unfinished(**directory);
  Result<int64_t> time_ms = copy_backup(backup, **directory, request.wish.until, request.now_ms);
  if (!time_ms.ok()) remove_unfinished(**directory);
  RETURN_IF_ERROR(time_ms);
  const Restored restored{"", "", "", *time_ms};
  RETURN_IF_ERROR(put_in_place(**directory, request, restored));
  return restored;
}

void warn_of_archive(const Catalog& catalog, const Choice& choice, Role role, FILE* progress) {
  for (const auto& [name, history] : catalog.histories) {
    if (!history.is_readable) fprintf(progress, "warning: %s\n", history.problem.c_str());
  }
  const ListedHistory* const owner = recent_owner(catalog, wall_clock_ms());
  if (owner == nullptr || role == Role::kCopy || choice.base == nullptr) return;
  fprintf(progress, "warning: the server %s seems to be alive. %s\n",
          printable(owner->server).c_str(),
          role == Role::kSuccessor
              ? "Stop it before you start this successor"
              : "A server with these data will find that out. For a drill, add --as copy");
}

// Returns the catalogs once they reach the wanted time. A living master's next sign brings that.
Result<Catalogs> await_exact_point(Bucket& bucket, const RestoreRequest& request, FILE* progress) {
  constexpr std::chrono::milliseconds kPause{500};
  for (bool has_told = false;; std::this_thread::sleep_for(kPause)) {
    Result<Catalogs> catalogs = read_catalogs(bucket);
    RETURN_IF_ERROR(catalogs);
    Result<Choice> choice = choose(*catalogs, request.wish, request.now_ms);
    RETURN_IF_ERROR(choice);
    if (choice->before || choice->time_ms == kNewestMs || choice->time_ms <= choice->end_ms)
      return catalogs;
    const ListedHistory* const owner = recent_owner(catalogs->at(choice->shard), wall_clock_ms());
    if (owner == nullptr || choice->time_ms > request.now_ms || owner->since_ms > choice->time_ms ||
        wall_clock_ms() - request.now_ms > kExactWaitMostMs)
      return Error{shortfall(*choice, choice->end_ms) + ". To restore that, add --inexact"};
    if (!std::exchange(has_told, true))
      fprintf(progress, "waiting until %s has archived that time\n",
              printable(owner->server).c_str());
  }
}

}  // namespace

Result<Restored> restore(const RestoreRequest& request, FILE* progress) {
  if (const std::optional<std::string> backup = backup_at(request.place.at("url")))
    return restore_backup(*backup, request);
  const std::unique_ptr<Bucket> bucket = open_bucket(request.place);
  Result<Catalogs> catalogs =
      request.is_exact ? await_exact_point(*bucket, request, progress) : read_catalogs(*bucket);
  RETURN_IF_ERROR(catalogs);
  Result<Choice> choice = choose(*catalogs, request.wish, request.now_ms);
  RETURN_IF_ERROR(choice);
  if (const Status still = check_no_moving_keys(*catalogs, choice->time_ms); !still.ok()) {
    if (request.is_exact)
      return Error{still.error() + ". Choose another --until, or add --inexact"};
    fprintf(progress, "warning: %s\n", still.error().c_str());
  }
  const std::string original = shard_of_original(
      *catalogs, choice->shard, choice->history->slots_at(choice->time_ms), wall_clock_ms());
  warn_of_archive(catalogs->at(original), *choice, request.role, progress);
  ShardBucket its_bucket(*bucket, choice->shard);
  Result<Restored> restored = restore_choice(its_bucket, *choice, original, request, progress);
  if (restored.ok() || choice->shard.empty()) return restored;
  return Error{"in " + shard_prefix(choice->shard) + ": " + restored.error()};
}

Result<std::vector<std::string>> shards_to_restore(const RestoreRequest& request) {
  const Wish& wish = request.wish;
  if (!wish.shard.empty() || !wish.history.empty() || backup_at(request.place.at("url")))
    return std::vector{wish.shard};
  Result<Catalogs> catalogs = read_catalogs(*open_bucket(request.place));
  RETURN_IF_ERROR(catalogs);
  return all_shards(*catalogs, wish.until, request.now_ms);
}

OpenBucket patient_buckets(const BucketPlace& place, FILE* progress) {
  constexpr int64_t kTellEveryMs = 10'000;
  const auto told_ms = std::make_shared<int64_t>(monotonic_clock_ms());
  return [=] {
    return open_bucket(place, [=] {
      if (monotonic_clock_ms() - *told_ms < kTellEveryMs) return;
      *told_ms = monotonic_clock_ms();
      fputs("waiting for the bucket\n", progress);
    });
  };
}

}  // namespace cobnut::archive
