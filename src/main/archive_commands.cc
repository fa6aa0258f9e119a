#include "main/archive_commands.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <cstring>
#include <filesystem>
#include <vector>

#include "archive/format/times.h"
#include "archive/reader/listing.h"
#include "archive/restore.h"
#include "base/random.h"
#include "main/restored_node.h"
#include "persist/aof/files/log_backup.h"

namespace cobnut {
namespace {

int fail_with_archive(const char* action, const Options& options, const std::string& why) {
  fprintf(stderr, "cobnut: cannot %s %s: %s\n", action, options.archive_url.c_str(), why.c_str());
  return 1;
}

Status check_has_no_data(const std::filesystem::path& dir, const Options& options) {
  for (const std::string& name :
       {std::string("log"), options.dbfilename, options.appenddirname, options.appendfilename}) {
    std::error_code ignored;
    if (exists(dir / name, ignored) && !is_empty(dir / name, ignored)) {
      return Error{(dir / name).string() +
                   " has data: stop its server and move it away, or choose another --dir"};
    }
  }
  return Ok{};
}

// Root often restores for a server that runs as the owner of `dir`.
Status give_to_owner_of(const std::filesystem::path& dir, const Options& options) {
  struct stat about {};
  if (geteuid() != 0 || stat(dir.c_str(), &about) != 0 || about.st_uid == 0) return Ok{};
  const std::string nodes = dir / options.cluster_config_file;
  std::vector<std::string> paths = {nodes, nodes + ".lock"};
  std::error_code error;
  for (std::filesystem::directory_iterator at(dir / aof::kRestoringName, error), end; at != end;
       at.increment(error))
    paths.push_back(at->path());
  paths.push_back(dir / aof::kRestoringName);
  for (const std::string& path : paths) {
    if (lchown(path.c_str(), about.st_uid, about.st_gid) != 0 && errno != ENOENT)
      return Error{"cannot change the owner of " + path + ": " + strerror(errno)};
  }
  return Ok{};
}

Status read_and_list(archive::Bucket& bucket, const std::string& directory,
                     const std::string& name) {
  auto read = bucket.get(name);
  RETURN_IF_ERROR(read);
  if (*read != name) return Error{"the object " + name + " does not come back as it was written"};
  bool is_listed = false;
  Status listed = bucket.list(directory, [&](Bytes each, uint64_t) { is_listed |= each == name; });
  return !listed.ok() || is_listed ? listed : Error{"the listing lacks the new object " + name};
}

}  // namespace

int run_list_archive(const CommandLine& line) {
  Result<archive::Listing> listing = archive::list_archive(*archive::open_bucket(line.options));
  if (!listing.ok()) return fail_with_archive("list", line.options, listing.error());
  if (listing->text.empty()) fputs("there is nothing to restore at this URL\n", stderr);
  const bool is_printed = fputs(listing->text.c_str(), stdout) >= 0 && fflush(stdout) == 0;
  return is_printed && !listing->has_problems ? 0 : 1;
}

int run_restore(const CommandLine& line) {
  const Options& options = line.options;
  const std::string dir = options.dir.empty() ? "." : options.dir;
  if (const Status is_free = check_has_no_data(dir, options); !is_free.ok())
    return fail_with_archive("restore", options, is_free.error());
  const auto prepare = [&](const archive::Restored& found) {
    const Status prepared = prepare_restored_node(options, dir, found);
    return prepared.ok() ? give_to_owner_of(dir, options) : prepared;
  };
  const archive::RestoreRequest request{dir, line.until, line.history, line.shard, prepare};
  auto restored = archive::restore(*archive::open_bucket(options), request, stderr);
  if (!restored.ok()) return fail_with_archive("restore", options, restored.error());
  printf("restored %s of history %s into %s/log\n", archive::utc_text(restored->time_ms).c_str(),
         restored->history.c_str(), dir.c_str());
  if (!restored->shard.empty()) {
    printf("shard %s slots %s\n", restored->shard.c_str(),
           restored->slots.empty() ? "none" : restored->slots.c_str());
  }
  return 0;
}

Status try_archive(const Options& options) {
  if (options.archive_url.empty()) return Ok{};
  const std::unique_ptr<archive::Bucket> bucket = archive::open_bucket(options);
  const std::string directory = "checks/", name = directory + random_hex(16);
  const char* const url = options.archive_url.c_str();
  const bool makes_directory = url[0] == '/' && access(url, F_OK) != 0;
  Status tried = bucket->put(name, name);
  if (tried.ok()) {
    const Status read = read_and_list(*bucket, directory, name), removed = bucket->remove(name);
    tried = read.ok() ? removed : read;
  }
  if (makes_directory) rmdir(url);  // The server may run as another user.
  return tried.ok() ? tried : Error{"archive-url " + options.archive_url + ": " + tried.error()};
}

}  // namespace cobnut
