#include "executor/stats/request_clock.h"

#include <algorithm>

namespace cobnut {
namespace {

// Whether the session has a request that waits for the server, and not for its own client.
bool awaits_server(const Session& session) {
  switch (session.state()) {
    case Session::State::kIdle:
    case Session::State::kBlocked:
    case Session::State::kStalled:
      return false;
    case Session::State::kDeferred:
      return !session.waits_by_choice;
    case Session::State::kPostponed:
      return true;
    case Session::State::kReady:
    case Session::State::kAwaitsLog:
      return !session.input.unread().empty();
  }
  return false;
}

// Subtracts as much of `wanted` as there is, and returns that.
uint64_t take_from(uint64_t& left, uint64_t wanted) {
  const uint64_t taken = std::min(left, wanted);
  left -= taken;
  return taken;
}

}  // namespace

RequestClock::RequestClock(RequestTimes& times, const ReadySessions& sessions,
                           uint64_t (*read_ticks)(), uint64_t scale)
    : times_(times),
      sessions_(sessions),
      read_ticks_(read_ticks),
      ns_per_tick_(static_cast<double>(scale) / (1 << kTickScaleBits)) {}

// ---- requests that are answered in their turn

bool RequestClock::end_work() {
  if (began_ == 0) return false;
  const uint64_t now = read_ticks_();
  const uint64_t began = std::exchange(began_, 0);
  const uint64_t worked_ns = ns_between(began, now);
  last_work_ = work_++;
  if (worked_ns < kLongWorkNs) [[likely]] {
    socket_ns_ = {};
    return false;
  }
  long_work_ns_.add(worked_ns);
  socket_ns_ = {worked_ns, ns_between(std::max(began, turn_ended_), now)};
  socket_disk_ns_ = std::exchange(disk_ns_, 0);
  return true;
}

void RequestClock::end_turn() {
  turn_ended_ = read_ticks_();
  const uint64_t requests = answered_[false] + answered_[true];
  if (requests == 0) return;
  const uint64_t worked_ns = ns_between(began_, turn_ended_);
  if (socket_ns_[false] == 0 && worked_ns < kLongWorkNs) [[likely]] {
    times_.add_quick_turn(worked_ns, requests);
  } else {
    count_long_turn(worked_ns);
  }
  answered_ = {};
}

// As in a quick turn, the work counts once as execution.
[[gnu::noinline]] void RequestClock::count_long_turn(uint64_t worked_ns) {
  const bool executed = answered_[true] > 0;
  answered_[executed]--;
  times_.add(parts_of_work(worked_ns, executed, WaitKind::kExecution), 1);
  for (const bool just_answered : {false, true}) {
    times_.add(parts_of_work(worked_ns, just_answered, WaitKind::kThread),
               answered_[just_answered]);
  }
}

// The time of a request that was read in the present work, which counts as `kind`.
TimeParts RequestClock::parts_of_work(uint64_t worked_ns, bool just_answered, WaitKind kind) const {
  const uint64_t socket_ns = socket_ns_[just_answered];
  const uint64_t disk_before_ns = just_answered ? 0 : std::min(socket_disk_ns_, socket_ns);
  const uint64_t disk_ns = std::min(disk_ns_, worked_ns);
  TimeParts parts;
  parts[WaitKind::kThread] = socket_ns - disk_before_ns;
  parts[WaitKind::kDisk] = disk_before_ns + disk_ns;
  parts[kind] += worked_ns - disk_ns;
  return parts;
}

// ---- timed sessions

RequestClock::Record& RequestClock::record_of(Session& session) {
  if (session.is_timed) return records_.at(&session);
  session.is_timed = true;
  begin_work();
  const uint64_t now = read_ticks_();
  const bool is_alone = sessions_.touched().size() <= 1 && session.requests_taken <= 1;
  const TimeParts ns = parts_of_work(ns_between(began_, now), was_just_answered(session),
                                     is_alone ? WaitKind::kExecution : WaitKind::kThread);
  return records_[&session] = {
             .ns = ns, .since = now, .received = session.info().received_bytes.get()};
}

TimeParts RequestClock::parts_until(const Record& record, uint64_t now) const {
  TimeParts parts = record.ns;
  parts[record.wait()] += ns_between(record.since, now);
  return parts;
}

// The loop learns that a wait has ended only when it polls or reads its mailbox. So its latest work
// counts instead of the wait, as it does for a request in a socket. Otherwise a slow command would
// pass for a slow disk or replica.
void RequestClock::close_interval(Record& record) {
  const uint64_t now = read_ticks_();
  const WaitKind kind = record.wait();
  uint64_t left_ns = ns_between(std::exchange(record.since, now), now);
  if (kind != WaitKind::kExecution) {
    const uint64_t worked_ns = began_ != 0 ? ns_between(began_, now) : 0;
    const TimeParts work = parts_of_work(worked_ns, false, WaitKind::kThread);
    for (const WaitKind part : {WaitKind::kDisk, WaitKind::kThread})
      record.ns[part] += take_from(left_ns, work[part]);
  }
  record.ns[kind] += left_ns;
}

void RequestClock::change_wait(Session& session, std::optional<WaitKind> kind) {
  Record& record = record_of(session);
  close_interval(record);
  record.request_wait = kind;
}

void RequestClock::split_off_run(Session& session, uint64_t ns) {
  Record& record = record_of(session);
  const TimeParts before = record.ns;
  close_interval(record);
  // The run came last, so it is first taken from the loop's latest work.
  for (const WaitKind kind : {WaitKind::kThread, record.request_wait.value_or(WaitKind::kThread)}) {
    const uint64_t run_ns = take_from(ns, record.ns[kind] - before[kind]);
    record.ns[kind] -= run_ns;
    record.ns[WaitKind::kExecution] += run_ns;
  }
  record.request_wait.reset();
}

// The gate also holds messages to subscribers, which answer no request.
void RequestClock::hold_replies(Session& session, WaitKind kind) {
  if (!session.is_timed && session.requests_taken == 0 && session.input.unread().empty()) return;
  Record& record = record_of(session);
  if (record.reply_wait == kind) return;
  close_interval(record);
  record.reply_wait = kind;
}

void RequestClock::release_replies(Session& session) {
  if (!session.is_timed) return;
  Record& record = record_of(session);
  close_interval(record);
  record.reply_wait.reset();
  settle(session);
}

void RequestClock::settle(Session& session) {
  if (!session.is_timed && !awaits_server(session)) return count_in_turn(session);
  Record& record = record_of(session);
  // A script is deferred without begin_wait(), since it mostly ends in its turn.
  if (session.state() == Session::State::kDeferred && !record.request_wait)
    begin_wait(session, WaitKind::kStripe);
  const TimeParts now = parts_until(record, read_ticks_());
  note_arrival(record, session.info().received_bytes.get(), now);
  if (record.reply_wait) return;
  count_answered(session, record, now);
  if (awaits_server(session)) return;
  session.is_timed = false;
  records_.erase(&session);
}

void RequestClock::note_arrival(Record& record, uint64_t received, const TimeParts& now) {
  if (received == record.received) return;
  std::vector<Arrival>& later = record.later;
  if (later.size() == kArrivalsMax) {
    for (size_t i = 0; i < kArrivalsMax / 2; i++) later[i] = later[2 * i];
    later.resize(kArrivalsMax / 2);
  }
  later.push_back({std::exchange(record.received, received), now});
}

// Replies that leave together count from the arrival of the oldest of their requests.
void RequestClock::count_answered(Session& session, Record& record, const TimeParts& now) {
  const bool is_running = session.state() == Session::State::kDeferred && awaits_server(session);
  const uint32_t unanswered = std::min<uint32_t>(is_running, session.requests_taken);
  const uint32_t answered = std::exchange(session.requests_taken, unanswered) - unanswered;
  times_.add(now.since(record.before), answered);
  if (answered > 0) session.flushed_in = work_;
  // This byte belongs to the oldest unanswered request.
  const uint64_t oldest = record.received - session.input.bytes() - unanswered;
  const auto is_later = [oldest](const Arrival& arrival) { return arrival.offset > oldest; };
  const auto next = std::ranges::find_if(record.later, is_later);
  if (next == record.later.begin()) return;
  record.before = std::prev(next)->before;
  record.later.erase(record.later.begin(), next);
}

// A client that has given up has waited too.
void RequestClock::forget(Session& session) {
  if (!session.is_timed) return;
  const Record& record = record_of(session);
  const bool is_postponed = session.state() == Session::State::kPostponed;
  times_.add(parts_until(record, read_ticks_()).since(record.before),
             uint64_t{session.requests_taken} + is_postponed);
  session.is_timed = false;
  records_.erase(&session);
}

}  // namespace cobnut
