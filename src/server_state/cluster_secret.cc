#include "server_state/cluster_secret.h"

#include <utility>

#include "base/clock.h"
#include "base/hmac.h"
#include "base/log.h"
#include "base/text.h"
#include "config/secret_file.h"

namespace cobnut {

Status ClusterSecret::follow(const Options& options) {
  const MutexLock lock(file_mutex_);
  const bool is_new = path_ != options.cluster_secret_file;
  path_ = options.cluster_secret_file;
  Status loaded = is_new ? load() : Ok{};
  is_required_.store(options.cluster_require_secret);
  return loaded;
}

// An editor may leave the file empty for a moment, so a bad file changes nothing.
void ClusterSecret::tick() {
  constexpr int64_t kReadPeriodMs = 1000;
  const MutexLock lock(file_mutex_);
  if (path_.empty() || monotonic_clock_ms() - read_ms_ < kReadPeriodMs) return;
  const Status loaded = load();
  const std::string error = loaded.ok() ? "" : loaded.error();
  if (std::exchange(logged_error_, error) == error || error.empty()) return;
  log::warning("cluster", "{}. The old secret stays in force, but a restart would fail", error);
}

Status ClusterSecret::load() {
  read_ms_ = monotonic_clock_ms();
  Result<Secrets> secrets = read_secret_file(path_);
  RETURN_IF_ERROR(secrets);
  for (std::string& secret : *secrets) secret = hmac_sha256(secret, {"cobnut cluster secret"});
  if (*secrets == keys()) return Ok{};
  const size_t count = secrets->size();
  {
    const MutexLock lock(mutex_);
    keys_ = std::move(*secrets);
  }
  log::info("cluster", "the cluster-secret-file '{}' is loaded: secrets={}", printable(path_),
            count);
  return Ok{};
}

std::vector<std::string> ClusterSecret::keys() const {
  const MutexLock lock(mutex_);
  return keys_;
}

}  // namespace cobnut
