#include "persist/aof/writer/log_stream.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstring>
#include <string>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/spin.h"
#include "command_api/changes/record.h"
#include "persist/aof/files/log_format.h"

namespace cobnut::aof {
namespace {

static_assert(sizeof(LogStream::Frame) == FrameHeader::kBytes);
static_assert(offsetof(LogStream::Frame, bytes) == FrameHeader::kBytesAt &&
              offsetof(LogStream::Frame, note) == FrameHeader::kDurableAt);

void copy_frame(char* to, Bytes records, int64_t now_ms, uint32_t flags, uint32_t note) {
  const LogStream::Frame frame{0, records.size(), now_ms, note, flags};
  memcpy(to, &frame, sizeof frame);
  if (!records.empty()) memcpy(to + sizeof frame, records.data(), records.size());
}

size_t number_of_this_thread() {
  static std::atomic<size_t> threads{0};
  thread_local const size_t number = threads.fetch_add(1, std::memory_order_relaxed);
  return number;
}

}  // namespace

// ---- what holders of shards do

uint64_t LogStream::append(Bytes records, int64_t now_ms, uint32_t flags, uint32_t note,
                           uint32_t* serial) {
  DEBUG_ASSERT(records.size() % kUnit == 0);
  const size_t size = sizeof(Frame) + records.size();
  if (size > kBlockBytes) {
    Block large = new_block(size);
    copy_frame(large.bytes.get(), records, now_ms, flags, note);
    return append_block(std::move(large), flags, serial);
  }
  Copier& copier = copiers_[number_of_this_thread() % kCopiers];
  char* address = nullptr;
  uint64_t begin = 0;
  {
    const MutexLock guard(mutex_, MutexLock::Spinning{});
    end_full_file();
    if (serial != nullptr) *serial = serial_;
    if (readers_.empty() || copier.begin.load(std::memory_order_acquire) != Copier::kIdle)
      return append_small(records, now_ms, flags, note);
    begin = appended_.load();
    // The release order publishes the frames that this thread has copied earlier.
    copier.begin.store(begin, std::memory_order_release);
    address = reserve(size, flags);
  }
  copy_frame(address, records, now_ms, flags, note);
  copier.begin.store(Copier::kIdle, std::memory_order_release);
  return begin + size;
}

uint64_t LogStream::append(const RecordBuffer& batch, int64_t now_ms, uint32_t flags, uint32_t note,
                           uint32_t* serial) {
  static_assert(RecordBuffer::kRoomBytes == sizeof(Frame));
  std::shared_ptr<char[]> block = batch.block();
  if (block == nullptr) return append(batch.records(), now_ms, flags, note, serial);
  const Frame frame{0, batch.records().size(), now_ms, note, flags};
  memcpy(block.get(), &frame, sizeof frame);
  return append_block(
      {.bytes = std::move(block), .capacity = sizeof frame + frame.bytes, .is_kept = true}, flags,
      serial);
}

// REQUIRES: one frame fills the block.
uint64_t LogStream::append_block(Block block, uint32_t flags, uint32_t* serial) {
  const MutexLock guard(mutex_);
  end_full_file();
  if (serial != nullptr) *serial = serial_;
  push_block(std::move(block));
  return count(blocks_.back().capacity, flags);
}

uint64_t LogStream::append_unless_changed(uint64_t since, Bytes records, int64_t now_ms,
                                          uint32_t flags) {
  ASSERT_OP(sizeof(Frame) + records.size(), <=, kBlockBytes);
  const MutexLock guard(mutex_);
  if (changed_ > since || readers_.empty()) return 0;
  return append_small(records, now_ms, flags, 0);
}

void LogStream::note_unrecorded_change() {
  const MutexLock guard(mutex_);
  changed_ = appended_.load() + 1;
}

uint64_t LogStream::append_small(Bytes records, int64_t now_ms, uint32_t flags, uint32_t note) {
  copy_frame(reserve(sizeof(Frame) + records.size(), flags), records, now_ms, flags, note);
  return appended_.load();
}

char* LogStream::reserve(size_t size, uint32_t flags) {
  const Block& block = block_with(size);
  DEBUG_ASSERT(appended_.load() + size <= block.begin + block.capacity);  // S1
  DEBUG_ASSERT(block.serial == serial_);                                  // S5
  char* const address = block.bytes.get() + (appended_.load() - block.begin);
  count(size, flags);
  return address;
}

LogStream::Block LogStream::new_block(size_t capacity) {
  return {.bytes = std::make_shared_for_overwrite<char[]>(capacity), .capacity = capacity};
}

LogStream::Block& LogStream::block_with(size_t room) {
  if (blocks_.empty() || blocks_.back().is_closed ||
      blocks_.back().begin + blocks_.back().capacity < appended_.load() + room) {
    const bool is_short = !blocks_.empty() && blocks_.back().is_kept && room <= kShortBlockBytes;
    if (spares_.empty()) spares_.push_back(new_block(is_short ? kShortBlockBytes : kBlockBytes));
    push_block(std::move(spares_.back()));
    spares_.pop_back();
  }
  return blocks_.back();
}

void LogStream::push_block(Block block) {
  block.begin = appended_.load();
  block.serial = serial_;
  if (!blocks_.empty()) blocks_.back().end = block.begin;
  blocks_.push_back(std::move(block));
}

// The last block does not keep its end, so that a frame writes one shared cache line less.
uint64_t LogStream::end_of(const Block& block) const {
  return &block == &blocks_.back() ? appended_.load() : block.end;
}

uint64_t LogStream::count(size_t size, uint32_t flags) {
  const uint64_t end = appended_.load() + size;
  if ((flags & FrameHeader::kCompactor) == 0) changed_ = end;
  appended_.store(end);
  return end;
}

// ---- files

void LogStream::next_serial() {
  serial_++;
  file_began_ = appended_.load();
  if (!blocks_.empty()) blocks_.back().is_closed = true;
}

void LogStream::end_full_file() {
  if (appended_.load(std::memory_order_relaxed) - file_began_ >= file_bytes()) next_serial();
}

uint32_t LogStream::end_file(uint32_t least) {
  const MutexLock guard(mutex_);
  next_serial();
  return serial_ = std::max(serial_, least);
}

void LogStream::end_file_unless_fits(uint64_t bytes) {
  const MutexLock guard(mutex_);
  const uint64_t used = appended_.load() - file_began_;
  if (used > sizeof(Frame) && used + bytes > file_bytes()) next_serial();
}

uint32_t LogStream::begin_file() {
  const MutexLock guard(mutex_);
  next_serial();
  if (!readers_.empty()) append_small({}, wall_clock_ms(), FrameHeader::kCompactor, 0);
  return serial_;
}

// ---- readers

// The other fields change while the log's thread writes the frame (S1).
bool take_frame(Chunk* chunk, StreamFrame* frame) {
  if (chunk->size == 0) return false;
  const char* const address = chunk->bytes;
  const size_t bytes = load_as<uint64_t>(address + offsetof(LogStream::Frame, bytes));
  DEBUG_ASSERT(sizeof(LogStream::Frame) + bytes <= chunk->size);  // S1
  frame->records = {address + sizeof(LogStream::Frame), bytes};
  frame->now_ms = load_as<int64_t>(address + offsetof(LogStream::Frame, now_ms));
  frame->flags = load_as<uint32_t>(address + offsetof(LogStream::Frame, flags));
  chunk->bytes += sizeof(LogStream::Frame) + bytes;
  chunk->size -= sizeof(LogStream::Frame) + bytes;
  frame->end = chunk->end - chunk->size;
  return true;
}

Chunk logged_part(Chunk chunk) {
  const auto has_unlogged = [](const LogStream::Frame& frame) {
    return (frame.note & LogStream::kHasUnlogged) != 0;
  };
  bool has_some = false;
  for (size_t at = 0; at < chunk.size && !has_some;) {
    const auto frame = load_as<LogStream::Frame>(chunk.bytes + at);
    has_some = has_unlogged(frame);
    at += sizeof frame + frame.bytes;
  }
  if (!has_some) return chunk;
  Chunk part{.block = std::make_shared_for_overwrite<char[]>(chunk.size),
             .end = chunk.end,
             .serial = chunk.serial};
  part.bytes = part.block.get();
  std::string logged;
  for (size_t at = 0; at < chunk.size;) {
    const auto frame = load_as<LogStream::Frame>(chunk.bytes + at);
    Bytes records(chunk.bytes + at + sizeof frame, frame.bytes);
    at += sizeof frame + frame.bytes;
    if (has_unlogged(frame)) {
      logged.clear();
      logged.reserve(records.size());
      append_logged_records(logged, records);
      if (logged.empty()) continue;
      records = logged;
    }
    copy_frame(part.bytes + part.size, records, frame.now_ms, frame.flags, frame.note);
    part.size += sizeof frame + records.size();
  }
  return part;
}

// Waits until the frames before `end` are whole. A copy waits for nothing, so this takes long only
// if its thread has lost its core. REQUIRES: `end` was read under the mutex.
void LogStream::await_copies(uint64_t end) const {
  constexpr int kPausesMax = 256;
  for (const Copier& copier : copiers_) {
    for (int pauses = 0; copier.begin.load(std::memory_order_acquire) < end;) {
      if (pauses == kPausesMax) {
        std::this_thread::yield();
      } else {
        spin_pause();
        pauses++;
      }
    }
  }
}

void LogStream::add(StreamReader& reader) {
  const MutexLock guard(mutex_);
  ASSERT(!reader.attached_.load());
  reader.taken_ = appended_.load();
  reader.released_.store(reader.taken_);
  reader.attached_.store(true);
  readers_.push_back(&reader);
  drop_released();
}

void LogStream::remove(StreamReader& reader) {
  const MutexLock guard(mutex_);
  if (!reader.attached_.exchange(false)) return;
  await_copies(appended_.load());
  std::erase(readers_, &reader);
  for (Block& block : blocks_) block.is_kept |= block.begin < reader.taken_;
  drop_released();
}

// Without readers nothing waits.
void LogStream::drop_released() {
  uint64_t released = appended_.load(), pause_after = UINT64_MAX;
  for (const StreamReader* reader : readers_) {
    released = std::min(released, reader->released_.load());
    pause_after = std::min(pause_after, reader->released_.load() + reader->waiting_max_.load());
  }
  released_.store(released);
  pause_after_.store(pause_after);
  for (; !blocks_.empty() && end_of(blocks_.front()) <= released; blocks_.pop_front()) {
    Block& block = blocks_.front();
    if (block.capacity != kBlockBytes || block.is_kept || spares_.size() == kSparesMax) continue;
    spares_.push_back({.bytes = std::move(block.bytes), .capacity = kBlockBytes});
  }
}

std::vector<Chunk> StreamReader::take() {
  std::vector<Chunk> taken;
  {
    const MutexLock guard(stream_.mutex_, MutexLock::Spinning{});
    if (!attached_.load() || taken_ == stream_.appended_.load()) return taken;
    for (LogStream::Block& block : stream_.blocks_) {
      const uint64_t end = stream_.end_of(block);
      if (end <= taken_) continue;
      DEBUG_ASSERT(block.begin <= taken_);  // S4
      char* const bytes = block.bytes.get() + (taken_ - block.begin);
      taken.push_back({block.bytes, bytes, end - taken_, end, block.serial});
      taken_ = end;
    }
    DEBUG_ASSERT(taken_ == stream_.appended_.load());  // S7
    stream_.blocks_.back().is_closed |= stream_.blocks_.size() <= LogStream::kBlocksOfUsual;
  }
  stream_.await_copies(taken.back().end);
  return taken;
}

void StreamReader::release(uint64_t position) {
  const MutexLock guard(stream_.mutex_, MutexLock::Spinning{});
  if (!attached_.load()) return;
  ASSERT(position >= released_.load() && position <= taken_);  // S3, S4
  released_.store(position);
  stream_.drop_released();
}

uint64_t StreamReader::waiting() const {
  if (!attached_.load()) return 0;
  const uint64_t released = released_.load();  // first, since it is never after what was appended
  return stream_.appended() - released;
}

void StreamReader::set_waiting_max(uint64_t bytes) {
  if (waiting_max_.exchange(bytes) == bytes) return;
  const MutexLock guard(stream_.mutex_);
  stream_.drop_released();
}

}  // namespace cobnut::aof
