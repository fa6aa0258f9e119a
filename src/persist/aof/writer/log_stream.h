// The changes on their way from the shards to those who pass them on: one ordered list of frames in
// memory. Threads that hold shards append. The log's writer puts the frames into its files, and the
// thread of replication sends them to replicas. Each reads with a StreamReader of its own.
//
//   S1  A frame is never cut: it lies in one block, as it will lie in its file (log_format.h). The
//       log's writer fills in what is missing of its header: the bytes that Frame calls `sums` and
//       `note`. No other reader may touch these.
//   S2  append() never waits for a reader. It reserves room under the mutex, and copies the frame
//       after it has let go. A frame of more than 1 MiB is copied before, into a block of its own.
//       A long batch brings its own block.
//   S3  Positions only grow. The position after a frame is the number of bytes that were ever
//       appended, and says what a reply depends on.
//   S4  Readers share the blocks. A block is free when all of them have released it.
//   S5  The stream decides where the log's files begin, so whoever appends a frame learns its file
//       at once. It names a file by a serial, which only rises. The log's writer makes a file for
//       each serial that has something to log, and knows its number (log_inventory.h).
//   S6  Frames stand in the order of their reservations. A thread reserves while it holds the
//       shards that it has changed, so that is the order of the changes to each key.
//   S7  A reader sees only whole frames. take() stops at a frame that is still being copied, and
//       waits until it is whole. So it returns all up to any position that appended() has shown,
//       and no frame is written, sent or acknowledged before an earlier one.
//   S8  A block stays while a frame is copied into it, since no reader has released that frame.
//       remove() waits for the copies as take() does. Without readers a frame is copied under the
//       mutex.
//
// Memory: each reader has a limit for what waits for it, above which commands that write have to
// pause. So it is the highest of these limits, and a few blocks that are not full. Any thread,
// except where it says otherwise.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"
#include "clients/pauses.h"
#include "command_api/changes/record_buffer.h"
#include "shard/mailbox.h"

namespace cobnut::aof {

class LogStream;

// Whole frames, one after another, in memory that readers share.
struct Chunk {
  std::shared_ptr<char[]> block;  // keeps `bytes` there
  char* bytes = nullptr;
  size_t size = 0;
  uint64_t end = 0;     // the position after it
  uint32_t serial = 0;  // names the file that gets it
};
// A frame as all readers may see it.
struct StreamFrame {
  Bytes records;
  int64_t now_ms = 0;  // when its changes happened: Unix time
  uint32_t flags = 0;  // FrameHeader::Flag: with kCompactor nothing has changed
  uint64_t end = 0;    // the position after it
};
// Takes the first frame off `chunk`. False: there is none left.
bool take_frame(Chunk* chunk, StreamFrame* frame);

// The chunk without its unlogged records, in a block of its own if it has some. It may be empty.
// REQUIRES: the caller is the log's writer, and has not yet completed the headers.
Chunk logged_part(Chunk chunk);

class StreamReader {
 public:
  // Bytes that wait for a reader, above which commands that write are to pause.
  static constexpr uint64_t kWaitingMax = 64 << 20;

  // The mailbox belongs to the reading thread, and wakes it when frames are appended.
  StreamReader(LogStream& stream, Mailbox& mailbox, PauseReason pause_reason)
      : stream_(stream), mailbox_(mailbox), pause_reason_(pause_reason) {}

  // -- the reader's thread, or one thread at a time
  // All that was appended since the last call, in order; nothing while the stream does not have
  // this reader. It may wait for a thread that is copying a frame (S7).
  std::vector<Chunk> take();
  // The reader has done with all chunks up to this position, and keeps none of them.
  void release(uint64_t position);

  // -- any thread
  void nudge() {  // makes the reader's thread check the stream
    if (!nudge_.posted.load() && !nudge_.posted.exchange(true)) mailbox_.post(&nudge_);
  }
  uint64_t waiting() const;  // bytes that were appended and not released
  // Whether commands that write have to pause for it, and whether they may go on.
  bool is_behind() const { return waiting() > waiting_max_.load(std::memory_order_relaxed); }
  bool has_caught_up() const { return waiting() <= waiting_max_.load() / 2; }
  void set_waiting_max(uint64_t bytes);
  PauseReason pause_reason() const { return pause_reason_; }

 private:
  friend class LogStream;
  class Nudge final : public Message {
   public:
    void deliver() override { posted.store(false); }
    void discard() override {}
    std::atomic<bool> posted{false};
  };

  LogStream& stream_;
  Mailbox& mailbox_;
  const PauseReason pause_reason_;
  Nudge nudge_;
  std::atomic<bool> attached_{false};  // written under the stream's mutex, as the next two
  std::atomic<uint64_t> released_{0};  // position
  uint64_t taken_ = 0;                 // position
  std::atomic<uint64_t> waiting_max_{kWaitingMax};
};

class LogStream {
 public:
  static constexpr size_t kBlockBytes = 1 << 20;
  static constexpr uint64_t kFileBytes = 8 << 20;

  // It precedes the records, and has the layout of a FrameHeader. The log's writer completes it.
  struct Frame {
    uint64_t sums;
    uint64_t bytes;  // without this header
    int64_t now_ms;  // when its changes happened: Unix time
    uint32_t note;   // Note; the log's writer puts FrameHeader::durable in its place
    uint32_t flags;  // FrameHeader::Flag
  };
  // For the log's writer.
  enum Note : uint32_t {
    // Only keys and members have expired. A start gets the same result from the clock, so it does
    // not need the frame.
    kExpiry = 1,
    kHasUnlogged = 2,  // some of its records are for replicas alone (Record::is_unlogged)
  };

  // REQUIRES: records.size() is a multiple of 8. Returns the position after the frame, and sets
  // `serial` to that of its file.
  uint64_t append(Bytes records, int64_t now_ms, uint32_t flags, uint32_t note = 0,
                  uint32_t* serial = nullptr);
  // The same, but it takes over the block of a long batch. REQUIRES: once for each batch.
  uint64_t append(const RecordBuffer& batch, int64_t now_ms, uint32_t flags, uint32_t note,
                  uint32_t* serial = nullptr);
  // The same if nothing has changed since this position; copies of the log's compactor are no
  // changes. 0: something has changed, or there is no reader, and nothing was appended.
  uint64_t append_unless_changed(uint64_t since, Bytes records, int64_t now_ms, uint32_t flags);
  // The keys change without a frame. So all positions up to now count as changed since.
  void note_unrecorded_change();
  // What is appended from now on lies in files with the serial that is returned, or a higher one.
  // It is at least `least`.
  uint32_t end_file(uint32_t least = 0);
  // The same with an empty frame, so that the log's thread makes that file at once.
  uint32_t begin_file();
  void end_file_unless_fits(uint64_t bytes);  // a file without records never ends
  // A file ends at file_bytes(). A small disk lowers that, and DEBUG LOG-FILE-SIZE overrides both.
  void fit_file_bytes(uint64_t bytes) { fitted_file_bytes_.store(bytes); }
  void set_file_bytes(uint64_t bytes) { forced_file_bytes_.store(bytes); }
  uint64_t file_bytes() const {
    return forced_file_bytes_or(fitted_file_bytes_.load(std::memory_order_relaxed));
  }
  uint64_t usual_file_bytes() const { return forced_file_bytes_or(kFileBytes); }  // on any disk

  uint64_t appended() const { return appended_.load(); }
  // Bytes that some reader has not released.
  uint64_t waiting() const {
    const uint64_t released = released_.load();  // first: it is never after what was appended
    return appended_.load() - released;
  }
  // Whether some reader is behind when this position was appended.
  bool has_reader_behind(uint64_t position) const {
    return position > pause_after_.load(std::memory_order_relaxed);
  }

  // A reader gets what is appended from now on. REQUIRES (both): all shards are held, or no loop
  // runs. The reader's thread may run meanwhile.
  void add(StreamReader& reader);
  void remove(StreamReader& reader);
  // REQUIRES: a shard is held.
  std::span<StreamReader* const> readers() const { return readers_; }

 private:
  friend class StreamReader;
  struct Block {
    std::shared_ptr<char[]> bytes;
    size_t capacity = 0;
    uint64_t begin = 0;      // position
    uint64_t end = 0;        // position; set when the next block begins: see end_of()
    uint32_t serial = 0;     // names the file that gets its frames
    bool is_closed = false;  // the next frame goes into another block
    bool is_kept = false;    // by a removed reader, or by a batch: never used again
  };
  // Where the frame begins that a thread is copying. Each thread has a cache line of its own for
  // it. One that finds it taken, as there are more than kCopiers, copies under the mutex.
  struct alignas(64) Copier {
    static constexpr uint64_t kIdle = UINT64_MAX;
    std::atomic<uint64_t> begin{kIdle};  // set under the mutex
  };
  static constexpr size_t kCopiers = 64;
  // A reader that keeps up closes the block that it takes from. So the same few blocks are used
  // again and again, from their beginning on, and stay in the processor's cache.
  static constexpr size_t kBlocksOfUsual = 2;
  static constexpr size_t kSparesMax = 3;

  // A few short frames between two long ones must not take a whole block each time.
  static constexpr size_t kShortBlockBytes = 64 << 10;

  uint64_t forced_file_bytes_or(uint64_t bytes) const {
    const uint64_t forced = forced_file_bytes_.load(std::memory_order_relaxed);
    return forced != 0 ? forced : bytes;
  }
  static Block new_block(size_t capacity);
  uint64_t append_block(Block block, uint32_t flags, uint32_t* serial);
  uint64_t append_small(Bytes records, int64_t now_ms, uint32_t flags, uint32_t note) NEEDS(mutex_);
  void end_full_file() NEEDS(mutex_);
  void next_serial() NEEDS(mutex_);
  Block& block_with(size_t room) NEEDS(mutex_);
  void push_block(Block block) NEEDS(mutex_);
  uint64_t end_of(const Block& block) const NEEDS(mutex_);
  char* reserve(size_t size, uint32_t flags) NEEDS(mutex_);
  uint64_t count(size_t size, uint32_t flags) NEEDS(mutex_);
  void await_copies(uint64_t end) const;
  void drop_released() NEEDS(mutex_);

  // The one cache line that all threads write for a short frame.
  alignas(64) Mutex mutex_;  // a leaf
  std::atomic<uint64_t> appended_{0};
  uint64_t changed_ GUARDED_BY(mutex_) = 0;  // the position after the last change

  std::array<Copier, kCopiers> copiers_;
  std::deque<Block> blocks_ GUARDED_BY(mutex_);
  std::vector<Block> spares_ GUARDED_BY(mutex_);
  uint32_t serial_ GUARDED_BY(mutex_) = 0;
  uint64_t file_began_ GUARDED_BY(mutex_) = 0;  // position
  std::atomic<uint64_t> fitted_file_bytes_{kFileBytes};
  std::atomic<uint64_t> forced_file_bytes_{0};     // 0: none
  std::atomic<uint64_t> released_{0};              // by all readers: position
  std::atomic<uint64_t> pause_after_{UINT64_MAX};  // the least position at which a reader is behind
  // Changes under the mutex while all shards are held. So either of the two is enough to read it.
  std::vector<StreamReader*> readers_;
};

}  // namespace cobnut::aof
