// Tells for --check-config how a mirror is kept right, and whether its passes fit into max-stale.
#pragma once

#include "store/check/all_stores.h"
#include "store/check/store_check.h"

namespace cobnut::store {

// It adds nothing for a map that is no mirror.
void judge_mirror_passes(const CheckedMap& checked, StoresVerdict& verdict);

}  // namespace cobnut::store
