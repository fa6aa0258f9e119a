// One node of a trial (trial.h): a child process that runs this program on 127.0.0.1. The node
// stops when its parent ends, however that happens. Main thread.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "cli/link.h"

namespace cobnut::cli {

class TrialNode {
 public:
  static constexpr const char* kHost = "127.0.0.1";
  static constexpr const char* kLogName = "cobnut.log";  // in the node's directory

  // The node's directory is named after its port, and lies in `parent_directory`.
  // `password` is empty if the node needs no login.
  TrialNode(int64_t port, const std::filesystem::path& parent_directory, std::string password);

  Status start(const std::vector<std::string>& flags);
  void signal(int number) const;  // does nothing once the node has ended
  // Returns the status of waitpid once, when the process has ended. It does not wait.
  std::optional<int> reap();

  // Returns the texts in the reply, after the error of a refused login. A status begins with "+",
  // and an error with "-". The result is empty if no reply came.
  std::string ask(const Words& command) const;
  bool says(const Words& command, Bytes part) const {
    return ask(command).find(part) != std::string::npos;
  }
  bool is_master() const { return says({"INFO", "replication"}, "role:master"); }
  std::string end_of_log() const;
  std::string name() const { return "the node on port " + std::to_string(port_); }

  int64_t port() const { return port_; }
  pid_t pid() const { return pid_; }
  bool runs() const { return pid_ > 0; }
  const std::filesystem::path& directory() const { return directory_; }

 private:
  int64_t port_;
  std::filesystem::path directory_;
  std::string password_;
  pid_t pid_ = 0;
};

}  // namespace cobnut::cli
