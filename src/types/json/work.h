// The memory and the budget of one command on documents. The first failure is kept, and all work
// stops there. A command with a short plain path allocates nothing. Owner: that command.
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
#include "types/json/buffer.h"
#include "types/json/node.h"

namespace cobnut::json {

// A value, and the way to it from the root.
struct Location : Child {
  const Location* parent = nullptr;        // nullptr: it is the root
  uint32_t depth = 0;                      // how many containers are around it
  mutable bool is_patched = false;         // for Change
  mutable const Location* kept = nullptr;  // its copy by Work::keep()

  Location below(const Child& child) const { return {child, this, depth + 1}; }
};
inline Location root_location(Node root) { return {Child(root.begin(), false)}; }

using Matches = std::pmr::vector<const Location*>;
using Nodes = std::pmr::vector<Node>;

// The memory of one Work. Small blocks come from an arena, which begins inside this object and is
// freed with it. A large block is freed at once, so a growing vector leaves no old copies behind.
class WorkMemory final : public std::pmr::memory_resource {
 public:
  void draw_on(QueryBudget& budget) { heap_.charge.emplace(budget, QueryBudget::Kind::kCommand); }
  // The caller does not free this block.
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
  // A step is a visit to one value, and takes some nanoseconds.
  static constexpr int64_t kSteps = 1'000'000, kStepsPerByte = 16;
  static constexpr int64_t kLocationsMax = 1 << 22;  // README.md says what each takes

  // What another server has done once meets no limit here.
  explicit Work(bool has_limits = true) {
    if (!has_limits) lift_limits();
  }
  void lift_limits() { steps_ = locations_ = INT64_MAX / 2; }  // REQUIRES: it has not failed
  void draw_on(QueryBudget& budget) { memory_.draw_on(budget); }

  void allow_for(size_t bytes) { steps_ += kStepsPerByte * static_cast<int64_t>(bytes); }
  // False: the work has failed.
  bool spend(size_t steps) {
    return (steps_ -= static_cast<int64_t>(steps)) >= 0 || fail_by_steps();
  }
  // Gives back what `task` spends, since its cost has another bound.
  template <typename Task>
  void refunded(const Task& task) {
    const int64_t steps = steps_, locations = locations_;
    task();
    if (!failed()) steps_ = steps, locations_ = locations;
  }
  bool spend_location() { return (--locations_ >= 0 || fail_by_locations()) && spend(1); }
  bool fail(std::string error);  // returns false
  bool failed() const { return !error_.empty(); }
  const std::string& error() const { return error_; }  // a whole error reply

  std::optional<Child> member(Node object, Bytes name);
  std::optional<Child> element(Node array, uint64_t index);

  // -- copies that last as long as this object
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
  const Location* keep(const Location& location);  // with its parents

 private:
  [[gnu::cold]] bool fail_by_steps();
  [[gnu::cold]] bool fail_by_locations();

  WorkMemory memory_;
  int64_t steps_ = kSteps, locations_ = kLocationsMax;
  std::string error_;
};

// Finds the names of one object in another. Each lookup would walk a packed object, so its members
// are sorted first if both have many.
class MemberFinder {
 public:
  MemberFinder(Node object, Node names, Work& work);
  std::optional<Child> find(Bytes name);

 private:
  const Node object_;
  Work& work_;
  std::vector<Child> sorted_;
};

enum class Numbers : uint8_t { kByValue, kByKind };  // whether 1 and 1.0 are equal, or differ
bool are_equal(Node a, Node b, Numbers numbers, Work& work);  // it looks names up in `a`
bool is_less(Node a, Node b, Work& work);  // false unless both are numbers, or both strings

}  // namespace cobnut::json
