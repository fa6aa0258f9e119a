// What `--try-cluster` and `--try-failover` share. A trial starts its nodes on 127.0.0.1, waits
// until they serve, and ends them at Ctrl-C. Each node is a process of its own, so that a user can
// kill one and watch the others. This process serves nothing, and has only its main thread.
#pragma once

#include <csignal>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "cli/trial/trial_node.h"
#include "config/flags.h"

namespace cobnut::cli {

class Trial {
 public:
  int run();  // Returns the exit status when all nodes have ended.

 protected:
  // `noun` is what the nodes form, such as "cluster".
  Trial(const ClusterTrial& asked, std::string noun);
  ~Trial() = default;

  // Asks the node until its reply holds `part`.
  Status await(const TrialNode& asked, const Words& command, Bytes part);
  const ClusterTrial& asked() const { return asked_; }
  const std::vector<TrialNode>& nodes() const { return nodes_; }

 private:
  // The flags that made the nodes. A directory serves only trials with the same ones.
  virtual std::string shape() const = 0;
  virtual std::vector<std::string> flags_of(const TrialNode& node) const = 0;
  // Returns when the nodes serve. `is_new`: they have not run before.
  virtual Status complete(bool is_new) = 0;
  virtual std::string ports_text(const TrialNode&) const { return ""; }  // for the node's line
  virtual std::string advice() const = 0;                                // what to try next

  Status start();
  Status check_ports(const std::string& address, int64_t first, int64_t count,
                     const char* flag) const;
  Status check_all_ports() const;
  Status open_directory();
  Status write_shape();
  Status start_nodes();
  int64_t http_port_of(const TrialNode& node) const;
  std::string http_text(const TrialNode& node) const;
  void show() const;
  void watch();
  bool stop_nodes();
  void clean_up() const;
  bool signal_comes() const;
  bool any_runs() const;
  void signal_all(int number) const;

  const ClusterTrial& asked_;
  const std::string noun_;
  const sigset_t signals_;
  std::filesystem::path directory_;
  std::vector<TrialNode> nodes_;
  bool is_new_ = false;  // This run makes the nodes' directories, and the nodes do not serve yet.
};

// Makes a temporary directory, which the caller removes.
Result<std::filesystem::path> make_trial_directory();

}  // namespace cobnut::cli
