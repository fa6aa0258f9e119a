// The changes that an index has yet to get. Writers append batches, which are numbered from 1.
// Neighbouring batches form a chunk, which one thread builds into a segment. Several chunks may be
// built at once, and they are published in the order of the queue (X3).
//
// The queue also counts itself and its index under maxmemory, and makes writers wait while it is
// too long. Any thread. A writer holds the mutex only to move its documents in.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "search/index/index.h"
#include "server_state/server.h"
#include "shard/signal.h"

namespace cobnut::search_service {

// What the queues of a server share.
class Backpressure {
 public:
  static constexpr size_t kQueueBytesMax = 16 << 20;

  explicit Backpressure(Server& server) : server_(server) {}
  void count_behind(int difference);  // PauseReason::kIndexBehind lasts while some queue is behind

  std::atomic<size_t> queue_bytes_max{kQueueBytesMax};  // less under a small maxmemory

 private:
  Server& server_;
  Mutex mutex_;
  int behind_ GUARDED_BY(mutex_) = 0;
};

class ChangeQueue {
 public:
  using Documents = std::vector<search::Document>;
  static constexpr size_t kChunkBytes = 256 << 10;  // a chunk of this size is full

  ChangeQueue(search::Index& index, MemoryBudget& memory, Backpressure& backpressure)
      : index_(index), memory_(memory), backpressure_(backpressure) {}

  // Returns the number of the batch. `evicted` is the number of evicted keys in it. Their share of
  // the index counts as free at once, or else eviction would go too far.
  uint64_t append(Documents batch, size_t evicted = 0);
  uint64_t appended() const { return appended_.load(); }
  uint64_t published() const { return published_.load(); }
  // Calls `visit` for each document that a snapshot may lack if it is taken afterwards.
  void for_each_unpublished(const std::function<void(const search::Document&)>& visit) const;

  // Which chunk a thread is ready to build.
  enum class ChunkFilter : uint8_t {
    kReady,  // one that is full, a millisecond old, or waited for
    kSmall,  // one that takes about a slice of a loop, and is alone in the queue
    kAny,
  };
  // False: there is no such chunk. REQUIRES: the budget never fails.
  bool build_next(ChunkFilter filter, search::Budget& budget);

  // It fires when a chunk is published, and at note_progress().
  SignalPointer next_progress();
  void note_progress();

  size_t bytes() const { return bytes_.load(); }
  bool is_behind() const { return is_behind_.load(); }
  bool is_half_full() const { return bytes() >= backpressure_.queue_bytes_max.load() / 2; }
  size_t counted_bytes() const;
  void recount();  // after maintenance of the index
  void close();    // nothing counts any more, and no writer waits for this queue

 private:
  struct Chunk {
    Documents documents;  // they do not change once the chunk is taken
    int64_t began_us = 0;
    uint64_t last_batch = 0;
    size_t bytes = 0, spared_bytes = 0;
    bool is_taken = false;
    search::BuiltBatch built;
  };
  using ChunkPointer = std::shared_ptr<Chunk>;

  ChunkPointer take(ChunkFilter filter);
  bool publish_first() NEEDS(publishing_);
  void note_stats(const search::IndexStats& stats) NEEDS(mutex_);
  void settle() NEEDS(mutex_);

  search::Index& index_;
  MemoryBudget& memory_;
  Backpressure& backpressure_;

  Mutex publishing_;  // it is locked before mutex_
  mutable Mutex mutex_;
  std::deque<ChunkPointer> chunks_ GUARDED_BY(mutex_);
  SignalPointer progress_ GUARDED_BY(mutex_);
  size_t index_bytes_ GUARDED_BY(mutex_) = 0, document_bytes_ GUARDED_BY(mutex_) = 0;
  size_t spared_bytes_ GUARDED_BY(mutex_) = 0, counted_bytes_ GUARDED_BY(mutex_) = 0;
  bool is_closed_ GUARDED_BY(mutex_) = false;
  // These change under mutex_.
  std::atomic<uint64_t> appended_{0}, published_{0};
  std::atomic<size_t> bytes_{0};
  std::atomic<bool> is_behind_{false};
};

}  // namespace cobnut::search_service
