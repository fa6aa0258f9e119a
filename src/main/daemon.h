// Runs the process as a service: it forks into the background, keeps the pid file, and notifies
// systemd. Main thread.
#pragma once

#include <string>

#include "base/result.h"
#include "config/options.h"

namespace cobnut {

// With `daemonize` it forks, before any thread exists. The child runs in a new session. The parent
// exits with status 0 after ready(), or with 1 if the child ends first.
class Daemon {
 public:
  explicit Daemon(const Options& options);
  ~Daemon() { remove_pidfile(); }
  Daemon(const Daemon&) = delete;
  Daemon& operator=(const Daemon&) = delete;

  Status start();  // refuses the pidfile of a running Redis, and forks a daemon
  // Call it when the start can no longer fail, so that a failed start leaves the file of another
  // server alone.
  void write_pidfile();
  void ready();           // It notifies the parent and systemd, and detaches from the terminal.
  void stopping() const;  // It notifies systemd.
  void remove_pidfile() const;  // unless another server has written it since
  bool supervised() const { return supervised_; }

 private:
  const bool supervised_;  // systemd waits for a notification.
  const bool fork_;
  const std::string pidfile_;  // absolute; empty: none
  bool pidfile_written_ = false;
  std::string notify_path_;  // systemd's socket
  int pipe_to_parent_ = -1;
};

}  // namespace cobnut
