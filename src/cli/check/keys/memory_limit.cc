#include "cli/check/keys/memory_limit.h"

#include <algorithm>
#include <string>

#include "base/format.h"
#include "base/numbers.h"
#include "cli/check/keys/source_memory.h"
#include "cli/check/keys/trial_keyspace.h"

namespace cobnut::cli::check {
namespace {

constexpr double kFullShare = 0.9;        // A cache that uses so much of its limit is full.
constexpr double kCacheExcessMax = 1.25;  // A full cache may need so many times its limit here.
constexpr double kRoomForError = 1.1;     // The advised limit is so many times the estimate.
constexpr uint64_t kMegabyte = 1 << 20;

double memory_under(uint64_t maxmemory, const MasterData& data) {
  return data.bytes + measure_tables(data.size.databases, maxmemory, data.expiry_times);
}

// A higher limit brings more lock stripes, which need memory too. Their number is bounded.
uint64_t sufficient_limit(const MasterData& data) {
  for (uint64_t limit = data.size.maxmemory;;) {
    const double wanted = kRoomForError * memory_under(limit, data);
    if (wanted <= static_cast<double>(limit)) return limit;
    constexpr double kBytesMax = 0x1p62;  // A server may claim any sizes.
    if (wanted > kBytesMax) return static_cast<uint64_t>(kBytesMax);
    limit = (static_cast<uint64_t>(wanted) / kMegabyte + 1) * kMegabyte;
  }
}

bool can_evict(const Node& master, const MasterSize& size) {
  const std::string policy = master.info("maxmemory_policy");
  const auto has_ttls = [](const DatabaseSize& database) { return database.expiring > 0; };
  return policy.starts_with("allkeys") ||
         (policy.starts_with("volatile") && std::ranges::any_of(size.databases, has_ttls));
}

bool is_full(const Node& master, double limit) {
  const uint64_t used = parse_uint(master.info("used_memory")).value_or(0);
  return static_cast<double>(used) >= kFullShare * limit;
}

}  // namespace

void compare_with_maxmemory(const Node& master, const MasterData& data, Section& section) {
  if (data.size.maxmemory == 0) return;
  const auto limit = static_cast<double>(data.size.maxmemory);
  const double needed = memory_under(data.size.maxmemory, data);
  if (needed <= limit) return;
  const std::string excess = "The keys of " + master.address().text() + " take " +
                             size_text(needed) + " in Cobnut, but its maxmemory is " +
                             size_text(limit) + ". ";
  const std::string advice =
      formatted("Set maxmemory to at least {}mb", sufficient_limit(data) / kMegabyte);
  if (!can_evict(master, data.size)) {
    section.obstacle(excess + advice + ", or writes will fail.");
  } else if (is_full(master, limit) && needed <= kCacheExcessMax * limit) {
    section.note(excess + "This cache is full already. " + advice + " to keep as many keys.");
  } else {
    section.obstacle(excess + advice + ", or the move will evict keys.");
  }
}

}  // namespace cobnut::cli::check
