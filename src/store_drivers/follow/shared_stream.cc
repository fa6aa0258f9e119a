#include "store_drivers/follow/shared_stream.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <map>
#include <utility>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/thread.h"

namespace cobnut::store_program {
namespace {

constexpr int64_t kRelayWaitUs = 250'000;

class SharedStream;
using StreamAddress = std::pair<std::string, std::string>;  // with the password file

Mutex shared_streams_mutex;
// These take further subscribers.
std::map<StreamAddress, std::shared_ptr<SharedStream>> open_streams
    GUARDED_BY(shared_streams_mutex);

class SharedStream final : public Audience {
 public:
  SharedStream(StreamAddress address, int bell, int button)
      : address_(std::move(address)), bell_(bell), button_(button) {}
  ~SharedStream() override {
    close(bell_);
    close(button_);
  }

  void add(const std::shared_ptr<Feed>& feed) NEEDS(shared_streams_mutex) {
    feeds_.push_back(feed);
    arrivals_.push_back(feed);
    ring();
  }

  void remove(const std::shared_ptr<Feed>& feed) {
    feed->leave();
    const MutexLock lock(shared_streams_mutex);
    std::erase(feeds_, feed);
    std::erase(arrivals_, feed);
    if (!feeds_.empty()) return ring();
    refuse_arrivals();
    shutdown(button_, SHUT_WR);
  }

  void end(const Failure& cause) {
    const MutexLock lock(shared_streams_mutex);
    refuse_arrivals();
    for (const std::shared_ptr<Feed>& feed : feeds_) feed->end(cause, true);
  }

  void ring() const { send(button_, "!", 1, MSG_NOSIGNAL); }
  int bell() const override { return bell_; }

  std::vector<std::shared_ptr<Feed>> answer_bell() override {
    char rings[1024];
    recv(bell_, rings, sizeof(rings), 0);
    const MutexLock lock(shared_streams_mutex);
    return std::exchange(arrivals_, {});
  }

 private:
  void refuse_arrivals() NEEDS(shared_streams_mutex) {
    if (std::exchange(is_open_, false)) open_streams.erase(address_);
  }

  const StreamAddress address_;
  const int bell_, button_;  // a pair of sockets
  bool is_open_ GUARDED_BY(shared_streams_mutex) = true;
  std::vector<std::shared_ptr<Feed>> feeds_ GUARDED_BY(shared_streams_mutex);
  std::vector<std::shared_ptr<Feed>> arrivals_ GUARDED_BY(shared_streams_mutex);
};

// One subscriber's time with one stream.
class Subscription {
 public:
  Subscription(const Settings& settings, int64_t deadline_ms)
      : feed_(std::make_shared<Feed>(settings, deadline_ms)) {}
  ~Subscription() {
    if (stream_) stream_->remove(feed_);
  }

  Status join(StreamLoop loop) {
    if (feed_->bell() < 0) return Error{"there is no free file descriptor"};
    const StreamAddress address(feed_->settings().address, feed_->settings().password_file);
    const MutexLock lock(shared_streams_mutex);
    is_first_ = !open_streams.contains(address);
    if (is_first_) {
      if (Status started = start_stream(address, loop); !started) return started;
    }
    stream_ = open_streams[address];
    stream_->add(feed_);
    return Ok{};
  }

  Failure relay(Subscriber& subscriber) {
    const int timeout_ms = feed_->settings().timeout_ms;
    for (;;) {
      if (is_accepted_ && subscriber.awaits_pong() && !std::exchange(has_pinged_, true)) {
        feed_->ping();
        stream_->ring();
      }
      pollfd bell{feed_->bell(), POLLIN, 0};
      if (auto failure = subscriber.wait(kRelayWaitUs, {&bell, 1})) return *failure;
      if (bell.revents != 0) {
        if (auto failure = pass_on(feed_->take_news(), subscriber)) return *failure;
      }
      // The stream names a better cause at the deadline, unless it waits for the database then.
      if (!is_accepted_ && monotonic_clock_ms() > feed_->deadline_ms() + timeout_ms / 2) {
        return away("the stream was not ready within " + to_text(timeout_ms) +
                    " ms; it waits for the database, or for an open transaction that has written");
      }
    }
  }

  // Whether it has joined another's stream, which has ended before it accepted this subscriber.
  bool has_come_too_late() const { return has_stream_ended_ && !is_first_ && !is_accepted_; }

 private:
  Status start_stream(const StreamAddress& address, StreamLoop loop) NEEDS(shared_streams_mutex) {
    int sockets[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, sockets) != 0) {
      return Error{strerror(errno)};
    }
    const auto stream = std::make_shared<SharedStream>(address, sockets[0], sockets[1]);
    Result<Thread> thread = start_thread("stream", [stream, loop, settings = feed_->settings()] {
      stream->end(loop(settings, *stream));
    });
    if (!thread) return Error{thread.error()};
    thread->detach();
    open_streams[address] = stream;
    return Ok{};
  }

  MaybeFailure pass_on(const Feed::News& news, Subscriber& subscriber) {
    if (news.is_accepted) subscriber.accept();
    for (size_t i = 0; i < news.changes.count(); i++) subscriber.invalidate(news.changes.key(i));
    if (news.changes.covers_all()) subscriber.invalidate_all();
    if (news.has_pong) subscriber.pong();
    is_accepted_ |= news.is_accepted;
    has_pinged_ &= !news.has_pong;
    has_stream_ended_ = news.has_stream_ended;
    return news.end;
  }

  const std::shared_ptr<Feed> feed_;
  std::shared_ptr<SharedStream> stream_;
  bool is_first_ = false, is_accepted_ = false, has_pinged_ = false, has_stream_ended_ = false;
};

}  // namespace

Failure share_stream(const Settings& settings, Subscriber& subscriber, StreamLoop loop) {
  const int64_t deadline_ms = monotonic_clock_ms() + settings.timeout_ms;
  for (;;) {
    Subscription subscription(settings, deadline_ms);
    if (const Status joined = subscription.join(loop); !joined) {
      return away("cannot start a stream: " + joined.error());
    }
    Failure cause = subscription.relay(subscriber);
    if (!subscription.has_come_too_late() || monotonic_clock_ms() >= deadline_ms) return cause;
  }
}

}  // namespace cobnut::store_program
