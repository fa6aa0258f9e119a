// The profile in a reply of FT.PROFILE. It has the shape and the names of Redis 8, where these mean
// something here. Owner: the query's thread.
#pragma once

#include <span>

#include "search/budget.h"
#include "search/explain/profile.h"

namespace cobnut {
class Reply;
}

namespace cobnut::search {

// Without `shards`, this node is the only shard, and there is no coordinator. `is_limited` leaves
// out the terms of patterns, and the children of a union that has only leaves.
// REQUIRES: the iterators of each profile form one tree, or there are none.
void write_profile(Reply& reply, const Profile& own, std::span<const ShardProfile> shards,
                   bool is_limited, Budget& budget);

// Writes only the times, as pairs of a name and a number.
void write_profile_times(Reply& reply, const Profile& own);

}  // namespace cobnut::search
