#include "persist/aof/writer/drain_room.h"

#include <optional>

#include "base/numbers.h"
#include "command_api/changes/effects.h"
#include "keyspace/compression/compressible.h"
#include "server_state/server.h"
#include "types/member_table/member_table.h"
#include "types/stream/stream.h"

namespace cobnut::aof {
namespace {

constexpr uint64_t kLargeCollectionBytes = 256 << 10;
// One pop without its key and its member: a frame, a record, and the checkpoint of a replica.
constexpr uint64_t kPopRecordBytes = 128;
// XREADGROUP has two records, and XACK and XDEL one each. The fifth stands for ids and names.
constexpr uint64_t kRecordsOfStreamEntry = 5;
constexpr size_t kSampledFields = 32;
constexpr uint64_t kRecountPart = 256;  // a collection keeps its cost until it changes by this part

// These leave the size of every collection as it is, except that SET may replace one. The next walk
// of the compactor notices that.
bool is_string_or_ttl_event(Event event) {
  using enum Event;
  return event == kSet || event == kAppend || event == kSetrange || event == kIncrby ||
         event == kDecrby || event == kIncrbyfloat || event == kSetbit || event == kPfadd ||
         event == kExpire || event == kPersist;
}

bool is_large_collection(const Entry& entry) {
  const Type type = entry.type();
  const bool has_pops = type == Type::kList || type == Type::kSet || type == Type::kZset ||
                        type == Type::kHash || type == Type::kStream;
  return has_pops && entry.collection() != nullptr &&
         plain_collection_bytes(entry) > kLargeCollectionBytes;
}

// Each consumer group reads and acknowledges each entry of a stream.
uint64_t elements_to_pop(const Entry& entry) {
  if (entry.type() != Type::kStream) return entry.collection()->elements();
  const auto& stream = static_cast<const StreamValue&>(*entry.collection());
  return stream.length() * std::max<uint64_t>(stream.groups().size(), 1);
}

// The first fields in the order of their hashes are a random sample. The longest one errs upwards.
uint64_t longest_sampled_field(const Entry& hash) {
  uint64_t longest = 0;
  static_cast<const MemberTable&>(*hash.collection())
      .scan(0, kSampledFields, [&](const TableMember& member) {
        longest = std::max<uint64_t>(longest, member.key.size());
      });
  return longest;
}

// The record of a removal from a set, a sorted set or a hash names the member.
uint64_t bytes_of_all_pops(const Entry& entry, uint64_t elements) {
  const uint64_t records = elements * (kPopRecordBytes + entry.key().size());
  if (entry.type() == Type::kList) return records;
  if (entry.type() == Type::kStream) return records * kRecordsOfStreamEntry;
  if (entry.type() == Type::kHash) return records + elements * longest_sampled_field(entry);
  return records + entry.collection()->bytes();
}

bool is_close_to(uint64_t known, uint64_t actual) {
  return beyond(known, actual) + beyond(actual, known) <= known / kRecountPart;
}

}  // namespace

DrainRoom::DrainRoom(Server& server) : server_(server), shards_(server.shards.size()) {}

// ---- any thread

DrainNeed DrainRoom::need() const {
  const uint64_t copied = server_.aof.copied.load();
  return {.copy = copy_.load(),
          .pops = pops_.load(),
          .copied = beyond(copied, copies_from_.load()),
          .to_copy = beyond(copies_until_.load(), copied)};
}

void DrainRoom::begin_copies(uint64_t planned) {
  const uint64_t copied = server_.aof.copied.load();
  copies_from_.store(copied);
  copies_until_.store(copied + planned);
}

void DrainRoom::note_deleted(uint64_t bytes) {
  copies_until_.store(0);
  copies_from_.fetch_add(bytes);
}

void DrainRoom::end_copies() {
  copies_from_.store(kNoCopies);
  copies_until_.store(0);
}

// ---- changes

void DrainRoom::follow(const Effects& effects) {
  const Effects::Change* last = nullptr;
  for (const Effects::Change& change : effects.changes()) {
    if (change.whole == Effects::Change::Whole::kSwapped) return follow_swap(effects);
    if (change.is_whole()) {
      for (const Shard* shard : effects.shards()) recount(shard->lock.id());
    } else if (!is_string_or_ttl_event(change.event) &&
               (last == nullptr || last->db != change.db || last->key.bytes != change.key.bytes)) {
      look_up(server_.shards.index_of(change.key.position), change.db, change.key.bytes);
      last = &change;
    }
  }
}

// Each known or changed key may be in any database now. A swap holds all shards.
void DrainRoom::follow_swap(const Effects& effects) {
  std::vector<std::string> keys;
  for (const Known& known : shards_)
    for (const auto& [name, cost] : known) keys.push_back(std::get<std::string>(name));
  for (const Effects::Change& change : effects.changes())
    if (!change.is_whole()) keys.emplace_back(change.key.bytes);
  const int databases = server_.shards[0]->keyspace.databases();
  for (const Bytes key : keys) {
    const size_t shard = server_.shards.index_of(Key(key).position);
    for (int db = 0; db < databases; db++) look_up(shard, db, key);
  }
}

void DrainRoom::add_if_large(size_t shard, int db, const Entry& entry) {
  if (is_large_collection(entry)) count(shard, db, entry.key(), &entry);
}

void DrainRoom::recount(size_t shard) {
  for (auto next = shards_[shard].begin(); next != shards_[shard].end();) {
    const auto [db, key] = (next++)->first;  // a copy, since the entry may go
    look_up(shard, db, key);
  }
}

// Compression may hide a large list in a small heap.
void DrainRoom::add_all() {
  const uint64_t hidden_bytes = block_totals().saved_bytes;
  for (size_t shard = 0; shard < shards_.size(); shard++) {
    Keyspace& home = server_.shards[shard]->keyspace;
    uint64_t unseen = home.heap().living_bytes();
    for (int db = 0; db < home.databases(); db++) {
      std::optional<Position> cursor = Position{home.first_slot()} << kHashBits;
      while (cursor && unseen > beyond(kLargeCollectionBytes, hidden_bytes)) {
        cursor = home.visit_segment(db, *cursor, [&](Found found) {
          if (found->collection() != nullptr) unseen = beyond(unseen, found->collection()->bytes());
          add_if_large(shard, db, *found.entry);
        });
        if (cursor == 0U) cursor.reset();
      }
    }
  }
}

void DrainRoom::clear() {
  for (Known& known : shards_) known.clear();
  copy_.store(0);
  pops_.store(0);
}

// ---- one key

void DrainRoom::look_up(size_t shard, int db, Bytes key) {
  const Found found = server_.shards[shard]->keyspace.stored(db, Key(key));
  count(shard, db, key, found && is_large_collection(*found.entry) ? found.entry : nullptr);
}

// `entry` is nullptr unless the key has a large collection.
void DrainRoom::count(size_t shard, int db, Bytes key, const Entry* entry) {
  Known& known = shards_[shard];
  auto place = known.find(std::tuple(db, key));
  const MapTable& maps = server_.shards[shard]->keyspace.map_table();
  if (entry == nullptr || (maps.sets().unlogged != 0 && !maps.policy_of(db, key).is_logged)) {
    if (place == known.end()) return;
    replace(place->second, {});
    known.erase(place);
    return;
  }
  if (place == known.end()) place = known.try_emplace({db, std::string(key)}).first;
  const uint64_t copy = plain_collection_bytes(*entry), elements = elements_to_pop(*entry);
  Cost& cost = place->second;
  if (is_close_to(cost.copy, copy) && is_close_to(cost.elements, elements)) return;
  replace(cost, {.copy = copy, .pops = bytes_of_all_pops(*entry, elements), .elements = elements});
}

void DrainRoom::replace(Cost& cost, const Cost& newer) {
  copy_.fetch_add(newer.copy - cost.copy);  // modulo 2^64
  pops_.fetch_add(newer.pops - cost.pops);
  cost = newer;
}

}  // namespace cobnut::aof
