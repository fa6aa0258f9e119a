#include "cli/archive_commands.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <vector>

#include "archive/format/times.h"
#include "archive/owner/copy_mark.h"
#include "archive/owner/owner_watch.h"
#include "archive/reader/backup.h"
#include "archive/reader/listing.h"
#include "archive/reader/verification.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/random.h"
#include "base/text.h"
#include "cli/restored_node.h"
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

Result<archive::Listing> list_points(const Options& options) {
  RETURN_IF_ERROR(check_archive_exists(options));
  if (const std::optional<std::string> backup = archive::backup_at(options.archive_url))
    return archive::list_backup(*backup);
  Result<archive::Listing> listing =
      archive::list_archive(*archive::open_bucket(archive::place_of(options)));
  if (listing.ok() && listing->text.empty())
    return Error{"there is nothing to restore at this URL"};
  return listing;
}

int print_listing(const archive::Listing& listing) {
  const bool is_printed = fputs(listing.text.c_str(), stdout) >= 0 && fflush(stdout) == 0;
  return is_printed && !listing.has_problems ? 0 : 1;
}

}  // namespace

int run_list_archive(const CommandLine& line) {
  Result<archive::Listing> listing = list_points(line.options);
  if (!listing.ok()) return fail_with_archive("list", line.options, listing.error());
  return print_listing(*listing);
}

// The listing of a backup reads all of it.
int run_verify_archive(const CommandLine& line) {
  const Options& options = line.options;
  Result<archive::Listing> listing = list_points(options);
  if (!listing.ok()) return fail_with_archive("verify", options, listing.error());
  if (archive::backup_at(options.archive_url)) return print_listing(*listing);
  Result<archive::Verification> found =
      archive::verify_archive(archive::patient_buckets(archive::place_of(options), stderr), stderr);
  if (!found.ok()) return fail_with_archive("verify", options, found.error());
  for (const std::string& problem : found->problems) {
    const std::string text = "problem  " + problem + "\n";
    if (listing->text.find(text) == std::string::npos) listing->text += text;
    listing->has_problems = true;
  }
  listing->text +=
      formatted("read {} objects with {}{}", found->objects, archive::size_text(found->bytes),
                listing->has_problems ? ": the archive has problems\n" : ": all are sound\n");
  return print_listing(*listing);
}

Status check_archive_exists(const Options& options) {
  const std::string& url = options.archive_url;
  if (!url.starts_with('/') || access(url.c_str(), F_OK) == 0 || errno != ENOENT) return Ok{};
  return Error{"the archive's directory does not exist"};
}

archive::RestoreRequest restore_request_of(const CommandLine& line, const std::string& dir) {
  using enum archive::Role;
  const RestoreFlags& flags = line.restore;
  return {.place = archive::place_of(line.options),
          .dir = dir,
          .wish = {flags.until, flags.history, flags.shard},
          .now_ms = wall_clock_ms(),
          .is_exact = !flags.is_inexact,
          .role = flags.as.empty()     ? kGuest
                  : flags.as == "copy" ? kCopy
                                       : kSuccessor};
}

int run_restore(const CommandLine& line) {
  const Options& options = line.options;
  const std::string dir = options.dir.empty() ? "." : options.dir;
  if (const Status is_free = check_has_no_data(dir, options); !is_free.ok())
    return fail_with_archive("restore", options, is_free.error());
  if (const Status exists = check_archive_exists(options); !exists.ok())
    return fail_with_archive("restore", options, exists.error());
  if (std::error_code ignored; std::filesystem::is_regular_file(options.archive_url, ignored))
    return fail_with_archive("restore", options, "a dump needs --into, or else a plain copy");
  if (!line.restore.as.empty() && archive::backup_at(options.archive_url))
    return fail_with_archive("restore", options, "--as needs an archive, and this is a backup");
  archive::RestoreRequest request = restore_request_of(line, dir);
  request.prepare = [&](const archive::Restored& found) {
    const bool is_copy = request.role == archive::Role::kCopy;
    archive::write_copy_mark(dir + "/" + aof::kRestoringName,
                             is_copy ? archive::text_of_reading_copy(options.archive_url) : "");
    const Status prepared = prepare_restored_node(options, dir, found);
    return prepared.ok() ? give_to_owner_of(dir, options) : prepared;
  };
  auto restored = archive::restore(request, stderr);
  if (!restored.ok()) return fail_with_archive("restore", options, restored.error());
  const std::string source =
      restored->history.empty() ? "the backup" : "history " + restored->history;
  printf("restored %s of %s into %s/log\n", archive::utc_text(restored->time_ms).c_str(),
         source.c_str(), dir.c_str());
  if (!restored->shard.empty()) {
    printf("shard %s slots %s\n", restored->shard.c_str(),
           restored->slots.empty() ? "none" : restored->slots.c_str());
  }
  return 0;
}

// Replicas and the members of a group or a cluster share the archive with their master.
std::optional<std::string> archive_owner_warning(const Options& options) {
  if (std::string mark = archive::read_copy_mark("log"); options.appendonly && !mark.empty())
    return mark;
  std::error_code ignored;
  if (options.archive_url.empty() || !options.replicaof.empty() || options.cluster_enabled ||
      std::filesystem::exists("log/archive", ignored) ||
      std::filesystem::exists(options.cluster_config_file, ignored))
    return std::nullopt;
  auto catalog = archive::Catalog::read(*archive::open_bucket(archive::place_of(options)));
  const archive::History* const owner =
      catalog.ok() ? archive::recent_owner(*catalog, wall_clock_ms()) : nullptr;
  if (owner == nullptr) return std::nullopt;
  return "the server " + printable(owner->server) +
         " writes to archive-url. Unless this one joins it, it will be a copy, and archive nothing";
}

Status try_archive(const Options& options) {
  if (options.archive_url.empty()) return Ok{};
  const std::unique_ptr<archive::Bucket> bucket = archive::open_bucket(archive::place_of(options));
  const std::string directory = archive::kChecksPrefix, name = directory + random_hex(16);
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
