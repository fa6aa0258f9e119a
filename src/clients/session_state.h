// What a session waits for. It is in one state at a time. Each change is a function of this class,
// which asserts that the state before is the right one:
//
//   state          entered from kIdle by               left for kIdle by
//   kReady         make_ready(): bytes have come, or   take_turn(): the executor chooses its
//                  a wait is over                      next commands
//   kDeferred      defer_reply(): its command found    resume(): the reply is here, or the
//                  a shard busy, or runs elsewhere     news that the command waits for keys
//   kBlocked       block(): its command has no reply   unblock(): the event or the time has
//                  yet, and waits                      come, or CLIENT UNBLOCK
//   kPostponed     postpone(): its next command may    unpostpone(): the reason is gone, and the
//                  not run now                         command tries again
//   kStalled       stall(): too many replies are       unstall(): the client has read half
//                  unread                              of them
//   kAwaitsLog     await_disk(): its replies may not   disk_caught_up(): they may leave
//                  leave yet, and nothing is to run
//
// A connection may end in any state. HomeLoop::forget() undoes what the state has registered
// elsewhere. A session in kDeferred or kBlocked is destroyed only when no message to it is on its
// way (net/connection.h).
//
// To add a state: a value of State with a comment, a line in the table above, and a function for
// each way in and out. Then decide what HomeLoop::forget() and the functions of net/connection.cc
// that ask for the state do in it, and add a row to tests/core/session_states_test.cc.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "clients/blocking.h"
#include "shard/awaited_positions.h"

namespace cobnut {

class Session;

// What must hold before the output of a session may leave (executor/waits/reply_gate.h).
struct ReplyNeeds {
  AwaitedPositions positions;
  uint64_t kernel =
      0;  // the position of the session's last write, which the kernel must have (W10)
  uint32_t lease_losses = 0;  // with `lease`: as they were before the commands ran
  bool lease = false;         // this master has a lease again
  // A changed option waits a short time for settings.kept. A user or a map must be in that file.
  enum class Settings : uint8_t { kNone, kTried, kSaved } settings = Settings::kNone;
  bool any = false;  // one of the above is needed

  void add_positions(const AwaitedPositions& more, Awaits which = kAwaitsAll) {
    positions.raise(more, which);
    any |= positions.any();
  }
  void add_write(uint64_t position, Awaits which = kAwaitsAll) {
    if ((which & kAwaitsKernel) == 0 || position <= kernel) return;
    kernel = position;
    any = true;
  }
  void add_settings(Settings need) {
    if (need > settings) settings = need;
    any = true;
  }
  void add_lease(uint32_t losses_before) {
    if (!lease) lease_losses = losses_before;
    any = lease = true;
  }
};

class SessionState {
 public:
  enum class State : uint8_t {
    kIdle,       // has nothing to run, or runs in the current batch
    kReady,      // has something to run, and is in the executor's list
    kDeferred,   // a message to its loop will bring the reply to its only command (I6)
    kBlocked,    // its command waits for an event, a key or a time: blocking.h
    kPostponed,  // its next command waits in the input: executor/waits/pause_reason.h
    kStalled,    // the client does not read: no command runs until half of the replies are gone
    kAwaitsLog,  // its replies wait for the disk or the backups: reply_gate.h
  };
  State state() const { return state_; }

  // These two are called for every batch.
  void make_ready() {
    DEBUG_ASSERT(state_ == State::kIdle);
    state_ = State::kReady;
  }
  void take_turn() {
    DEBUG_ASSERT(state_ == State::kReady);
    state_ = State::kIdle;
  }

  // For the executor. A command makes a DeferredReply (executor/deferred/deferred_reply.h).
  void defer_reply() { change(State::kIdle, State::kDeferred); }
  void resume() { change(State::kDeferred, State::kIdle); }

  // Commands call wait_for_event() of blocking.h.
  void block(BlockingState block) {
    change(State::kIdle, State::kBlocked);
    blocked = std::make_unique<BlockingState>(std::move(block));
  }
  void unblock() { change(State::kBlocked, State::kIdle); }

  void postpone() { change(State::kIdle, State::kPostponed); }
  void unpostpone() { change(State::kPostponed, State::kIdle); }

  void stall() { change(State::kIdle, State::kStalled); }
  void unstall() { change(State::kStalled, State::kIdle); }

  void await_disk() { change(State::kIdle, State::kAwaitsLog); }
  void disk_caught_up() { change(State::kAwaitsLog, State::kIdle); }

  // -- what belongs to one state
  std::unique_ptr<BlockingState> blocked;  // kBlocked
  Session* next_ready = nullptr;           // kReady: the next one in the executor's list

  // -- what may hold in any state
  ReplyNeeds reply_needs;
  // Nothing more of it runs, and the connection is closed when its output is written.
  bool closing = false;
  void close_after_reply() { closing = true; }  // QUIT, protocol errors
  // For WAIT: it has sent a command that may write.
  bool has_written = false;
  // The replies went above kOutputStall in its last batch: it runs one request a batch.
  bool large_replies : 1 = false;
  // One of its requests has failed as a reader, so those of its next batch share no shard.
  bool reads_exclusively : 1 = false;
  bool is_timed : 1 = false;  // RequestClock has a record of it
  // With kDeferred: the command waits by its nature, as SAVE and MIGRATE do.
  bool waits_by_choice : 1 = false;
  bool in_turn = false;          // at the end of the turn the executor writes its output
  bool output_withheld = false;  // ReplyGate holds its output, although a command may run or wait

 private:
  void change(State from, State to) {
    ASSERT_EQ(state_, from);
    state_ = to;
  }

  State state_ = State::kIdle;
};

}  // namespace cobnut
