#include "io/tls_stream.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/assert.h"

namespace cobnut {

// ---- one stream

TlsStream::TlsStream(Stream& stream, TlsScheduler& scheduler, std::shared_ptr<TlsSession> session)
    : stream_(stream),
      scheduler_(scheduler),
      number_(scheduler.next_number_++),
      session_(std::move(session)),
      wants_write_(!session_->is_established() && session_->connects()),
      has_unread_(session_->is_established() && session_->has_unread()) {
  if (wants_write_) start_clock();
}

// The time of a client counts from its first byte: some libraries connect long before they begin.
void TlsStream::start_clock() {
  if (scheduler_.handshaking_.contains(number_)) return;
  number_ = scheduler_.next_number_++;
  handshake_began_ms_ = scheduler_.now_ms();
  scheduler_.handshaking_.emplace(number_, this);
  if (scheduler_.handshaking_.size() == 1) scheduler_.end_late_handshakes();  // it sets the timer
}

void TlsStream::poll() {
  if (stream_.closing_) return;
  const int for_session = wants_write_ ? UV_WRITABLE : UV_READABLE;
  int events = 0;
  if (session_->is_established()) {
    const bool reads = stream_.reading_ && !stream_.is_paused_;
    events = (reads ? for_session : 0) | (stream_.writing_ ? UV_WRITABLE : 0);
    if (reads && has_unread_) scheduler_.add(scheduler_.reads_, *this);
  } else if (stream_.reading_ && !scheduler_.ready_handshakes_.contains(number_)) {
    events = for_session;
  }
  auto* const handle = reinterpret_cast<uv_poll_t*>(stream_.handle_.bytes);
  if (events == 0) {
    uv_poll_stop(handle);
  } else {
    ASSERT_EQ(uv_poll_start(handle, events, polled), 0);
  }
}

void TlsStream::polled(uv_poll_t* handle, int status, int events) {
  TlsStream& self = *static_cast<TlsStream*>(handle->data);
  Stream& stream = self.stream_;
  if (!self.session_->is_established()) {  // if the socket has failed, the step finds the reason
    self.start_clock();
    self.scheduler_.add(self.scheduler_.ready_handshakes_, self);
    return self.poll();
  }
  if (status < 0) events = UV_READABLE | UV_WRITABLE;
  if ((events & (self.wants_write_ ? UV_WRITABLE : UV_READABLE)) != 0 && stream.reading_)
    self.read();
  stream.after_read(status < 0, (events & UV_WRITABLE) != 0);
}

void TlsStream::handshake() {
  const TlsSession::Outcome outcome = session_->handshake();
  if (outcome == TlsSession::Outcome::kFailed) return fail_handshake(session_->error(), "");
  wants_write_ = outcome == TlsSession::Outcome::kWantsWrite;
  if (session_->is_established()) {
    scheduler_.handshaking_.erase(number_);
    has_unread_ = session_->has_unread();
    stream_.owner_.on_handshake(*session_);
  }
  poll();
}

void TlsStream::fail_handshake(int error, const char* why) {
  session_->fail(error, why);
  scheduler_.forget(*this);
  stream_.end(error);
  if (std::exchange(stream_.writing_, false)) stream_.owner_.on_writable();
}

void TlsStream::read() {
  using enum TlsSession::Outcome;
  const bool wanted_write = std::exchange(wants_write_, false);
  for (int i = 0; i < Stream::kReadsMax; i++) {
    const Stream::Owner::Room room = stream_.owner_.on_room();
    const TlsSession::Step step = session_->read(room.data, room.size);
    has_unread_ = step.outcome == kDone && session_->has_unread();
    if (step.outcome == kEnded) return stream_.end(0);
    if (step.outcome == kFailed) return stream_.end(session_->error());
    wants_write_ = step.outcome == kWantsWrite;
    if (step.outcome != kDone) break;
    stream_.owner_.on_read(step.bytes);
    if (stream_.closing_) return;
    // After a short record the socket is most likely empty. If it is not, the poll says so.
    if (stream_.is_paused_ || (!has_unread_ && step.bytes < TlsSession::kRecordBytes)) break;
  }
  if (has_unread_ || wants_write_ != wanted_write) poll();
}

int64_t TlsStream::try_write(std::span<const iovec> pieces, int* error) {
  if (session_ == nullptr) {
    *error = EBADF;
    return -1;
  }
  const TlsSession::Step step = session_->is_established()
                                    ? session_->write(pieces)
                                    : TlsSession::Step{TlsSession::Outcome::kWantsWrite};
  *error = session_->error();
  return *error != 0 ? -1 : static_cast<int64_t>(step.bytes);
}

std::shared_ptr<TlsSession> TlsStream::close() {
  scheduler_.forget(*this);
  uv_close(reinterpret_cast<uv_handle_t*>(stream_.handle_.bytes), [](uv_handle_t* handle) {
    const std::unique_ptr<TlsStream> self(static_cast<TlsStream*>(handle->data));
    handle->data = &self->stream_;
    self->stream_.owner_.on_closed();
  });
  return std::move(session_);
}

// ---- all streams of a loop

TlsScheduler::TlsScheduler(uv_loop_t* loop) {
  uv_idle_init(loop, &idle_);
  uv_timer_init(loop, &timer_);
  idle_.data = timer_.data = this;
}

bool TlsScheduler::has_stopped() const {
  return uv_is_closing(reinterpret_cast<const uv_handle_t*>(&idle_)) != 0;
}

void TlsScheduler::stop() {
  if (has_stopped()) return;
  uv_close(reinterpret_cast<uv_handle_t*>(&idle_), nullptr);
  uv_close(reinterpret_cast<uv_handle_t*>(&timer_), nullptr);
}

void TlsScheduler::add(Streams& queue, TlsStream& stream) {
  queue.emplace(stream.number_, &stream);
  if (has_stopped()) return;
  uv_idle_start(&idle_, [](uv_idle_t* idle) { static_cast<TlsScheduler*>(idle->data)->run(); });
}

void TlsScheduler::forget(const TlsStream& stream) {
  for (Streams* streams : {&handshaking_, &ready_handshakes_, &reads_})
    streams->erase(stream.number_);
}

// A turn in which something was done does not block either: owners act on it after the poll.
void TlsScheduler::run() {
  if (ready_handshakes_.empty() && reads_.empty()) uv_idle_stop(&idle_);
  for (int64_t done = 0; !ready_handshakes_.empty(); done++) {
    TlsStream& stream = *ready_handshakes_.begin()->second;
    if (done >= stream.session_->handshakes_per_turn()) break;
    ready_handshakes_.erase(ready_handshakes_.begin());
    stream.handshake();
  }
  // A read may close other streams, and may put its own into the queue again.
  for (auto next = reads_.begin(); next != reads_.end();) {
    const auto [number, stream] = *next;
    reads_.erase(next);
    if (stream->stream_.reading_ && !stream->stream_.is_paused_) stream->read();
    next = reads_.upper_bound(number);
  }
}

void TlsScheduler::end_late_handshakes() {
  while (!handshaking_.empty() && !has_stopped()) {
    TlsStream& oldest = *handshaking_.begin()->second;
    const int64_t left_ms = oldest.handshake_began_ms_ + kHandshakeTimeoutMs - now_ms();
    if (left_ms > 0) {
      const auto look = [](uv_timer_t* timer) {
        static_cast<TlsScheduler*>(timer->data)->end_late_handshakes();
      };
      uv_timer_start(&timer_, look, static_cast<uint64_t>(left_ms), 0);
      return;
    }
    oldest.fail_handshake(ETIMEDOUT, "the handshake has taken too long");
  }
}

}  // namespace cobnut
