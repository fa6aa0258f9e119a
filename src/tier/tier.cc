#include "tier/tier.h"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <thread>

#include "base/clock.h"
#include "base/errors.h"
#include "base/log.h"
#include "tier/value_record.h"

namespace cobnut::tier {

Result<std::unique_ptr<Tier>> Tier::open(std::unique_ptr<Disk> disk, const Geometry& geometry) {
  std::unique_ptr<Tier> tier(new Tier(std::move(disk), geometry));
  Result<std::unique_ptr<DiskReader>> reader = tier->open_reader(false);
  RETURN_IF_ERROR(reader);
  tier->give_back(std::move(*reader));
  RETURN_IF_ERROR(tier->writer.start());
  return {std::move(tier)};
}

Result<std::unique_ptr<DiskReader>> Tier::open_reader(bool with_descriptor) {
  Result<std::unique_ptr<ReadQueue>> queue = disk_->open_queue(with_descriptor);
  RETURN_IF_ERROR(queue);
  return std::make_unique<DiskReader>(*this, std::move(*queue));
}

// If the system allows no further queue, the thread waits for one until the timeout. It must not
// wait for ever, since a script that has yielded on this thread may have the only one.
std::unique_ptr<DiskReader> Tier::take_reader(const WaitCallback& on_wait) {
  for (const int64_t until_ms = monotonic_clock_ms() + settings.timeout_ms.load();;) {
    MutexLock lock(mutex_);
    if (!idle_readers_.empty()) {
      std::unique_ptr<DiskReader> reader = std::move(idle_readers_.back());
      idle_readers_.pop_back();
      return reader;
    }
    lock.unlock();
    if (auto opened = open_reader(false); opened.ok()) return std::move(*opened);
    if (monotonic_clock_ms() >= until_ms) return nullptr;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    if (on_wait) on_wait();
  }
}

void Tier::give_back(std::unique_ptr<DiskReader> reader) {
  const MutexLock lock(mutex_);
  idle_readers_.push_back(std::move(reader));
}

void Tier::read(std::span<const LoadPointer> wanted, const WaitCallback& on_wait) {
  std::unique_ptr<DiskReader> reader = take_reader(on_wait);
  if (reader == nullptr) return DiskReader::refuse(wanted);
  reader->read(wanted, on_wait);
  give_back(std::move(reader));
}

// It does not wait for a read that a loop has begun, since this thread may be that loop.
LoadPointer Tier::read_in_place(const Stub& stub, const WaitCallback& on_wait) {
  LoadPointer load = loads.join(stub);
  if (load->has_ended()) return load;
  stats.reads_in_place++;
  for (read({&load, 1}, on_wait); !load->has_ended(); read({&load, 1}, on_wait))
    load = loads.replace(stub);
  return load;
}

LoadPointer Tier::read_bytes(uint64_t address, size_t bytes) {
  const Stub range{.address = address, .value_bytes = static_cast<uint32_t>(bytes)};
  LoadPointer load = std::make_shared<ValueLoad>(loads, range, false);
  read({&load, 1});
  return load;
}

// In pieces, so that the reads of clients get in between.
Fault Tier::read_segment(const Pin& segment, std::string& bytes) {
  bytes.clear();
  bytes.reserve(geometry.segment_bytes);
  for (const size_t end = segments.end_of(segment); bytes.size() < end;) {
    if (reads_time_out()) return Fault::kTimeout;
    const int64_t began_ms = monotonic_clock_ms();
    const LoadPointer piece = read_bytes(segment.address() + bytes.size(),
                                         std::min(end - bytes.size(), geometry.buffer_bytes()));
    if (!piece->has_value()) return piece->fault();
    writer.note_transfer(began_ms);
    bytes += piece->value();
  }
  return Fault::kNone;
}

// ---- faults

Bytes error_of(Fault fault) {
  ASSERT(fault != Fault::kNone && fault != Fault::kGone);
  if (fault == Fault::kNoMemory) return err::kTierNoMemory;
  if (fault == Fault::kFailed) return err::kTierFailed;
  return fault == Fault::kDamaged ? err::kTierDamaged : err::kTierTimeout;
}

void Tier::note_timeout(uint64_t address) {
  stats.read_timeouts++;
  if (timed_out_at_.exchange(address) != kNoTimeout) return;
  log::warning("tier", "a read has timed out: cold values get -TIER until the disk answers again");
}

void Tier::probe() {
  if (const uint64_t address = timed_out_at_.load(); address != kNoTimeout) {
    if (read_bytes(address, 1)->fault() == Fault::kTimeout) return;
    timed_out_at_.store(kNoTimeout);
    log::warning("tier", "the disk answers again");
  }
  read_errors.examine(writer.last_write(),
                      [this](const Extent& extent) { return is_readable(extent); });
}

bool Tier::is_readable(const Extent& extent) {
  if (reads_time_out()) return false;
  const LoadPointer load = read_bytes(extent.address, extent.bytes);
  return load->has_value() && (!extent.checksum || checksum_of(load->value()) == *extent.checksum);
}

Fault Tier::note_failure(const Stub& stub, bool is_value, int error) {
  constexpr int64_t kWarningPeriodMs = 10'000;
  if (const int64_t now_ms = monotonic_clock_ms(); now_ms >= next_warning_ms_.load()) {
    next_warning_ms_.store(now_ms + kWarningPeriodMs);
    log::warning("tier", "a read has failed twice: {}. INFO tier counts such errors offset={}",
                 error == 0 ? "wrong checksum" : strerror(error), stub.address);
  }
  if (!is_value) return read_errors.judge({stub.address, stub.value_bytes, std::nullopt}, error);
  return read_errors.judge({stub.address + kRecordHeaderBytes, stub.value_bytes, stub.checksum},
                           error);
}

}  // namespace cobnut::tier
