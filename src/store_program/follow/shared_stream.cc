#ifdef COBNUT_HAS_POSTGRES

#include "store_program/follow/shared_stream.h"

#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <map>
#include <utility>

#include "base/clock.h"
#include "base/descriptor.h"
#include "base/format.h"
#include "base/thread.h"
#include "store_program/follow/key_finder.h"
#include "store_program/follow/streams.h"

namespace cobnut::store_program {
namespace {

constexpr int64_t kRelayWaitUs = 250'000;

class SharedStream;
using StreamAddress = std::pair<std::string, std::string>;  // with the password file

Mutex shared_streams_mutex;
// These take further subscribers.
std::map<StreamAddress, std::shared_ptr<SharedStream>> open_streams
    GUARDED_BY(shared_streams_mutex);

class SharedStream final : public Subscribers {
 public:
  SharedStream(StreamAddress address, int wake_fd, int notify_fd)
      : address_(std::move(address)), wake_fd_(wake_fd), notify_fd_(notify_fd) {}

  void add(const std::shared_ptr<Feed>& feed) NEEDS(shared_streams_mutex) {
    feeds_.push_back(feed);
    arrivals_.push_back(feed);
    wake();
  }

  void remove(const std::shared_ptr<Feed>& feed) {
    feed->leave();
    const MutexLock lock(shared_streams_mutex);
    std::erase(feeds_, feed);
    std::erase(arrivals_, feed);
    if (!feeds_.empty()) return wake();
    refuse_arrivals();
    shutdown(notify_fd_.get(), SHUT_WR);
  }

  void end(const Failure& cause) {
    const MutexLock lock(shared_streams_mutex);
    refuse_arrivals();
    for (const std::shared_ptr<Feed>& feed : feeds_) feed->end(cause, true);
  }

  void wake() const { send(notify_fd_.get(), "!", 1, MSG_NOSIGNAL); }
  int wake_fd() const override { return wake_fd_.get(); }

  std::vector<std::shared_ptr<Feed>> take_new_feeds() override {
    char wakeups[1024];
    recv(wake_fd_.get(), wakeups, sizeof(wakeups), 0);
    const MutexLock lock(shared_streams_mutex);
    return std::exchange(arrivals_, {});
  }

 private:
  void refuse_arrivals() NEEDS(shared_streams_mutex) {
    if (std::exchange(is_open_, false)) open_streams.erase(address_);
  }

  const StreamAddress address_;
  const Descriptor wake_fd_, notify_fd_;  // a pair of sockets
  bool is_open_ GUARDED_BY(shared_streams_mutex) = true;
  std::vector<std::shared_ptr<Feed>> feeds_ GUARDED_BY(shared_streams_mutex);
  std::vector<std::shared_ptr<Feed>> arrivals_ GUARDED_BY(shared_streams_mutex);
};

// One subscriber's time with one stream.
class Subscription {
 public:
  Subscription(const Settings& settings, int64_t deadline_ms)
      : feed_(std::make_shared<Feed>(settings, deadline_ms)), finder_(feed_->settings()) {}
  ~Subscription() {
    if (stream_) stream_->remove(feed_);
  }

  Status join() {
    if (feed_->wake_fd() < 0) return Error{"there is no free file descriptor"};
    const StreamAddress address(feed_->settings().address, feed_->settings().password_file);
    const MutexLock lock(shared_streams_mutex);
    is_first_ = !open_streams.contains(address);
    if (is_first_) {
      RETURN_IF_ERROR(start_stream(address));
    }
    stream_ = open_streams[address];
    stream_->add(feed_);
    return Ok{};
  }

  Failure relay(StreamSubscriber& subscriber) {
    const int timeout_ms = feed_->settings().timeout_ms;
    for (;;) {
      if (is_accepted_ && subscriber.awaits_pong() && !std::exchange(has_pinged_, true)) {
        has_looked_up_ = false;
        feed_->ping();
        stream_->wake();
      }
      pollfd wake_fd{feed_->wake_fd(), POLLIN, 0};
      if (auto failure = subscriber.wait(kRelayWaitUs, {&wake_fd, 1})) return *failure;
      if (wake_fd.revents != 0) {
        if (auto failure = pass_on(feed_->take_events(), subscriber)) return *failure;
      }
      finder_.close_if_idle();
      // The stream names a better cause at the deadline, unless it waits for the database then.
      if (!is_accepted_ && monotonic_clock_ms() > feed_->deadline_ms() + timeout_ms / 2) {
        return unavailable(
            formatted("the stream was not ready within {} ms; it waits for the database, or for an "
                      "open transaction that has written",
                      timeout_ms));
      }
    }
  }

  // Whether it has joined another's stream, which has ended before it accepted this subscriber.
  bool has_come_too_late() const { return has_stream_ended_ && !is_first_ && !is_accepted_; }

 private:
  Status start_stream(const StreamAddress& address) NEEDS(shared_streams_mutex) {
    int sockets[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, sockets) != 0) {
      return Error{strerror(errno)};
    }
    const auto stream = std::make_shared<SharedStream>(address, sockets[0], sockets[1]);
    Result<Thread> thread = start_thread("stream", [stream, settings = feed_->settings()] {
      stream->end(run_postgres_stream(settings, *stream));
    });
    RETURN_IF_ERROR(thread);
    thread->detach();
    open_streams[address] = stream;
    return Ok{};
  }

  MaybeFailure pass_on(const Feed::Events& events, StreamSubscriber& subscriber) {
    if (events.plan) finder_.use(events.plan);
    if (events.is_accepted) subscriber.accept();
    const bool has_paths = push_keys(events.changes, subscriber);
    if (has_paths && !events.end) {
      if (auto failure = subscriber.wait(0)) return failure;  // sends the keys that are known
      has_looked_up_ = true;
      push_keys(finder_.find(events.changes), subscriber);
    }
    if (events.has_pong && !(has_paths && events.end)) answer_ping(subscriber);
    is_accepted_ |= events.is_accepted;
    has_pinged_ &= !events.has_pong;
    has_stream_ended_ = events.has_stream_ended;
    return events.end;
  }

  // Returns whether some changes need a lookup.
  bool push_keys(const Changes& changes, StreamSubscriber& subscriber) {
    bool has_paths = false;
    for (size_t i = 0; i < changes.count(); i++) {
      has_paths |= changes.path(i) != kNoPath;
      if (changes.path(i) == kNoPath) subscriber.invalidate(changes.key(i));
    }
    if (changes.covers_all()) {
      subscriber.invalidate_all();
      has_looked_up_ = false;
    }
    return has_paths;
  }

  // P9: a lookup misses a row that has moved since the marker. Without a PONG, relay() asks for
  // another marker, which brings the change of that row.
  void answer_ping(StreamSubscriber& subscriber) {
    if (has_looked_up_ && further_markers_++ < finder_.arrows_max()) return;
    further_markers_ = 0;
    subscriber.pong();
  }

  const std::shared_ptr<Feed> feed_;
  KeyFinder finder_;
  bool has_looked_up_ = false;  // since the last marker was asked for
  size_t further_markers_ = 0;  // for the client's current PING
  std::shared_ptr<SharedStream> stream_;
  bool is_first_ = false, is_accepted_ = false, has_pinged_ = false, has_stream_ended_ = false;
};

}  // namespace

// Serves the subscriber until it fails, or the stream does.
Failure stream_postgres(const Settings& settings, StreamSubscriber& subscriber) {
  const int64_t deadline_ms = monotonic_clock_ms() + settings.timeout_ms;
  for (;;) {
    Subscription subscription(settings, deadline_ms);
    if (const Status joined = subscription.join(); !joined) {
      return unavailable("cannot start a stream: " + joined.error());
    }
    Failure cause = subscription.relay(subscriber);
    if (!subscription.has_come_too_late() || monotonic_clock_ms() >= deadline_ms) return cause;
  }
}

}  // namespace cobnut::store_program

#endif  // COBNUT_HAS_POSTGRES
