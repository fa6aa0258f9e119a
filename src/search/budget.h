// The time and memory that one piece of work may use: a query, a merge, or the linking of a graph.
//
// Every loop whose length depends on the data or on the request calls step(). That is where the
// owner lets others run: a query yields on its fiber, and a search thread serves its queues. So the
// caller of step() holds no mutex, and keeps nothing in a `thread_local` across it.
//
// The first failure is kept. All loops then end early, and what they return is void.
// Owner: one thread. The class itself never yields and has no deadline.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace cobnut::search {

class Budget {
 public:
  static constexpr size_t kBytesMax = size_t{256} << 20;
  static constexpr char kTooLarge[] = "ERR the query needs more than 256 MiB of memory";

  virtual ~Budget() = default;

  // Counts work in units of about 10 ns. False: the work has failed.
  bool step(size_t units = 1) {
    units_ += units;
    if (units_ >= kUnitsPerCheckpoint && ok()) {
      units_ = 0;
      checkpoint();
    }
    return ok();
  }

  // A query counts all memory that grows with the data. False: the work has failed.
  // It never yields. If the owner has to wait for that memory, it does so in the next step().
  bool take(size_t bytes) {
    bytes_ += bytes;
    if (bytes_ > kBytesMax) fail(kTooLarge);
    if (is_overdrawn()) units_ = kUnitsPerCheckpoint;
    return ok();
  }
  void give_back(size_t bytes) { bytes_ -= bytes; }
  size_t bytes() const { return bytes_; }

  void fail(std::string error) {  // the whole text of an error reply, without its "-"
    if (ok()) error_ = std::move(error);
  }
  bool ok() const { return error_.empty(); }
  const std::string& error() const { return error_; }
  // Forgets the failure, for another attempt. REQUIRES: the failed one has freed all that it took.
  void recover(size_t bytes_before) {
    error_.clear();
    bytes_ = bytes_before;
  }

 protected:
  static constexpr size_t kUnitsPerCheckpoint = 2000;  // 20 us

  virtual void checkpoint() {}                          // may yield, and may fail()
  void grant(size_t bytes) { bytes_granted_ = bytes; }  // Taking more brings a checkpoint.
  bool is_overdrawn() const { return bytes_ > bytes_granted_; }

 private:
  size_t units_ = 0, bytes_ = 0, bytes_granted_ = SIZE_MAX;
  std::string error_;
};

// Memory that counts in a budget until the end of a scope. Owner: the budget's thread.
class Reservation {
 public:
  explicit Reservation(Budget& budget) : budget_(budget) {}
  Reservation(const Reservation&) = delete;
  ~Reservation() { budget_.give_back(bytes_); }

  bool take(size_t bytes) {
    bytes_ += bytes;
    return budget_.take(bytes);
  }
  // Doubles the capacity of a vector, and takes what that adds.
  template <typename Vector>
  bool grow(Vector& vector) {
    const size_t more = std::max<size_t>(vector.capacity(), 16);
    if (!take(more * sizeof(vector[0]))) return false;
    vector.reserve(vector.capacity() + more);
    return true;
  }

 private:
  Budget& budget_;
  size_t bytes_ = 0;
};

// For work that cannot yield. Steps limit it, and not the clock, so all nodes decide alike.
class StepBudget final : public Budget {
 public:
  explicit StepBudget(size_t checkpoints_max) : checkpoints_left_(checkpoints_max) {}

 private:
  void checkpoint() override {
    if (checkpoints_left_-- == 0) fail("ERR the work takes too many steps");
  }

  size_t checkpoints_left_;
};

}  // namespace cobnut::search
