// The errors of failover groups. docs/operating/errors.md explains them.
#pragma once

#include "base/bytes.h"

namespace cobnut::err {

inline constexpr Bytes kGroupIsDown = "MASTERDOWN The failover group has no master";
inline constexpr Bytes kOnlyVotes =
    "ERR This member of a failover group only votes, and holds no keys. Use another member";
inline constexpr Bytes kTakeoverNeedsGroup =
    "ERR FAILOVER TAKEOVER needs a failover group: see the option failover-peers";
inline constexpr Bytes kForceInGroup =
    "ERR FAILOVER FORCE could lose writes, so a failover group refuses it. If a majority of the "
    "members is gone for good, send FAILOVER TAKEOVER to a survivor, which loses the writes that "
    "it lacks";
inline constexpr char kFailoverTimeoutInGroup[] =
    "ERR A failover group gives a handover cluster-manual-failover-timeout, which is %lld ms. For "
    "a shorter TIMEOUT, lower that option";
inline constexpr Bytes kPsyncFailoverInGroup =
    "ERR A member of a failover group becomes the master only by an election";

}  // namespace cobnut::err
