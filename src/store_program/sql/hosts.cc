#include "store_program/sql/hosts.h"

#include <poll.h>

#include <map>
#include <utility>

#include "base/clock.h"
#include "base/thread.h"

namespace cobnut::store_program {
namespace {

constexpr int kSearchPauseMs = 1'000;
// For a read-only session that a name has led away from the writer, as an old DNS answer does.
constexpr int64_t kStraySessionUsMax = 1'000'000;

}  // namespace

HostRole least_role_for(const Settings& settings) {
  if (!settings.is_read_only && settings.loads) return HostRole::kWritable;
  return settings.follows ? HostRole::kReadOnly : HostRole::kStandby;
}

Hosts& Hosts::of(const Settings& settings) {
  static Mutex mutex;
  static std::map<std::string, Hosts> by_address;
  const MutexLock lock(mutex);
  return by_address[settings.address];
}

// ---- Several hosts

MaybeFailure Hosts::choose(const Settings& settings, Endpoint& endpoint, const Connect& connect,
                           Probe probe) {
  const int64_t began_us = monotonic_clock_us();
  const HostRole least = least_role_for(settings);
  MutexLock lock(mutex_);
  const bool expects_primary =
      primary_ == Primary::kKnown || (primary_ == Primary::kLost && !is_searching_);
  const bool prefers_primary = primary_ == Primary::kNeverMet && settings.follows;
  const size_t expected = host_;
  lock.unlock();

  const auto attempt = [&](HostRole role) {
    MaybeFailure failure = connect(first(), role);
    endpoint.is_chosen = !failure;
    if (endpoint.is_chosen_primary()) note_primary(endpoint);
    return failure;
  };
  const HostRole wanted = expects_primary || prefers_primary ? HostRole::kWritable : least;
  MaybeFailure failure = attempt(wanted);
  if (failure && wanted != least) {
    if (expects_primary) {
      note_loss(expected, began_us);
      begin_search(settings, probe);
    }
    failure = attempt(least);
  }
  // Another session may have found the primary meanwhile.
  if (!failure && !suits(settings, endpoint)) failure = attempt(HostRole::kWritable);
  return failure ? failure : check(settings, endpoint, false);
}

// A former primary that returns may accept writes, so the known one comes first.
size_t Hosts::first() const {
  const MutexLock lock(mutex_);
  return primary_ == Primary::kLost ? host_ + 1 : host_;
}

bool Hosts::suits(const Settings& settings, const Endpoint& endpoint) const {
  if (!endpoint.is_chosen)
    return !endpoint.has_chosen_role || endpoint.role >= least_role_for(settings);
  const MutexLock lock(mutex_);
  if (primary_ == Primary::kKnown) return endpoint.is_chosen_primary() && endpoint.host == host_;
  return endpoint.role >= least_role_for(settings);
}

MaybeFailure Hosts::check(const Settings& settings, const Endpoint& endpoint, bool is_read_only) {
  if (!suits(settings, endpoint)) return unavailable("another host has become the primary");
  if (!is_read_only || !endpoint.is_chosen_primary()) return {};
  note_loss(endpoint.host, monotonic_clock_us());
  return unavailable("the database has become read-only");
}

// A slow connection does not undo what a later one has found.
void Hosts::note_primary(const Endpoint& endpoint) {
  const MutexLock lock(mutex_);
  if (primary_ == Primary::kKnown && endpoint.opened_at_us < found_at_us_) return;
  primary_ = Primary::kKnown;
  host_ = endpoint.host;
  found_at_us_ = endpoint.opened_at_us;
}

void Hosts::note_loss(size_t host, int64_t seen_at_us) {
  const MutexLock lock(mutex_);
  if (host == host_ && seen_at_us >= found_at_us_) primary_ = Primary::kLost;
}

// A silent host takes seconds, for which no load should wait.
void Hosts::begin_search(Settings settings, Probe probe) {
  if (settings.is_check) return;  // a check ends with static destructors
  settings.is_read_only = false;
  settings.loads = true;
  const MutexLock lock(mutex_);
  if (is_searching_) return;
  Result<Thread> thread = start_thread("primary", [this, settings, probe] {
    do {
      poll(nullptr, 0, kSearchPauseMs);
      probe(settings);
    } while (goes_on_searching());
  });
  is_searching_ = thread.ok();
  if (thread) thread->detach();
}

bool Hosts::goes_on_searching() {
  const MutexLock lock(mutex_);
  is_searching_ = primary_ == Primary::kLost;
  return is_searching_;
}

// ---- One name for several servers

void Hosts::note_writer(const Endpoint& endpoint) {
  const MutexLock lock(mutex_);
  if (std::exchange(writer_server_, endpoint.server) != endpoint.server)
    writer_moved_at_us_ = monotonic_clock_us();
}

bool Hosts::is_left_by_writer(const Endpoint& endpoint) const {
  const MutexLock lock(mutex_);
  if (writer_server_.empty() || endpoint.server == writer_server_) return false;
  return endpoint.opened_at_us <= writer_moved_at_us_ ||
         (!endpoint.is_chosen && endpoint.role != HostRole::kWritable &&
          monotonic_clock_us() - endpoint.opened_at_us > kStraySessionUsMax);
}

}  // namespace cobnut::store_program
