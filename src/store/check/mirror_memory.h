// Estimates for --check-config how much memory the tables of mirrors need, and whether the
// configured limits allow that.
#pragma once

#include <span>

#include "store/check/all_stores.h"
#include "store/check/store_check.h"

namespace cobnut::store {

void estimate_mirrors(std::span<const CheckedMap> maps, const Options& options,
                      StoresVerdict& verdict);

}  // namespace cobnut::store
