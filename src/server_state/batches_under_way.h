// Lets a handover or a stop wait until the writers of stores have recorded the outcomes of their
// batches (O26 of src/store/README.md). Times are monotonic. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

namespace cobnut {

class BatchesUnderWay {
 public:
  // A batch counts as under way while its ticket exists.
  struct EndBatch {
    void operator()(BatchesUnderWay* batches) const { batches->count_.fetch_sub(1); }
  };
  using Ticket = std::unique_ptr<BatchesUnderWay, EndBatch>;

  // The writer takes the ticket before it looks for a handover or a stop. Those begin before they
  // call are_awaited(). So at least one side sees the other.
  Ticket begin_batch() {
    count_.fetch_add(1);
    return Ticket(this);
  }

  void begin_wait(int64_t now_ms) { awaited_until_ms_.store(now_ms + kWaitMs); }
  bool are_awaited(int64_t now_ms) const {
    return count_.load() > 0 && now_ms < awaited_until_ms_.load();
  }

  std::atomic<bool> is_stopping{false};  // The server stops, so no further batch may begin.

 private:
  static constexpr int64_t kWaitMs = 1000;

  std::atomic<int> count_{0};
  std::atomic<int64_t> awaited_until_ms_{0};
};

}  // namespace cobnut
