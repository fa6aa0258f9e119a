#include "replication/master/block_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/files.h"

namespace cobnut::replication {
namespace {

Error failed(const char* what) {
  return Error{std::string("cannot ") + what + " the file for slow replicas: " + strerror(errno)};
}

off_t offset_of(uint32_t file_block) { return off_t{file_block} * off_t{BlockFile::kBlockBytes}; }

// Calls pwrite() or pread() until the whole block is through.
template <typename Call, typename Byte>
bool move_block(Call call, int file, Byte* at, off_t offset) {
  for (size_t left = BlockFile::kBlockBytes; left > 0;) {
    const ssize_t moved = call(file, at, left, offset);
    if (moved < 0 && errno == EINTR) continue;
    if (moved == 0) errno = EIO;
    if (moved <= 0) return false;
    at += moved;
    offset += moved;
    left -= static_cast<size_t>(moved);
  }
  return true;
}

}  // namespace

BlockFile::~BlockFile() {
  if (file_ >= 0) close(file_);
}

Result<uint32_t> BlockFile::store(const char* block, DiskReserve reserve) {
  if (file_ < 0) file_ = open_unnamed_file(directory_);
  if (file_ < 0) return failed("create");
  if (const Status room = reserve.admit(file_, bytes(), kBlockBytes); !room.ok())
    return Error{"cannot write the file for slow replicas: " + room.error()};
  if (free_.empty()) free_.push_back(static_cast<uint32_t>(file_blocks_++));
  const uint32_t file_block = free_.back();
  if (!move_block(pwrite, file_, block, offset_of(file_block))) return failed("write");
  free_.pop_back();
  return file_block;
}

Status BlockFile::load(uint32_t file_block, char* to) const {
  return move_block(pread, file_, to, offset_of(file_block)) ? Status(Ok{}) : failed("read");
}

// Where the file system can't free a part of a file, the block is used again.
void BlockFile::drop(uint32_t file_block) {
  free_.push_back(file_block);
  if (free_.size() < file_blocks_) {
    static_cast<void>(fallocate(file_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                offset_of(file_block), kBlockBytes));
    return;
  }
  close(std::exchange(file_, -1));
  file_blocks_ = 0;
  free_.clear();
}

}  // namespace cobnut::replication
