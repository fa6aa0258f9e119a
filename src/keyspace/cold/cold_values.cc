#include "keyspace/cold/cold_values.h"

#include <algorithm>

#include "keyspace/hashes/packed_hash.h"
#include "keyspace/keyspace_parts.h"
#include "tier/tier.h"

namespace cobnut {

// ---- demotion

DemoteResult ColdValues::demote_coldest(MapSet maps) {
  const ShardMaps& known = parts_.maps;
  MapNumber map = kNoMap;
  for_maps(maps & known.table().sets().tiered, [&](MapNumber each) {
    if (known.weight(each).tierable_bytes > known.weight(map).tierable_bytes) map = each;
  });
  return map == kNoMap ? DemoteResult::kNone : demote_in(map, false);
}

DemoteResult ColdValues::demote_at_bar(MapNumber map) {
  const bool has_values =
      parts_.maps.table()[map].is_tiered && parts_.maps.weight(map).tierable > 0;
  const DemoteResult demoted = has_values ? demote_in(map, true) : DemoteResult::kNone;
  if (demoted == DemoteResult::kNone) parts_.sweeps.end_round({map, true});
  const bool is_swept = demoted == DemoteResult::kNotYet && parts_.sweeps.is_swept({map, true});
  return is_swept ? DemoteResult::kNone : demoted;
}

// Three values share the cost of one search, as in eviction.
DemoteResult ColdValues::demote_in(MapNumber map, bool is_at_bar) {
  const ShardMaps& known = parts_.maps;
  const Domain domain{map, true};
  const uint64_t candidates = known.weight(map).tierable;
  const auto demote_victim = [&](int db, Found found, bool is_of_hand) {
    const DemoteResult demoted = demote(db, found);
    if (demoted == DemoteResult::kYes) parts_.sweeps.count_victim(domain, is_of_hand, candidates);
    return demoted;
  };
  KeyDomains::Choice choice;
  if (parts_.domains.follow_duel(map))
    choice = parts_.domains.choose(map, {candidates, known.weight(map).tierable_bytes});
  if (choice.victim) return demote_victim(choice.table->db(), choice.victim, false);
  const size_t wanted_most = candidates >= 256 ? 3 : 1;
  MapHand::Sample sample;
  const std::span<MapHand::Candidate> coldest_first = parts_.evictor.find_in_map(
      parts_.evictor.search_in(domain, choice.ranking, is_at_bar), is_at_bar, wanted_most, sample);
  const size_t wanted = std::min(wanted_most, coldest_first.size());
  for (const MapHand::Candidate& candidate : coldest_first.first(wanted)) {
    const Table& table = *static_cast<Table*>(candidate.segment->owner);
    const Found found = table.found_at(candidate.spot);
    if (found->is_cold()) continue;                   // the sample has it twice
    if (known.of(table.db(), *found.entry) != map) {  // M1
      keyspace_.reassign_map(table.db(), found);
    } else if (const DemoteResult demoted = demote_victim(table.db(), found, true);
               demoted != DemoteResult::kYes) {
      return demoted;
    }
  }
  return wanted == 0 ? DemoteResult::kNotYet : DemoteResult::kYes;
}

DemoteResult ColdValues::demote_anyway(int db, const Key& key) {
  const Found found = keyspace_.stored(db, key);
  return found && parts_.entries.is_tierable(*found.entry, 1) ? demote(db, found)
                                                              : DemoteResult::kNone;
}

// A compressed value goes down as plain text (Z1).
DemoteResult ColdValues::demote(int db, Found found) {
  TextBuffer buffer;
  const Bytes value = found->is_compressed() ? found->text(buffer) : found->bytes();
  const std::optional<tier::SegmentWriter::Appended> appended =
      keyspace_.tier()->writer.append(tier::Lane::kDemoted, found->key(), value);
  if (!appended) return DemoteResult::kNoRoom;
  const auto long_ago = static_cast<uint8_t>(cold_round() - 2);
  return make_stub(db, found, appended->stub, long_ago) ? DemoteResult::kYes : DemoteResult::kNone;
}

bool ColdValues::make_stub(int db, Found found, tier::Stub stub, uint8_t round) {
  stub.round = round;
  stub.is_embstr = found->encoding() == Encoding::kEmbstr ||
                   (found->is_compressed() && stub.value_bytes <= kEmbstrMax);
  char packed[sizeof(tier::Stub::Packed) + sizeof(PackedHashHeader)];
  char* end = std::ranges::copy(stub.pack(), packed).out;
  if (found->is_packed_hash()) end += found->stored().copy(end, sizeof(PackedHashHeader));
  return keyspace_.change_form(db, found,
                               content_in_form(*found.entry, Encoding::kCold, {packed, end}));
}

// ---- promotion

bool ColdValues::swap_in(int db, Found stub, const tier::ValueLoad& load) {
  ASSERT_EQ(stub->stub().address, load.stub().address);
  return keyspace_.change_form(db, stub,
                               content_in_form(*stub.entry, stub->hot_encoding(), load.value()));
}

tier::Fault ColdValues::promote_in_place(int db, const Key& key) {
  const Found found = keyspace_.stored(db, key);
  if (!found || !found->is_cold()) return tier::Fault::kNone;
  const tier::LoadPointer load = keyspace_.tier()->read_in_place(found->stub());
  if (!load->has_value()) return load->fault();
  return swap_in(db, found, *load) ? tier::Fault::kNone : tier::Fault::kNoMemory;
}

// It compares the bytes, so that it need not trust what a command says of itself.
Found ColdValues::find_unchanged(int db, const Key& key, Type type, const tier::ValueLoad& load) {
  const Found found = keyspace_.stored(db, key);
  const bool is_same = found && found->type() == type && !found->is_cold_or_compressed() &&
                       found->encoding() != Encoding::kInt && found->collection() == nullptr &&
                       found->stored() == load.value();
  return is_same ? found : Found();
}

// Without memory for the stub, the value stays.
void ColdValues::put_back(int db, Found found, const tier::ValueLoad& load) {
  make_stub(db, found, load.stub(), cold_round());
}

void ColdValues::keep(int db, Found found) {
  if (!keyspace_.compresses() || found->type() != Type::kString) return;
  const MapNumber map = parts_.maps.of(db, *found.entry);
  if (!parts_.compressor.may_shrink(map, *found.entry)) return;
  TextBuffer compressed;
  EntryContent content = content_in_form(*found.entry, found->encoding(), found->bytes());
  parts_.compressor.compress_old(map, content, compressed);
  if (content.encoding == Encoding::kCompressed) keyspace_.change_form(db, found, content);
}

uint8_t ColdValues::cold_round() const {
  return parts_.sweeps.all().cold_round.load(std::memory_order_relaxed);
}

// The last surveys tell how many values are in memory.
bool ColdValues::note_read(const tier::Stub& stub) {
  const bool is_recent = static_cast<uint8_t>(cold_round() - stub.round) <= 1;
  uint64_t values = 0;
  for_maps(parts_.maps.table().sets().tiered, [&](MapNumber map) {
    values += parts_.sweeps.of({map, true}).keys();
  });
  Sweeps& all = parts_.sweeps.all();
  uint64_t reads = all.cold_reads.fetch_add(1, std::memory_order_relaxed) + 1;
  if (reads > std::max(values, parts_.maps.tierable_keys.get()) / 2 &&
      all.cold_reads.compare_exchange_strong(reads, 0, std::memory_order_relaxed))
    all.cold_round.fetch_add(1, std::memory_order_relaxed);
  return is_recent;
}

// ---- for the collector

ColdValues::FoundStub ColdValues::find_stub(const Key& key, uint64_t address) {
  for (int db = 0; db < keyspace_.databases(); db++) {
    const Found found = keyspace_.stored(db, key);
    if (found && found->is_cold() && found->stub().address == address) return {db, found};
  }
  return {};
}

void ColdValues::readdress(Found stub, uint64_t address) {
  parts_.entries.readdress(stub.entry, address);
  note_change(stub, true);
}

// ---- for Keyspace

void ColdValues::note_change(Found found, bool was_cold) {
  if (found->is_cold())
    keyspace_.tier()->segments.add_tags(found->stub().address, sweep_tags_of(*found.entry));
  if (found->is_cold() == was_cold || !parts_.maps.table()[found->map()].is_tiered) return;
  const Spot spot = Spot::of(found.slot);
  // For probation, the stub counts as the value's ghost, so the next use makes the key kSettled.
  was_cold ? MapHand::begin_use(spot, parts_.sweeps.tick_of(found->map()), Uses::kHitOnce)
           : MapHand::mark_stub(spot);
}

}  // namespace cobnut
