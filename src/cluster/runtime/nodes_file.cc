#include "cluster/runtime/nodes_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/disk_reserve.h"
#include "base/files.h"
#include "base/log.h"
#include "base/thread.h"
#include "cluster/backups/fitness.h"
#include "cluster/nodes_text.h"
#include "config/config_file.h"

namespace cobnut::cluster {
namespace {

constexpr off_t kVoteReserveBytes = 256 << 10;  // enough for several elections
constexpr off_t kDiskBlockBytes = 4096;

// Detects a running Redis or Valkey, which locks nodes.conf itself instead of a second file.
bool is_locked(const std::string& path) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  return file.is_open() && flock(file.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

}  // namespace

NodesFile::NodesFile(const std::string& path)
    : path_(path.starts_with('/') ? path : current_directory() + "/" + path) {}

// The lock has a file of its own, because each save replaces nodes.conf.
Status NodesFile::lock() {
  constexpr mode_t kMode = 0640;
  const std::string name = path_ + ".lock";
  lock_.reset(::open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, kMode));
  const int error = lock_.is_open() && flock(lock_.get(), LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
  if (error == EWOULDBLOCK || is_locked(path_)) {
    return Error{"another node uses " + path_ +
                 ": give each node its own dir or cluster-config-file"};
  }
  if (error != 0) return Error{"cannot lock " + name + ": " + strerror(error)};
  return Ok{};
}

Result<std::optional<ClusterView>> NodesFile::open() {
  using Saved = std::optional<ClusterView>;
  RETURN_IF_ERROR(lock());
  if (access(path_.c_str(), F_OK) != 0 && errno == ENOENT) return Saved();
  Result<std::string> text = read_small_file(path_);
  RETURN_IF_ERROR(text);
  if (text->empty()) return Saved();
  Result<ClusterView> view = read_nodes_conf(*text);
  if (!view.ok()) {
    return Error{path_ + ": " + view.error() + ". Fix the file, or remove it to start a new node"};
  }
  return Saved(std::move(*view));
}

// Without the reserve, this node only votes less reliably. So a failure is no error.
void NodesFile::fill_reserve() const {
  if (keeps_reserve_ && lseek(lock_.get(), 0, SEEK_END) < kVoteReserveBytes &&
      free_disk_of(lock_.get()) >= 2 * uint64_t{kVoteReserveBytes})
    static_cast<void>(fallocate(lock_.get(), 0, 0, kVoteReserveBytes));
}

// It releases little at a time, because whatever has filled the disk may take the rest.
bool NodesFile::release_reserve(size_t bytes) const {
  const off_t held = lseek(lock_.get(), 0, SEEK_END);
  const off_t left = held - static_cast<off_t>(bytes) - kDiskBlockBytes;
  return held > 0 && ftruncate(lock_.get(), std::max<off_t>(left, 0)) == 0;
}

Status NodesFile::save(const ClusterView& view) const {
  const std::string text = write_nodes_conf(view);
  int error = replace_file_durably(path_, text);
  while ((error == ENOSPC || error == EDQUOT) && release_reserve(text.size()))
    error = replace_file_durably(path_, text);
  if (error != 0) return Error{"cannot write " + path_ + ": " + strerror(error)};
  fill_reserve();
  return Ok{};
}

// A full disk is no obstacle while some of the reserve is left.
bool NodesFile::could_save() const {
  const std::string directory = path_.substr(0, path_.rfind('/') + 1);
  const bool has_reserve = lseek(lock_.get(), 0, SEEK_END) >= 2 * kDiskBlockBytes;
  return access(directory.c_str(), W_OK) == 0 &&
         (has_reserve || free_disk_of(lock_.get()) >= 2 * uint64_t{kDiskBlockBytes}) &&
         (pwrite(lock_.get(), "", 1, 0) == 1 || (has_reserve && errno == ENOSPC)) &&
         fdatasync(lock_.get()) == 0;
}

bool SaveProbe::fails(const std::shared_ptr<const NodesFile>& file, int64_t now_ms) {
  constexpr int64_t kEveryMs = 5000, kAfterFailureMs = 1000;
  if (began_ms_ == 0) began_ms_ = now_ms;  // The start has just saved the file.
  const int64_t age_ms = now_ms - began_ms_;
  const bool runs = attempt_->runs.load(), has_failed = attempt_->has_failed.load();
  if (runs || age_ms < (has_failed ? kAfterFailureMs : kEveryMs))
    return has_failed || (runs && age_ms >= kDiskHangsMs);

  began_ms_ = now_ms;
  attempt_->runs.store(true);
  const auto attempt = [file, result = attempt_] {
    result->has_failed.store(!file->could_save());
    result->runs.store(false);
  };
  if (Result<Thread> thread = start_thread("save probe", attempt, ThreadKind::kBackground);
      thread.ok()) {
    thread->detach();
  } else {
    attempt_->runs.store(false);
  }
  return has_failed;
}

// A file that cannot be read or parsed does not stop the start. Neither does a cluster of one node,
// because all of its keys are here.
Status check_start_outside_cluster(const std::string& path) {
  Result<std::string> text = read_small_file(path);
  if (!text.ok()) return Ok{};
  Result<ClusterView> view = read_nodes_conf(*text);
  const auto has_slots = [](const NodeView& node) { return !node.slots.empty(); };
  if (!view.ok() || std::ranges::none_of(view->nodes, has_slots)) return Ok{};
  if (!view->failover.empty()) {
    return Error{path +
                 " says that this server is a member of a failover group, but failover-peers is "
                 "not set. Set "
                 "it again. To run this member's keys as a single server, move that file away"};
  }
  if (view->nodes.size() > 1) {
    return Error{
        path +
        " says that this server is a node of a cluster with slots, but cluster-enabled is no. Set "
        "it to yes. To run this node's keys as a single server, move that file away"};
  }
  log::warning(
      "cluster",
      "{} gives slots to this server, but cluster-enabled is no: it starts as a single server",
      path);
  return Ok{};
}

}  // namespace cobnut::cluster
