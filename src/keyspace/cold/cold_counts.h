// The stubs of one shard. Those of a flushed table count until they are freed. Any thread may read.
#pragma once

#include "metrics/counters.h"

namespace cobnut {

struct ColdCounts {
  Counter keys;
  Counter bytes;  // of their values
};

}  // namespace cobnut
