#include "cluster/runtime/name_lookups.h"

#include <algorithm>
#include <atomic>

#include "base/thread.h"
#include "io/connect.h"

namespace cobnut::cluster {
namespace {

// The most look-ups that run at once. It leaves room for all seeds, and as many hostnames.
constexpr size_t kNameLookupsMax = 2 * kSeedsMax;

}  // namespace

struct NameLookups::Lookup {
  Seed seed;
  // The addresses found. Only the lookup's thread may touch them until `has_ended` is set.
  Result<std::vector<std::string>> ips = Error{};
  std::atomic<bool> has_ended{false};
};

void NameLookups::begin(const Seed& seed) {
  const auto is_same = [&](const auto& lookup) { return lookup->seed == seed; };
  if (lookups_.size() == kNameLookupsMax || std::ranges::any_of(lookups_, is_same)) return;
  const auto lookup = lookups_.emplace_back(std::make_shared<Lookup>());
  lookup->seed = seed;
  const auto run = [lookup] {
    lookup->ips = addresses_of(lookup->seed.host);
    lookup->has_ended.store(true);
  };
  if (is_address(seed.host)) return run();
  Result<Thread> started = start_thread("look up", run);
  if (started.ok()) return started->detach();
  lookup->ips = Error{"cannot look up " + seed.host + ": " + started.error()};
  lookup->has_ended.store(true);
}

std::vector<input::LookedUp> NameLookups::take_results() {
  std::vector<input::LookedUp> results;
  for (auto& lookup : std::exchange(lookups_, {})) {
    if (!lookup->has_ended.load()) {
      lookups_.push_back(std::move(lookup));
    } else if (lookup->ips.ok()) {
      failed_.erase(lookup->seed.host);
      results.push_back({lookup->seed, std::move(*lookup->ips)});
    } else if (failed_.size() < kNodesMax && failed_.insert(lookup->seed.host).second) {
      log::info("cluster", "{}; this node keeps trying", lookup->ips.error());
    }
  }
  return results;
}

}  // namespace cobnut::cluster
