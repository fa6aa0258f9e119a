// What a command or a walk does with a key whose cold value cannot be read: it evicts the key and
// goes on, or it fails and names the key.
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

  // True: the value is lost, and the policy has let its key go. No other fault evicts.
  // REQUIRES: changes are recorded (I19), the caller is no listener, and no walk is in its step.
  bool evict(Keyspace& home, int db) const;

  std::string error() const;         // for a reply
  std::string logged_error() const;  // it follows hide-user-data-from-log

 private:
  std::string key_;
  tier::Fault fault_;
};

}  // namespace cobnut
