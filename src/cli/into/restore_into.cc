#include "cli/into/restore_into.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "archive/format/times.h"
#include "base/numbers.h"
#include "base/thread.h"
#include "cli/archive_commands.h"
#include "cli/into/definitions.h"
#include "cli/into/key_copy.h"
#include "io/block_signals.h"

namespace cobnut::cli::into {
namespace {

namespace fs = std::filesystem;

Result<std::vector<int64_t>> databases_with_keys(SourceServer& source) {
  Result<Answer> info = source.call({"INFO", "keyspace"});
  RETURN_IF_ERROR(info);
  std::vector<int64_t> numbers;
  const std::string& text = info->text;
  for (size_t at = 0; (at = text.find("\ndb", at)) != std::string::npos; at++)
    numbers.push_back(strtol(&text[at + 3], nullptr, 10));
  return numbers;
}

class RestoreInto {
 public:
  RestoreInto(const CommandLine& line, Target& target, Tally& tally, const std::string& scratch)
      : line_(line),
        flags_(line.restore),
        dir_(scratch + "/data"),
        tally_(tally),
        definitions_(target, flags_, tally),
        keys_(target, flags_, tally, stderr) {}

  Status run() {
    RETURN_IF_ERROR(keys_.read_maps());
    std::error_code ignored;
    if (fs::is_regular_file(line_.options.archive_url, ignored)) return copy_dump();
    archive::RestoreRequest request = restore_request_of(line_, dir_);
    request.role = archive::Role::kCopy;
    Result<std::vector<std::string>> shards = archive::shards_to_restore(request);
    RETURN_IF_ERROR(shards);
    for (const std::string& shard : *shards) {
      request.wish.shard = shard;
      Result<archive::Restored> restored = archive::restore(request, stderr);
      RETURN_IF_ERROR(restored);
      fprintf(stderr, "loading the data of %s%s%s\n", archive::utc_text(restored->time_ms).c_str(),
              restored->history.empty() ? "" : (", history " + restored->history).c_str(),
              restored->slots.empty() ? "" : (", slots " + restored->slots).c_str());
      RETURN_IF_ERROR(copy_data(restored->time_ms));
      fs::remove_all(dir_, ignored);
    }
    return Ok{};
  }

 private:
  Status copy_dump() {
    if (!(flags_.until + flags_.history + flags_.shard).empty())
      return Error{"a dump has only one point, so --until, --history and --shard do not apply"};
    std::error_code error;
    fs::create_directory(dir_, error);
    if (!error) fs::create_symlink(line_.options.archive_url, dir_ + "/dump.rdb", error);
    return error ? Error{"cannot write to " + dir_ + ": " + error.message()} : copy_data(0);
  }

  // The indexes come before the keys, since one with SKIPINITIALSCAN sees only later writes.
  Status copy_data(int64_t point_ms) {
    SourceServer source;
    RETURN_IF_ERROR(source.start(dir_));
    tally_.has_begun.store(true);
    const bool wants_all = flags_.match.empty() && flags_.db.value_or(0) == 0;
    if (wants_all) RETURN_IF_ERROR(definitions_.copy(source));
    Result<std::vector<int64_t>> databases = databases_with_keys(source);
    RETURN_IF_ERROR(databases);
    for (const int64_t db : *databases) {
      if (flags_.db.value_or(db) == db) RETURN_IF_ERROR(keys_.copy(source, db, point_ms));
    }
    return Ok{};
  }

  const CommandLine& line_;
  const RestoreFlags& flags_;
  const std::string dir_;
  Tally& tally_;
  DefinitionCopy definitions_;
  KeyCopy keys_;
};

void remove_scratch(const std::string& scratch) {
  constexpr int kAttemptsMax = 5;  // After a signal, the main thread may still add files.
  std::error_code ignored;
  for (int attempt = 0; attempt < kAttemptsMax && fs::exists(scratch, ignored); attempt++)
    fs::remove_all(scratch, ignored);
}

void report_failure(const CommandLine& line, const Tally& tally, const std::string& why) {
  fprintf(stderr, "cobnut: cannot restore %s: %s\n", line.options.archive_url.c_str(), why.c_str());
  if (line.restore.is_dry || !tally.has_begun.load()) return;
  fprintf(stderr, "restored keys=%s before that. The command can be repeated\n",
          to_text(tally.restored()).c_str());
}

// The temporary directory holds all data, so Ctrl-C must not leave it behind.
Status clean_up_at_signal(const CommandLine& line, const Tally& tally, const std::string& scratch) {
  const sigset_t signals = block_signals();
  Result<Thread> thread = start_thread("signals", [&line, &tally, scratch, signals] {
    for (int number = 0; sigwait(&signals, &number) != 0;) continue;
    report_failure(line, tally, "it was interrupted");
    remove_scratch(scratch);
    _exit(1);
  });
  RETURN_IF_ERROR(thread);
  thread->detach();
  return Ok{};
}

Status connect_and_copy(const CommandLine& line, Tally& tally) {
  Result<ServerUrl> url = url_of_flag(line.restore.into, "--into");
  RETURN_IF_ERROR(url);
  RETURN_IF_ERROR(check_archive_exists(line.options));
  auto tls = tls_of(*url, line);
  RETURN_IF_ERROR(tls);
  signal(SIGPIPE, SIG_IGN);
  Target target(*url, *tls, stderr);
  RETURN_IF_ERROR(target.connect());

  // On many systems /tmp is in memory.
  const char* const parent = getenv("TMPDIR");
  std::string scratch =
      std::string(parent && *parent ? parent : "/var/tmp") + "/cobnut-restore.XXXXXX";
  if (mkdtemp(scratch.data()) == nullptr)
    return Error{"cannot make " + scratch + ": " + strerror(errno) + ". Set TMPDIR"};
  std::error_code ignored;
  scratch = fs::absolute(scratch, ignored);
  Status done = clean_up_at_signal(line, tally, scratch);
  if (done.ok()) done = RestoreInto(line, target, tally, scratch).run();
  remove_scratch(scratch);
  return done;
}

}  // namespace

int run_restore_into(const CommandLine& line) {
  static Tally tally;  // The thread for signals outlives this call.
  if (const Status done = connect_and_copy(line, tally); !done.ok()) {
    report_failure(line, tally, done.error());
    return 1;
  }
  const std::string report =
      tally.table() + tally.present_keys() + tally.summary(line.restore.is_dry);
  return fputs(report.c_str(), stdout) >= 0 && fflush(stdout) == 0 ? 0 : 1;
}

}  // namespace cobnut::cli::into
