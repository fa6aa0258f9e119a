// Questions about shard locks, for assertions. Any thread.
#pragma once

#include <algorithm>
#include <span>

#include "shard/mailbox.h"
#include "shard/shard.h"

namespace cobnut {

// Whether each of these shards is locked exclusively. It does not tell which threads hold them.
inline bool are_held(std::span<Shard* const> shards) {
  return std::ranges::all_of(shards, [](const Shard* shard) { return shard->lock.held(); });
}

// Whether this thread neither holds nor shares any shard.
inline bool holds_no_shard() { return LockCount::of_this_thread() == 0; }

}  // namespace cobnut
