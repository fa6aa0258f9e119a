#include "store_program/sql/sqlite_fence.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/clock.h"
#include "base/numbers.h"
#include "base/thread.h"

namespace cobnut::store_program {
namespace {

constexpr size_t kTokenBytes = 48;  // two numbers, filled up with spaces
constexpr size_t kFenceFileBytesMax = 1024;

struct flock lock_of_token(Bytes token) {
  struct flock lock {};
  lock.l_type = F_WRLCK;
  lock.l_start = lock_of(token) >> 2;
  lock.l_len = 1;
  return lock;
}

}  // namespace

MaybeFailure SqliteFence::take(const std::string& database, const FenceRequest& request,
                               Claim& claim) {
  path_ = database + "-fence-" + to_text(lock_of(request.name) >> 1);
  const auto cannot_write = [&] {
    return unavailable("cannot write " + path_ + ": " + strerror(errno));
  };
  file_.reset(open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0666));
  if (!file_.is_open()) return cannot_write();
  if (auto failure = request.is_forced ? MaybeFailure() : judge_past(request.owner, claim))
    return failure;

  std::string token = to_text(wall_clock_us()) + " " + to_text(thread_id());
  token.resize(kTokenBytes, ' ');
  const std::string text = token + token + request.owner;
  const struct flock lock = lock_of_token(token);
  if (fcntl(file_.get(), F_OFD_SETLK, &lock) != 0 ||
      pwrite(file_.get(), text.data(), text.size(), 0) != std::ssize(text)) {
    return cannot_write();
  }
  token_ = token;
  // After a power failure, the file must not name an earlier owner.
  if (ftruncate(file_.get(), text.size()) != 0 || fdatasync(file_.get()) != 0)
    return cannot_write();
  return {};
}

MaybeFailure SqliteFence::judge_past(const std::string& owner, Claim& claim) const {
  char buffer[kFenceFileBytesMax];
  const ssize_t size = pread(file_.get(), buffer, sizeof(buffer), 0);
  if (size < 0) return unavailable("cannot read " + path_ + ": " + strerror(errno));
  const Bytes text(buffer, size), token = text.substr(0, kTokenBytes);
  claim = Claim::kFree;
  if (text.size() < 2 * kTokenBytes || text.substr(kTokenBytes, kTokenBytes) != token) return {};
  claim = text.substr(2 * kTokenBytes) == owner ? Claim::kKept : Claim::kUsed;
  if (claim == Claim::kKept) return {};
  struct flock lock = lock_of_token(token);
  if (fcntl(file_.get(), F_OFD_GETLK, &lock) != 0)
    return unavailable("cannot lock " + path_ + ": " + strerror(errno));
  return lock.l_type == F_UNLCK ? MaybeFailure() : held_by_another();
}

MaybeFailure SqliteFence::check() const {
  if (!file_.is_open() || read_token() == token_) return {};
  return Failure{
      .cause = Failure::kUnavailable, .text = path_ + " has changed", .extent = Failure::kMap};
}

// It goes by the path, because the file may have been replaced.
std::optional<std::string> SqliteFence::read_token() const {
  const Descriptor file(open(path_.c_str(), O_RDONLY | O_CLOEXEC));
  std::string token(kTokenBytes, '\0');
  const bool is_read = file.is_open() && read(file.get(), token.data(), kTokenBytes) == kTokenBytes;
  return is_read ? std::optional(token) : std::nullopt;
}

}  // namespace cobnut::store_program
