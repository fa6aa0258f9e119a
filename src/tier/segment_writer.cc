#include "tier/segment_writer.h"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <thread>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/log.h"
#include "tier/value_record.h"

namespace cobnut::tier {
namespace {

constexpr uint32_t kWitnessBytes = 32;
constexpr std::chrono::seconds kSpareKept{1};

size_t spared_by(Lane lane) { return lane == Lane::kDemoted ? kCollectorSegments : 0; }

}  // namespace

SegmentWriter::SegmentWriter(Disk& disk, const Geometry& geometry, Segments& segments,
                             const Tunables& settings, IoCounters& stats)
    : disk_(disk),
      geometry_(geometry),
      segments_(segments),
      settings_(settings),
      stats_(stats),
      buffers_in_segments_(geometry.segments) {
  ASSERT_OP(disk.block_bytes(), <=, geometry.page_bytes());
}

Status SegmentWriter::start() {
  return worker_.start(
      "tier-writer", [this] { run(); }, ThreadKind::kBackground);
}

// ---- appending

// The record is copied outside of the mutex. Nobody reads it before this call has returned.
std::optional<SegmentWriter::Appended> SegmentWriter::append(Lane lane, Bytes key, Bytes value) {
  ASSERT(!value.empty() && value.size() <= geometry_.value_bytes_max());
  ASSERT_OP(key.size(), <=, kKeyBytesMax);
  Stub stub{.value_bytes = static_cast<uint32_t>(value.size()),
            .key_bytes = static_cast<uint16_t>(key.size())};
  const size_t bytes = stub.record_bytes();

  MutexLock lock(mutex_, MutexLock::Spinning{});
  Tail& tail = tails_[static_cast<size_t>(lane)];
  const bool fits = tail.buffer != nullptr && tail.buffer->used + bytes <= tail.buffer->capacity;
  if (!fits && !begin_buffer(lane, bytes)) return std::nullopt;
  Buffer& buffer = *tail.buffer;
  const size_t at = std::exchange(buffer.used, buffer.used + bytes);
  tail.record_bytes += bytes;
  buffer.fillers++;
  lock.unlock();

  if (!fits) worker_.wake();
  stub.address = buffer.address + at;
  Pin pin = segments_.pin(stub.address);
  write_record(buffer.blocks.get() + at, key, value);
  buffer.fillers--;
  stub.checksum = checksum_of(value);
  return Appended{stub, std::move(pin)};
}

size_t SegmentWriter::rest_of_segment(const Tail& tail) const {
  if (tail.buffer == nullptr) return 0;
  const uint64_t end =
      round_up_to(geometry_.page_bytes(), tail.buffer->address + tail.buffer->used);
  return tail.buffer->pin.address() + geometry_.segment_bytes - end;
}

bool SegmentWriter::begin_buffer(Lane lane, size_t record_bytes) {
  if (room_locked(lane) != Room::kYes) return false;
  Tail& tail = tails_[static_cast<size_t>(lane)];
  const bool begins_segment = rest_of_segment(tail) < record_bytes;
  const size_t rest = begins_segment ? geometry_.segment_bytes : rest_of_segment(tail);
  auto next = std::make_unique<Buffer>();
  next->capacity = std::clamp<size_t>(geometry_.buffer_bytes(),
                                      round_up_to(geometry_.page_bytes(), record_bytes), rest);
  next->blocks = take_blocks(next->capacity);
  if (next->blocks == nullptr) return false;
  next->pin =
      begins_segment ? segments_.open(spared_by(lane)) : segments_.pin(tail.buffer->address);
  ASSERT(next->pin);  // only this function takes free segments
  next->address = next->pin.address() + geometry_.segment_bytes - rest;
  buffered_bytes_ += next->capacity;
  buffers_in_segment(next->address)++;

  BufferPointer last = std::exchange(tail.buffer, std::move(next));
  if (last == nullptr) return true;
  if (begins_segment) last->segment_record_bytes = std::exchange(tail.record_bytes, 0);
  full_.push_back(std::move(last));
  return true;
}

// A buffer that is used again needs no page faults.
Blocks SegmentWriter::take_blocks(size_t bytes) {
  if (bytes == geometry_.buffer_bytes() && !spare_.empty()) {
    Blocks blocks = std::move(spare_.back());
    spare_.pop_back();
    return blocks;
  }
  if (memory_bytes() + bytes > geometry_.buffered_bytes_max()) drop_spare();
  Blocks blocks = allocate_blocks(geometry_.page_bytes(), bytes);
  if (blocks != nullptr) memory_bytes_ += bytes;
  return blocks;
}

void SegmentWriter::drop_spare() {
  memory_bytes_ -= spare_.size() * geometry_.buffer_bytes();
  spare_.clear();
}

// ---- room

Room SegmentWriter::room(Lane lane) {
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  return room_locked(lane);
}

Room SegmentWriter::room_locked(Lane lane) {
  const Room room = find_room(lane);
  if (lane == Lane::kDemoted && room == Room::kYes) freed_when_starved_ = UINT64_MAX;
  if (lane == Lane::kDemoted && room == Room::kNo) refused_ms_.store(monotonic_clock_ms());
  return room;
}

// In a full tier the collector does not wait, since it would wait for itself. The flushed bytes are
// read first, because they fall after the live ones.
Room SegmentWriter::find_room(Lane lane) {
  if (has_timed_out()) return Room::kNo;
  const bool may_shrink = expects_sweep_.load() || segments_.flushed_bytes() > 0;
  if (segments_.live_bytes() * 100 > geometry_.file_bytes() * kFullPercent)
    return lane == Lane::kDemoted && may_shrink && !has_starved() ? Room::kSoon : Room::kNo;
  if (!has_buffer()) return Room::kSoon;
  if (rest_of_segment(tails_[static_cast<size_t>(lane)]) >= largest_buffer() ||
      segments_.free_count() > spared_by(lane))
    return Room::kYes;
  return has_starved() ? Room::kNo : Room::kSoon;
}

size_t SegmentWriter::largest_buffer() const {
  return round_up_to(geometry_.page_bytes(),
                     kRecordHeaderBytes + geometry_.value_bytes_max() + kKeyBytesMax);
}

bool SegmentWriter::has_buffer() {
  return buffered_bytes_ + largest_buffer() <= geometry_.buffered_bytes_max();
}

// No segment has become free for the timeout. Snapshots or damaged records may keep them all.
bool SegmentWriter::has_starved() {
  const uint64_t freed = segments_.freed_count();
  if (std::exchange(freed_when_starved_, freed) != freed) starves_since_ms_ = monotonic_clock_ms();
  return monotonic_clock_ms() - starves_since_ms_ >= settings_.timeout_ms.load();
}

// A slow drive may need more than the timeout to free one segment. That must evict no key.
void SegmentWriter::note_transfer(int64_t began_ms) {
  constexpr int64_t kSlowTransferMs = 50;
  const int64_t now_ms = monotonic_clock_ms();
  if (now_ms - began_ms < kSlowTransferMs) return;
  const MutexLock lock(mutex_);
  if (now_ms - starves_since_ms_ < settings_.timeout_ms.load()) starves_since_ms_ = now_ms;
}

bool SegmentWriter::has_timed_out() const {
  const int64_t since_ms = writing_since_ms_.load();
  if (since_ms == 0) return false;
  const int64_t now_ms = monotonic_clock_ms(), timeout_ms = settings_.timeout_ms.load();
  if (now_ms - since_ms < timeout_ms - grace_of(timeout_ms)) return false;
  if (found_late_ms_.load() < since_ms) found_late_ms_.store(now_ms);
  return now_ms - found_late_ms_.load() >= grace_of(timeout_ms);
}

bool SegmentWriter::is_failing() const { return has_failed_.load() || has_timed_out(); }

bool SegmentWriter::has_refused_lately() const {
  return refused_ms_.load() > monotonic_clock_ms() - 1000;
}

// It looks each millisecond, since a free segment or a timeout wakes nobody.
bool SegmentWriter::await_room(Lane lane) {
  Room now;
  while ((now = room(lane)) == Room::kSoon) await_write(1);
  return now == Room::kYes;
}

void SegmentWriter::await_write(int64_t most_ms) {
  const MutexLock lock(mutex_);
  has_written_.wait_for(mutex_, std::chrono::milliseconds(most_ms));
}

bool SegmentWriter::is_idle() {
  const MutexLock lock(mutex_);
  return full_.empty();
}

// ---- reading

Extent SegmentWriter::last_write() {
  const MutexLock lock(mutex_);
  return last_write_;
}

std::atomic<uint16_t>& SegmentWriter::buffers_in_segment(uint64_t address) {
  return buffers_in_segments_[address / geometry_.segment_bytes];
}

bool SegmentWriter::copy_if_buffered(const Stub& stub, char* to) {
  if (buffers_in_segment(stub.address).load() == 0) return false;
  const auto copy_from = [&](const BufferPointer& buffer) {
    if (buffer == nullptr || stub.address - buffer->address >= buffer->used) return false;
    const char* const record = buffer->blocks.get() + (stub.address - buffer->address);
    memcpy(to, record + kRecordHeaderBytes, stub.value_bytes);
    return true;
  };
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  return std::ranges::any_of(tails_, copy_from, &Tail::buffer) ||
         std::ranges::any_of(full_, copy_from);
}

// ---- the thread

void SegmentWriter::run() {
  Backoff pause_ms(10, 500);
  while (!worker_.is_stopping()) {
    MutexLock lock(mutex_);
    if (full_.empty()) {
      lock.unlock();
      if (worker_.wait_for(kSpareKept)) continue;
      lock.lock();
      drop_spare();
      continue;
    }
    Buffer& buffer = *full_.front();
    lock.unlock();
    const bool is_written = write(buffer);
    lock.lock();
    if (is_written) retire_front();
    lock.unlock();
    has_written_.notify_all();
    if (is_written) pause_ms.reset();
    if (!is_written) worker_.wait_for(std::chrono::milliseconds(pause_ms.grow()));
  }
}

bool SegmentWriter::write(Buffer& buffer) {
  while (buffer.fillers.load() > 0) std::this_thread::yield();
  const size_t bytes = round_up_to(geometry_.page_bytes(), buffer.used);
  memset(buffer.blocks.get() + buffer.used, 0, bytes - buffer.used);
  if (!has_failed_.load()) writing_since_ms_.store(monotonic_clock_ms());
  const int error = disk_.write(buffer.address, {buffer.blocks.get(), bytes});
  const bool was_failing = is_failing();
  error == 0 ? stats_.written_bytes += bytes : stats_.write_errors += 1;
  if (error == 0) note_transfer(writing_since_ms_.exchange(0));
  const bool had_failed = has_failed_.exchange(error != 0);
  if (error == 0 && was_failing)
    log::warning("tier", "writes work again, after a failure or timeout");
  if (error != 0 && !had_failed) {
    log::warning("tier", "a write has failed: {}. Its values stay in memory, and it is tried again",
                 strerror(error));
  }
  return error == 0;
}

void SegmentWriter::retire_front() {
  Buffer& buffer = *full_.front();
  last_write_ = {buffer.address, kWitnessBytes, checksum_of({buffer.blocks.get(), kWitnessBytes})};
  if (buffer.segment_record_bytes != 0) {
    segments_.seal(buffer.pin, buffer.address + buffer.used - buffer.pin.address(),
                   buffer.segment_record_bytes);
  }
  buffers_in_segment(buffer.address)--;
  buffered_bytes_ -= buffer.capacity;
  if (buffer.capacity == geometry_.buffer_bytes()) {
    spare_.push_back(std::move(buffer.blocks));
  } else {
    memory_bytes_ -= buffer.capacity;
  }
  full_.pop_front();
}

}  // namespace cobnut::tier
