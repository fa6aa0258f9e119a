// Handles a key whose value cannot be read from the SSD. The command or walk either evicts the key
// and continues, or fails with an error that names the key.
//
// Owner: the thread that holds the key's shard.
#pragma once

#include <string>

#include "base/bytes.h"
#include "tier/stub.h"

namespace cobnut {

class Keyspace;

class UnreadableValue {
 public:
  UnreadableValue(Bytes key, tier::Fault fault) : key_(key), fault_(fault) {}

  // Evicts the key if its value is damaged and its eviction policy allows that, and returns true if
  // it did. Other faults never evict.
  // REQUIRES: changes are recorded (I19), and the call comes neither from a listener nor from
  // inside a step of a walk.
  bool evict(Keyspace& home, int db) const;

  std::string error() const;  // the error text for a reply
  // The error text for the log, which obeys hide-user-data-from-log.
  std::string logged_error() const;

 private:
  std::string key_;
  tier::Fault fault_;
};

}  // namespace cobnut
