#include "keyspace/maps/map_table.h"

#include <endian.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace cobnut {

static_assert(kMapsMax + 1 == kMapNumbers);

MapTable::MapTable(MapPolicies policies, std::vector<std::string> refilled)
    : policies_(std::move(policies)), refilled_(std::move(refilled)) {
  for (MapNumber map = 0; map < kMapNumbers; map++) {
    const MapPolicy& policy = policies_[map];
    const auto note = [map](MapSet& set, bool has) { set |= has ? map_bit(map) : 0; };
    note(sets_.compressed, policy.trainer != nullptr);
    if (policy.name.empty()) continue;
    note(sets_.by_frequency, policy.order == EvictionOrder::kLfu);
    note(sets_.all, true);
    note(sets_.limited, policy.is_limited());
    note(sets_.idling, policy.max_idle_s > 0);
    note(sets_.ttl_on_write, policy.ttl_ms > 0 && policy.ttl_on_write);
    note(sets_.unlogged, !policy.is_logged);
    note(sets_.weaker, policy.awaits != kAwaitsAll);
    note(sets_.tiered, policy.is_tiered);
    const bool has_hand = policy.has_own_hand();
    note(sets_.own_hand, has_hand);
    note(sets_.evicted_first, policy.evicts() && has_hand && !policy.is_limited());
    note(sets_.evicted_last, policy.evicts() && policy.is_limited());
    if (const std::optional<int> db = database_of_map(policy.name)) {
      databases_.emplace_back(*db, map);
    } else {
      const Bytes text = prefix_of_map(policy.name);
      prefixes_.push_back(
          {head_of(text), head_of(std::string(text.size(), '\xff')), text, map, -1});
    }
  }
  std::ranges::sort(prefixes_, {}, &Prefix::text);
  for (size_t i = 0; i < prefixes_.size(); i++) {
    for (size_t before = 0; before < i; before++) {
      if (prefixes_[i].text.starts_with(prefixes_[before].text))
        prefixes_[i].shorter = static_cast<int>(before);
    }
  }
}

MapTable::Head MapTable::head_of(Bytes text) {
  uint64_t words[2] = {};
  if (text.size() >= sizeof words) {
    memcpy(words, text.data(), sizeof words);
  } else if (!text.empty()) {
    memcpy(words, text.data(), text.size());
  }
  return Head{be64toh(words[0])} << 64 | be64toh(words[1]);
}

// Every prefix of the key is also a prefix of the last entry that does not sort after the key.
MapNumber MapTable::match(int db, Bytes key) const {
  const Head head = head_of(key);
  const auto after = std::ranges::partition_point(prefixes_, [&](const Prefix& prefix) {
    return prefix.head != head ? prefix.head < head : prefix.text <= key;
  });
  for (int at = static_cast<int>(after - prefixes_.begin()) - 1; at >= 0;) {
    const Prefix& prefix = prefixes_[static_cast<size_t>(at)];
    const size_t size = prefix.text.size();
    if ((head & prefix.mask) == prefix.head && key.size() >= size &&
        (size <= sizeof head || key.starts_with(prefix.text)))
      return prefix.map;
    at = prefix.shorter;
  }
  return of_database(db);
}

MapNumber MapTable::of_database(int db) const {
  for (const auto& [its_db, map] : databases_) {
    if (its_db == db) return map;
  }
  return kNoMap;
}

MapNumber MapTable::find(Bytes name) const {
  const auto found = std::ranges::find(policies_, name, &MapPolicy::name);
  return found == policies_.end() ? kNoMap : static_cast<MapNumber>(found - policies_.begin());
}

// ---- persistence

// It answers no only if the map is still there without persistence, and has lost no key to another.
bool MapTable::may_log_keys_of(const MapTable& other, MapNumber map) const {
  const MapNumber same = find(other[map].name);
  if (same == kNoMap || policies_[same].is_logged) return true;
  return stronger_prefixes(same) != other.stronger_prefixes(map);
}

std::vector<Bytes> MapTable::stronger_prefixes(MapNumber map) const {
  std::vector<Bytes> stronger;
  for (const Prefix& prefix : prefixes_) {
    if (prefix.map != map && prefix.text.starts_with(prefix_of_map(policies_[map].name)))
      stronger.push_back(prefix.text);
  }
  return stronger;
}

bool MapTable::is_refilled(int db, Bytes key) const {
  return std::ranges::any_of(refilled_, [&](const std::string& name) {
    return database_of_map(name).value_or(db) == db && key.starts_with(prefix_of_map(name));
  });
}

}  // namespace cobnut
