// Finds the indexes that cover a key. A lookup tests one bit for each length that prefixes have,
// and seldom needs a hash for a key that no index covers. Owner: Indexes.
#pragma once

#include <algorithm>
#include <bitset>
#include <unordered_map>
#include <vector>

#include "base/hash.h"
#include "search_service/live_index.h"

namespace cobnut::search_service {

class PrefixTable {
 public:
  void add(LiveIndex& index) {  // It must live until remove().
    for (const Bytes prefix : index.definition().prefixes) {
      auto group = group_for(prefix);
      if (group == groups_.end() || group->length != prefix.size())
        group = groups_.insert(group, Group{prefix.size()});
      group->last_bytes.set(last_byte(prefix));
      group->indexes.emplace(prefix, &index);
    }
  }

  void remove(const LiveIndex& index) {
    for (const Bytes prefix : index.definition().prefixes) {
      const auto group = group_for(prefix);
      const auto [first, end] = group->indexes.equal_range(prefix);
      group->indexes.erase(std::find_if(first, end, [&](auto& at) { return at.second == &index; }));
      if (group->indexes.empty()) groups_.erase(group);
    }
  }

  // An index comes once for each of its prefixes that the key has.
  template <typename Visit>
  void for_each_covering(Bytes key, Visit visit) const {
    for (const Group& group : groups_) {
      if (group.length > key.size()) return;
      const Bytes prefix = key.substr(0, group.length);
      if (!group.last_bytes[last_byte(prefix)]) continue;
      for (auto [at, end] = group.indexes.equal_range(prefix); at != end; ++at) visit(*at->second);
    }
  }

 private:
  struct Group {
    size_t length;
    std::bitset<256> last_bytes = {};  // a filter, which keeps the bits of removed prefixes
    std::unordered_multimap<Bytes, LiveIndex*, KeyedHash> indexes = {};
  };

  static uint8_t last_byte(Bytes prefix) { return prefix.empty() ? 0 : prefix.back(); }
  std::vector<Group>::iterator group_for(Bytes prefix) {
    return std::ranges::lower_bound(groups_, prefix.size(), {}, &Group::length);
  }

  std::vector<Group> groups_;  // by length
};

}  // namespace cobnut::search_service
