// Clients that wait for an event or a time, as WAIT does, or for a key, as BLPOP does. The loop
// goes on with other clients. What the blocked client sends meanwhile stays in its input.
//
// A command blocks its client with wait_for_event(), or with wait_for_keys() of key_waits.h,
// and writes no reply. It must run alone (kSolo, or kBlocking), because only Executor::run_solo()
// looks whether the client is blocked afterwards. From then on:
//
//  B1  The session waits (State::kBlocked) and runs nothing until its own loop wakes it.
//  B2  It is woken once. A timer, CLIENT UNBLOCK, the end of the connection and whoever changes a
//      key that it waits for may all want to wake it. Each first claims the BlockStatus of the
//      client. Only one claim succeeds, and its thread wakes the client, or posts a message to the
//      client's loop that does.
//  B3  A claim names the block that it ends, so that a late claim cannot end the client's next one.
//  B4  A session that ends while it is blocked claims itself. If the claim fails, a message to wake
//      it is on its way, and the session is destroyed only after that message has arrived.
//  B5  If the peer closes its side while the client is blocked, the client counts as disconnected.
//
// Owner of a BlockedSessions: the loop's thread. Any thread may use a BlockStatus.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>

namespace cobnut {

class Reply;
class Session;
struct Context;
struct KeyWait;

// How a blocked command ends. The reply is written on the session's loop.
struct BlockingState {
  int64_t until_ms = INT64_MAX;                   // monotonic; INT64_MAX: never
  void (*timed_out)(Session&, Reply&) = nullptr;  // its reply when the time is over
  std::shared_ptr<KeyWait> keys = nullptr;        // nullptr: it waits for no key
  // -- for WAITAOF
  uint64_t log_position = 0;  // the log must be on disk up to here; 0: no need to wait
  bool needs_log = false;     // it ends with an error when the log is turned off
  // -- for WAIT and WAITAOF
  uint64_t position = 0;  // replicas must acknowledge the stream of changes up to here
  size_t replicas = 0;    // how many replicas must do so
};

// The client of the command waits for an event or a time. Inside EXEC and scripts its time is over
// at once. REQUIRES: the command is marked kSolo or kBlocking.
void wait_for_event(Context& cx, BlockingState block);

enum class UnblockReason : uint8_t {
  kTimeout,  // its time is over, or CLIENT UNBLOCK TIMEOUT
  kError,    // CLIENT UNBLOCK ERROR
  // The server is a replica now, on which nobody can wait for a write. The client is disconnected.
  // A dismissed client gets no error, because client libraries retry only after a plain close.
  kRoleChanged,
};

// Says to all threads whether a client is blocked: a state, and a number that counts its blocks.
class BlockStatus {
 public:
  // -- any thread
  bool blocked() const { return (word_.load(std::memory_order_relaxed) & kStateBits) != kFree; }
  // The block that can be claimed now; 0: none.
  uint64_t current() const {
    const uint64_t word = word_.load();
    return (word & kStateBits) == kWaiting ? word : 0;
  }
  // True: the caller must wake the client, and nobody else will. `block`: what current() returned.
  bool claim(uint64_t block) {
    return block != 0 && word_.compare_exchange_strong(block, block + (kClaimed - kWaiting));
  }

  // -- who holds the shards of the keys that a command of the client waits for
  // The client waits from now on, but its loop does not know yet, if the command runs elsewhere.
  // Until then only a holder of such a shard may claim it: its message to the loop comes after the
  // news. Returns what to claim.
  uint64_t register_wait() {
    const uint64_t block = (word_.load() & ~kStateBits) + kOneBlock;
    word_.store(block + kRegistered);
    return block;
  }
  bool claim_registered(uint64_t block) {
    uint64_t word = word_.load();
    while (word == block + kRegistered || word == block + kWaiting) {
      if (word_.compare_exchange_weak(word, block + kClaimed)) return true;
    }
    return false;
  }

  // -- its loop
  void confirm_wait() {  // after register_wait(); the client may be claimed already
    uint64_t word = word_.load();
    if ((word & kStateBits) == kRegistered)
      word_.compare_exchange_strong(word, word - kRegistered + kWaiting);
  }
  void wait() { word_.store((word_.load() & ~kStateBits) + kOneBlock + kWaiting); }
  void postpone() { word_.store((word_.load() & ~kStateBits) + kPostponed); }  // CLIENT PAUSE
  void free() { word_.store(word_.load() & ~kStateBits); }

 private:
  static constexpr uint64_t kStateBits = 7;
  static constexpr uint64_t kFree = 0, kWaiting = 1, kClaimed = 2, kPostponed = 3, kRegistered = 4;
  static constexpr uint64_t kOneBlock = 8;
  std::atomic<uint64_t> word_{0};
};

// The blocked clients of one loop, by their ids and by the times at which they are to wake.
class BlockedSessions {
 public:
  void add(uint64_t client, Session& session, int64_t until_ms);
  // nullptr: not blocked here.
  Session* find(uint64_t client) const;
  Session* take(uint64_t client);  // removes it; nullptr: not blocked here
  // A client whose time has come; 0: none.
  uint64_t due(int64_t now_ms) const;
  void forget_time(uint64_t client);  // another thread wakes this one
  int64_t next_ms() const { return times_.empty() ? INT64_MAX : times_.begin()->first; }

 private:
  struct Entry {
    Session* session;
    int64_t until_ms;
  };
  std::map<uint64_t, Entry> sessions_;
  std::set<std::pair<int64_t, uint64_t>> times_;  // (until_ms, client), except INT64_MAX
};

}  // namespace cobnut
