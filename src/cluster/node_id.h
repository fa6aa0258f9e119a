// NodeId holds the id of a node or a replica set: 40 hex digits, stored without an allocation.
#pragma once

#include <array>
#include <cstring>
#include <string>

#include "base/bytes.h"
#include "cluster/bus_message.h"

namespace cobnut::cluster {

class NodeId {
 public:
  NodeId() = default;  // names no node
  explicit NodeId(Bytes id) { id.copy(digits_.data(), digits_.size()); }
  Bytes bytes() const { return {digits_.data(), digits_.size()}; }
  std::string text() const { return std::string(bytes()); }
  auto operator<=>(const NodeId&) const = default;  // NOLINT(modernize-use-nullptr): a false alarm
  bool operator==(const NodeId& other) const {
    return std::memcmp(digits_.data(), other.digits_.data(), kNodeIdBytes) == 0;
  }

 private:
  std::array<char, kNodeIdBytes> digits_{};
};

}  // namespace cobnut::cluster
