#include "commands/repeated_draws.h"

#include <algorithm>

#include "memory/reservation.h"
#include "server_state/server.h"

namespace cobnut {

void cut_if_draws_cannot_fit(Output& output, size_t count) {
  constexpr Bytes kEmptyMember = "$0\r\n\r\n";
  constexpr size_t kBeyondAnyMemory = size_t{1} << 56;  // keeps the product from overflowing
  const size_t bytes = std::min(count, kBeyondAnyMemory) * kEmptyMember.size();
  if (bytes > Output::kLongOutput && !MemoryReservation().take(bytes)) output.cut();
}

bool may_draw_more(Context& cx) {
  Output& output = cx.reply.output();
  if (output.is_cut()) return false;
  ClientInfo* const client = cx.client.info;
  if (output.written() <= Output::kLongOutput || cx.client.in_script || client == nullptr)
    return true;
  if (cx.server.lifecycle.phase() == Phase::kStopping) cx.server.kill(*client);
  if (client->is_killed()) output.cut();
  return !output.is_cut();
}

}  // namespace cobnut
