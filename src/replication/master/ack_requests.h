// Decides when a master sends REPLCONF GETACK for the clients in WAIT and WAITAOF. One request
// serves all clients whose writes precede it.
//
// A write is sent before its WAIT runs, so the request would cost a second packet. While clients
// wait for most sends, each send therefore carries a request in advance. Replicas then acknowledge
// each part of the stream, as backups do.
//
// Owner: the replication thread, or a thread that works in its place (inline_sender.h).
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <utility>

namespace cobnut::replication {

class AckRequests {
 public:
  // The score rises with each send that a client has waited for, and falls with each other one.
  static constexpr int kScoreMax = 8, kScoreToAskAhead = 4;

  // -- Called on any thread
  // Records that a client waits for this position of the change feed. Returns true if a request
  // already follows that position in the stream.
  bool note_wait(uint64_t position) {
    is_awaited_.store(true, std::memory_order_relaxed);
    return position < covered_until_.load();
  }

  // -- Called by the owner
  void schedule() { is_scheduled_ = true; }
  bool is_scheduled() const { return is_scheduled_; }
  bool are_frequent() const { return score_ >= kScoreToAskAhead; }
  // Returns true if a request must end the next send, which goes up to this position.
  bool take(uint64_t position, bool has_changes) {
    if (has_changes) {
      const bool was_awaited = is_awaited_.exchange(false, std::memory_order_relaxed);
      score_ = std::clamp(score_ + (was_awaited ? 1 : -1), 0, kScoreMax);
    }
    const bool asks = std::exchange(is_scheduled_, false) || (has_changes && are_frequent());
    if (asks) covered_until_.store(position + 1);
    return asks;
  }

 private:
  std::atomic<bool> is_awaited_{false};     // whether a client has waited since the last send
  std::atomic<uint64_t> covered_until_{0};  // the first position that no request follows
  bool is_scheduled_ = false;
  int score_ = 0;
};

}  // namespace cobnut::replication
