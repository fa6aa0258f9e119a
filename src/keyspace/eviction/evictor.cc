#include "keyspace/eviction/evictor.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "keyspace/keyspace_parts.h"
#include "tier/tier.h"

namespace cobnut {
namespace {

uint32_t periods_per_tick(const Eviction& eviction) {
  return eviction.ages().favour() == Favour::kRecency ? 1 : 4;
}

}  // namespace

const EvictionSettings& Evictor::settings() const { return parts_.eviction.settings(); }

void Evictor::set(const EvictionSettings& settings) {
  parts_.eviction.set(settings);
  keyspace_.follow_maps();
}

void Evictor::join(const Evictor& other) {
  sweeps_.join(other.sweeps_);
  parts_.eviction.set_clock(sweeps_.all().clocks[kNoMap]);
}

// All shards get new policies together, so the first one acts for them.
void Evictor::note_new_policies() {
  none_to_evict_at_.clear();
  if (keyspace_.first_slot() != 0) return;
  Sweeps& all = sweeps_.all();
  const MapTable::Sets& sets = parts_.maps.table().sets();
  all.own_hand.store(sets.own_hand);
  all.evicted_first.store(sets.evicted_first);
  all.evicted_last.store(sets.evicted_last);
  for (Sweep& sweep : all.of_domains) sweep.forget_bar();
}

// A survey asks thousands of shards, so one without such keys reads few cache lines.
uint64_t Evictor::candidates_of_server(const EvictionSettings& settings) const {
  if (!settings.evicts()) return 0;
  const KeyspaceStats& stats = keyspace_.stats();
  uint64_t keys = settings.only_expiring ? 0 : stats.keys.get();
  const uint64_t databases = settings.only_expiring ? parts_.databases_used.get() : 0;
  for (size_t db = 0; db < databases; db++) keys += stats.databases[db].expiring.get();
  if (keys == 0 || none_to_evict_at_.get() == changes() + 1) return 0;
  const ShardMaps& maps = parts_.maps;
  const Counter& passed_over =
      settings.only_expiring ? maps.expiring_with_own_hand : maps.keys_with_own_hand;
  return keys - std::min(keys, passed_over.get());
}

uint64_t Evictor::candidates(const EvictionSettings& of_server) const {
  return candidates_of_server(of_server) + parts_.maps.evicted_first.get();
}

uint64_t Evictor::bytes_of_server() const {
  uint64_t rest = keyspace_.entry_bytes() + keyspace_.stats().keys.get() * kPlaceBytes;
  if (!keyspace_.has_maps_) return rest;
  for_maps(parts_.maps.table().sets().own_hand,
           [&](MapNumber map) { rest -= std::min(rest, parts_.maps.weight(map).bytes); });
  return rest;
}

// The ring of a tiered map chooses values to demote, and no keys to evict.
bool Evictor::favours_probation(Domain domain) const {
  return parts_.maps.table()[domain.map].is_tiered == domain.demotes &&
         parts_.domains.favours_probation(domain.map);
}

bool Evictor::may_have_probation() const { return parts_.domains.may_have_probation(); }

void Evictor::drop_probation() { parts_.domains.drop_all(); }

void Evictor::add_ranks(Domain domain, RankSample& sample) {
  const uint64_t work_before = sample.work_max;
  if (domain.map == kNoMap) {
    parts_.eviction.add_ranks(sample, candidates_of_server(settings()),
                              parts_.rosters.for_search(domain));
  } else {
    MapHand::add_ranks(search_in(domain, sample.bar.ranking, false), sample);
  }
  lines_searched_ += work_before - sample.work_max;
}

// A search may end without a round, if no key may go or only spared ones are left.
EvictResult Evictor::evict_at_bar(MapNumber domain, std::span<const Position> spared) {
  EvictResult evicted = EvictResult::kNone;
  if (domain == kNoMap) {
    evicted = evict_by_server_policy(spared, true);
  } else if (parts_.maps.stats(domain).candidates.get() > 0) {
    evicted = evict_from_map(domain, spared, true);
  }
  if (evicted == EvictResult::kNone) sweeps_.end_round({domain});
  return evicted;
}

// The keys under the server's policy are one domain, and each map with an eviction of its own is
// another. The largest domain gives, so a flood evicts itself before it empties the others.
EvictResult Evictor::evict(std::span<const Position> spared) {
  if (!keyspace_.has_maps_) return evict_by_server_policy(spared);
  const MapTable::Sets& sets = parts_.maps.table().sets();
  const MapNumber largest = largest_evictable(sets.evicted_first);
  EvictResult evicted = EvictResult::kNone;
  if (parts_.maps.weight(largest).bytes > bytes_of_server())
    evicted = evict_from_map(largest, spared);
  if (evicted == EvictResult::kNone && candidates_of_server(settings()) > 0)
    evicted = evict_by_server_policy(spared);
  return evicted == EvictResult::kNone ? evict_from_maps(sets.evicted_first, spared) : evicted;
}

MapNumber Evictor::largest_evictable(MapSet maps) const {
  MapNumber largest = kNoMap;
  for_maps(maps, [&](MapNumber map) {
    if (parts_.maps.stats(map).candidates.get() > 0 &&
        parts_.maps.weight(map).bytes > parts_.maps.weight(largest).bytes)
      largest = map;
  });
  return largest;
}

EvictResult Evictor::evict_from_maps(MapSet maps, std::span<const Position> spared) {
  for (MapNumber map = kNoMap; (map = largest_evictable(maps)) != kNoMap; maps &= ~map_bit(map)) {
    if (const EvictResult evicted = evict_from_map(map, spared); evicted != EvictResult::kNone)
      return evicted;
  }
  return EvictResult::kNone;
}

// While no value can go down, each write would evict hundreds of stubs to free its few bytes. A map
// at its limit in keys gives one key for another, so there it does not matter.
bool Evictor::spares_stubs(MapNumber map) const {
  const MapTable& table = parts_.maps.table();
  if (!table[map].is_tiered || parts_.maps.weight(map).cold == 0) return false;
  const auto max_keys = static_cast<int64_t>(table[map].max_keys);
  if (max_keys > 0 && table.load(map).keys.load() >= max_keys) return false;
  return keyspace_.tier()->writer.has_refused_lately();
}

// The counts do not tell how many candidates are hot, unless all keys are candidates. So a sample
// may have a key twice, and only one victim is taken from it.
EvictResult Evictor::evict_hot_key(MapNumber map, std::span<const Position> spared) {
  const MapWeight& weight = parts_.maps.weight(map);
  const uint64_t candidates = parts_.maps.stats(map).candidates.get();
  const uint64_t hot_most = std::min(candidates, weight.keys - weight.cold);
  MapHand& hand = parts_.hands[map];
  MapHand::Search search = search_in({map}, Ranking::kRecency, false);
  search.candidates = hot_most;
  search.spares_stubs = true;
  MapHand::Sample sample;
  for (uint64_t named = 0; named < hot_most && named <= spared.size();) {
    const std::span<MapHand::Candidate> coldest_first = hand.search(search, sample);
    lines_searched_ += hand.lines_of_last_search();
    sweeps_.count_lines({map}, hand.lines_of_last_search(), search.lines_of_round());
    for (const MapHand::Candidate& candidate : coldest_first) {
      Table& t = *static_cast<Table*>(candidate.segment->owner);
      const Found found = t.found_at(candidate.spot);
      const Key key(found->key(), parts_.entries.position_of(*found.slot));
      if (std::ranges::binary_search(spared, key.position)) continue;
      if (parts_.maps.is_reassigning() && keyspace_.reassign_map(t.db(), found))
        return EvictResult::kNotYet;
      take_out(t, key, found);
      sweeps_.count_victim({map}, true, candidates);
      return EvictResult::kYes;
    }
    named += coldest_first.size();
    if (candidates <= weight.cold && hand.finds_only_stubs()) break;
    if (named == 0) return EvictResult::kNotYet;
  }
  return EvictResult::kNone;
}

// Under a limit in bytes, it takes this shard's keys for typical of the map.
bool Evictor::is_large(MapNumber map) const {
  constexpr uint64_t kKeysOfShard = 1024, kKeysOfMap = 8 * kKeysOfShard;
  const uint64_t candidates = parts_.maps.stats(map).candidates.get();
  if (candidates >= kKeysOfShard) return true;
  if (candidates < MapHand::kSampleKeys + 3) return false;  // a whole sample has to remain
  const MapPolicy& policy = parts_.maps.table()[map];
  const MapWeight& weight = parts_.maps.weight(map);
  return policy.max_keys >= kKeysOfMap ||
         policy.max_bytes / kKeysOfMap * weight.keys > weight.bytes;
}

MapHand::Search Evictor::search_in(Domain domain, Ranking ranking, bool is_at_bar) const {
  const MapNumber map = domain.map;
  Bar bar = sweeps_.of(domain).bar();
  if (!is_at_bar || !bar.exists()) bar = {Bar::kNone, ranking, bar.salt};
  return {.segments = parts_.segments,
          .entries = parts_.entries,
          .map = map,
          .policy = parts_.maps.table()[map],
          .candidates = domain.demotes ? parts_.maps.weight(map).tierable
                                       : parts_.maps.stats(map).candidates.get(),
          .tick = sweeps_.tick_of(map),
          .clock = sweeps_.clock_of(map),
          .bar = bar,
          .demotes = domain.demotes,
          .roster = parts_.rosters.for_search(domain)};
}

std::span<MapHand::Candidate> Evictor::find_in_map(const MapHand::Search& search, bool is_at_bar,
                                                   size_t wanted, MapHand::Sample& sample) {
  const Domain domain{search.map, search.demotes};
  const uint64_t lines = search.lines_of_round();
  if (is_at_bar && sweeps_.lines_to_sweep(domain, lines) == 0) return {};
  MapHand& hand = parts_.hands[search.map];
  const std::span<MapHand::Candidate> found = hand.search(search, sample);
  lines_searched_ += hand.lines_of_last_search();
  if (!is_at_bar) return found;
  const auto at_bar = static_cast<size_t>(std::ranges::count_if(
      found, [&](const MapHand::Candidate& each) { return each.rank >= search.bar.least_rank; }));
  const bool has_met_all = found.size() >= search.candidates;
  sweeps_.count_lines(domain, has_met_all ? lines : hand.lines_of_last_search(), lines,
                      search.bar.exists() && at_bar > wanted);
  return found.first(at_bar);
}

// A key that alone is above the limit goes first, since evicting the others could not save it.
bool Evictor::evict_oversized(MapNumber map, std::span<const Position> spared) {
  const auto& noted = oversized_.read()[map];
  if (noted == nullptr) return false;
  Table* const t = keyspace_.table(noted->db);
  const Key key(Bytes(noted->key));
  const Found found = t == nullptr ? Found() : t->find(key);
  const MapPolicy& policy = parts_.maps.table()[map];
  const bool goes = found && parts_.maps.of(t->db(), *found.entry) == map && !found->is_sticky() &&
                    (!policy.only_expiring || found->has_expiry()) && policy.max_bytes > 0 &&
                    keyspace_.weight_of(found).bytes > policy.max_bytes;
  if (goes && std::ranges::binary_search(spared, key.position)) return false;
  if (goes) keyspace_.drop(*t, key, found, Event::kEvicted);
  oversized_.write()[map].reset();
  sweeps_.set_oversized(map, false);
  return goes;
}

// Three victims share the cost of one search, unless a ring saves most searches. A small map gives
// no more than it has to.
// After a sample of spared keys the hand goes on at once: only a whole round of them shows that no
// key may go, and the next call would not know of these.
EvictResult Evictor::evict_from_map(MapNumber map, std::span<const Position> spared,
                                    bool is_at_bar) {
  if (evict_oversized(map, spared)) return EvictResult::kYes;
  if (spares_stubs(map)) {
    const bool rests = is_at_bar && sweeps_.lines_to_sweep({map}, parts_.segments.lines()) == 0;
    return rests ? EvictResult::kNone : evict_hot_key(map, spared);
  }
  const uint64_t candidates = parts_.maps.stats(map).candidates.get();
  KeyDomains::Choice choice;
  if (!parts_.maps.table()[map].is_tiered && parts_.domains.follow_duel(map))
    choice = parts_.domains.choose(map, {candidates, parts_.maps.weight(map).bytes}, spared);
  if (choice.victim) {
    evict_chosen(choice);
    sweeps_.count_victim({map}, false, candidates);
    return EvictResult::kYes;
  }
  const size_t wanted = choice.ranking != Ranking::kBesideRing && is_large(map) ? 3 : 1;
  const MapHand::Search search = search_in({map}, choice.ranking, is_at_bar);
  MapHand::Sample sample;
  size_t victims = 0, named = 0, sorted = 0;
  do {
    for (const MapHand::Candidate& candidate : find_in_map(search, is_at_bar, wanted, sample)) {
      if (victims == wanted) break;
      Table& t = *static_cast<Table*>(candidate.segment->owner);
      const Found found = t.found_at(candidate.spot);
      const Key key(found->key(), parts_.entries.position_of(*found.slot));
      if (std::ranges::binary_search(spared, key.position)) {
        named++;
      } else if (parts_.maps.of(t.db(), *found.entry) != map) {
        keyspace_.reassign_map(t.db(), found);
        sorted++;
      } else {
        take_out(t, key, found);
        sweeps_.count_victim({map}, true, candidates);
        victims++;
      }
    }
    if (victims > 0) return EvictResult::kYes;
    if (is_at_bar) return sweeps_.is_swept({map}) ? EvictResult::kNone : EvictResult::kNotYet;
    if (named == 0 || sorted > 0) return EvictResult::kNotYet;
  } while (named < candidates);
  return EvictResult::kNone;
}

// A shard tells the sweep once a second at most. By frequency the clock is four times as slow, so
// it has room for more rests.
void Evictor::note_need() {
  if (keyspace_.clock_ms() - evicted_ms_ < 1000) return;
  evicted_ms_ = keyspace_.clock_ms();
  sweeps_.end_rest({}, evicted_ms_, periods_per_tick(parts_.eviction));
}

void Evictor::count_victim_of_server(bool is_of_hand) {
  const uint64_t keys = sweeps_.of({}).keys() > 0 ? 0 : candidates_of_server(settings());
  sweeps_.count_victim({}, is_of_hand, keys, periods_per_tick(parts_.eviction));
}

EvictResult Evictor::evict_by_server_policy(std::span<const Position> spared, bool is_at_bar) {
  const EvictionSettings& rule = parts_.eviction.settings();
  if (!rule.evicts() || none_to_evict_at_.get() == changes() + 1) return EvictResult::kNone;
  note_need();
  const bool uses_probation = parts_.domains.follow_duel(kNoMap);
  if (parts_.rosters.members({}) == 0) return EvictResult::kNone;
  const KeyDomains::Choice choice =
      uses_probation
          ? parts_.domains.choose(kNoMap, {candidates_of_server(rule), bytes_of_server()}, spared)
          : KeyDomains::Choice();
  if (choice.victim) {
    evict_chosen(choice);
    count_victim_of_server(false);
    return EvictResult::kYes;
  }
  Eviction::Walk walk{.bar = {.ranking = choice.ranking}, .roster = parts_.rosters.for_search({})};
  const uint64_t lines = walk.roster != nullptr ? walk.roster->slots() : parts_.segments.lines();
  if (is_at_bar) {
    walk.lines_max = sweeps_.lines_to_sweep({}, lines);
    if (walk.lines_max == 0) return EvictResult::kNone;
    if (const Bar bar = sweeps_.of({}).bar(); bar.exists()) walk.bar = bar;
  }
  const EvictResult evicted = evict_by_hand(walk, spared);
  lines_searched_ += walk.passed;
  if (is_at_bar) sweeps_.count_lines({}, walk.passed, lines);
  return evicted;
}

EvictResult Evictor::evict_by_hand(Eviction::Walk& walk, std::span<const Position> spared) {
  constexpr size_t kSparedMax = 64;  // found in one search
  constexpr size_t kLooksMax = 2 * kSparedMax;
  Eviction& eviction = parts_.eviction;
  if (!eviction.is_searching()) search_began_at_ = changes();
  std::vector<Spot> except;  // where `spared` were found
  size_t staying = 0;
  for (size_t looks = 0; looks < kLooksMax && except.size() < kSparedMax; looks++) {
    Eviction::Victim victim;
    switch (eviction.next(walk, &victim, except)) {
      case Eviction::Search::kNone:
        return except.empty() ? end_search() : EvictResult::kNone;
      case Eviction::Search::kNotYet:
        if (!except.empty()) continue;  // the next search would begin by meeting these keys again
        return EvictResult::kNotYet;
      case Eviction::Search::kFound:
        break;
    }
    Table& t = *static_cast<Table*>(victim.segment->owner);
    const Found found = t.found_at(victim.spot);
    const Key key(found->key(), parts_.entries.position_of(*found.slot));
    if (std::ranges::binary_search(spared, key.position)) {
      except.push_back(victim.spot);
      continue;
    }
    if (parts_.maps.is_reassigning() && keyspace_.reassign_map(t.db(), found) &&
        (parts_.maps.table().sets().own_hand & map_bit(found->map())))
      continue;
    if (found->is_sticky() || (eviction.settings().only_expiring && !found->has_expiry())) {
      eviction.spare(victim);
      if (++staying == kSparedMax) eviction.read_entries();
      continue;
    }
    take_out(t, key, found);
    count_victim_of_server(true);
    searches_again_ = false;
    return EvictResult::kYes;
  }
  eviction.begin_search();  // this one has passed over keys that may go for others
  return EvictResult::kNotYet;
}

void Evictor::evict_chosen(const KeyDomains::Choice& choice) {
  take_out(*choice.table, Key(choice.victim->key(), choice.position), choice.victim);
}

// A search has met all keys, and none may go. It may have missed one that has changed meanwhile: a
// second search finds that.
EvictResult Evictor::end_search() {
  const bool changed = changes() != search_began_at_;
  searches_again_ = changed && !searches_again_;
  if (searches_again_) return EvictResult::kNotYet;
  none_to_evict_at_.set(search_began_at_ + 1);
  return EvictResult::kNone;
}

bool Evictor::evict_if_allowed(int db, const Key& key) {
  const Found found = keyspace_.stored(db, key);
  if (!found) return true;
  const MapNumber map = parts_.maps.of(db, *found.entry);
  const MapPolicy& policy = parts_.maps.table()[map];
  const EvictionSettings rule =
      map == kNoMap ? settings() : EvictionSettings{policy.order, policy.only_expiring};
  if (keyspace_.expiry_paused() || !rule.evicts() || found->is_sticky() ||
      (rule.only_expiring && !found->has_expiry()))
    return false;
  take_out(*keyspace_.table(db), key, found);
  return true;
}

// With many shards, the empty tables could fill the memory before background work retires them.
void Evictor::take_out(Table& t, const Key& key, const Found& found) {
  const bool is_expired = keyspace_.reader(t.db()).is_expired(*found.entry);
  keyspace_.drop(t, key, found, is_expired ? Event::kExpired : Event::kEvicted);
  if (t.keys() == 0 && settings().limited) keyspace_.retire_table(t.db());
}

void Evictor::note_weight(int db, const Entry& entry, uint64_t bytes) {
  const uint64_t max_bytes = parts_.maps.table()[entry.map()].max_bytes;
  if (max_bytes == 0 || bytes <= max_bytes) return;
  oversized_.write()[entry.map()] =
      std::make_unique<Oversized>(Oversized{db, std::string(entry.key())});
  sweeps_.set_oversized(entry.map(), true);
}

}  // namespace cobnut
