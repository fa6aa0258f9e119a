#include "store_program/bucket/session.h"

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/thread.h"
#include "store_program/bucket/aws_texts.h"
#include "store_program/bucket/backend.h"
#include "store_program/one_line.h"
#include "store_protocol/bucket_protocol.h"

namespace cobnut::store_program::bucket {
namespace {

constexpr int64_t kHeartbeatMs = 1'000;

// Names come from manifests too, and none may lead out of the archive.
bool is_object_name(Bytes name) {
  return name.size() <= kBucketNameBytesMax && is_word_with(name, ".-_/") && is_plain_path(name);
}

bool is_directory_name(Bytes name) {
  return name.empty() || (name.ends_with('/') && is_object_name(name.substr(0, name.size() - 1)));
}

class ArchiveSession {
 public:
  explicit ArchiveSession(int socket) : socket_(socket) {}

  void take(const BucketMessage& request) {
    if (request.kind == BucketMessage::kSetting) return set(request.name, request.content);
    if (!backend_) backend_ = open_backend();
    if (!backend_) return fail(backend_.error());
    const std::string& name = request.name;
    if (!(request.kind == BucketMessage::kList ? is_directory_name(name) : is_object_name(name)))
      return fail("an archive has no such names");
    Backend& backend = **backend_;
    switch (request.kind) {
      case BucketMessage::kPut:
        return finish(backend.put(name, request.content));
      case BucketMessage::kGet:
        return finish(backend.get(name));
      case BucketMessage::kList:
        return finish(backend.list(name, [this](Bytes listed, uint64_t bytes) {
          if (is_object_name(listed)) reply(BucketMessage::kListed, listed, std::to_string(bytes));
        }));
      case BucketMessage::kRemove:
        return finish(backend.remove(name));
      default:
        return fail("cobnut-store is older than cobnut");
    }
  }

 private:
  void set(Bytes name, const std::string& value) {
    if (name == "url") settings_.url = value;
    if (name == "endpoint") settings_.endpoint = value;
    if (name == "region") settings_.region = value;
    if (name == "addressing") settings_.addressing = value;
    if (name == "credentials-file") settings_.credentials_file = value;
    if (name == "instance-role") settings_.uses_instance_role = value == "yes";
    if (name == "runs-commands") settings_.runs_commands = value == "yes";
    if (name == "ca-file") settings_.ca_file = value;
    if (name == "encryption") settings_.encryption = value;
    if (name == "kms-key") settings_.kms_key = value;
    if (name == "patience-ms") settings_.patience_ms = parse_int(value).value_or(0);
  }

  Result<std::unique_ptr<Backend>> open_backend() {
    constexpr Bytes kFileScheme = "file://";
    Bytes path = settings_.url;
    if (path.starts_with(kS3Scheme)) return open_s3(settings_, [this] { beat(); });
    if (path.starts_with(kFileScheme)) path.remove_prefix(kFileScheme.size());
    if (path.empty() || path.find("://") != Bytes::npos)
      return Error{"archive-url must be s3://bucket/prefix, or a directory"};
    return open_directory(std::string(path));
  }

  void reply(BucketMessage::Kind kind, Bytes name = {}, Bytes content = {}) const {
    if (send_bucket_message(socket_, kind, name, content) != 0) _exit(0);
  }
  void fail(Bytes cause) const { reply(BucketMessage::kFailed, {}, one_line(cause)); }
  void finish(const Status& status) const {
    status ? reply(BucketMessage::kDone) : fail(status.error());
  }
  void finish(Result<std::optional<std::string>> object) const {
    if (!object) return fail(object.error());
    *object ? reply(BucketMessage::kDone, {}, **object) : reply(BucketMessage::kMissing);
  }
  void beat() {
    const int64_t now_ms = monotonic_clock_ms();
    if (now_ms - beaten_ms_ < kHeartbeatMs) return;
    beaten_ms_ = now_ms;
    reply(BucketMessage::kWorking);
  }

  const int socket_;
  BucketSettings settings_;
  Result<std::unique_ptr<Backend>> backend_ = Error{};
  int64_t beaten_ms_ = 0;
};

[[noreturn]] void exit_at_hangup(int socket) {
  pollfd watched{.fd = socket, .events = POLLRDHUP};
  while (poll(&watched, 1, -1) <= 0) continue;
  _exit(0);
}

}  // namespace

Error serve_archive(int socket) {
  struct stat about {};
  if (fstat(socket, &about) != 0 || !S_ISSOCK(about.st_mode))
    return Error{"only cobnut starts the mode bucket; see cobnut --list-archive"};
  signal(SIGXFSZ, SIG_IGN);
  Result<Thread> watcher = start_thread("hangup", [socket] { exit_at_hangup(socket); });
  if (!watcher) return Error{"cannot start a thread: " + watcher.error()};
  watcher->detach();
  ArchiveSession session(socket);
  for (BucketMessage request;;) {
    // The allocator would keep a freed buffer of each size. Unused pages cost nothing.
    request.content.reserve(kBucketObjectBytesMax);
    const int error = receive_bucket_message(socket, request);
    if (error == EPIPE) _exit(0);
    if (error != 0) return Error{std::string("cannot read a request: ") + strerror(error)};
    // Uploads reuse the buffer, which saves page faults. Other requests need the memory.
    if (request.kind != BucketMessage::kPut) std::string(request.content).swap(request.content);
    session.take(request);
  }
}

}  // namespace cobnut::store_program::bucket
