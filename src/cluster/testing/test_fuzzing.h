// Helpers for the fuzz targets of cluster/. Random bytes are almost never a valid message or node
// table, so the input also serves as a list of choices that build valid ones and damage them.
#pragma once

#include <string>

#include "base/assert.h"
#include "cluster/bus_state.h"
#include "cluster/nodes_text.h"

namespace cobnut::cluster {

class FuzzChoices {
 public:
  explicit FuzzChoices(Bytes input) : rest_(input) {}

  bool is_over() const { return rest_.empty(); }
  // Returns a number below `limit`. REQUIRES: limit <= 65536.
  uint16_t below(size_t limit) {
    const size_t low = byte();
    return (limit > 256 ? low + 256 * byte() : low) % limit;
  }
  bool flip() { return below(2) == 1; }
  std::string id() { return std::string(kNodeIdBytes, static_cast<char>('a' + below(6))); }
  void damage(std::string& text) {
    const size_t at = below(text.size());
    text[at] = static_cast<char>(byte());
  }

 private:
  size_t byte() {
    if (rest_.empty()) return 0;
    const auto first = static_cast<uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    return first;
  }

  Bytes rest_;
};

// Returns a nodes.conf in which the masters a, b and c have two slots each, and d is the replica of
// a. This node is d if `is_replica` is true, and otherwise a.
inline std::string small_nodes_conf(bool is_replica) {
  const auto id = [](char digit) { return std::string(kNodeIdBytes, digit); };
  std::string text = id('a') + " ::1:1@2 master" + (is_replica ? "" : ",myself");
  text += " - 0 0 1 connected 0-1 [1->-" + id('b') + "]\n";
  text += id('b') + " ::1:3@4,b.example,shard-id=" + id('1') + " master - 0 0 2 connected 2 3\n";
  text += id('c') + " ::1:5@6 master,fail - 0 0 3 connected 4-5\n";
  text += id('d') + " ::1:7@8 slave" + (is_replica ? ",myself " : " ") + id('a');
  return text + " 0 0 1 connected\nvars currentEpoch 3 lastVoteEpoch 0\n";
}

// Asserts that the node can parse the nodes.conf that it would save now.
inline void assert_can_restart(const BusState& state) {
  ASSERT(read_nodes_conf(write_nodes_conf(state.view())).ok());
}

}  // namespace cobnut::cluster
