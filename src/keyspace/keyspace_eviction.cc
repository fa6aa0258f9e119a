// Keyspace under maxmemory: which key goes next.
#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {

const EvictionSettings& Keyspace::eviction() const { return parts_->eviction.settings(); }

void Keyspace::set_eviction(const EvictionSettings& settings) {
  parts_->eviction.set(settings);
  follow_maps();
}

void Keyspace::set_favour(Favour favour) { parts_->eviction.set_favour(favour); }

bool Keyspace::counts_uses(const Entry& entry) const { return parts_->entries.counts_uses(entry); }

uint32_t Keyspace::frequency(Found found) const { return parts_->entries.frequency(*found.entry); }

void Keyspace::set_past_use(Found found, const PastUse& use) {
  constexpr int64_t kIdleMax = (1u << 24) - 1;  // what an entry can tell
  const Spot spot = Spot::of(found.slot);
  uint8_t& byte = spot.line->eviction[spot.index];
  const Ages& ages = parts_->eviction.ages();
  if (map_table()[found->map()].max_idle_s > 0) {
    parts_->entries.begin_use(found.entry);  // M3
  } else if (counts_uses(*found.entry)) {
    if (use.frequency < 0) return;
    const auto frequency = static_cast<uint32_t>(use.frequency);
    parts_->entries.set_frequency(found.entry, frequency);
    byte = ages.of_frequency(frequency, byte);
  } else if (use.idle_seconds >= 0) {
    const auto seconds = static_cast<uint32_t>(std::min(use.idle_seconds, kIdleMax));
    parts_->entries.set_idle_seconds(found.entry, seconds);
    byte = ages.after_idling(seconds, byte);
  }
}

void Keyspace::set_stays(int db, const Key& key, Found found, bool stays) {
  {
    const Reweigh reweigh(*this, *table(db), found);
    parts_->entries.set_stays(*found.slot, stays);
  }
  committed(db, key, stays ? Event::kBless : Event::kUnbless);
}

uint64_t Keyspace::candidates_of_server(const EvictionSettings& settings) const {
  if (!settings.evicts() || none_to_evict_at_.get() == stats_.dirty.get() + 1) return 0;
  const ShardMaps& maps = parts_->maps;
  uint64_t keys = stats_.keys.get(), passed_over = maps.keys_with_own_hand.get();
  if (settings.only_expiring) {
    keys = 0;
    for (const KeyspaceStats::Database& db : stats_.databases) keys += db.expiring.get();
    passed_over = maps.expiring_with_own_hand.get();
  }
  return keys - std::min(keys, passed_over);
}

uint64_t Keyspace::eviction_candidates(const EvictionSettings& of_server) const {
  return candidates_of_server(of_server) + parts_->maps.evicted_first.get();
}

// The keys under the server's policy are one group, and each map with an eviction of its own is
// another. The largest group gives, so a flood evicts itself before it empties the others.
Keyspace::Evicted Keyspace::evict(std::span<const Position> spared) {
  if (!has_maps_) return evict_by_server_policy(spared);
  const MapTable::Sets& sets = map_table().sets();
  uint64_t rest = entry_bytes() + stats_.keys.get() * kPlaceBytes;
  for_maps(sets.own_hand,
           [&](MapNumber map) { rest -= std::min(rest, parts_->maps.weight(map).bytes); });
  const MapNumber largest = largest_evictable(sets.evicted_first);
  Evicted evicted = Evicted::kNone;
  if (parts_->maps.weight(largest).bytes > rest) evicted = evict_from_map(largest, spared);
  if (evicted == Evicted::kNone && candidates_of_server(eviction()) > 0)
    evicted = evict_by_server_policy(spared);
  return evicted == Evicted::kNone ? evict_from_maps(sets.evicted_first, spared) : evicted;
}

MapNumber Keyspace::largest_evictable(MapSet maps) const {
  MapNumber largest = kNoMap;
  for_maps(maps, [&](MapNumber map) {
    if (parts_->maps.stats(map).candidates.get() > 0 &&
        parts_->maps.weight(map).bytes > parts_->maps.weight(largest).bytes)
      largest = map;
  });
  return largest;
}

Keyspace::Evicted Keyspace::evict_from_maps(MapSet maps, std::span<const Position> spared) {
  for (MapNumber map = kNoMap; (map = largest_evictable(maps)) != kNoMap; maps &= ~map_bit(map)) {
    if (const Evicted evicted = evict_from_map(map, spared); evicted != Evicted::kNone)
      return evicted;
  }
  return Evicted::kNone;
}

// Three victims share the cost of one search. A small map gives no more than it has to.
// After a sample of spared keys the hand goes on at once: only a whole round of them shows that no
// key may go, and the next call would not know of these.
// A key that alone is above the limit goes first, since evicting the others could not save it.
Keyspace::Evicted Keyspace::evict_from_map(MapNumber map, std::span<const Position> spared) {
  constexpr uint64_t kLargeMapKeys = 1024;  // in one shard
  if (auto& noted = parts_->oversized[map]; noted != nullptr && table(noted->db) != nullptr) {
    Table& t = *table(noted->db);
    const Key key(Bytes(noted->key));
    const Found found = t.find(key);
    const MapPolicy& policy = map_table()[map];
    const bool goes = found && parts_->maps.of(t.db(), *found.entry) == map && !found->stays() &&
                      (!policy.only_expiring || found->has_expiry()) && policy.max_bytes > 0 &&
                      weight_of(found).bytes > policy.max_bytes;
    if (!goes) {
      noted.reset();
    } else if (!std::ranges::binary_search(spared, key.position)) {
      take_out(t, key, found, Event::kEvicted);
      return Evicted::kYes;
    }
  }
  const uint64_t candidates = parts_->maps.stats(map).candidates.get();
  const size_t wanted = candidates >= kLargeMapKeys ? 3 : 1;
  MapHand::Sample sample;
  size_t victims = 0, named = 0, sorted = 0;
  do {
    const std::span<MapHand::Candidate> coldest_first = parts_->hands[map].search(
        {parts_->segments, parts_->entries, map, map_table()[map], candidates}, sample);
    for (const MapHand::Candidate& candidate : coldest_first) {
      if (victims == wanted) break;
      Table& t = *static_cast<Table*>(candidate.segment->owner);
      const Found found = t.found_at(candidate.spot);
      const Key key(found->key(), parts_->entries.position_of(*found.slot));
      if (std::ranges::binary_search(spared, key.position)) {
        named++;
      } else if (parts_->maps.of(t.db(), *found.entry) != map) {
        sort_into_map(t, found);
        sorted++;
      } else {
        take_out(t, key, found, due(t.db(), *found.entry) ? Event::kExpired : Event::kEvicted);
        victims++;
      }
    }
    if (victims > 0) return Evicted::kYes;
    if (named == 0 || sorted > 0) return Evicted::kNotYet;
  } while (named < candidates);
  return Evicted::kNone;
}

Keyspace::Evicted Keyspace::evict_by_server_policy(std::span<const Position> spared) {
  constexpr size_t kSparedMax = 64;  // found in one search
  constexpr size_t kLooksMax = 2 * kSparedMax;
  Eviction& eviction = parts_->eviction;
  if (!eviction.settings().evicts() || none_to_evict_at_.get() == stats_.dirty.get() + 1)
    return Evicted::kNone;
  constexpr int64_t kRestMs = 10'000;
  if (clock_ms_ - std::exchange(evicted_ms_, clock_ms_) > kRestMs) eviction.end_rest();
  if (!eviction.is_searching()) search_began_at_ = stats_.dirty.get();
  Spot except[kSparedMax];  // where `spared` were found
  size_t exceptions = 0, staying = 0;
  for (size_t looks = 0; looks < kLooksMax && exceptions < kSparedMax; looks++) {
    Eviction::Victim victim;
    switch (eviction.next(&victim, {except, exceptions})) {
      case Eviction::Search::kNone:
        return exceptions > 0 ? Evicted::kNone : end_search();
      case Eviction::Search::kNotYet:
        if (exceptions > 0) continue;  // the next search would begin by meeting these keys again
        return Evicted::kNotYet;
      case Eviction::Search::kFound:
        break;
    }
    Table& t = *static_cast<Table*>(victim.segment->owner);
    const Found found = t.found_at(victim.spot);
    const Key key(found->key(), parts_->entries.position_of(*found.slot));
    if (std::ranges::binary_search(spared, key.position)) {
      except[exceptions++] = victim.spot;
      continue;
    }
    if (parts_->maps.is_sorting() && sort_into_map(t, found) &&
        (map_table().sets().own_hand & map_bit(found->map())))
      continue;
    if (found->stays() || (eviction.settings().only_expiring && !found->has_expiry())) {
      eviction.spare(victim);
      if (++staying == kSparedMax) eviction.read_entries();
      continue;
    }
    take_out(t, key, found, due(t.db(), *found.entry) ? Event::kExpired : Event::kEvicted);
    searches_again_ = false;
    return Evicted::kYes;
  }
  eviction.begin_search();  // this one has passed over keys that may go for others
  return Evicted::kNotYet;
}

// A search has met all keys, and none may go. It may have missed one that has changed meanwhile: a
// second search finds that.
Keyspace::Evicted Keyspace::end_search() {
  const bool changed = stats_.dirty.get() != search_began_at_;
  searches_again_ = changed && !searches_again_;
  if (searches_again_) return Evicted::kNotYet;
  none_to_evict_at_.set(search_began_at_ + 1);
  return Evicted::kNone;
}

void Keyspace::expire_due(int64_t budget_us) {
  if (next_expiry_ms() <= now_ms_) expire_slice(monotonic_clock_us() + budget_us);
}

}  // namespace cobnut
