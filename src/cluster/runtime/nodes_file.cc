#include "cluster/runtime/nodes_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/current_folder.h"
#include "cluster/nodes_text.h"
#include "config/config_file.h"
#include "persist/log/log_files.h"

namespace cobnut::cluster {
namespace {

// Redis and Valkey lock nodes.conf itself.
bool is_locked(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (file < 0) return false;
  const bool locked = flock(file, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  close(file);
  return locked;
}

}  // namespace

NodesFile::NodesFile(const std::string& path)
    : path_(path.starts_with('/') ? path : current_folder() + "/" + path) {}

NodesFile::~NodesFile() {
  if (lock_ >= 0) close(lock_);
}

// The lock has a file of its own, because each save replaces nodes.conf.
Status NodesFile::lock() {
  constexpr mode_t kMode = 0640;
  const std::string name = path_ + ".lock";
  lock_ = ::open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, kMode);
  const int error = lock_ >= 0 && flock(lock_, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
  if (error == EWOULDBLOCK || is_locked(path_)) {
    return Error{"another node uses " + path_ +
                 ": give each node its own dir or cluster-config-file"};
  }
  if (error != 0) return Error{"cannot lock " + name + ": " + strerror(error)};
  return Ok{};
}

Result<std::optional<ClusterView>> NodesFile::open() {
  using Saved = std::optional<ClusterView>;
  if (const Status locked = lock(); !locked.ok()) return Error{locked.error()};
  if (access(path_.c_str(), F_OK) != 0 && errno == ENOENT) return Saved();
  Result<std::string> text = read_small_file(path_);
  if (!text.ok()) return Error{text.error()};
  if (text->empty()) return Saved();
  Result<ClusterView> view = read_nodes_conf(*text);
  if (!view.ok()) {
    return Error{path_ + ": " + view.error() + ". Mend the file, or remove it to start a new node"};
  }
  return Saved(std::move(*view));
}

Status NodesFile::save(const ClusterView& view) const {
  int error = data_log::replace_file(AT_FDCWD, path_, write_nodes_conf(view));
  if (error == 0) error = data_log::sync_parent(path_);
  if (error != 0) return Error{"cannot write " + path_ + ": " + strerror(error)};
  return Ok{};
}

}  // namespace cobnut::cluster
