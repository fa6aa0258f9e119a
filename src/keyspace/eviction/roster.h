// Lists the keys of a domain (sweep.h) that is a small share of a shard. The domain's hand and its
// surveys then walk over this "roster", and not over the hash table. So the cost of a victim does
// not depend on the other keys. A "member" is a key that the domain's policy may evict or demote.
//
// Invariants:
// - Only a search for a victim begins a roster. A domain that never evicts has none.
// - A roster is dropped when its domain is no longer small, when the policies or the maps change,
//   and at a flush. The hand then walks over the table again, and may begin a new roster.
// - From its beginning, a roster hears of every key that becomes a member or stops being one. So it
//   never lists another key. Each search adds the older members of a few segments, and no hand uses
//   the roster until that walk is complete.
// - A complete roster lists every member. Keys whose positions agree in kPlacingMask are "twins",
//   and share an item. It stands only for a twin that is a member, and stays while there is one.
// - An item names a position and a table. It stays valid when segments or entries move, and after
//   SWAPDB.
// - A complete roster without members takes no memory.
//
// Cost: 11 to 32 bytes for each member, plus 64 bytes. They count for maxmemory.
// Owner: the thread that holds the shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <memory>
#include <vector>

#include "keyspace/eviction/sweep.h"
#include "keyspace/table/segment.h"
#include "keyspace/values/entry_store.h"

namespace cobnut {

class Keyspace;
struct KeyspaceParts;
class ShardRosters;
class Table;

// A hash set with linear probing. The hand passes its slots in the place of the table's lines.
class Roster {
 public:
  // The memory counts as that of the shard's tables while this object lives.
  Roster(Domain domain, const ShardRosters& owner);
  ~Roster();
  Roster(const Roster&) = delete;
  Roster& operator=(const Roster&) = delete;

  void add(const Table& table, Position position);  // does nothing if the key is listed
  // Does nothing if the key is not listed. REQUIRES: the key is still in the table.
  void remove(const Table& table, Position position, const Entry& entry);
  uint32_t size() const { return size_; }
  uint32_t slots() const { return slots_; }

  struct Member {
    Segment* segment = nullptr;
    Spot spot;  // empty for a free slot
  };
  Member at(uint32_t slot) const;
  Member at_hand() const { return at(hand_); }
  // Moves the hand to the next slot. Returns true if that ends a round.
  bool advance();

 private:
  friend class ShardRosters;

  uint32_t first_slot_of(uint64_t item) const;
  uint32_t slot_of_item(uint64_t item) const;
  bool lists_twin_of(const Table& table, Position position, const Entry& entry) const;
  void resize(uint32_t slots);

  const ShardRosters& owner_;
  std::unique_ptr<uint64_t[]> items_;
  uint32_t slots_ = 0, size_ = 0, hand_ = 0;
  // The walk that adds the older members continues in this table, at this position.
  uint32_t walk_table_ = 0;
  Position walk_from_ = 0;
  const Domain domain_;
  bool is_complete_ = false;
};

// The rosters of one shard.
class ShardRosters {
 public:
  ShardRosters(Keyspace& keyspace, KeyspaceParts& parts) : keyspace_(keyspace), parts_(parts) {}

  // -- Keyspace calls these.
  // Call it after a key was added, or a change may have affected whether it is a member.
  void note_change(const Table& table, Position position, const Entry& entry) {
    if (any()) [[unlikely]]
      update(table, position, entry, true);
  }
  void note_change(const Table& table, const Found& found);  // This form hashes the key.
  void note_removal(const Table& table, Position position, const Entry& entry) {
    if (any()) [[unlikely]]
      update(table, position, entry, false);
  }
  void drop_all();

  // -- Eviction calls these.
  // Returns the number of members. For the server's domain it may also count sticky keys.
  uint64_t members(Domain domain) const;
  // Returns the roster that the next search is to walk over, or nullptr for the table. It begins,
  // fills or drops the roster as needed. The result is valid until a key changes.
  Roster* for_search(Domain domain);

 private:
  friend class Roster;

  static_assert(Domain::kCount <= 64);
  static uint64_t bit_of(Domain domain) { return uint64_t{1} << domain.index(); }

  bool any() const { return kept_ != 0; }
  bool keeps(Domain domain) const { return (kept_ & bit_of(domain)) != 0; }
  uint64_t expiring_in_tables() const;
  bool is_small(Domain domain) const;
  MapNumber domain_of(const Entry& entry) const;
  bool is_member(Domain domain, const Entry& entry) const;
  Roster* prepare_search(Domain domain);
  Roster* find(Domain domain);
  Roster& begin(Domain domain);
  void release(Domain domain);
  void drop(Domain domain);
  void fill_some(Roster& roster);
  void update(const Table& table, Position position, const Entry& entry, bool exists);
  void add(Domain domain, const Table& table, Position position);
  void remove(Domain domain, const Table& table, Position position, const Entry& entry);

  // A bit for each domain that has a roster. If `rosters_` lacks it, it is complete and empty.
  uint64_t kept_ = 0;
  std::forward_list<Roster> rosters_;
  Keyspace& keyspace_;
  KeyspaceParts& parts_;
};

}  // namespace cobnut
