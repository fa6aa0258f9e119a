#include "search_service/change_queue.h"

#include <algorithm>
#include <iterator>

#include "base/clock.h"

namespace cobnut::search_service {

void Backpressure::count_behind(int difference) {
  const MutexLock lock(mutex_);
  behind_ += difference;
  server_.pauses.set(PauseReason::kIndexBehind, behind_ > 0);
  if (difference < 0) server_.resume_clients();
}

// ---- writers

uint64_t ChangeQueue::append(Documents batch, size_t evicted) {
  size_t bytes = 0;
  for (const search::Document& document : batch) bytes += document.bytes();
  const MutexLock lock(mutex_, MutexLock::Spinning{});
  if (chunks_.empty() || chunks_.back()->is_taken || chunks_.back()->bytes >= kChunkBytes) {
    chunks_.push_back(std::make_shared<Chunk>());
    chunks_.back()->began_us = monotonic_clock_us();
  }
  Chunk& chunk = *chunks_.back();
  std::ranges::move(batch, std::back_inserter(chunk.documents));
  const size_t spared = evicted * (document_bytes_ + sizeof(search::Document));
  chunk.bytes += bytes;
  chunk.spared_bytes += spared;
  bytes_ += bytes;
  spared_bytes_ += spared;
  settle();
  return chunk.last_batch = ++appended_;
}

// The last chunk may still grow, so it is copied.
void ChangeQueue::for_each_unpublished(
    const std::function<void(const search::Document&)>& visit) const {
  MutexLock lock(mutex_);
  std::vector<ChunkPointer> chunks(chunks_.begin(), chunks_.end());
  if (!chunks.empty() && chunks.back()->bytes < kChunkBytes)
    chunks.back() = std::make_shared<Chunk>(*chunks.back());
  lock.unlock();
  for (const ChunkPointer& chunk : chunks) std::ranges::for_each(chunk->documents, visit);
}

// ---- builders

bool ChangeQueue::build_next(ChunkFilter filter, search::Budget& budget) {
  const ChunkPointer chunk = bytes() > 0 ? take(filter) : nullptr;
  if (chunk == nullptr) return false;
  search::BuiltBatch built = index_.build(chunk->documents, budget);
  ASSERT(built != nullptr);
  const MutexLock publishes(publishing_);
  {
    const MutexLock lock(mutex_);
    chunk->built = std::move(built);
  }
  while (publish_first()) note_progress();
  return true;
}

ChangeQueue::ChunkPointer ChangeQueue::take(ChunkFilter filter) {
  constexpr int64_t kRipeUs = 1000;
  constexpr size_t kSmallBytes = 8 << 10;  // a vector of 1,536 floats with some text
  const MutexLock lock(mutex_);
  const auto next = std::ranges::find(chunks_, false, &Chunk::is_taken);
  if (next == chunks_.end() || is_closed_) return nullptr;
  Chunk& chunk = **next;
  if (filter == ChunkFilter::kSmall && (chunks_.size() > 1 || chunk.bytes > kSmallBytes))
    return nullptr;
  if (filter == ChunkFilter::kReady && chunk.bytes < kChunkBytes && progress_ == nullptr &&
      monotonic_clock_us() - chunk.began_us < kRipeUs)
    return nullptr;
  chunk.is_taken = true;
  return *next;
}

// The chunk stays in the queue until the index has it, so no reader misses it in both.
bool ChangeQueue::publish_first() {
  ChunkPointer first;  // before the lock, so that it is freed outside of it
  MutexLock lock(mutex_);
  if (chunks_.empty() || chunks_.front()->built == nullptr) return false;
  first = chunks_.front();
  lock.unlock();
  index_.publish(first->built);
  const search::IndexStats stats = index_.stats();
  lock.lock();
  chunks_.pop_front();
  bytes_ -= first->bytes;
  spared_bytes_ -= first->spared_bytes;
  note_stats(stats);
  published_.store(first->last_batch);
  return true;
}

// ---- waiting

SignalPointer ChangeQueue::next_progress() {
  const MutexLock lock(mutex_);
  if (progress_ == nullptr) progress_ = std::make_shared<Signal>();
  return progress_;
}

void ChangeQueue::note_progress() {
  MutexLock lock(mutex_);
  const SignalPointer progress = std::exchange(progress_, nullptr);
  lock.unlock();
  if (progress != nullptr) progress->fire();
}

// ---- memory

size_t ChangeQueue::counted_bytes() const {
  const MutexLock lock(mutex_);
  return counted_bytes_;
}

void ChangeQueue::recount() {
  const MutexLock publishes(publishing_);
  const search::IndexStats stats = index_.stats();
  const MutexLock lock(mutex_);
  note_stats(stats);
}

void ChangeQueue::close() {
  MutexLock lock(mutex_);
  is_closed_ = true;
  settle();
  lock.unlock();
  note_progress();
}

// The dead count as free, as a flushed table does.
void ChangeQueue::note_stats(const search::IndexStats& stats) {
  index_bytes_ = stats.bytes - std::min(stats.bytes, stats.dead_bytes);
  document_bytes_ = stats.documents == 0 ? 0 : index_bytes_ / stats.documents;
  settle();
}

// Writers go on at three quarters of the limit, which is more than a backfill fills.
void ChangeQueue::settle() {
  const size_t all = is_closed_ ? 0 : index_bytes_ + bytes();
  const size_t counted = all - std::min(all, spared_bytes_);
  memory_.publish(static_cast<int64_t>(counted - std::exchange(counted_bytes_, counted)));
  const size_t most = backpressure_.queue_bytes_max.load();
  const bool is_over = !is_closed_ && bytes() > (is_behind() ? most / 4 * 3 : most);
  if (is_over == is_behind()) return;
  is_behind_.store(is_over);
  backpressure_.count_behind(is_over ? 1 : -1);
}

}  // namespace cobnut::search_service
