// Which parts of the file are in use. A segment is free, open or sealed. It counts the bytes that
// stubs name, and its pins. It is free again at the moment at which both reach zero (T2).
//
// Any thread. Cost: 64 bytes a segment.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "tier/geometry.h"
#include "tier/stub.h"

namespace cobnut::tier {

class Segments;

using Tags = uint64_t;  // bits that tell what kinds of records a segment has (T8)

// Keeps a segment from being reused.
class Pin {
 public:
  Pin() = default;
  Pin(Pin&& other) noexcept { swap(other); }
  Pin& operator=(Pin&& other) noexcept {
    Pin(std::move(other)).swap(*this);
    return *this;
  }
  ~Pin();

  explicit operator bool() const { return segments_ != nullptr; }
  uint64_t address() const;  // where the segment begins in the file

 private:
  friend class Segments;
  Pin(Segments& segments, size_t index) : segments_(&segments), index_(index) {}
  void swap(Pin& other) noexcept {
    std::swap(segments_, other.segments_);
    std::swap(index_, other.index_);
  }

  Segments* segments_ = nullptr;
  size_t index_ = 0;
};

class Segments {
 public:
  explicit Segments(const Geometry& geometry);

  // -- REQUIRES: a stub or a pin keeps the segment during the call
  void add_stub(const Stub& stub);
  void remove_stub(const Stub& stub);
  Pin pin(uint64_t address);
  void add_tags(uint64_t address, Tags tags);
  Tags take_tags(uint64_t address, Tags tags);  // returns those of them that the segment had
  // How often the segment was opened. Together with an address, it names one record for ever.
  uint64_t generation(uint64_t address) const { return all_[index_of(address)].generation.load(); }

  Pin try_pin(uint64_t address, uint64_t generation);  // nothing: the segment was freed since then

  // -- for the writer
  Pin open(size_t spared);  // nothing, if only `spared` segments are free
  // All of it is on the disk. It ends after `end` bytes, of which `record_bytes` are no padding.
  void seal(const Pin& segment, size_t end, size_t record_bytes);

  // -- for the collector. It gets sealed segments that are not put off. Nothing: there is none.
  Pin emptiest();                    // whose copy frees something
  Pin oldest_with(Tags tags);        // any of them
  void put_off(const Pin& segment);  // for a second, and each time twice as long, up to 64 s
  size_t end_of(const Pin& segment) const;
  size_t record_bytes_of(const Pin& segment) const;

  // The size of the cold values of flushed tables. Their stubs count as live until they are freed.
  void add_flushed(uint64_t bytes) { flushed_bytes_ += bytes; }
  void remove_flushed(uint64_t bytes) { flushed_bytes_ -= bytes; }
  uint64_t flushed_bytes() const { return flushed_bytes_.load(); }

  size_t free_count() const { return free_count_.load(); }
  uint64_t freed_count() const { return freed_count_.load(); }  // since the start
  // What stubs name, and the padding and the unused ends of sealed segments.
  uint64_t live_bytes() const { return live_bytes_.load(std::memory_order_relaxed); }
  size_t stub_bytes_in(size_t index) const { return all_[index].count.load() % kPin; }
  size_t pins_of(size_t index) const { return all_[index].count.load() / kPin; }

 private:
  friend class Pin;
  static constexpr uint64_t kPin = uint64_t{1} << 32;

  struct Segment {
    std::atomic<uint64_t> count{0};  // bytes of stubs, and kPin for each pin
    std::atomic<uint64_t> generation{0};
    std::atomic<Tags> tags{0};
    // mutex_ guards the others.
    uint64_t sealed_as = 0;  // its place among all that were sealed; 0: it is not sealed
    uint32_t end = 0, record_bytes = 0;
    int64_t put_off_ms = 0, put_off_until_ms = 0;  // monotonic
  };

  size_t index_of(uint64_t address) const { return address >> segment_bits_; }
  void release(size_t index, uint64_t count);
  Pin pin_unless_free(size_t index);
  template <typename Rank>
  Pin highest(Rank rank_of);

  const size_t segment_bytes_;
  const int segment_bits_;
  std::vector<Segment> all_;
  std::atomic<size_t> free_count_;
  std::atomic<uint64_t> freed_count_{0}, flushed_bytes_{0};
  alignas(64) std::atomic<uint64_t> live_bytes_{0};
  mutable Mutex mutex_;  // a leaf
  std::vector<size_t> free_
      GUARDED_BY(mutex_);  // a stack, so that little of the drive is ever used
  uint64_t sealed_ GUARDED_BY(mutex_) = 0;
};

}  // namespace cobnut::tier
