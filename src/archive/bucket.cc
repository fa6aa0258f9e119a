// The client of `cobnut-store bucket`. It waits only on a socket, so cancel() and the limit on
// silence work whatever the child waits for.
#include "archive/bucket.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "base/descriptor.h"
#include "base/format.h"
#include "base/mutex.h"
#include "base/numbers.h"
#include "config/options.h"
#include "io/child_process.h"
#include "store_protocol/bucket_protocol.h"

namespace cobnut::archive {
namespace {

constexpr int kChildSilenceSecondsMax = 60;  // a child that makes progress says so each second
constexpr int kSocketBufferBytes = 1 << 20;  // saves context switches; the kernel may grant less
constexpr int64_t kPatienceMs = 360'000;
constexpr char kTransferCancelled[] = "the transfer was cancelled";

class ChildBucket final : public Bucket {
 public:
  ChildBucket(BucketPlace place, std::function<void()> on_wait)
      : settings_(std::move(place)), on_wait_(std::move(on_wait)) {
    if (on_wait_) settings_["patience-ms"] = to_text(kPatienceMs);
  }

  Status put(const std::string& name, Bytes content) override {
    return status_of("write", name, call(BucketMessage::kPut, name, content));
  }
  Result<std::optional<std::string>> get(const std::string& name) override {
    BucketMessage reply = prefetched_ == name ? next_reply() : call(BucketMessage::kGet, name);
    if (reply.kind == BucketMessage::kMissing) return std::optional<std::string>();
    RETURN_IF_ERROR(status_of("read", name, reply));
    return std::optional(std::move(reply.content));
  }
  void prefetch(const std::string& name) override {
    if (!send(BucketMessage::kGet, name)) prefetched_ = name;
  }
  Status list(const std::string& directory, const Visit& visit) override {
    BucketMessage reply = call(BucketMessage::kList, directory);
    for (; reply.kind == BucketMessage::kListed; reply = next_reply())
      visit(reply.name, parse_uint(reply.content).value_or(0));
    return status_of("list", directory, reply);
  }
  Status remove(const std::string& name) override {
    return status_of("delete", name, call(BucketMessage::kRemove, name));
  }

  void cancel() override {
    const MutexLock lock(mutex_);
    is_cancelled_ = true;
    if (socket_.is_open()) shutdown(socket_.get(), SHUT_RDWR);
  }

 private:
  static BucketMessage failure(std::string cause) {
    return {.kind = BucketMessage::kFailed, .content = std::move(cause)};
  }
  static Status status_of(const std::string& verb, const std::string& name,
                          const BucketMessage& reply) {
    if (reply.kind == BucketMessage::kDone) return Ok{};
    return Error{"cannot " + verb + " " + name + ": " + reply.content};
  }

  BucketMessage call(BucketMessage::Kind kind, Bytes name, Bytes content = {}) {
    const std::optional<BucketMessage> failed = send(kind, name, content);
    return failed ? *failed : next_reply();
  }

  // Returns the failure, if the request was not sent.
  std::optional<BucketMessage> send(BucketMessage::Kind kind, Bytes name, Bytes content = {}) {
    if (is_cancelled()) return failure(kTransferCancelled);
    if (std::exchange(prefetched_, std::nullopt) || !has_idle_child()) {
      if (const Status started = start_child(); !started) return failure(started.error());
      for (const auto& [setting, value] : settings_) {
        const int error =
            send_bucket_message(socket_.get(), BucketMessage::kSetting, setting, value);
        if (error != 0) return give_up(error);
      }
    }
    if (const int error = send_bucket_message(socket_.get(), kind, name, content))
      return give_up(error);
    return std::nullopt;
  }

  BucketMessage next_reply() {
    prefetched_.reset();
    for (BucketMessage reply;;) {
      if (const int error = receive_bucket_message(socket_.get(), reply)) return give_up(error);
      if (reply.kind != BucketMessage::kWorking) return reply;
      if (on_wait_) on_wait_();
    }
  }

  BucketMessage give_up(int error) {
    if (is_cancelled()) return failure(kTransferCancelled);
    const std::optional<int> status = end_child();
    if (error == EAGAIN)
      return failure(formatted("cobnut-store has not answered for {} s", kChildSilenceSecondsMax));
    if (error == EPIPE && status) return failure(describe_child_end(*status));
    return failure(errno_error("cannot talk to cobnut-store", error).message);
  }

  // An idle child sends nothing, so any event means that it has ended.
  bool has_idle_child() const {
    pollfd watched{.fd = socket_.get(), .events = POLLIN};
    return socket_.is_open() && poll(&watched, 1, 0) == 0;
  }

  Status start_child() {
    end_child();
    if (child_.exists()) return Error{"the previous cobnut-store still hangs in the kernel"};
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
      return errno_error("cannot make a socket for cobnut-store");
    const timeval silence{.tv_sec = kChildSilenceSecondsMax};
    setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &silence, sizeof silence);
    setsockopt(ends[0], SOL_SOCKET, SO_SNDTIMEO, &silence, sizeof silence);
    setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &kSocketBufferBytes, sizeof kSocketBufferBytes);
    const Descriptor theirs(ends[1]);
    set_socket(ends[0]);
    return child_.start({"bucket"}, theirs.get(), STDERR_FILENO);
  }

  // Returns the status of waitpid(), if a child has ended.
  std::optional<int> end_child() {
    set_socket(-1);
    return child_.kill();
  }

  void set_socket(int socket) {
    const MutexLock lock(mutex_);
    socket_.reset(socket);
    if (socket_.is_open() && is_cancelled_) shutdown(socket_.get(), SHUT_RDWR);
  }
  bool is_cancelled() {
    const MutexLock lock(mutex_);
    return is_cancelled_;
  }

  BucketPlace settings_;
  const std::function<void()> on_wait_;
  std::optional<std::string> prefetched_;  // The child works on a get() of this name.
  ChildProcess child_;
  Mutex mutex_;
  Descriptor socket_;  // only the owner changes it, and holds the mutex for that
  bool is_cancelled_ GUARDED_BY(mutex_) = false;
};

}  // namespace

BucketPlace place_of(const Options& options) {
  return {{"url", options.archive_url},
          {"endpoint", options.archive_endpoint},
          {"region", options.archive_region},
          {"addressing", options.archive_addressing},
          {"encryption", options.archive_encryption},
          {"kms-key", options.archive_kms_key},
          {"credentials-file", options.archive_credentials_file},
          {"instance-role", options.archive_instance_role ? "yes" : "no"},
          {"ca-file", options.archive_ca_file}};
}

std::unique_ptr<Bucket> open_bucket(BucketPlace place, std::function<void()> on_wait) {
  return std::make_unique<ChildBucket>(std::move(place), std::move(on_wait));
}

}  // namespace cobnut::archive
