// The time and memory that one piece of work may use: a query, a merge, or the linking of a graph.
//
// Every loop whose length depends on the data or on the request calls step(). That is where the
// owner lets others run: a query rests on its fiber, and a search thread serves its queues. So the
// caller of step() holds no mutex, and keeps nothing in a `thread_local` across it.
//
// The first failure is kept. All loops then end early, and what they return is void.
// Owner: one thread. The class itself never rests and has no deadline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace cobnut::search {

class Budget {
 public:
  static constexpr size_t kBytesMax = size_t{256} << 20;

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
  bool take(size_t bytes) {
    bytes_ += bytes;
    if (bytes_ > kBytesMax) fail("ERR the query needs more than 256 MiB of memory");
    return ok();
  }
  void give_back(size_t bytes) { bytes_ -= bytes; }
  size_t bytes() const { return bytes_; }

  void fail(std::string error) {  // the whole text of an error reply, without its "-"
    if (ok()) error_ = std::move(error);
  }
  bool ok() const { return error_.empty(); }
  const std::string& error() const { return error_; }

 protected:
  static constexpr size_t kUnitsPerCheckpoint = 2000;  // 20 us

  virtual void checkpoint() {}  // may rest, and may fail()

 private:
  size_t units_ = 0, bytes_ = 0;
  std::string error_;
};

}  // namespace cobnut::search
