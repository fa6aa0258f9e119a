#include "cli/into/source_server.h"

#include <fcntl.h>
#include <sys/wait.h>

#include <csignal>
#include <filesystem>
#include <thread>
#include <utility>

#include "base/descriptor.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cli/child_server.h"
#include "config/option_table.h"

namespace cobnut::cli::into {
namespace {

constexpr char kSourceSocket[] = "socket";
constexpr int64_t kSourceTimeoutMs = 600'000;

}  // namespace

SourceServer::~SourceServer() {
  if (pid_ == 0) return;
  kill(pid_, SIGKILL);
  waitpid(pid_, nullptr, 0);
}

// In import-mode no key expires, and an import source sees those that are due. So they can be
// counted, or kept. The data do not say how many databases they need, so it has all it can.
Status SourceServer::start(const std::string& dir) {
  const auto databases = find_option("databases")->max;
  std::error_code ignored;
  const bool has_log = std::filesystem::exists(dir + "/log", ignored);
  log_ = dir + "/cobnut.log";
  const std::pair<const char*, std::string> options[] = {{"--dir", dir},
                                                         {"--port", "0"},
                                                         {"--unixsocket", kSourceSocket},
                                                         {"--databases", to_text(databases)},
                                                         {"--appendonly", has_log ? "yes" : "no"},
                                                         {"--save", ""},
                                                         {"--maxmemory", "0"},
                                                         {"--keep-settings", "no"},
                                                         {"--auto-aof-rewrite-percentage", "0"},
                                                         {"--min-free-disk", "0"},
                                                         {"--threads", "2"},
                                                         {"--enable-debug-command", "yes"},
                                                         {"--import-mode", "yes"}};
  std::vector<std::string> flags;
  for (const auto& [name, value] : options) flags.insert(flags.end(), {name, value});
  Result<pid_t> started = start_child_server(flags, log_);
  RETURN_IF_ERROR(started);
  pid_ = *started;
  RETURN_IF_ERROR(await_data(dir));
  RETURN_IF_ERROR(call({"CLIENT", "IMPORT-SOURCE", "ON"}));
  return Ok{};
}

// The path of a unix socket has at most 107 bytes, so it leads through a descriptor.
Status SourceServer::await_data(const std::string& dir) {
  constexpr std::chrono::milliseconds kPause{10};
  const Descriptor directory(open(dir.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  const std::string socket = formatted("/proc/self/fd/{}/{}", directory.get(), kSourceSocket);
  for (; waitpid(pid_, nullptr, WNOHANG) == 0; std::this_thread::sleep_for(kPause)) {
    if (!link_.is_open() && !link_.open_unix(socket, kSourceTimeoutMs)) continue;
    if (const std::optional<Answer> keys = link_.call({"DBSIZE"}); keys && !keys->is_error())
      return Ok{};
  }
  pid_ = 0;
  return Error{"the data cannot be loaded:" + end_of_server_log(log_)};
}

Result<std::vector<Answer>> SourceServer::call_all(const std::vector<Words>& requests) {
  for (const Words& request : requests) link_.add(request);
  std::optional<std::vector<Answer>> answers = link_.read_answers(requests.size());
  if (!answers) {
    return Error{"the process that holds the restored data has ended, perhaps for lack of memory:" +
                 end_of_server_log(log_)};
  }
  for (const Answer& answer : *answers) {
    if (answer.is_error()) return Error{"cannot read the restored data: " + printable(answer.text)};
  }
  return std::move(*answers);
}

Result<Answer> SourceServer::call(const Words& request) { return only_answer(call_all({request})); }

}  // namespace cobnut::cli::into
