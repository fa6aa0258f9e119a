#include "persist/snapshot/sync_snapshot.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace cobnut {

Result<size_t> SyncSnapshot::read(uint64_t at, char* to, size_t size) const {
  ASSERT_OP(at, <, bytes());
  size = std::min<uint64_t>(size, bytes() - at);
  ssize_t got;
  do {
    got = pread(file_.get(), to, size, static_cast<off_t>(at));
  } while (got < 0 && errno == EINTR);
  if (got > 0) return static_cast<size_t>(got);
  return Error{std::string("cannot read the file for replicas: ") +
               (got == 0 ? "it became shorter" : strerror(errno))};
}

// Other threads may be reading, so the number of the descriptor stays.
bool SyncSnapshot::read_from(int file) {
  if (file_.is_open()) return dup3(file, file_.get(), O_CLOEXEC) >= 0;
  file_.reset(fcntl(file, F_DUPFD_CLOEXEC, 0));
  return file_.is_open();
}

Status SyncSnapshot::grow(int file, uint64_t bytes) {
  if (bytes == bytes_.load()) return Ok{};
  if (std::exchange(source_, file) != file && !read_from(file))
    return Error{std::string("cannot read its own file: ") + strerror(errno)};
  bytes_.store(bytes);
  if (on_change_) on_change_();
  return Ok{};
}

void SyncSnapshot::end(const Status& written) {
  if (has_ended_.exchange(true)) return;
  if (!written.ok()) problem_ = written.error();
  state_.store(written.ok() ? State::kWhole : State::kFailed);
  if (on_change_) on_change_();
}

}  // namespace cobnut
