#include "main/data_directory.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/files.h"
#include "base/format.h"
#include "base/text.h"
#include "config/implied.h"
#include "persist/aof/files/log_format.h"
#include "persist/aof/replay/last_run.h"
#include "persist/snapshot/dump_file.h"

namespace cobnut {
namespace {

// This empty file exists while the keys of the member are in the AOF.
std::string mark_of_logged_member(const Options& options) {
  return options.cluster_config_file + ".logged";
}

bool is_present(const std::string& path) { return access(path.c_str(), F_OK) == 0; }
int error_of_writing_in(const std::string& directory) {
  return access(directory.c_str(), W_OK | X_OK) == 0 ? 0 : errno;
}

Status check_implied_log(const Options& options) {
  if (!options.appendonly || options.is_written("appendonly")) return Ok{};
  const std::string log = options.dir + "/log";
  const std::string& directory = is_present(log) ? log : options.dir;
  const int error = error_of_writing_in(directory);
  if (error == 0) return Ok{};
  return Error{
      formatted("cannot write the AOF to {}: {}. It is on because {}. Make dir writable, or set "
                "appendonly no",
                directory, strerror(error),
                options.has_failover_group() ? "failover-peers is set"
                                             : "the last run has ended with it on")};
}

// The dump has the roster of its group, so the bus would take it for the member's own data.
Status check_member_has_its_log(const Options& options) {
  if (!options.has_failover_group() || !options.appendonly || aof::has_log_in(options.dir) ||
      !is_present(dump_path(options)) || !is_present(options.cluster_config_file) ||
      !is_present(mark_of_logged_member(options)))
    return Ok{};
  return Error{formatted(
      "this member has {0} in place of its AOF. If the data were restored, its failover group "
      "would replace them: stop all members, empty their directories including {1}, and restore "
      "one member. To get the group's data instead, move {0} away",
      options.dbfilename, options.cluster_config_file)};
}

// A length of 0 would mean all bytes from `begin` on.
bool is_range_claimed(int directory, off_t begin, off_t end) {
  struct flock range {
    .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = begin, .l_len = end - begin, .l_pid = 0
  };
  return begin < end && fcntl(directory, F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;
}

}  // namespace

Status inspect_data_directory(Options& options) {
  options.found.has_read_only_dir = error_of_writing_in(options.dir) != 0;
  options.found.has_live_aof = !options.is_written("appendonly") && aof::was_log_left_on(options);
  imply_options(options);
  RETURN_IF_ERROR(check_implied_log(options));
  return check_member_has_its_log(options);
}

// The claim is a lock on one byte of the directory, so it leaves no file. The file's name chooses a
// range, and the server's address a byte in it. A claim of the same byte is that of a predecessor,
// which is about to exit.
Descriptor claim_dump_file(Options& options, std::vector<std::string>& notes) {
  if (options.is_written("save") && options.save.empty()) return {};
  constexpr off_t kRangeBytes = off_t{1} << 32;
  const std::string address = formatted("{} {} {} {}", join(options.bind, " "), options.port,
                                        options.tls_port, options.unixsocket);
  const off_t begin = (aof::sum_of(options.dbfilename) >> 2) * kRangeBytes;
  const off_t own = begin + aof::sum_of(address);
  Descriptor directory(open(options.dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (is_range_claimed(directory.get(), begin, own) ||
      is_range_claimed(directory.get(), own + 1, begin + kRangeBytes)) {
    const std::string points = options.save;
    options.found.has_foreign_dump = true;
    imply_options(options);
    if (options.save != points) {
      notes.push_back("another server uses " + dump_path(options) +
                      ", so this one has no save points, and a stop loses its keys. Give it "
                      "another dir or dbfilename, or set save \"\"");
    }
    if (options.save.empty()) return {};
  }
  struct flock claim {
    .l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = own, .l_len = 1, .l_pid = 0
  };
  fcntl(directory.get(), F_OFD_SETLK, &claim);  // Without locks, each server saves as Redis does.
  return directory;
}

void note_kind_of_run(const Options& options) {
  aof::note_log_use(options.dir, options.appendonly);
  if (!options.has_failover_group()) return;
  const std::string mark = mark_of_logged_member(options);
  if (options.appendonly) {
    create_empty_file(mark);
  } else {
    unlink(mark.c_str());
  }
}

}  // namespace cobnut
