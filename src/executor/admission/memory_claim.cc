#include "executor/admission/memory_claim.h"

#include "executor/admission/client_memory.h"
#include "memory/reservation.h"
#include "server_state/server.h"

namespace cobnut {

MemoryClaim::MemoryClaim(Context& cx, size_t bytes) : is_granted_(reserve(cx, bytes)) {}

bool MemoryClaim::reserve(Context& cx, size_t bytes) {
  constexpr size_t kLittleBytes = 64 << 10;
  const size_t held = cx.client.info->held.bytes() + bytes;
  if (bytes == 0 || held < HeldMemory::kStepBytes) return true;
  reserved_.add(bytes);
  const Options& options = cx.server.options.current();
  const size_t room = room_beside_data(options.maxmemory);
  if (HeldMemory::total() > room + (held < kLittleBytes ? room / 4 : 0) &&
      client_memory_limit(options) == 0) {
    cx.reply.error_format(
        "OOM subscriptions, watched keys and other state of clients may take %zu bytes. Set "
        "maxmemory-clients for another limit",
        room);
    return false;
  }
  if (can_hold_memory(bytes)) return true;
  cx.reply.error(no_spare_memory_error());
  return false;
}

}  // namespace cobnut
