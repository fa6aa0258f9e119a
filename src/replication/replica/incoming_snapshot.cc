#include "replication/replica/incoming_snapshot.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/files.h"
#include "base/format.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::replication {
namespace {

constexpr Bytes kMarkPrefix = "$EOF:";

}  // namespace

Status IncomingSnapshot::begin(Bytes line, const std::string& directory, uint64_t memory_max) {
  if (line.starts_with(kMarkPrefix)) {
    mark_ = line.substr(kMarkPrefix.size());
    if (mark_.size() != kMarkBytes)
      return Error{"the end marker of its snapshot has the wrong size"};
  } else {
    const auto size = line.starts_with('$') ? parse_int(line.substr(1)) : std::nullopt;
    if (!size || *size < 0) return Error{"expected its snapshot, but got " + printable(line, 128)};
    size_ = *size;
    whole_ = size_ == 0;
  }
  file_.reset(open_unnamed_file(directory));
  if (file_.is_open()) return Ok{};
  log::warning("replication",
               "cannot create a file in {}: {}; the master's snapshot is kept in memory", directory,
               strerror(errno));
  file_.reset(memfd_create("snapshot", MFD_CLOEXEC));
  bytes_max_ = memory_max;
  reserve_ = {};
  if (!file_.is_open())
    return Error{std::string("cannot create a file for its snapshot: ") + strerror(errno)};
  return Ok{};
}

Result<size_t> IncomingSnapshot::add(Bytes bytes) {
  if (mark_.empty()) bytes = bytes.substr(0, static_cast<size_t>(size_ - received_));
  if (static_cast<uint64_t>(received_) + bytes.size() > bytes_max_) {
    return Error{formatted("its snapshot needs more than {} MB of memory: make `dir` writable",
                           bytes_max_ >> 20)};
  }
  RETURN_IF_ERROR(write(bytes));
  received_ += static_cast<int64_t>(bytes.size());
  if (mark_.empty()) {
    whole_ = received_ == size_;
    return bytes.size();
  }
  end_.append(bytes.substr(bytes.size() - std::min(bytes.size(), kMarkBytes)));
  if (end_.size() > kMarkBytes) end_.erase(0, end_.size() - kMarkBytes);
  if (end_ != mark_) return bytes.size();
  whole_ = true;
  received_ -= kMarkBytes;
  if (ftruncate(file_.get(), received_) != 0)
    return Error{std::string("cannot truncate its snapshot file: ") + strerror(errno)};
  return bytes.size();
}

Status IncomingSnapshot::write(Bytes bytes) {
  const auto size = static_cast<uint64_t>(received_);
  const bool fits_memory =
      std::max(size + bytes.size(), static_cast<uint64_t>(size_)) <= moved_bytes_max_;
  const bool has_moved = !disk_error_.empty();
  if (has_moved && !fits_memory) return Error{disk_error_};
  const Status room = reserve_.admit(file_.get(), size, bytes.size());
  if (room.ok() && write_all(file_.get(), bytes)) return Ok{};
  const std::string why = room.ok() ? strerror(errno) : room.error();
  disk_error_ = "cannot write its snapshot to a file: " + why;
  if (fits_memory && !has_moved && move_to_memory() && write_all(file_.get(), bytes)) return Ok{};
  return Error{disk_error_};
}

bool IncomingSnapshot::move_to_memory() {
  Descriptor memory = copy_to_memory(file_.get(), static_cast<uint64_t>(received_));
  if (!memory.is_open()) return false;
  file_ = std::move(memory);
  reserve_ = {};
  log::info("replication",
            "the disk lacks room for the master's snapshot, so it is kept in memory");
  return true;
}

int IncomingSnapshot::release_file() {
  ASSERT(is_whole());
  return file_.release();
}

}  // namespace cobnut::replication
