#include "cli/trial/trial.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/console_address.h"
#include "io/block_signals.h"
#include "io/sockets.h"

namespace cobnut::cli {
namespace {

namespace fs = std::filesystem;

constexpr int64_t kStepMsMax = 120'000;   // for one node to do one step of the start
constexpr timespec kLook{0, 50'000'000};  // between two looks at the nodes
// Signals within this time count as one: timeout(1) signals both a process and its group.
constexpr int64_t kSameSignalMs = 1000;
// This file is written when the nodes first serve. It holds Trial::shape().
constexpr const char* kShapeFile = "flags";

std::string end_text(const TrialNode& node, int status) {
  if (WIFSIGNALED(status))
    return formatted("{} was ended by signal {}", node.name(), WTERMSIG(status));
  return node.name() + " has ended" + (status == 0 ? "" : ":" + node.end_of_log());
}

void complain(const std::string& text) { fprintf(stderr, "cobnut: %s\n", text.c_str()); }

}  // namespace

Result<fs::path> make_trial_directory() {
  std::error_code error;
  std::string path = fs::temp_directory_path(error) / "cobnut-trial-XXXXXX";
  if (!error && mkdtemp(path.data()) != nullptr) return fs::path(path);
  return Error{"cannot make a temporary directory: " + (error ? error.message() : strerror(errno)) +
               "; --dir names another one"};
}

Trial::Trial(const ClusterTrial& asked, std::string noun)
    : asked_(asked), noun_(std::move(noun)), signals_(block_signals()) {}

int Trial::run() {
  signal(SIGCHLD, SIG_DFL);  // if our parent ignores it, waitpid would never see a node end
  const Status started = start();
  if (started) {
    show();
    watch();
  } else {
    complain("cannot start the " + noun_ + ": " + started.error());
  }
  const bool stopped = stop_nodes();
  clean_up();
  return started && stopped ? 0 : 1;
}

// ---- the start

Status Trial::start() {
  RETURN_IF_ERROR(check_all_ports());
  RETURN_IF_ERROR(open_directory());
  RETURN_IF_ERROR(start_nodes());
  RETURN_IF_ERROR(complete(is_new_));
  return is_new_ ? write_shape() : Ok{};
}

Status Trial::check_ports(const std::string& address, int64_t first, int64_t count,
                          const char* flag) const {
  for (int64_t port = first; port < first + count; port++) {
    Result<std::optional<int>> listener = listen_tcp(address, port, 1);
    if (!listener)
      return Error{listener.error() + "\n" + flag + " moves the " + noun_ + " to other ports"};
    if (const std::optional<int> fd = *listener) close(*fd);
  }
  return Ok{};
}

Status Trial::check_all_ports() const {
  const int64_t first_bus_port = asked_.first_port + ClusterTrial::kBusPortAbove;
  for (const auto& [first, count] :
       {std::pair(asked_.first_port, asked_.client_ports()), {first_bus_port, asked_.nodes()}}) {
    RETURN_IF_ERROR(check_ports(TrialNode::kHost, first, count, "--port"));
  }
  for (const std::string& address : asked_.http_bind) {
    RETURN_IF_ERROR(check_ports(address, asked_.first_http_port, asked_.nodes(), "--http-port"));
  }
  return Ok{};
}

Status Trial::open_directory() {
  Result<fs::path> directory = asked_.dir.empty() ? make_trial_directory() : fs::path(asked_.dir);
  RETURN_IF_ERROR(directory);
  directory_ = *directory;
  for (int64_t i = 0; i < asked_.nodes(); i++)
    nodes_.emplace_back(asked_.first_port + i, directory_, asked_.password);
  if (std::string kept; std::getline(std::ifstream(directory_ / kShapeFile), kept)) {
    if (kept == shape()) return Ok{};
    return Error{directory_.string() + " holds another cluster or group: start it with " +
                 printable(kept, 80) + ", or name another directory"};
  }
  for (const TrialNode& node : nodes_) {
    if (std::error_code ignored; fs::exists(fs::symlink_status(node.directory(), ignored)))
      return Error{node.directory().string() +
                   " exists already: name another directory with --dir"};
  }
  is_new_ = true;
  return Ok{};
}

Status Trial::write_shape() {
  std::ofstream file(directory_ / kShapeFile);
  file << shape() << '\n' << std::flush;
  if (!file) return Error{"cannot write " + (directory_ / kShapeFile).string()};
  is_new_ = false;
  return Ok{};
}

Status Trial::start_nodes() {
  for (TrialNode& node : nodes_) {
    std::vector<std::string> flags = flags_of(node);
    flags.insert(flags.end(), {"--threads", "1", "--repl-diskless-sync-delay", "0", "--appendonly",
                               asked_.dir.empty() ? "no" : "yes", "--save", ""});
    // The user's flags come later, so they count.
    flags.insert(flags.end(), asked_.node_args.begin(), asked_.node_args.end());
    flags.insert(flags.end(), {"--http-port", to_text(http_port_of(node))});
    RETURN_IF_ERROR(node.start(flags));
  }
  for (const TrialNode& node : nodes_) {
    // Another server may have taken the port meanwhile. It must not get our orders.
    const std::string process = formatted("process_id:{}\r", node.pid());
    RETURN_IF_ERROR(await(node, {"INFO", "server"}, process));
    RETURN_IF_ERROR(await(node, {"PING"}, "+PONG"));
  }
  return Ok{};
}

Status Trial::await(const TrialNode& asked, const Words& command, Bytes part) {
  const int64_t end_ms = monotonic_clock_ms() + kStepMsMax;
  while (!asked.says(command, part)) {
    if (signal_comes()) return Error{"the start was interrupted"};
    for (TrialNode& node : nodes_) {
      if (const std::optional<int> status = node.reap()) return Error{end_text(node, *status)};
    }
    if (monotonic_clock_ms() > end_ms) {
      return Error{join(command, " ") + " of " + asked.name() + " does not show " +
                   printable(part) + asked.end_of_log()};
    }
  }
  return Ok{};
}

// ---- what the user sees

int64_t Trial::http_port_of(const TrialNode& node) const {
  return asked_.first_http_port == 0 ? 0 : asked_.first_http_port + node.port() - asked_.first_port;
}

std::string Trial::http_text(const TrialNode& node) const {
  const int64_t port = http_port_of(node);
  if (port == 0) return "";
  const std::string url =
      console_url(asked_.console_ip, port, asked_.console_ip == "::" ? "::1" : TrialNode::kHost);
  return url.empty() ? "  HTTP port " + to_text(port) : "  console " + url;
}

void Trial::show() const {
  printf("The %s is ready:\n\n", noun_.c_str());
  for (const TrialNode& node : nodes_) {
    printf("  %s:%s  %-7s%s  pid %d%s\n", TrialNode::kHost, to_text(node.port()).c_str(),
           node.is_master() ? "master" : "replica", ports_text(node).c_str(), node.pid(),
           http_text(node).c_str());
  }
  printf("\nEach node logs to %s.\n", (directory_ / "PORT" / TrialNode::kLogName).c_str());
  printf("Ctrl-C ends them. %s\n", asked_.dir.empty()
                                       ? "Their data go with them: --dir DIR keeps the data."
                                       : "Their data stay for the next start.");
  printf("%s\n", advice().c_str());
  fflush(stdout);
}

// ---- the end

// Returns at a signal, or when no node is left. A node that dies is part of the trial.
void Trial::watch() {
  while (any_runs() && !signal_comes()) {
    for (TrialNode& node : nodes_) {
      if (const std::optional<int> status = node.reap()) complain(end_text(node, *status));
    }
  }
}

// Returns whether the nodes stopped in good order. A second Ctrl-C kills them.
bool Trial::stop_nodes() {
  signal_all(SIGTERM);
  signal_all(SIGCONT);
  const int64_t patient_until_ms = monotonic_clock_ms() + kSameSignalMs;
  bool good = true;
  while (any_runs()) {
    if (signal_comes() && monotonic_clock_ms() > patient_until_ms) signal_all(SIGKILL);
    for (TrialNode& node : nodes_) {
      const int status = node.reap().value_or(0);
      if (status != 0) complain(end_text(node, status));
      good &= status == 0;
    }
  }
  return good;
}

// Removes only what this run has made: a temporary directory, or nodes that never served.
void Trial::clean_up() const {
  std::error_code ignored;
  if (asked_.dir.empty() && !directory_.empty()) {
    fs::remove_all(directory_, ignored);
  } else if (is_new_) {
    for (const TrialNode& node : nodes_) fs::remove_all(node.directory(), ignored);
  }
}

bool Trial::signal_comes() const { return sigtimedwait(&signals_, nullptr, &kLook) > 0; }

bool Trial::any_runs() const { return std::ranges::any_of(nodes_, &TrialNode::runs); }

void Trial::signal_all(int number) const {
  for (const TrialNode& node : nodes_) node.signal(number);
}

}  // namespace cobnut::cli
