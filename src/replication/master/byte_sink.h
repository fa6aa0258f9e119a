// Where bytes for other servers go, one after another.
#pragma once

#include "base/bytes.h"

namespace cobnut::replication {

class ByteSink {
 public:
  virtual ~ByteSink() = default;
  virtual void append(Bytes bytes) = 0;
};

}  // namespace cobnut::replication
