#include "executor/tier/loop_reads.h"

#include <algorithm>

#include "tier/tier.h"

namespace cobnut {
namespace {

constexpr size_t kLoadBytesWithoutLimit = 1 << 30;

}  // namespace

size_t load_bytes_max(const Server& server) {
  const size_t limit = server.options.current().maxmemory;
  if (limit == 0 || server.tier->forced() != tier::Forced::kNo) return kLoadBytesWithoutLimit;
  return std::max(limit / 10, 2 * server.tier->geometry.value_bytes_max());
}

size_t load_bytes_max_in_transaction(const Server& server) {
  return std::max(load_bytes_max(server), kLoadBytesWithoutLimit);
}

// If this turn was cut short, the loads are kept for one more turn, for the rest of their pipeline.
void LoopReads::end_turn(bool has_ready_sessions) {
  kept_before_.clear();
  has_ready_sessions ? kept_.swap(kept_before_) : kept_.clear();
  reader_->submit();
}

}  // namespace cobnut
