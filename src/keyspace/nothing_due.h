// A scope in which no key and no member of a keyspace is due: its Unix time stands at 0. So reads
// find what has expired and is still there, and they remove nothing.
//
// Owner: the thread that holds the shard.
#pragma once

#include "keyspace/keyspace.h"

namespace cobnut {

class NothingDue {
 public:
  // Unless it `applies`, the object does nothing.
  explicit NothingDue(Keyspace& keyspace, bool applies = true)
      : keyspace_(keyspace), now_{.clock_ms = keyspace.clock_ms(), .unix_ms = keyspace.now_ms()} {
    if (applies) keyspace.set_time({.clock_ms = now_.clock_ms, .unix_ms = 0});
  }
  ~NothingDue() { keyspace_.set_time(now_); }
  NothingDue(const NothingDue&) = delete;
  NothingDue& operator=(const NothingDue&) = delete;

 private:
  Keyspace& keyspace_;
  const Moment now_;
};

}  // namespace cobnut
