// An interface that receives, in order, the bytes to be sent to other servers.
#pragma once

#include "base/bytes.h"

namespace cobnut::replication {

class ByteSink {
 public:
  virtual ~ByteSink() = default;
  virtual void append(Bytes bytes) = 0;
};

}  // namespace cobnut::replication
