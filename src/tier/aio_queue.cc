#include "tier/aio_queue.h"

#include <linux/aio_abi.h>
#include <semaphore.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/mutex.h"
#include "base/thread.h"

namespace cobnut::tier {
namespace {

class AioQueue final : public ReadQueue {
 public:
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
    const auto failed = [](const char* text) { return Error{text + std::string(strerror(errno))}; };
    if (syscall(SYS_io_setup, kDepth, &context_) != 0)
      return failed("cannot set up AIO, which the sysctl fs.aio-max-nr limits: ");
    if (with_descriptor) event_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (with_descriptor && event_ < 0) return failed("cannot open an eventfd: ");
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

}  // namespace

Result<std::unique_ptr<ReadQueue>> open_aio_queue(int file, bool with_descriptor) {
  auto queue = std::make_unique<AioQueue>(file);
  RETURN_IF_ERROR(queue->open(with_descriptor));
  return std::unique_ptr<ReadQueue>(std::move(queue));
}

}  // namespace cobnut::tier
