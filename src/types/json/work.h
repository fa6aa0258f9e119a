// Work holds the scratch memory and the step budget of one JSON command. It keeps the first error,
// and all work stops at that error. A command with a short plain path allocates nothing. Owner:
// that command.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "memory/query_budget.h"
#include "memory/reservation.h"
#include "types/json/buffer.h"
#include "types/json/node.h"

namespace cobnut::json {

// A value in a document, with the chain of its parents up to the root.
struct Location : Child {
  const Location* parent = nullptr;  // nullptr for the root
  uint32_t depth = 0;                // number of containers around the value
  mutable bool is_patched = false;   // Change has already added a kDescend edit for this value
  mutable const Location* kept = nullptr;  // the copy that Work::keep() has made, if any

  Location below(const Child& child) const { return {child, this, depth + 1}; }
};
inline Location root_location(Node root) { return {Child(root.begin(), false)}; }

using Matches = std::pmr::vector<const Location*>;
using Nodes = std::pmr::vector<Node>;

// The allocator of one Work. Small blocks come from an arena, which starts inside this object and
// is freed with it. A large block is freed as soon as it is deallocated, so a growing vector leaves
// no old copies behind.
class WorkMemory final : public std::pmr::memory_resource {
 public:
  size_t heap_bytes() const { return heap_.used_bytes; }
  void draw_on(QueryBudget& budget) { heap_.charge.emplace(budget, QueryBudget::Kind::kCommand); }
  // Allocates a block that lives as long as this object. The caller does not free it.
  void* allocate_lasting(size_t bytes, size_t alignment) {
    return arena_.allocate(bytes, alignment);
  }

 private:
  struct CountedHeap final : std::pmr::memory_resource {
    void* do_allocate(size_t bytes, size_t alignment) override;
    void do_deallocate(void* block, size_t bytes, size_t alignment) override;
    bool do_is_equal(const memory_resource& other) const noexcept override {
      return this == &other;
    }

    size_t used_bytes = 0;
    std::optional<QueryBudget::Charge> charge;
  };

  void* do_allocate(size_t bytes, size_t alignment) override;
  void do_deallocate(void* block, size_t bytes, size_t alignment) override;
  bool do_is_equal(const memory_resource& other) const noexcept override { return this == &other; }

  CountedHeap heap_;
  alignas(16) char first_[4096];
  std::pmr::monotonic_buffer_resource arena_{first_, sizeof first_, &heap_};
};

class Work {
 public:
  // The base budget of steps, and the extra steps for each byte of a document. A step is a visit to
  // one value, and takes a few nanoseconds.
  static constexpr int64_t kSteps = 1'000'000, kStepsPerByte = 16;
  static constexpr int64_t kLocationsMax = 1 << 22;  // README.md gives the memory per location

  // Pass false for a command that another server has already run, since it must not hit a limit
  // here.
  explicit Work(bool has_limits = true) {
    if (!has_limits) lift_limits();
  }
  void lift_limits() {  // REQUIRES: !failed()
    steps_ = locations_ = INT64_MAX / 2;
    unreserved_below_ = 0;
  }
  bool has_limits() const { return locations_ <= kLocationsMax; }
  void draw_on(QueryBudget& budget) { memory_.draw_on(budget); }

  void allow_for(size_t bytes) { steps_ += kStepsPerByte * static_cast<int64_t>(bytes); }
  // Charges `steps` to the budget. Returns false if the budget is exhausted or the work has failed.
  bool spend(size_t steps) {
    return (steps_ -= static_cast<int64_t>(steps)) >= 0 || fail_by_steps();
  }
  // Runs `task`, and then refunds the steps and locations that it spent. This is for work whose
  // cost is already bounded in another way.
  template <typename Task>
  void refunded(const Task& task) {
    const int64_t steps = steps_, locations = locations_;
    task();
    if (!failed()) {
      steps_ = steps;
      locations_ = locations;
    }
  }
  bool spend_location() {
    return (--locations_ >= unreserved_below_ || reserve_locations()) && spend(1);
  }
  bool fail(std::string error);  // keeps the first error, and always returns false
  bool failed() const { return !error_.empty(); }
  const std::string& error() const { return error_; }  // the complete text of the error reply

  std::optional<Child> member(Node object, Bytes name);
  std::optional<Child> element(Node array, uint64_t index);

  // -- Allocations that last as long as this object.
  std::pmr::memory_resource* memory() { return &memory_; }
  char* allocate(size_t bytes) { return static_cast<char*>(memory_.allocate_lasting(bytes, 1)); }
  template <typename T>
  T* make(const T& value) {
    static_assert(std::is_trivially_destructible_v<T>);
    return new (memory_.allocate_lasting(sizeof(T), alignof(T))) T(value);
  }
  Bytes keep(Bytes bytes) {
    char* const copy = allocate(bytes.size());
    return {copy, put_bytes(copy, bytes)};
  }
  const Location* keep(const Location& location);  // copies the location and its parents

 private:
  static constexpr int64_t kLocationsPerReservation = 1024;

  [[gnu::cold]] bool fail_by_steps();
  [[gnu::cold]] bool reserve_locations();

  WorkMemory memory_;
  int64_t steps_ = kSteps, locations_ = kLocationsMax;
  // Memory is reserved for the next locations whenever locations_ falls below this.
  int64_t unreserved_below_ = kLocationsMax - kLocationsPerReservation;
  MemoryReservation reservation_;
  size_t reserved_bytes_ = 0;
  std::string error_;
};

// Looks up the member names of the object `names` in `object`. A lookup in a packed object is a
// linear scan, so the members are sorted first if both objects are large.
class MemberFinder {
 public:
  MemberFinder(Node object, Node names, Work& work);
  std::optional<Child> find(Bytes name);

 private:
  const Node object_;
  Work& work_;
  std::vector<Child> sorted_;
};

// 1 equals 1.0 with kByValue, but not with kByKind.
enum class Numbers : uint8_t { kByValue, kByKind };
// Compares two values deeply. For objects, it looks up the member names of `b` in `a`.
bool are_equal(Node a, Node b, Numbers numbers, Work& work);
// Returns whether a < b. The result is false unless both are numbers or both are strings.
bool is_less(Node a, Node b, Work& work);

}  // namespace cobnut::json
