// Measures the time from a request's arrival to its reply, split by what it waited for.
//
// Most requests are read and answered in one turn of the loop. They share the time of that turn, so
// the clock is read per turn and not per request. A session that outlives its turn, or begins a
// wait, is *timed*: it gets a record, which the code that makes it wait keeps up to date.
//
// The kernel does not say for free when a request has reached its socket. So after the loop has
// worked for a millisecond or longer, its next poll does not block, and the requests that this poll
// finds count from the beginning of that work. That is an upper bound. A client that got a reply
// during that work counts from its reply, since most clients send nothing before they have it.
//
// These rules hold:
//   1. Each request counts once, when its reply is handed to the socket, or when its client leaves.
//   2. The parts of a request add up to its time.
//   3. A wait that the client has asked for does not count, such as that of BLPOP or SAVE. Neither
//      does the time in which it leaves replies unread. Its requests count up to that moment.
//   4. A request counts from its own arrival, even if its connection is never idle.
//   5. Only a session with an unanswered request has a record, and a record has a bounded size.
//
// Owner: the loop's thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/ticks.h"
#include "clients/session.h"
#include "executor/batch/ready_sessions.h"
#include "metrics/request_times.h"

namespace cobnut {

class RequestClock {
 public:
  // Shorter work does not count for the requests that lie in their sockets meanwhile.
  static constexpr uint64_t kLongWorkNs = kBandStartsMs[1] * 1'000'000;
  // A timed session tells so many later reads apart. Further ones share the time of an earlier one.
  static constexpr size_t kArrivalsMax = 16;

  // Tests pass a clock of their own.
  RequestClock(RequestTimes& times, const ReadySessions& sessions, uint64_t (*read_ticks)() = ticks,
               uint64_t scale = tick_scale());

  // -- The loop. Its work lasts from the return of one poll to the beginning of the next.
  void begin_work() {  // Further calls before end_work() change nothing.
    if (began_ == 0) began_ = read_ticks_();
  }
  // Returns true if the work was long. Then the next poll must not block.
  bool end_work();
  // The session's replies have been written, unless the reply gate holds them.
  void note_flushed(Session& session) {
    if (session.state() != Session::State::kIdle || session.is_timed) [[unlikely]]
      return settle(session);
    count_in_turn(session);
  }
  void end_turn();  // REQUIRES: note_flushed() was called for each session of the turn.
  // Calls `write`, which blocks the whole loop if the disk is slow.
  void write_to_disk(const auto& write) {
    const uint64_t began = read_ticks_();
    write();
    if (const uint64_t ns = ns_between(began, read_ticks_()); ns >= kLongWorkNs) disk_ns_ += ns;
  }

  // -- The waits of a session. Each one ends the wait before it.
  void begin_wait(Session& session, WaitKind kind) { change_wait(session, kind); }
  void end_wait(Session& session) {
    if (session.is_timed) change_wait(session, std::nullopt);
  }
  // Ends the wait of a deferred command, of which it has been executing for the last `ns`.
  void note_run(Session& session, uint64_t ns) {
    if (session.is_timed) split_off_run(session, ns);
  }
  // While replies are held, that wait counts instead of the one of the session's next request.
  void hold_replies(Session& session, WaitKind kind);
  void release_replies(Session& session);
  void forget(Session& session);

  uint64_t long_work_ns() const { return long_work_ns_.get(); }  // its sum so far; any thread
  size_t timed_sessions() const { return records_.size(); }

 private:
  // A read that came while earlier requests of the session were unanswered.
  struct Arrival {
    uint64_t offset;   // bytes that the client had sent before it
    TimeParts before;  // what the record had then
  };
  struct Record {
    TimeParts ns;    // from the opening of the record up to `since`
    uint64_t since;  // ticks
    std::optional<WaitKind> request_wait = {};
    std::optional<WaitKind> reply_wait = {};
    uint64_t received;      // bytes that the client had sent at the last look
    TimeParts before = {};  // the part of `ns` before the oldest unanswered request came
    std::vector<Arrival> later = {};

    WaitKind wait() const { return reply_wait.value_or(request_wait.value_or(WaitKind::kThread)); }
  };

  uint64_t ns_between(uint64_t from, uint64_t to) const {
    return to > from ? static_cast<uint64_t>(static_cast<double>(to - from) * ns_per_tick_) : 0;
  }
  bool was_just_answered(const Session& session) const { return session.flushed_in == last_work_; }
  void count_in_turn(Session& session) {
    answered_[was_just_answered(session)] += std::exchange(session.requests_taken, 0);
    session.flushed_in = work_;
  }
  void count_long_turn(uint64_t worked_ns);
  TimeParts parts_of_work(uint64_t worked_ns, bool just_answered, WaitKind kind) const;
  Record& record_of(Session& session);
  TimeParts parts_until(const Record& record, uint64_t now) const;
  void close_interval(Record& record);
  void change_wait(Session& session, std::optional<WaitKind> kind);
  void split_off_run(Session& session, uint64_t ns);
  void settle(Session& session);
  void count_answered(Session& session, Record& record, const TimeParts& now);
  static void note_arrival(Record& record, uint64_t received, const TimeParts& now);

  // -- Fixed after construction
  RequestTimes& times_;
  const ReadySessions& sessions_;
  uint64_t (*const read_ticks_)();
  const double ns_per_tick_;

  // -- The present work. The index of an array is was_just_answered().
  uint8_t work_ = 1, last_work_ = 0;     // serial numbers, which wrap around
  uint64_t began_ = 0;                   // ticks; 0 during the poll
  uint64_t turn_ended_ = 0;              // ticks
  std::array<uint64_t, 2> answered_{};   // requests of the turn that have no record
  std::array<uint64_t, 2> socket_ns_{};  // for how long a request may have lain in its socket
  uint64_t disk_ns_ = 0;                 // the part of this work in write_to_disk()
  uint64_t socket_disk_ns_ = 0;          // the same part of socket_ns_[false]

  Counter long_work_ns_;
  std::unordered_map<const Session*, Record> records_;
};

}  // namespace cobnut
