#include "net/connection.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "executor/admission/client_memory.h"
#include "io/lingering.h"
#include "io/sockets.h"
#include "io/tls.h"
#include "memory/discarded.h"
#include "memory/reservation.h"
#include "net/acceptor.h"
#include "net/loop_thread.h"
#include "server_state/node_login.h"

namespace cobnut {
namespace {

constexpr size_t kReadLeast = 16 * 1024;  // bytes: smallest room for a read
constexpr size_t kReadMost = 256 * 1024;  // bytes: most; 32 of them, then the next socket's turn
constexpr size_t kRoomMost = 4 * 1024 * 1024;  // bytes made room for, whatever a client announces
constexpr size_t kPiecesMax = 64;              // iovecs of one write: more than one is rare
// Bytes: then the next socket has its turn. A value of 1 MiB still leaves in one write.
constexpr size_t kWriteMost = 1024 * 1024 + 1024;

[[gnu::cold]] void log_lack_of_input_memory(const ClientInfo& client) {
  log::warning("net", "client {} is closed: its requests cannot be buffered for lack of memory",
               client.address);
}

}  // namespace

static_assert(sizeof(Connection) <= 512, "jemalloc would take 640 bytes for each");

Connection::Connection(std::shared_ptr<ClientInfo> info)
    : Session(std::move(info)), stream_(*this) {}

Connection::~Connection() = default;

// A member for it would take the connection above 512 bytes.
inline LoopThread& Connection::thread() const { return *static_cast<LoopThread*>(info().loop); }

bool Connection::open(Loop& loop) {
  Server& server = thread().home().server;
  // A forwarded client has the address from its preface.
  is_forwarded_ = info().wants_master && peer_of(info().fd, false).address != info().address;
  const std::shared_ptr<const TlsContext> tls = info().tls ? server.tls.get().clients : nullptr;
  if (info().tls && tls == nullptr) {  // tls-port was turned off a moment ago
    ::close(info().fd);
  } else if (stream_.open(loop, with_tls(info().fd, tls, TlsRole::kAcceptsClient))) {
    return true;
  }
  server.clients.remove(info().id);
  return false;
}

void Connection::refuse(Bytes reply) {
  closing = true;
  stream_.pause_reading(true);
  output.open(nullptr);
  output.append(reply);
  output.close();
  thread().home().sessions.touch(*this);
}

// A TLS client that has sent nothing may never finish its handshake, so it gets no reply.
void Connection::turn_away() {
  const bool is_silent = info().received_bytes.get() == 0;
  const bool has_greeted = !awaits_greeting_;
  awaits_greeting_ = false;
  if (closing) return;
  thread().home().counters.connections_rejected.add();
  thread().home().counters.count_error(ErrorKind::kConnections);
  has_greeted || (is_silent && info().tls) ? close() : refuse(kTooManyClientsText);
}

// A node sends its greeting in one write.
[[gnu::cold]] void Connection::check_greeting() {
  if (!input.unread().starts_with(kNodeGreeting)) return turn_away();
  awaits_greeting_ = false;
  thread().home().counters.connections_received.add();
}

// What the parser knows to be missing of the argument that is arriving, with its line end.
size_t Connection::missing_bytes() const {
  const size_t have = input.unread().size();
  if (have == 0 || closing || parser.wanted() <= have) return 0;
  return input.big_arg_missing() + parser.wanted() - have;
}

Stream::Owner::Room Connection::on_room() {
  const size_t missing = missing_bytes();
  const Arena::Window window =
      input.window(thread().home().arena, std::clamp(missing, kReadLeast, kRoomMost));
  const auto room = static_cast<size_t>(window.end - window.begin);
  // A read into no room ends the input, so the requests so far still get their replies.
  if (room == 0) [[unlikely]]
    log_lack_of_input_memory(info());
  // What comes with the header of a big argument has to be copied into its block.
  if (expects_big_arg_ && missing <= kReadLeast) [[unlikely]]
    return {window.begin, std::min(room, kReadLeast)};
  return {window.begin, std::min(room, kReadMost)};
}

void Connection::on_read(size_t bytes) {
  HomeLoop& home = thread().home();
  home.requests.begin_work();
  input.received(home.arena, bytes);
  home.counters.net_input_bytes.add(bytes);
  home.counters.reads.add();
  info().received_bytes.add(bytes);
  info().last_active_ms.store(thread().now_ms(), std::memory_order_relaxed);
  if (awaits_greeting_) [[unlikely]]
    check_greeting();
  home.sessions.ready(*this);
  if (input.bytes() > MemoryReservation::kSmallBytes) [[unlikely]]
    limit_input_memory(bytes);
  if (bytes >= kReadLeast) [[unlikely]]
    look_for_big_arg();
  if (home.arena.used() > Executor::kTurnBytes) thread().run_early_turn();
}

// Whether the process can spare another read. A buffer without a big argument doubles. A usual
// pipeline runs soon, so it counts as a small request. One that waits can stay in the socket. It
// would run in large batches later, so it also needs room for their records.
bool Connection::input_fits(size_t read_bytes) const {
  constexpr size_t kUsualPipelineBytes = 16 << 20;
  if (closing || input.bytes() <= MemoryReservation::kSmallBytes) return true;
  if (awaits_server())
    return MemoryReservation(input.bytes()).take(4 * input.unread().size() + read_bytes);
  const bool is_usual = !input.has_big_args() && input.bytes() <= kUsualPipelineBytes;
  const size_t more = is_usual || input.big_arg_missing() > 0 ? read_bytes : input.unread().size();
  return MemoryReservation(is_usual ? 0 : input.bytes()).take(more);
}

// Whether its requests go on without a further step of the client.
bool Connection::awaits_server() const {
  return state() != State::kIdle && state() != State::kBlocked && state() != State::kStalled;
}

[[gnu::cold]] void Connection::limit_input_memory(size_t read_bytes) {
  if (closing) return thread().run_early_turn();  // discards the input
  if (input_fits(read_bytes)) return;
  thread().run_early_turn();
  if (input_fits(read_bytes)) return;
  if (awaits_server()) {
    holds_input_back_ = true;
    return stream_.pause_reading(true);
  }
  log_lack_of_input_memory(info());
  thread().home().counters.query_buffer_limit_disconnections.add();
  if (state() == State::kIdle) {
    // All earlier requests have their replies. The connection lingers, because the client reads
    // this one only after it has sent the rest.
    push("-" + no_spare_memory_error() + "\r\n");
    info().dismiss();
    dismiss();
  } else {
    close();
  }
  // Slices would free the unwritten end of a big argument first, while memory is short.
  thread().run_early_turn();  // discards the input
  discarded_blocks().free_all();
}

// A big argument gets its block at the end of a turn. Without an early turn, the next reads would
// take all of the argument into the input.
void Connection::look_for_big_arg() {
  const bool may_have_begun = expects_big_arg_ || input.unread().size() >= kReadMost;
  if (may_have_begun && missing_bytes() == 0 && state() == State::kReady) thread().run_early_turn();
  expects_big_arg_ = input.has_big_args();
}

void Connection::on_end(int error) {
  if (lingers_) return close();
  if (error != 0) {
    log::verbose("net", "client {}: {}", info().address, stream_.reason(error));
    if (state() == State::kIdle || (state() == State::kPostponed && !outlives_peer()))
      return close();
    // What it sent before still runs.
  }
  // It may have closed its sending side only: what it sent runs, and what it is owed is written.
  if (done()) close();
}

// True: the peer sends nothing more, nothing that it sent can still run, and all replies are
// written. This includes a client that is blocked (B5) or paused.
bool Connection::done() const {
  return stream_.ended() &&
         (state() == State::kIdle || state() == State::kBlocked || is_paused()) && output.empty();
}

// A pause may outlast the client's timeout. As in Redis, a write that the client has given up must
// not run afterwards.
bool Connection::is_paused() const {
  if (state() != State::kPostponed) return false;
  Server& server = thread().home().server;
  return server.client_pause.state(monotonic_clock_ms()).kind != ClientPause::Kind::kNone ||
         server.pauses.now().has_any_of({PauseReason::kFailover, PauseReason::kClusterFailover});
}

// A client may send a pipeline and leave without reading. Redis runs all that it has received, so
// a wait for a shard, a value or back-pressure must not cut the pipeline short.
bool Connection::outlives_peer() const {
  constexpr PauseSet kPauses = {PauseReason::kClientPause, PauseReason::kFailover,
                                PauseReason::kClusterFailover, PauseReason::kClosedSlots,
                                PauseReason::kLeaseLapsed};
  if (closing) return false;
  if (state() == State::kPostponed) return !thread().home().server.pauses.now().has_any_of(kPauses);
  return state() == State::kReady || state() == State::kDeferred;
}

// True: the replies are dropped, and the commands go on.
[[gnu::cold]] bool Connection::on_write_error(int error) {
  if ((error == EPIPE || error == ECONNRESET) && outlives_peer()) {
    output.clear();
    return true;
  }
  log::verbose("net", "writing to client {}: {}", info().address, stream_.reason(error));
  close();
  return false;
}

// True: all is written. A reader may be as fast as we are: what it is owed is cut into turns.
bool Connection::write_some() {
  for (size_t turn = 0; !output.empty();) {
    if (turn >= kWriteMost) return false;
    iovec pieces[kPiecesMax];
    size_t count = 0, total = 0;
    for (const Output::Segment* s = output.segments();
         s != nullptr && count < kPiecesMax && total < kWriteMost; s = s->next) {
      pieces[count] = {s->data, std::min(s->size, kWriteMost - total)};
      total += pieces[count++].iov_len;
    }
    turn += total;
    int error = 0;
    const int64_t written = stream_.try_write({pieces, count}, &error);
    if (written < 0) return on_write_error(error);
    thread().home().counters.net_output_bytes.add(static_cast<uint64_t>(written));
    thread().home().counters.writes.add();
    info().sent_bytes.add(static_cast<uint64_t>(written));
    if (written > 0) info().last_active_ms.store(thread().now_ms(), std::memory_order_relaxed);
    output.consume(static_cast<size_t>(written));
    if (static_cast<size_t>(written) < total) return false;
  }
  return true;
}

void Connection::flush() {
  if (stream_.closing()) return output.clear();
  if (output.is_cut()) return close_over_limit();
  if (holds_input_back_ && !awaits_server()) [[unlikely]] {
    holds_input_back_ = false;
    stream_.pause_reading(false);
  }
  if (is_gathered_ != thread().home().server.gathers_clients.load(std::memory_order_relaxed))
      [[unlikely]]
    thread().departures().note(*this);
  if (thread().home().gate.withholds(*this)) [[unlikely]]
    return keep_unwritten();
  if (!stream_.awaits_writable() && !write_some() && !stream_.closing()) stream_.await_writable();
  if (stream_.closing()) return output.clear();  // writing failed; what is left lies in the arena
  if (stream_.awaits_writable()) {
    keep_unwritten();
    return check_output_limits();
  }
  output.end_excess();
  if (closing || done()) return finish();
  resume_if_drained();
}

// What has not left must outlive the turn's arena.
void Connection::keep_unwritten() {
  output.detach_from_arena();
  if (output.is_cut()) close_over_limit();
}

// All replies have left.
void Connection::finish() {
  const auto heir = std::move(info().heir);
  if (heir == nullptr) return info().is_dismissed() ? linger() : close();
  closing = true;
  thread().home().server.clients.remove(info().id);
  (*heir)(stream_.release());
}

// A command that has begun elsewhere may need an open session for its reply.
void Connection::dismiss() {
  if (state() == State::kDeferred) return;
  closing = true;
  if (state() == State::kBlocked) wake_client(info(), UnblockReason::kRoleChanged);
  thread().home().sessions.touch(*this);
}

void Connection::linger() {
  const bool awaits_reply = state() == State::kDeferred || state() == State::kBlocked;
  if (stream_.ended() && !awaits_reply) return close();
  if (awaits_reply || lingers_) return;
  lingers_ = true;
  stream_.end_writing();
  info().last_active_ms.store(thread().now_ms(), std::memory_order_relaxed);
  thread().home().server.clients.remove(info().id);
}

bool Connection::has_lingered(int64_t now_ms) const {
  const int64_t idle_ms = now_ms - info().last_active_ms.load(std::memory_order_relaxed);
  return lingers_ && !stream_.closing() && has_lingered_enough(stream_.fd(), idle_ms);
}

void Connection::on_writable() {
  HomeLoop& home = thread().home();
  home.server.options.announce(home.index);  // the poll was quiet
  flush();
}

void Connection::resume_if_drained() {
  if (state() != State::kStalled || output.bytes() > Executor::kOutputResume) return;
  unstall();
  thread().home().sessions.ready(*this);
}

void Connection::check_output_limits() {
  resume_if_drained();
  const OutputLimit& limit = output_limit_of(*this, thread().home().server.options.current());
  const auto owed = static_cast<int64_t>(output.held_bytes());
  const bool over_hard = limit.hard > 0 && owed > limit.hard;
  bool over_soft = limit.soft > 0 && owed > limit.soft;
  if (over_soft) {
    over_soft = output.excess_ms(thread().now_ms()) >= limit.soft_seconds * 1000;
  } else {
    output.end_excess();
  }
  if (over_hard || over_soft) close_over_limit();
}

void Connection::close_over_limit() {
  if (!info().is_killed()) report_output_limit();  // the kill itself may have cut the output
  close();
  output.clear();
}

void Connection::report_output_limit() {
  const bool lacks_memory = output.why_cut() == Output::Cut::kNoMemory;
  log::warning(
      "net", "client {} is closed: its replies {} owed_bytes={}", info().address,
      lacks_memory ? "cannot be buffered for lack of memory" : "exceed client-output-buffer-limit",
      output.held_bytes());
  thread().home().counters.output_buffer_limit_disconnections.add();
}

void Connection::close() {
  if (stream_.closing()) return;
  closing = true;
  is_forwarded_ ? thread().resets().add(stream_.release(), thread().now_ms()) : stream_.close();
  thread().home().server.clients.remove(info().id);
}

void Connection::on_handshake(const TlsSession& tls) {
  if (const std::vector<std::string> names = tls.peer_names(); !names.empty() && !closing)
    thread().home().server.users.log_in_by_certificate(*this, names);
}

bool Connection::can_move_now() const {
  const bool rests = (state() == State::kIdle || state() == State::kAwaitsLog) && !in_turn;
  const bool is_ending = closing || stream_.ended() || info().alerts.load() != 0;
  return rests && !is_ending && !stream_.awaits_writable();
}

ConnectedSocket Connection::leave() {
  is_moving_ = true;
  thread().home().release(*this);
  return stream_.release();
}

// flush() comes first, so that withheld replies stop the session before it runs anything more.
bool Connection::arrive(ConnectedSocket socket) {
  is_moving_ = false;
  if (!stream_.open(thread().loop(), std::move(socket))) {
    thread().home().server.clients.remove(info().id);
    return false;
  }
  flush();
  thread().home().sessions.ready(*this);
  return true;
}

void Connection::on_closed() {
  if (is_moving_) return thread().departures().hand_over(*this);
  handle_closed_ = true;
  output.clear();
  if (state() == State::kDeferred) return;
  if (state() == State::kBlocked && !thread().home().blocked.end_block(*this)) return;
  thread().destroy(*this);
}

bool Connection::on_completed() {
  if (info().is_dismissed()) closing = true;
  if (!handle_closed_) return true;
  thread().destroy(*this);
  return false;
}

void Connection::on_waiting() {
  if (handle_closed_) return on_closed();
  if (info().is_dismissed()) dismiss();
}

// What is pushed may tell of a change that is not on disk yet, or not on the backups.
void Connection::on_pushed() {
  output.set_limit(output_bytes_max(*this, thread().home().server.options.current()));
  need_all_changes(*this, thread().home().server);
  thread().home().sessions.touch(*this);
}

bool Connection::idle_since(int64_t monotonic_ms) {
  const bool waits = state() == State::kDeferred || state() == State::kBlocked ||
                     state() == State::kPostponed || state() == State::kAwaitsLog;
  const int64_t active_ms = info().last_active_ms.load(std::memory_order_relaxed);
  return active_ms <= monotonic_ms && !waits && !client.monitor && !subscribed();
}

}  // namespace cobnut
