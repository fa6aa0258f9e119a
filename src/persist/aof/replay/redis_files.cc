#include "persist/aof/replay/redis_files.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <fstream>

#include "persist/aof/files/off_mark.h"
#include "persist/snapshot/dump_file.h"
#include "persist/snapshot/warm_snapshot.h"

namespace cobnut::aof {
namespace {

// When it was changed, in Unix ns; 0: it is not there.
int64_t changed_ns(const std::string& path) {
  constexpr int64_t kNsPerSecond = 1'000'000'000;
  struct stat file_stat {};
  if (stat(path.c_str(), &file_stat) != 0) return 0;
  return file_stat.st_mtim.tv_sec * kNsPerSecond + file_stat.st_mtim.tv_nsec;
}

int64_t files_changed_ns(const std::string& directory) {
  int64_t newest = 0;
  for_each_name(directory, [&](Bytes name) {
    if (name == "." || name == ".." || name == "lock" || name == "off" || name == kUsedName ||
        name == kUnusedName)
      return;
    newest = std::max(newest, changed_ns(directory + "/" + std::string(name)));
  });
  return newest;
}

int64_t snapshots_changed_ns(const Options& options) {
  return std::max(changed_ns(dump_path(options)), changed_ns(warm_snapshot_path(options)));
}

// Our own SAVE does not say how much memory was in use.
bool is_dump_of_redis(const std::string& path) {
  constexpr size_t kHeadBytes = 256;
  char head[kHeadBytes];
  std::ifstream file(path, std::ios::binary);
  file.read(head, sizeof head);
  const Bytes bytes(head, static_cast<size_t>(file.gcount()));
  return bytes.find("\xfa\x08used-mem") != Bytes::npos;
}

}  // namespace

std::string newer_redis_file(const Options& options, const LogDirectory& log) {
  auto sizes = log.sizes();
  if (!sizes.ok() || sizes->empty()) return {};
  const int64_t log_ns = changed_ns(log.path_of(sizes->rbegin()->first));
  std::string directory = options.dir + "/" + options.appenddirname;
  std::string file = options.dir + "/" + options.appendfilename;
  std::string dump = dump_path(options);
  if (files_changed_ns(directory) > log_ns) return directory;
  if (changed_ns(file) > log_ns) return file;
  return changed_ns(dump) > log_ns && is_dump_of_redis(dump) ? dump : std::string();
}

std::string log_newer_than_dump(const Options& options) {
  std::string log = options.dir + "/log";
  const int64_t dump_ns = changed_ns(dump_path(options));
  if (files_changed_ns(log) > dump_ns && !is_dump_newer(options, log)) return log;
  std::string directory = options.dir + "/" + options.appenddirname;
  return files_changed_ns(directory) > dump_ns ? directory : std::string();
}

bool is_log_older_than_snapshots(const Options& options) {
  return files_changed_ns(options.dir + "/log") < snapshots_changed_ns(options);
}

bool is_redis_aof_older_than_snapshots(const Options& options) {
  return std::max(files_changed_ns(options.dir + "/" + options.appenddirname),
                  changed_ns(options.dir + "/" + options.appendfilename)) <
         snapshots_changed_ns(options);
}

}  // namespace cobnut::aof
