#include "store_program/sql/hosts.h"

#include <poll.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/clock.h"
#include "base/format.h"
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

MaybeFailure Hosts::choose(const Settings& settings, size_t hosts, Endpoint& endpoint,
                           const Connect& connect, Probe probe) {
  const int64_t began_us = monotonic_clock_us();
  const HostRole least = least_role_for(settings);
  MutexLock lock(mutex_);
  const bool expects_primary =
      primary_ == Primary::kKnown || (primary_ == Primary::kLost && !is_searching_);
  const bool prefers_primary = primary_ == Primary::kNeverMet && settings.follows;
  const size_t expected = host_;
  lock.unlock();

  const auto attempt = [&](size_t from, HostRole role) {
    MaybeFailure failure = connect(from, role);
    endpoint.is_chosen = !failure;
    if (endpoint.is_chosen_primary()) note_primary(endpoint);
    return failure;
  };
  const HostRole wanted = expects_primary || prefers_primary ? HostRole::kWritable : least;
  MaybeFailure failure = attempt(first(), wanted);
  if (failure && wanted != least) {
    if (expects_primary) {
      note_loss(expected, began_us);
      begin_search(settings, probe);
    }
    failure = attempt(first(), least);
  }
  if (!failure && settings.follows && !may_be_primary(endpoint)) {
    failure = find_stand_in(settings, hosts, endpoint, attempt);
    if (has_stand_in()) begin_search(settings, probe);
  }
  // Another session may have found the primary meanwhile.
  if (!failure && !suits(settings, endpoint)) failure = attempt(first(), HostRole::kWritable);
  return failure ? failure : check(settings, endpoint, false);
}

// A former primary that returns may accept writes, so the known one comes first.
size_t Hosts::first() const {
  const MutexLock lock(mutex_);
  return stand_in_.value_or(primary_ == Primary::kLost ? host_ + 1 : host_);
}

bool Hosts::suits(const Settings& settings, const Endpoint& endpoint) const {
  if (!endpoint.is_chosen)
    return !endpoint.has_chosen_role || endpoint.role >= least_role_for(settings);
  const bool needs_stand_in = settings.follows && !may_be_primary(endpoint);
  const MutexLock lock(mutex_);
  if (primary_ == Primary::kKnown) return endpoint.is_chosen_primary() && endpoint.host == host_;
  if (needs_stand_in && stand_in_ != endpoint.host) return false;
  return endpoint.role >= least_role_for(settings);
}

MaybeFailure Hosts::check(const Settings& settings, const Endpoint& endpoint, bool is_read_only) {
  if (!suits(settings, endpoint))
    return unavailable("another host has become the primary, or may have");
  if (!is_read_only || !endpoint.must_accept_writes(settings)) return {};
  if (!endpoint.is_chosen) {
    return unavailable(
        "the database is read-only, so it may be a replica with old rows; name the primary, or end "
        "the address with replica=yes");
  }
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
  stand_in_.reset();
  user_can_write_ = true;
}

void Hosts::note_loss(size_t host, int64_t seen_at_us) {
  const MutexLock lock(mutex_);
  if (host == host_ && seen_at_us >= found_at_us_) primary_ = Primary::kLost;
}

// A silent host takes seconds, for which no load should wait.
void Hosts::begin_search(Settings settings, Probe probe) {
  if (settings.is_check) return;  // a check ends with static destructors
  Settings writer = settings, follower = std::move(settings);
  writer.is_read_only = false;
  writer.loads = follower.is_read_only = follower.follows = true;
  const MutexLock lock(mutex_);
  if (is_searching_) return;
  Result<Thread> thread = start_thread("primary", [this, writer, follower, probe] {
    do {
      poll(nullptr, 0, kSearchPauseMs);
      probe(writer);
      if (has_stand_in()) probe(follower);
    } while (goes_on_searching());
  });
  is_searching_ = thread.ok();
  if (thread) thread->detach();
}

bool Hosts::goes_on_searching() {
  const MutexLock lock(mutex_);
  is_searching_ = primary_ == Primary::kLost || stand_in_;
  return is_searching_;
}

// ---- A followed map without a primary

// A read-only host may be a demoted primary or a replica that lags, and a host that does not answer
// may have newer rows. So each host is asked. This stops at one that accepts writes after all.
MaybeFailure Hosts::find_stand_in(const Settings& settings, size_t hosts, const Endpoint& endpoint,
                                  const Connect& connect) {
  const int64_t began_us = monotonic_clock_us();
  std::vector<size_t> candidates;
  for (size_t host = 0; host < hosts; host++) {
    const MaybeFailure failure = connect(host, HostRole::kStandby);
    if (endpoint.is_chosen_primary()) return {};
    if (failure || endpoint.host != host)
      return drop_stand_in(formatted("host {} of the address does not answer", host + 1));
    if (endpoint.role == HostRole::kReadOnly) candidates.push_back(host);
  }
  const std::optional<size_t> newest = newest_of(settings, candidates);
  if (!newest) return drop_stand_in("none is known to have been the last primary");
  if (connect(*newest, HostRole::kReadOnly) || endpoint.host != *newest)
    return drop_stand_in("the last primary does not answer");
  note_stand_in(endpoint, began_us);
  return {};
}

// A replica of MySQL looks like a read-only primary. A standby of PostgreSQL is no candidate.
std::optional<size_t> Hosts::newest_of(const Settings& settings,
                                       const std::vector<size_t>& candidates) const {
  const MutexLock lock(mutex_);
  const bool has_met_primary = primary_ != Primary::kNeverMet;
  if (has_met_primary && std::ranges::count(candidates, host_) > 0) return host_;
  const bool takes_first = !has_met_primary && settings.kind == DriverKind::kPostgres;
  if (candidates.empty() || (candidates.size() > 1 && !takes_first)) return std::nullopt;
  return candidates[0];
}

void Hosts::note_stand_in(const Endpoint& endpoint, int64_t seen_at_us) {
  const MutexLock lock(mutex_);
  if (primary_ == Primary::kKnown || seen_at_us < std::max(found_at_us_, stand_in_dropped_at_us_))
    return;
  stand_in_ = endpoint.host;
  if (endpoint.has_read_only_user) user_can_write_ = false;
}

Failure Hosts::drop_stand_in(const std::string& cause) {
  const MutexLock lock(mutex_);
  stand_in_.reset();
  stand_in_dropped_at_us_ = monotonic_clock_us();
  return unavailable("no host accepts writes, and a read-only one may have old rows: " + cause);
}

bool Hosts::has_stand_in() const {
  const MutexLock lock(mutex_);
  return stand_in_.has_value();
}

// A user that is always read-only cannot see whether the server is.
bool Hosts::may_be_primary(const Endpoint& endpoint) const {
  const MutexLock lock(mutex_);
  return endpoint.role == HostRole::kWritable || (endpoint.has_read_only_user && !user_can_write_);
}

// ---- A host that hangs

// It may only be slow, and a former primary may accept writes again. So it stays the first choice.
void Hosts::note_silence(const Endpoint& endpoint) {
  const MutexLock lock(mutex_);
  silent_at_us_[endpoint.host] = monotonic_clock_us();
}

bool Hosts::has_been_silent(const Endpoint& endpoint) const {
  const MutexLock lock(mutex_);
  const auto found = silent_at_us_.find(endpoint.host);
  return found != silent_at_us_.end() && endpoint.opened_at_us <= found->second;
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
