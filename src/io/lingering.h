// When a connection may close after its last reply. If a socket is closed with unread input, or
// gets input afterwards, the kernel resets it and discards what it has not delivered yet. So the
// owner first closes only its sending side, and discards the input until the peer closes too.
#pragma once

#include <cstdint>

namespace cobnut {

// A peer gets so long to take its last replies.
constexpr int64_t kLingerMostMs = 10'000;

// An idle connection of a pool notices the end only at its next use. So the wait for it is also
// over when its kernel has acknowledged all bytes, and the socket has been idle for a moment.
bool has_lingered_enough(int socket, int64_t idle_ms);

}  // namespace cobnut
