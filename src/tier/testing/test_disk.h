// For tests: a disk in memory. It ends reads late and in any order, and copies their bytes only
// then. So a segment that is reused too early shows. Any thread may turn its faults on and off.
#pragma once

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "base/assert.h"
#include "base/mutex.h"
#include "tier/tier.h"

namespace cobnut::tier {

class FakeDisk final : public Disk {
 public:
  static constexpr size_t kBlockBytes = 64;

  explicit FakeDisk(size_t bytes) : bytes_(bytes, '\0') {}

  std::atomic<int> reads_to_fail{0};
  std::atomic<bool> hangs_reads{false}, hangs_writes{false};
  std::atomic<bool> fails_writes{false}, drops_writes{false};

  void flip_bit(uint64_t offset) {
    const MutexLock lock(mutex_);
    bytes_[offset] ^= 0x40;
  }

  size_t block_bytes() const override { return kBlockBytes; }

  int write(uint64_t offset, Bytes blocks) override {
    assert_aligned(blocks.data(), offset, blocks.size());
    while (hangs_writes.load()) std::this_thread::yield();
    if (fails_writes.load()) return EIO;
    const MutexLock lock(mutex_);
    ASSERT_OP(offset + blocks.size(), <=, bytes_.size());
    if (!drops_writes.load()) blocks.copy(&bytes_[offset], blocks.size());
    return 0;
  }

  Result<std::unique_ptr<ReadQueue>> open_queue(bool) override {
    return std::unique_ptr<ReadQueue>(std::make_unique<Queue>(*this));
  }

 private:
  class Queue final : public ReadQueue {
   public:
    explicit Queue(FakeDisk& disk) : disk_(disk) {}

    void submit(std::span<DiskRead* const> reads) override {
      for (DiskRead* read : reads) {
        assert_aligned(read->buffer, read->offset, read->bytes);
        reads_.push_back(read);
      }
      ASSERT_OP(reads_.size(), <=, kDepth);
    }
    size_t reap(std::span<DiskRead*, kDepth> ended, size_t least, int64_t) override {
      if (disk_.hangs_reads.load()) return 0;
      std::ranges::shuffle(reads_, random_);
      const size_t count = std::max<size_t>(least, random_() % (reads_.size() + 1));
      for (DiskRead*& read : ended.first(count)) {
        disk_.read(*(read = reads_.back()));
        reads_.pop_back();
      }
      return count;
    }
    int descriptor() const override { return -1; }

   private:
    FakeDisk& disk_;
    std::vector<DiskRead*> reads_;
    std::minstd_rand random_;
  };

  static void assert_aligned(const char* buffer, uint64_t offset, size_t bytes) {
    ASSERT((reinterpret_cast<uintptr_t>(buffer) | offset | bytes) % kBlockBytes == 0);
  }
  void read(DiskRead& read) {
    const MutexLock lock(mutex_);
    read.error = reads_to_fail.load() > 0 ? EIO : 0;
    if (read.error != 0) return void(reads_to_fail--);
    ASSERT_EQ(bytes_.copy(read.buffer, read.bytes, read.offset), read.bytes);
  }

  Mutex mutex_;
  std::string bytes_ GUARDED_BY(mutex_);
};

// Segments of 16 KiB: a write buffer has 1 KiB, and a value up to 4 KiB. Nothing times out.
struct FakeTier {
  explicit FakeTier(size_t segments) {
    const Geometry geometry{16 << 10, segments};
    auto fake = std::make_unique<FakeDisk>(geometry.file_bytes());
    disk = fake.get();
    tier = std::move(*Tier::open(std::move(fake), geometry));
    tier->settings.timeout_ms.store(kNeverMs);
  }
  ~FakeTier() { disk->hangs_writes.store(false); }

  void await_writes() const {
    while (!tier->writer.is_idle()) std::this_thread::yield();
  }

  static constexpr int64_t kNeverMs = 3'600'000;
  FakeDisk* disk;
  std::shared_ptr<Tier> tier;
};

}  // namespace cobnut::tier
