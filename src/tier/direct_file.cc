// The real disk: one file that bypasses the page cache.
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/magic.h>
#include <semaphore.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/descriptor.h"
#include "base/mutex.h"
#include "base/thread.h"
#include "tier/disk.h"

namespace cobnut::tier {
namespace {

constexpr size_t kBlockBytesMin = 512, kBlockBytesMax = 4096;

Error cannot(const std::string& what, int error) {
  return Error{"cannot " + what + ": " + strerror(error)};
}

// Reads a file with Linux's native AIO. It does not use io_uring, which the default profiles of
// Docker and containerd block. Four system calls need no library.
//
// io_submit() sleeps while the device's queue is full, and not every device honours RWF_NOWAIT.
// So each queue has a thread for that one call. The owner takes the answers from the kernel itself.
class AioQueue final : public ReadQueue {
 public:
  // REQUIRES: `file` stays open for as long as the queue exists.
  explicit AioQueue(int file) : file_(file) { sem_init(&has_work_, 0, 0); }
  ~AioQueue() override {
    {
      const MutexLock lock(mutex_);
      stops_ = true;
    }
    sem_post(&has_work_);
    if (thread_.joinable()) thread_.join();
    if (context_ != 0) syscall(SYS_io_destroy, context_);
    if (event_ >= 0) close(event_);
    sem_destroy(&has_work_);
  }

  Status open(bool with_descriptor) {
    if (syscall(SYS_io_setup, kDepth, &context_) != 0)
      return cannot("set up AIO, which the sysctl fs.aio-max-nr limits", errno);
    if (with_descriptor) event_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (with_descriptor && event_ < 0) return cannot("open an eventfd", errno);
    Result<Thread> started = start_thread("tier-reader", [this] { run(); });
    RETURN_IF_ERROR(started);
    thread_ = std::move(*started);
    return Ok{};
  }

  void submit(std::span<DiskRead* const> reads) override {
    MutexLock lock(mutex_);
    const bool is_woken = !pending_.empty();
    for (const DiskRead* read : reads) pending_.push_back(request_for(*read));
    ASSERT_OP(pending_.size(), <=, kDepth);
    lock.unlock();
    if (!is_woken) sem_post(&has_work_);
  }

  size_t reap(std::span<DiskRead*, kDepth> ended, size_t least, int64_t wait_ms) override {
    constexpr int64_t kWaitMsMax = 10;  // since a refused read does not end the kernel's wait
    if (eventfd_t count = 0; event_ >= 0) eventfd_read(event_, &count);
    std::array<io_event, kDepth> events;
    timespec wait{.tv_sec = 0, .tv_nsec = std::min(wait_ms, kWaitMsMax) * 1'000'000};
    const long result = syscall(SYS_io_getevents, context_, least, kDepth, events.data(), &wait);
    size_t count = 0;
    for (long i = 0; i < result; i++, count++) ended[count] = read_of(events[count]);
    const MutexLock lock(mutex_);
    for (const io_event& event : refused_) ended[count++] = read_of(event);
    refused_.clear();
    return count;
  }

  int descriptor() const override { return event_; }

 private:
  iocb request_for(const DiskRead& read) const {
    iocb request{};
    request.aio_data = reinterpret_cast<uint64_t>(&read);
    request.aio_lio_opcode = IOCB_CMD_PREAD;
    request.aio_fildes = static_cast<uint32_t>(file_);
    request.aio_buf = reinterpret_cast<uint64_t>(read.buffer);
    request.aio_nbytes = read.bytes;
    request.aio_offset = static_cast<int64_t>(read.offset);
    if (event_ < 0) return request;
    request.aio_flags = IOCB_FLAG_RESFD;
    request.aio_resfd = static_cast<uint32_t>(event_);
    return request;
  }

  static DiskRead* read_of(const io_event& event) {
    auto* const read = reinterpret_cast<DiskRead*>(event.data);
    if (event.res >= 0) {
      read->error = event.res == static_cast<int64_t>(read->bytes) ? 0 : EIO;
    } else {
      read->error = event.res == -EAGAIN ? ENOMEM : static_cast<int>(-event.res);
    }
    return read;
  }

  // ---- the thread

  void run() {
    for (std::vector<iocb> requests;; requests.clear()) {
      sem_wait(&has_work_);
      MutexLock lock(mutex_);
      if (stops_) return;
      requests.swap(pending_);
      lock.unlock();
      give_to_kernel(requests);
    }
  }

  void give_to_kernel(std::span<iocb> requests) {
    std::array<iocb*, kDepth> pointers;
    for (size_t i = 0; i < requests.size(); i++) pointers[i] = &requests[i];
    for (size_t next = 0; next < requests.size();) {
      const long count = syscall(SYS_io_submit, context_, requests.size() - next, &pointers[next]);
      if (count <= 0) note_refusal(requests[next], errno);
      next += static_cast<size_t>(std::max(count, 1L));
    }
  }

  void note_refusal(const iocb& request, int error) {
    const MutexLock lock(mutex_);
    refused_.push_back({.data = request.aio_data, .obj = 0, .res = -error, .res2 = 0});
    if (event_ >= 0) eventfd_write(event_, 1);
  }

  const int file_;
  aio_context_t context_ = 0;
  int event_ = -1;
  Thread thread_;
  sem_t has_work_{};  // condition_variable_any would wake the thread into a locked mutex

  Mutex mutex_;  // a leaf
  std::vector<iocb> pending_ GUARDED_BY(mutex_);
  std::vector<io_event> refused_ GUARDED_BY(mutex_);
  bool stops_ GUARDED_BY(mutex_) = false;
};

class DirectFile final : public Disk {
 public:
  explicit DirectFile(int file) : file_(file) {}

  // The device's logical block is the least that it reads. The first block is written for this,
  // since a read of preallocated space does not reach the device.
  Status find_block_size() {
    const Blocks block = allocate_blocks(kBlockBytesMax, 2 * kBlockBytesMax);
    if (block == nullptr) return cannot("allocate a block", ENOMEM);
    memset(block.get(), 0, kBlockBytesMax);
    if (const int error = write(0, {block.get(), kBlockBytesMax}))
      return cannot("write with O_DIRECT", error);
    for (; block_bytes_ <= kBlockBytesMax; block_bytes_ *= 2) {
      if (pread(file_.get(), block.get() + block_bytes_, block_bytes_, 0) > 0) return Ok{};
    }
    return cannot("read with O_DIRECT", errno);
  }

  size_t block_bytes() const override { return block_bytes_; }

  int write(uint64_t offset, Bytes blocks) override {
    const ssize_t written =
        pwrite(file_.get(), blocks.data(), blocks.size(), static_cast<off_t>(offset));
    if (written < 0) return errno;
    return static_cast<size_t>(written) == blocks.size() ? 0 : ENOSPC;
  }

  Result<std::unique_ptr<ReadQueue>> open_queue(bool with_descriptor) override {
    auto queue = std::make_unique<AioQueue>(file_.get());
    RETURN_IF_ERROR(queue->open(with_descriptor));
    return std::unique_ptr<ReadQueue>(std::move(queue));
  }

 private:
  const Descriptor file_;
  size_t block_bytes_ = kBlockBytesMin;
};

}  // namespace

Result<std::unique_ptr<Disk>> open_direct_file(const std::string& directory, uint64_t bytes) {
  const int descriptor = open(directory.c_str(), O_RDWR | O_TMPFILE | O_DIRECT | O_CLOEXEC, 0600);
  if (descriptor < 0) return cannot("create an unnamed file with O_DIRECT", errno);
  auto file = std::make_unique<DirectFile>(descriptor);
  if (fallocate(descriptor, 0, 0, static_cast<off_t>(bytes)) != 0)
    return cannot("preallocate tier-size", errno);
  RETURN_IF_ERROR(file->find_block_size());
  return std::unique_ptr<Disk>(std::move(file));
}

std::optional<std::string> file_system_warning(const std::string& directory) {
  constexpr uint32_t kZfsMagic = 0x2fc12fc1;  // the kernel's headers lack it
  struct statfs about {};
  if (directory.empty() || statfs(directory.c_str(), &about) != 0) return std::nullopt;
  const auto add_suspect = [](const std::string& name, const char* harm) {
    return "tier-dir is on " + name + ", which " + harm + ": use ext4 or XFS on a local SSD";
  };
  constexpr char kCopiesOnWrite[] = "may cache cold values in memory, and cannot reserve tier-size";
  const auto type = static_cast<uint32_t>(about.f_type);
  if (type == BTRFS_SUPER_MAGIC) return add_suspect("btrfs", kCopiesOnWrite);
  if (type == kZfsMagic) return add_suspect("ZFS", kCopiesOnWrite);
  if (type == TMPFS_MAGIC) return add_suspect("tmpfs", "takes all of tier-size from memory");
  return std::nullopt;
}

}  // namespace cobnut::tier
