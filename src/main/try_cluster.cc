#include "main/try_cluster.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/console_address.h"
#include "io/sockets.h"
#include "main/signals.h"
#include "main/trial_node.h"
#include "resp/reply_parser.h"

namespace cobnut {
namespace {

namespace fs = std::filesystem;

constexpr int64_t kStepMsMax = 120'000;   // for one node to do one step of the start
constexpr timespec kLook{0, 50'000'000};  // between two looks at the nodes
// Signals within this time count as one: timeout(1) signals both a process and its group.
constexpr int64_t kSameSignalMs = 1000;
constexpr size_t kIdSize = 40;
// This file is written when the cluster is complete. It holds the flags that made the cluster.
constexpr const char* kShapeFile = "flags";

std::string trial_node_name(const TrialNode& node) {
  return "the node on port " + to_text(node.port());
}

std::string end_text(const TrialNode& node, int status) {
  if (WIFSIGNALED(status))
    return trial_node_name(node) + " was ended by signal " + to_text(WTERMSIG(status));
  return trial_node_name(node) + " has ended" + (status == 0 ? "" : ":" + node.end_of_log());
}

void complain(const std::string& text) { fprintf(stderr, "cobnut: %s\n", text.c_str()); }

Status check_trial_ports(const std::string& address, int64_t first, int64_t count,
                         const char* flag) {
  for (int64_t port = first; port < first + count; port++) {
    Result<std::optional<int>> listener = listen_tcp(address, port, 1);
    if (!listener)
      return Error{listener.error() + "\n" + flag + " moves the cluster to other ports"};
    if (const std::optional<int> fd = *listener) close(*fd);
  }
  return Ok{};
}

Status check_ports(const ClusterTrial& asked) {
  for (const int64_t first : {asked.first_port, asked.first_port + ClusterTrial::kBusPortAbove}) {
    Status checked = check_trial_ports(TrialNode::kHost, first, asked.nodes(), "--port");
    if (!checked) return checked;
  }
  for (const std::string& address : asked.http_bind) {
    Status checked =
        check_trial_ports(address, asked.first_http_port, asked.nodes(), "--http-port");
    if (!checked) return checked;
  }
  return Ok{};
}

Result<fs::path> temporary_directory() {
  std::error_code error;
  std::string path = fs::temp_directory_path(error) / "cobnut-cluster-XXXXXX";
  if (!error && mkdtemp(path.data()) != nullptr) return fs::path(path);
  return Error{"cannot make a temporary directory: " + (error ? error.message() : strerror(errno)) +
               "; --dir names another one"};
}

// Empty: the reply to CLUSTER MYID has not come.
std::string trial_node_id(const TrialNode& node) {
  const std::string received = node.ask("CLUSTER MYID");
  Bytes unread = received;
  ParsedReply reply;
  ReplyParser::parse(&unread, {.bulk_bytes_max = kIdSize}, &reply);
  return std::string(reply.text);
}

Status order(const TrialNode& node, const std::string& command) {
  const std::string reply = node.ask(command);
  if (reply.starts_with("+OK")) return Ok{};
  return Error{trial_node_name(node) + " did not do " + command + ": " +
               (reply.empty() ? "no reply" : reply.substr(0, reply.find('\r')))};
}

class Trial {
 public:
  explicit Trial(const ClusterTrial& asked) : asked_(asked), signals_(block_signals()) {}

  Status start() {
    if (Status checked = check_ports(asked_); !checked) return checked;
    if (Status opened = open_directory(); !opened) return opened;
    if (Status started = start_nodes(); !started) return started;
    if (Status formed = is_new_ ? form() : Ok{}; !formed) return formed;
    for (const TrialNode& node : nodes_) {
      if (Status up = await(node, "CLUSTER INFO", "cluster_state:ok"); !up) return up;
    }
    return is_new_ ? write_shape() : Ok{};
  }

  void show() const {
    printf("The cluster is ready:\n\n");
    for (const TrialNode& node : nodes_) {
      printf("  %s:%s  %-7s  pid %d%s\n", TrialNode::kHost, to_text(node.port()).c_str(),
             node.says("INFO replication", "role:master") ? "master" : "replica", node.pid(),
             http_text(node).c_str());
    }
    printf("\nEach node logs to %s.\n", (directory_ / "PORT" / TrialNode::kLogName).c_str());
    printf("Ctrl-C ends them. %s\n", asked_.dir.empty()
                                         ? "Their data go with them: --dir DIR keeps the data."
                                         : "Their data stay for the next start.");
    printf("Try it in another terminal:\n\n  redis-cli -c -p %s%s\n\n",
           to_text(asked_.first_port).c_str(), asked_.password.empty() ? "" : " --askpass");
    fflush(stdout);
  }

  // Returns at a signal, or when no node is left. A node that dies is part of the trial.
  void watch() {
    while (any_runs() && !signal_comes()) {
      for (TrialNode& node : nodes_) {
        if (const std::optional<int> status = node.reap()) complain(end_text(node, *status));
      }
    }
  }

  // Returns whether the nodes stopped in good order. A second Ctrl-C kills them.
  bool stop_nodes() {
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

  // Removes only what this run has made: a temporary directory, or nodes that never became a
  // cluster.
  void clean_up() const {
    std::error_code ignored;
    if (asked_.dir.empty() && !directory_.empty()) {
      fs::remove_all(directory_, ignored);
    } else if (is_new_) {
      for (const TrialNode& node : nodes_) fs::remove_all(node.directory(), ignored);
    }
  }

 private:
  int64_t http_port_of(const TrialNode& node) const {
    return asked_.first_http_port == 0 ? 0
                                       : asked_.first_http_port + node.port() - asked_.first_port;
  }

  std::string http_text(const TrialNode& node) const {
    const int64_t port = http_port_of(node);
    if (port == 0) return "";
    const std::string url =
        console_url(asked_.console_ip, port, asked_.console_ip == "::" ? "::1" : TrialNode::kHost);
    return url.empty() ? "  HTTP port " + to_text(port) : "  console " + url;
  }

  std::string shape() const {
    return "--try-cluster " + to_text(asked_.masters) + " --replicas " + to_text(asked_.replicas) +
           " --port " + to_text(asked_.first_port);
  }

  Status open_directory() {
    Result<fs::path> directory = asked_.dir.empty() ? temporary_directory() : fs::path(asked_.dir);
    if (!directory) return Error{directory.error()};
    directory_ = *directory;
    for (int64_t i = 0; i < asked_.nodes(); i++)
      nodes_.emplace_back(asked_.first_port + i, directory_, asked_.password);
    if (std::string kept; std::getline(std::ifstream(directory_ / kShapeFile), kept)) {
      if (kept == shape()) return Ok{};
      return Error{directory_.string() + " holds another cluster: start it with " +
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

  Status write_shape() {
    std::ofstream file(directory_ / kShapeFile);
    file << shape() << '\n' << std::flush;
    if (!file) return Error{"cannot write " + (directory_ / kShapeFile).string()};
    is_new_ = false;
    return Ok{};
  }

  Status start_nodes() {
    // The user's flags come last, so they count.
    std::vector<std::string> flags = {"--threads",
                                      "1",
                                      "--cluster-node-timeout",
                                      "5000",
                                      "--repl-diskless-sync-delay",
                                      "0",
                                      "--appendonly",
                                      asked_.dir.empty() ? "no" : "yes"};
    flags.insert(flags.end(), asked_.node_args.begin(), asked_.node_args.end());
    for (TrialNode& node : nodes_) {
      std::vector<std::string> own = flags;
      own.insert(own.end(), {"--http-port", to_text(http_port_of(node))});
      if (Status started = node.start(own); !started) return started;
    }
    for (const TrialNode& node : nodes_) {
      // Another server may have taken the port meanwhile. It must not get our orders.
      const std::string process = "process_id:" + to_text(node.pid()) + "\r";
      if (Status ours = await(node, "INFO server", process); !ours) return ours;
      if (Status loaded = await(node, "PING", "+PONG"); !loaded) return loaded;
    }
    return Ok{};
  }

  // Gives out the slots and epochs, lets each node meet those before it, and attaches the replicas.
  Status form() {
    const auto masters = static_cast<size_t>(asked_.masters);
    for (size_t i = 0; i < nodes_.size(); i++) {
      std::vector<std::string> commands = {"SET-CONFIG-EPOCH " + std::to_string(i + 1)};
      if (i < masters) {
        commands.push_back("ADDSLOTSRANGE " + std::to_string(i * kSlots / masters) + " " +
                           std::to_string((i + 1) * kSlots / masters - 1));
      }
      for (size_t other = 0; other < i; other++)
        commands.push_back(std::string("MEET ") + TrialNode::kHost + " " +
                           to_text(nodes_[other].port()));
      for (const std::string& command : commands) {
        if (Status done = order(nodes_[i], "CLUSTER " + command); !done) return done;
      }
    }
    for (size_t i = masters; i < nodes_.size(); i++) {
      if (Status attached = attach(nodes_[i], nodes_[i % masters]); !attached) return attached;
    }
    return Ok{};
  }

  // ENSURES: the replica has synced, and all nodes know its role. So it can take over at once.
  Status attach(const TrialNode& replica, const TrialNode& master) {
    const std::string id = trial_node_id(master);
    if (Status known = await(replica, "CLUSTER NODES", id); !known) return known;
    if (Status done = order(replica, "CLUSTER REPLICATE " + id); !done) return done;
    const std::string address = ":" + to_text(replica.port()) + "@";
    for (const TrialNode& node : nodes_) {
      if (Status known = await(node, "CLUSTER REPLICAS " + id, address); !known) return known;
    }
    return await(replica, "INFO replication", "master_link_status:up");
  }

  // Asks the node until its reply holds `part`.
  Status await(const TrialNode& asked, const std::string& command, Bytes part) {
    const int64_t end_ms = monotonic_clock_ms() + kStepMsMax;
    while (!asked.says(command, part)) {
      if (signal_comes()) return Error{"the start was interrupted"};
      for (TrialNode& node : nodes_) {
        if (const std::optional<int> status = node.reap()) return Error{end_text(node, *status)};
      }
      if (monotonic_clock_ms() > end_ms) {
        return Error{command + " of " + trial_node_name(asked) + " does not show " +
                     printable(part) + asked.end_of_log()};
      }
    }
    return Ok{};
  }

  bool signal_comes() const { return sigtimedwait(&signals_, nullptr, &kLook) > 0; }
  bool any_runs() const { return std::ranges::any_of(nodes_, &TrialNode::runs); }
  void signal_all(int number) const {
    for (const TrialNode& node : nodes_) node.signal(number);
  }

  const ClusterTrial& asked_;
  const sigset_t signals_;
  fs::path directory_;
  std::vector<TrialNode> nodes_;
  bool is_new_ =
      false;  // this run makes the nodes' directories, and the cluster is not complete yet
};

}  // namespace

int try_cluster(const ClusterTrial& asked) {
  signal(SIGCHLD, SIG_DFL);  // if our parent ignores it, waitpid would never see a node end
  Trial trial(asked);
  const Status started = trial.start();
  if (started) {
    trial.show();
    trial.watch();
  } else {
    complain("cannot start the cluster: " + started.error());
  }
  const bool stopped = trial.stop_nodes();
  trial.clean_up();
  return started && stopped ? 0 : 1;
}

}  // namespace cobnut
