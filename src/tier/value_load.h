// A load is one cold value on its way into memory, or there already. It is found by its address
// for as long as somebody keeps it. So readers of one value share one read, and who reads ahead
// hands nothing over: it only keeps the loads until they were used. A record never changes, so no
// write has to cancel a load (T1).
//
// A load pins its segment only while it is read (T2). So whoever keeps one may wait for a free
// segment. A load whose segment was freed is never found again, since no stub names its record.
//
// Any thread.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <unordered_map>
#include <vector>

#include "base/mutex.h"
#include "tier/disk.h"
#include "tier/segments.h"

namespace cobnut::tier {

class ValueLoad;
class LoadGroup;
using LoadPointer = std::shared_ptr<ValueLoad>;
using LoadGroupPointer = std::shared_ptr<LoadGroup>;

class LoadTable {
 public:
  explicit LoadTable(Segments& segments) : segments_(segments) {}

  // -- REQUIRES: the stub is that of an entry, or its segment is pinned
  // The load of this value, which may be new. Until a DiskReader begins it, it has no buffer. A
  // load that has failed is not found again.
  LoadPointer join(const Stub& stub);
  LoadPointer replace(const Stub& stub);  // a new one in any case

  size_t memory_bytes() const { return memory_bytes_.load(); }  // memory that all loads hold

 private:
  friend class ValueLoad;
  friend class LoadGroup;

  struct alignas(64) Stripe {
    Mutex mutex;
    std::unordered_map<uint64_t, ValueLoad*> loads GUARDED_BY(mutex);  // by address
  };
  Stripe& stripe_of(const Stub& stub) { return stripes_[stub.checksum % stripes_.size()]; }

  Segments& segments_;
  std::array<Stripe, 64> stripes_;
  std::atomic<size_t> memory_bytes_{0};
  std::atomic<uint64_t> reserved_{0}, released_{0};  // bytes of all groups since the start
};

class ValueLoad : public std::enable_shared_from_this<ValueLoad> {
 public:
  // `is_value`: false for the bytes from the stub's address on, which have no checksum.
  ValueLoad(LoadTable& table, const Stub& stub, bool is_value = true)
      : table_(table),
        stub_(stub),
        generation_(table.segments_.generation(stub.address)),
        is_value_(is_value) {}
  ~ValueLoad();

  const Stub& stub() const { return stub_; }
  bool is_of(const Stub& stub) const;  // REQUIRES: as LoadTable::join()
  bool has_ended() const { return has_ended_.load(std::memory_order_acquire); }
  Fault fault() const { return has_ended() ? fault_ : Fault::kNone; }
  bool has_value() const { return has_ended() && fault_ == Fault::kNone; }
  // About the memory that it takes, with this object and the rest of its blocks.
  size_t weight() const { return size_t{stub_.value_bytes} + 768; }
  Bytes value() const;  // REQUIRES: has_value()

 private:
  friend class LoadGroup;
  friend class DiskReader;

  // -- for the DiskReader that has claimed it
  bool claim() { return !is_claimed_.exchange(true); }
  bool pin();                        // until end(). False: the record is gone
  bool prepare(size_t block_bytes);  // False: no memory
  uint64_t value_address() const { return stub_.address + (is_value_ ? kRecordHeaderBytes : 0); }
  char* value_data() const { return read_.buffer + (value_address() - read_.offset); }
  bool is_intact() const;
  void end(Fault fault);

  bool add_waiter(const LoadGroupPointer& group);  // False: it has ended
  void leave_table(LoadTable::Stripe& stripe) NEEDS(stripe.mutex);

  LoadTable& table_;
  const Stub stub_;
  const uint64_t generation_;  // generation of the value's segment
  const bool is_value_;
  std::atomic<bool> is_claimed_{false}, has_ended_{false};
  Fault fault_ = Fault::kNone;
  uint8_t failures_ = 0;
  Pin pin_;
  Blocks blocks_;
  DiskRead read_;
  std::vector<LoadGroupPointer> waiters_;  // the mutex of its stripe guards them
};

// The loads for which one request waits. Groups share a limit of memory, and have their turns in
// the order in which they came. A group keeps its share until it is destroyed.
class LoadGroup {
 public:
  virtual ~LoadGroup() {
    if (table_ != nullptr) table_->released_ += bytes_;
  }

  // -- one thread, before a DiskReader gets the group
  void add(LoadPointer load);

  const std::vector<LoadPointer>& loads() const { return loads_; }
  size_t bytes() const { return bytes_; }  // the weight of the loads

 protected:
  virtual void on_ended() = 0;  // all loads have. On the thread of any DiskReader

 private:
  friend class ValueLoad;
  friend class DiskReader;

  void line_up(LoadTable& table, size_t limit_bytes);
  bool has_turn() const { return table_->released_.load() >= turn_at_; }
  static void await_loads(const LoadGroupPointer& group);
  void count_ended();

  std::vector<LoadPointer> loads_;
  size_t bytes_ = 0;
  LoadTable* table_ = nullptr;  // nullptr: it has not lined up
  uint64_t turn_at_ = 0;
  std::atomic<size_t> open_{0};
};

}  // namespace cobnut::tier
