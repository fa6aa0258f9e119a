#include "archive/restore.h"

#include <cstring>
#include <filesystem>

#include "archive/format/manifest_text.h"
#include "archive/format/times.h"
#include "archive/reader/download.h"
#include "archive/shard_bucket.h"
#include "base/clock.h"
#include "persist/aof/files/log_backup.h"

namespace cobnut::archive {
namespace {

namespace fs = std::filesystem;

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

// Deletes what an unfinished restore has written. The lock file stays, to keep other restores out.
void remove_unfinished(const aof::LogDirectory& directory) {
  std::error_code ignored;
  for (fs::directory_iterator at(directory.path(), ignored), end; at != end;
       at.increment(ignored)) {
    const fs::path& path = at->path();
    if (path.extension() == ".log" || path.extension() == ".kept") fs::remove(path, ignored);
  }
  aof::remove_snapshot_mark(directory.path());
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

Result<Restored> restore_choice(Bucket& bucket, const Choice& choice, const RestoreRequest& request,
                                FILE* progress) {
  const ListedHistory& history = *choice.history;
  if (choice.base == nullptr) return explain_lack_of_base(bucket, history);
  Result<Base> base = read_base(bucket, *choice.base);
  RETURN_IF_ERROR(base);
  if (!history.problem.empty())
    fprintf(progress, "warning: %s; using the version before\n", history.problem.c_str());

  std::error_code ignored;  // If this fails, opening the directory fails too, and reports it.
  fs::create_directories(request.dir, ignored);
  auto directory = aof::LogDirectory::open(request.dir + "/" + aof::kRestoringName);
  RETURN_IF_ERROR(directory);
  remove_unfinished(**directory);
  Result<int64_t> time_ms = download(bucket, choice, *base, **directory, progress);
  if (!time_ms.ok()) {
    remove_unfinished(**directory);
    return Error{time_ms.error()};
  }
  if (choice.time_ms != kNewestMs && *time_ms < choice.time_ms) {
    fprintf(progress, "warning: the history ends before %s%s. Any later writes are missing\n",
            utc_text(choice.time_ms).c_str(),
            choice.time_ms > wall_clock_ms() ? ", which is in the future" : "");
  }
  Restored restored{choice.shard, history.slots_at(choice.time_ms), history.name, *time_ms};
  RETURN_IF_ERROR(put_in_place(**directory, request, restored));
  return restored;
}

}  // namespace

Result<Restored> restore(Bucket& bucket, const RestoreRequest& request, FILE* progress) {
  const int64_t now_ms = wall_clock_ms();
  auto catalogs = read_catalogs(bucket);
  RETURN_IF_ERROR(catalogs);
  Result<Choice> choice =
      choose(*catalogs, {request.until, request.history, request.shard}, now_ms);
  RETURN_IF_ERROR(choice);
  ShardBucket its_bucket(bucket, choice->shard);
  Result<Restored> restored = restore_choice(its_bucket, *choice, request, progress);
  if (restored.ok() || choice->shard.empty()) return restored;
  return Error{"in " + shard_prefix(choice->shard) + ": " + restored.error()};
}

}  // namespace cobnut::archive
