// With a negative count, SRANDMEMBER, HRANDFIELD and ZRANDMEMBER may repeat members. So no data
// bounds their work, and a short request can hold its shard for minutes. The output is cut early
// (resp/output.h):
//
//   - at once, if even empty members would not fit into the memory
//   - if it is long, and the client is killed or the server stops. A script is exempt, because the
//     error could end it between two writes. The memory of scripts bounds its reply.
#pragma once

#include <cstddef>

#include "command_api/command.h"

namespace cobnut {

void cut_if_draws_cannot_fit(Output& output, size_t count);
bool may_draw_more(Context& cx);  // False: the output is cut.

// Calls `reply_one` so many times, or until the output is cut.
template <typename ReplyOne>
void repeat_draws(Context& cx, size_t count, ReplyOne reply_one) {
  constexpr size_t kDrawsPerCheck = 256;
  cut_if_draws_cannot_fit(cx.reply.output(), count);
  for (size_t drawn = 1; drawn <= count; drawn++) {
    reply_one();
    if (drawn % kDrawsPerCheck == 0 && !may_draw_more(cx)) return;
  }
}

}  // namespace cobnut
