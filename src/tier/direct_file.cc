// The real disk. It uses Linux's native AIO and not io_uring, which the default profiles of Docker
// and containerd block. Four system calls need no library.
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "base/assert.h"
#include "tier/disk.h"

namespace cobnut::tier {
namespace {

constexpr size_t kBlockBytesMin = 512, kBlockBytesMax = 4096;

Error cannot(const std::string& what, int error) {
  return Error{"cannot " + what + ": " + strerror(error)};
}

class AioQueue final : public ReadQueue {
 public:
  explicit AioQueue(int file) : file_(file) {}
  ~AioQueue() override {
    if (context_ != 0) syscall(SYS_io_destroy, context_);
    if (event_ >= 0) close(event_);
  }

  Status open(bool with_descriptor) {
    if (syscall(SYS_io_setup, kDepth, &context_) != 0)
      return cannot("set up AIO, which the sysctl fs.aio-max-nr limits", errno);
    if (!with_descriptor) return Ok{};
    event_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    return event_ < 0 ? Status(cannot("open an eventfd", errno)) : Ok{};
  }

  size_t submit(std::span<DiskRead* const> reads, bool may_block) override {
    ASSERT_OP(reads.size(), <=, kDepth);
    std::array<iocb, kDepth> requests;
    std::array<iocb*, kDepth> pointers;
    for (size_t i = 0; i < reads.size(); i++) {
      requests[i] = request_for(*reads[i], may_block);
      pointers[i] = &requests[i];
    }
    size_t begun = 0;
    while (begun < reads.size()) {
      const long count = syscall(SYS_io_submit, context_, reads.size() - begun, &pointers[begun]);
      if (count <= 0) return reads[begun]->error = error_for(errno), begun;
      begun += static_cast<size_t>(count);
    }
    return begun;
  }

  size_t reap(std::span<DiskRead*> ended, size_t least, int64_t wait_ms) override {
    if (eventfd_t count = 0; event_ >= 0) eventfd_read(event_, &count);
    std::array<io_event, kDepth> events;
    timespec wait{.tv_sec = wait_ms / 1000, .tv_nsec = wait_ms % 1000 * 1'000'000};
    const long result = syscall(SYS_io_getevents, context_, least, std::min(ended.size(), kDepth),
                                events.data(), &wait);
    const auto count = static_cast<size_t>(std::max(result, 0L));  // a signal may interrupt it
    for (size_t i = 0; i < count; i++) {
      DiskRead& read = *(ended[i] = reinterpret_cast<DiskRead*>(events[i].data));
      const bool is_whole = events[i].res == static_cast<int64_t>(read.bytes);
      read.error =
          is_whole ? 0 : error_for(events[i].res < 0 ? static_cast<int>(-events[i].res) : EIO);
    }
    return count;
  }

  int descriptor() const override { return event_; }

 private:
  iocb request_for(const DiskRead& read, bool may_block) const {
    iocb request{};
    request.aio_data = reinterpret_cast<uint64_t>(&read);
    request.aio_lio_opcode = IOCB_CMD_PREAD;
    request.aio_fildes = static_cast<uint32_t>(file_);
    request.aio_buf = reinterpret_cast<uint64_t>(read.buffer);
    request.aio_nbytes = read.bytes;
    request.aio_offset = static_cast<int64_t>(read.offset);
    if (!may_block && knows_nowait_) request.aio_rw_flags = RWF_NOWAIT;
    if (event_ < 0) return request;
    request.aio_flags = IOCB_FLAG_RESFD;
    request.aio_resfd = static_cast<uint32_t>(event_);
    return request;
  }

  // Some file systems and devices lack RWF_NOWAIT. Their reads are tried again without it.
  int error_for(int error) {
    if (error == EOPNOTSUPP) knows_nowait_ = false;
    return error == EOPNOTSUPP || error == ENOMEM ? EAGAIN : error;
  }

  const int file_;
  aio_context_t context_ = 0;
  int event_ = -1;
  bool knows_nowait_ = true;
};

class DirectFile final : public Disk {
 public:
  explicit DirectFile(int file) : file_(file) {}
  ~DirectFile() override { close(file_); }

  // The device's logical block is the least that it reads. The first block is written for this,
  // since a read of preallocated space does not reach the device.
  Status find_block_size() {
    const Blocks block = allocate_blocks(kBlockBytesMax, 2 * kBlockBytesMax);
    if (block == nullptr) return cannot("allocate a block", ENOMEM);
    memset(block.get(), 0, kBlockBytesMax);
    if (const int error = write(0, {block.get(), kBlockBytesMax}))
      return cannot("write with O_DIRECT", error);
    for (; block_bytes_ <= kBlockBytesMax; block_bytes_ *= 2) {
      if (pread(file_, block.get() + block_bytes_, block_bytes_, 0) > 0) return Ok{};
    }
    return cannot("read with O_DIRECT", errno);
  }

  size_t block_bytes() const override { return block_bytes_; }

  int write(uint64_t offset, Bytes blocks) override {
    const ssize_t written = pwrite(file_, blocks.data(), blocks.size(), static_cast<off_t>(offset));
    if (written < 0) return errno;
    return static_cast<size_t>(written) == blocks.size() ? 0 : ENOSPC;
  }

  Result<std::unique_ptr<ReadQueue>> open_queue(bool with_descriptor) override {
    auto queue = std::make_unique<AioQueue>(file_);
    if (Status opened = queue->open(with_descriptor); !opened.ok()) return Error{opened.error()};
    return std::unique_ptr<ReadQueue>(std::move(queue));
  }

 private:
  const int file_;
  size_t block_bytes_ = kBlockBytesMin;
};

}  // namespace

Result<std::unique_ptr<Disk>> open_direct_file(const std::string& directory, uint64_t bytes) {
  const int descriptor = open(directory.c_str(), O_RDWR | O_TMPFILE | O_DIRECT | O_CLOEXEC, 0600);
  if (descriptor < 0) return cannot("create an unnamed file with O_DIRECT", errno);
  auto file = std::make_unique<DirectFile>(descriptor);
  if (fallocate(descriptor, 0, 0, static_cast<off_t>(bytes)) != 0)
    return cannot("preallocate tier-size", errno);
  if (Status found = file->find_block_size(); !found.ok()) return Error{found.error()};
  return std::unique_ptr<Disk>(std::move(file));
}

}  // namespace cobnut::tier
