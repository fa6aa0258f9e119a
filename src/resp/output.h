// The replies that a client is still to get, in order. Every byte for a client goes through its one
// Output (I13). A command that runs on another loop writes into an Output of its own, which the
// connection takes over afterwards. Small replies lie in the turn's arena, one after another; large
// ones, and all beyond kArenaShare, lie in heap blocks. Owner: the loop of the connection, or the
// thread that runs the command elsewhere.
//
// A long value is not copied: its segment points into the block of the value, and has a loan of it
// (memory/loan.h). These bytes count for every limit as a copy would, because the key may lose the
// block at any time.
//
// An output that would grow beyond its limit, or that gets no memory, is cut: it frees what it has,
// and ignores what is written to it. The command does not notice, so a transaction or a script
// still runs whole. The client is disconnected afterwards. Both are checked only when a new heap
// block or a loan is needed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/arena.h"
#include "base/bytes.h"
#include "memory/loan.h"

namespace cobnut {

class Output {
 public:
  // Bytes. A longer reply gets a block of its own. So it does not waste the end of an arena block,
  // and need not be copied if its client reads slowly.
  static constexpr size_t kArenaReplyMax = 16 * 1024;
  // Bytes that one output may have in the arena: one block of it. The rest goes into heap blocks,
  // so that the other connections of the turn still find room in the arena.
  static constexpr size_t kArenaShare = Arena::kBlockBytes;
  // Bytes. From here on, each block is a memory mapping. The heap would keep the addresses of freed
  // blocks, and under `ulimit -v` the keys could never use them again.
  static constexpr size_t kLongOutput = 16 << 20;
  static constexpr size_t kNoLimit = SIZE_MAX;

  enum class Cut : uint8_t { kNo, kOverLimit, kNoMemory };

  Output() = default;
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;
  ~Output();

  // Writing. open() gives the output the free rest of an arena block (nullptr: heap blocks only),
  // and close() gives back what is left. Only one output may be open on an arena at a time, and
  // nothing else may take memory from the arena meanwhile.
  void open(Arena* arena);
  void close();
  bool is_open() const { return is_open_; }
  // At least n writable bytes; commit() takes the first of them. n beyond the window: a new
  // segment. nullptr: the output is cut. REQUIRES: open, n > 0.
  char* reserve(size_t n) {
    if (__builtin_expect(static_cast<size_t>(end_ - cursor_) < n, 0)) return refill(n);
    if (cursor_ == nullptr) std::unreachable();  // removes the caller's check from this path
    return cursor_;
  }
  void commit(const char* to) { cursor_ = const_cast<char*>(to); }
  void append(Bytes bytes);
  // The same for bytes in the block of `loan`. They are copied only if there is room already.
  void append(Bytes bytes, Loan loan);

  // For an output whose size a client decides: it may have so many bytes, or kNoLimit. It also
  // reserves its memory (memory/reservation.h).
  void set_limit(size_t bytes) {
    limit_ = bytes;
    leaves_spare_ = true;
  }
  // The reply cannot be completed. bytes() and written() stay as they are.
  void cut(Cut why = Cut::kNoMemory);
  bool is_cut() const { return cut_ != Cut::kNo; }
  Cut why_cut() const { return cut_; }

  // Reading, when closed: what is not yet written to the socket. No segment is empty.
  struct Segment {
    Segment* next;
    char* data;
    size_t size;
    char* limit;  // end of the block, after which nothing of ours lies (heap only)
    bool heap;    // ours to free (the segment lies before its data); else both are the arena's
    bool lent = false;  // heap too, but the data is borrowed, and only to be read
  };
  const Segment* segments() const { return head_; }
  size_t bytes() const { return bytes_; }  // counts only closed segments
  // Like bytes(), but also counts the open segment.
  size_t written() const { return bytes_ + static_cast<size_t>(cursor_ - start_); }
  bool empty() const { return head_ == nullptr; }
  void consume(size_t n);    // the first n bytes were written
  void detach_from_arena();  // copies what lies in the arena to the heap: before the arena is reset
  void clear();              // forgets all, also what was written since open(), and a cut
  // Appends all of `other`'s bytes; heap segments change hands (small ones may be copied), others
  // are copied. Both closed.
  void take(Output& other);
  // All bytes in one piece, which lives until the output changes. Empty if the output is cut.
  Bytes joined() {
    if (head_ != tail_) join();
    return head_ == nullptr ? Bytes() : Bytes(head_->data, head_->size);
  }
  // bytes(), and those that have left a block which is not freed yet: for
  // client-output-buffer-limit.
  size_t held_bytes() const;
  // For how long these have been above the soft limit: since the first call after end_excess().
  // `now_ms` is monotonic. The time begins anew after 49 days.
  int64_t excess_ms(int64_t now_ms) {
    if (!std::exchange(has_excess_, true)) excess_since_ms_ = static_cast<uint32_t>(now_ms);
    return static_cast<uint32_t>(now_ms) - excess_since_ms_;
  }
  void end_excess() { has_excess_ = false; }

 private:
  char* refill(size_t n);
  void start_segment(size_t least);
  void finish_segment();
  Segment* new_heap_segment(size_t capacity);
  size_t capacity_for(size_t least) const;
  void join();
  Segment* detach_segments();
  void link(Segment* segment);
  void append_closed(Bytes bytes);
  void write_into(Segment* segment, char* begin, char* end);

  static size_t room(const Segment* s) {
    return static_cast<size_t>(s->limit - (s->data + s->size));
  }

  // While open: [cursor_, end_) is free, [start_, cursor_) is written and not yet part of a
  // segment.
  char* cursor_ = nullptr;
  char* end_ = nullptr;
  char* start_ = nullptr;
  Segment* open_ = nullptr;  // being written: tail_, which grows, or one that is not linked yet
  Arena* arena_ = nullptr;
  bool is_open_ = false;
  bool leaves_spare_ = false;
  Cut cut_ = Cut::kNo;
  bool has_excess_ = false;
  uint32_t excess_since_ms_ = 0;

  Segment* head_ = nullptr;
  Segment* tail_ = nullptr;
  size_t bytes_ = 0;
  size_t limit_ = kNoLimit;
};

}  // namespace cobnut
