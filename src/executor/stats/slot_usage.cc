#include "executor/stats/slot_usage.h"

#include <utility>

#include "executor/admission/request_keys.h"

namespace cobnut {
namespace {

bool is_in_exec(const Request& request) { return request.session->client.never_waits; }

}  // namespace

void SlotUsage::count_time(const Request& request, uint64_t ns, bool in_script) {
  const uint64_t client = request.session->client.id;
  uint32_t slot = slot_of_keys(*request.spec, request.args);
  const bool is_inner = in_script || is_in_exec(request);
  if (is_inner) {
    uint32_t& used = inner_slots_.try_emplace(client, kNoSlot).first->second;
    used = join_slots(used, slot);
  } else if (const auto inner = inner_slots_.extract(client)) {
    slot = join_slots(slot, inner.mapped());
  }
  last_ = slot < kSlots && !in_script ? &cluster_.use[slot] : nullptr;
  if (last_ != nullptr && !is_inner) last_->cpu_ns.fetch_add(ns, std::memory_order_relaxed);
}

void SlotUsage::count_bytes(const Request& request, size_t request_bytes, size_t reply_bytes) {
  constexpr Bytes kMulti = "*1\r\n$5\r\nMULTI\r\n";
  SlotUse* const use = std::exchange(last_, nullptr);
  if (use == nullptr) return;
  if (request.spec->route == Route::kQueued) request_bytes += kMulti.size();
  use->bytes_in.fetch_add(request_bytes, std::memory_order_relaxed);
  if (!is_in_exec(request)) use->bytes_out.fetch_add(reply_bytes, std::memory_order_relaxed);
}

void reset(SlotUse& use) {
  use.cpu_ns.store(0, std::memory_order_relaxed);
  use.bytes_in.store(0, std::memory_order_relaxed);
  use.bytes_out.store(0, std::memory_order_relaxed);
}

}  // namespace cobnut
