#include "tier/disk_reader.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/clock.h"
#include "tier/tier.h"

namespace cobnut::tier {

DiskReader::DiskReader(Tier& tier, std::unique_ptr<ReadQueue> queue)
    : tier_(tier), queue_(std::move(queue)) {
  for (InFlightRead& flight : flights_) idle_.push_back(&flight);
}

// A load and the groups that wait for it keep each other alive until it ends.
DiskReader::~DiskReader() {
  for (const LoadPointer& load : queued_) load->end(Fault::kTimeout);
  for (const InFlightRead& flight : flights_) {
    if (flight.load != nullptr && !flight.load->has_ended()) flight.load->end(Fault::kTimeout);
  }
}

// ---- for a loop

void DiskReader::add(LoadGroupPointer group, size_t limit_bytes) {
  group->line_up(tier_.loads, limit_bytes);
  waiting_groups_.push_back(std::move(group));
}

void DiskReader::submit() {
  expire();
  begin_groups();
  submit_queued();
}

// Nobody announces the turn of a group, so the loop looks each millisecond.
int64_t DiskReader::next_submit_ms() const {
  if (!waiting_groups_.empty() || (!queued_.empty() && awaited() == 0))
    return monotonic_clock_ms() + 1;
  return awaited() == 0 ? INT64_MAX : expires_us_ / 1000 + 1;
}

void DiskReader::begin_groups() {
  for (; !waiting_groups_.empty() && waiting_groups_.front()->has_turn();
       waiting_groups_.pop_front()) {
    claim(waiting_groups_.front()->loads());
    LoadGroup::await_loads(waiting_groups_.front());
  }
}

// ---- for a thread that waits

void DiskReader::read(std::span<const LoadPointer> loads, const WaitCallback& on_wait) {
  if (abandoned_ > 0) reap();
  claim(loads);
  for (submit_queued(); awaited() > 0 || !queued_.empty(); submit_queued()) {
    const size_t least = queued_.empty() ? awaited() : std::min(awaited(), flights_.size() / 4);
    const int64_t left_us = std::max<int64_t>(expires_us_ - monotonic_clock_us(), 0);
    reap(least, on_wait ? 1 : left_us / 1000 + 1);
    if (on_wait) on_wait();
    expire();
  }
}

void DiskReader::refuse(std::span<const LoadPointer> loads) {
  for (const LoadPointer& load : loads) {
    if (load->claim()) load->end(Fault::kNoMemory);
  }
}

// ---- the way of a load

void DiskReader::claim(std::span<const LoadPointer> loads) {
  for (const LoadPointer& load : loads) {
    if (load->claim() && needs_disk(*load)) queued_.push_back(load);
  }
}

// False: it has ended.
bool DiskReader::needs_disk(ValueLoad& load) {
  if (load.is_value_ && !load.pin()) {
    load.end(Fault::kGone);
  } else if (!load.prepare(tier_.disk_->block_bytes())) {
    load.end(Fault::kNoMemory);
  } else if (load.is_value_ && tier_.writer.copy_if_buffered(load.stub_, load.value_data())) {
    load.end(Fault::kNone);
  } else if ((load.is_value_ && tier_.reads_time_out()) || abandoned_ == flights_.size()) {
    load.end(Fault::kTimeout);
  }
  return !load.has_ended();
}

void DiskReader::submit_queued() {
  if (queued_.empty() || idle_.empty()) return;
  const int64_t now_us = monotonic_clock_us();
  const int64_t due_us = now_us + timeout_us() - grace_of(timeout_us());
  if (awaited() == 0) expires_us_ = due_us;

  std::array<DiskRead*, ReadQueue::kDepth> reads;
  size_t count = 0;
  for (; !queued_.empty() && !idle_.empty(); queued_.pop_front(), idle_.pop_back()) {
    const DiskRead read = queued_.front()->read_;
    *idle_.back() = {read, std::move(queued_.front()), now_us, due_us};
    reads[count++] = idle_.back();
  }
  queue_->submit({reads.data(), count});
}

void DiskReader::reap(size_t least, int64_t wait_ms) {
  std::array<DiskRead*, ReadQueue::kDepth> ended;
  const size_t count = queue_->reap(ended, least, wait_ms);
  const int64_t now_us = monotonic_clock_us();
  for (size_t i = 0; i < count; i++) complete(static_cast<InFlightRead&>(*ended[i]), now_us);
}

void DiskReader::complete(InFlightRead& flight, int64_t now_us) {
  LoadPointer load = std::move(flight.load);
  idle_.push_back(&flight);
  if (load->has_ended()) {
    abandoned_--;
  } else if (flight.error == ENOMEM) {
    load->end(Fault::kNoMemory);
  } else if (flight.error != 0 || !load->is_intact()) {
    retry_or_fail(std::move(load), flight.error);
  } else {
    if (load->is_value_) {
      tier_.stats.reads++;
      tier_.stats.read_bytes += flight.bytes;
      tier_.stats.read_us += static_cast<uint64_t>(now_us - flight.began_us);
    }
    load->end(Fault::kNone);
  }
}

void DiskReader::retry_or_fail(LoadPointer load, int error) {
  tier_.stats.read_errors++;
  if (++load->failures_ == 1) return queued_.push_front(std::move(load));
  load->end(tier_.note_failure(load->stub_, load->is_value_, error));
}

int64_t DiskReader::timeout_us() const { return tier_.settings.timeout_ms.load() * 1000; }

// This thread may have been the slow one, so it first takes the answers that are there.
void DiskReader::expire() {
  if (awaited() == 0) return;
  const int64_t now_us = monotonic_clock_us();
  if (now_us < expires_us_) return;
  reap();
  const size_t abandoned_before = abandoned_;
  expires_us_ = now_us + timeout_us();
  for (InFlightRead& flight : flights_) {
    if (flight.load == nullptr || flight.load->has_ended()) continue;
    if (flight.due_us <= now_us && !std::exchange(flight.is_in_grace, true))
      flight.due_us = now_us + grace_of(timeout_us());
    if (flight.due_us > now_us) {
      expires_us_ = std::min(expires_us_, flight.due_us);
      continue;
    }
    abandoned_++;
    tier_.note_timeout(flight.offset);
    flight.load->end(Fault::kTimeout);
  }
  if (abandoned_ == abandoned_before) return;
  for (const LoadPointer& load : std::exchange(queued_, {})) load->end(Fault::kTimeout);
}

}  // namespace cobnut::tier
