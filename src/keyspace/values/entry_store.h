// Makes, rewrites and frees entries. Only this class writes the layout of entry.h. An entry is one
// block of the shard's pool, of up to 3.1 KiB; longer keys and values have blocks of the large
// allocator. The table is not known here. Owner: the thread that holds the shard.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "base/hash.h"
#include "base/prefetch.h"
#include "keyspace/compression/compressed_values.h"
#include "keyspace/eviction/frequency.h"
#include "keyspace/values/collection.h"
#include "keyspace/values/entry.h"
#include "memory/large.h"
#include "memory/pool.h"
#include "metrics/counters.h"
#include "tier/geometry.h"

namespace cobnut {

namespace tier {
class Tier;
}

// The stubs of one shard. Those of a flushed table count until they are freed. Any thread may read.
struct ColdCounts {
  Counter keys;
  Counter bytes;  // of their values
};

// What an entry is to hold. `key` and `value` may be views into entries of the same store, since
// they are copied before anything is freed.
struct EntryContent {
  Type type = Type::kString;
  Encoding encoding = Encoding::kRaw;
  Bytes key;
  Bytes value;             // the first bytes of the value
  size_t value_bytes = 0;  // its length, at least value.size(); what is beyond is zero
  int64_t expiry_ms = kNoExpiry;
  bool has_map_ttl = false;
  bool will_grow = false;            // a value outside gets room for the next APPEND
  Collection* collection = nullptr;  // instead of a value; the entry takes it over
  // If not 0, the value is not copied: it lies in a block of so many bytes of large_, which the
  // entry takes over. REQUIRES: more than kInlineValueMax of them are used.
  size_t block_bytes = 0;
};

class EntryStore {
 public:
  // With the standard allocator entries come from malloc as well.
  EntryStore(PagePool& pages, LargeAllocator& large)
      : pool_(pages, &large == &large_allocator(AllocatorKind::kStandard) ? Pool::Source::kHeap
                                                                          : Pool::Source::kPages),
        large_(large),
        heap_(large) {}
  EntryStore(const EntryStore&) = delete;
  EntryStore& operator=(const EntryStore&) = delete;
  ~EntryStore();

  Entry* at(Handle handle) const { return reinterpret_cast<Entry*>(pool_.at(handle)); }
  Position position_of(Handle handle) const {
    const Bytes key = at(handle)->key();
    return position_of_ == nullptr ? key_position(key) : position_of_(key);
  }
  // Its position without the slot.
  Position hash_of(Handle handle) const {
    const Bytes key = at(handle)->key();
    return position_of_ == nullptr ? key_hash(key) : position_of_(key) & kHashMask;
  }

  Handle create(const EntryContent& content);  // kNoHandle: no memory
  // The same for an entry that replaces another one of its key. It keeps the map, the location,
  // whether eviction spares the key, and the last use, unless the change counts as one.
  Handle create_successor(Handle old, const EntryContent& content);
  // The same for the same value in another form. It always keeps the last use.
  Handle create_twin(Handle old, const EntryContent& content);
  void destroy(Handle handle);  // a Collection is discarded

  // Writes other content for the same key into the block of the entry. False: it needs another
  // block, and nothing changed. A stub or a compressed value always comes and goes with its entry.
  bool overwrite(Handle handle, const EntryContent& content);
  // Gives the entry another expiry. Returns its handle, which changes if the entry needs another
  // block. kNoHandle: no memory, nothing changed.
  Handle with_expiry(Handle handle, int64_t expiry_ms, bool is_map_ttl = false);
  Handle with_room_for_location(Handle handle);  // the same for Entry::location()
  void make_room_for_locations(bool makes) {
    location_flag_ = makes ? kHasLocation : 0;
  }  // in new entries
  // Resizes the value to `bytes`, with room to grow, and returns where it is. The old content is
  // kept, the rest is zero. *handle changes if the entry moves. nullptr: no memory, nothing
  // changed.
  char* resize_value(Handle* handle, Encoding encoding, size_t bytes);
  void set_integer(Handle handle, int64_t value);
  void note_members_expire(Handle handle);
  void set_sticky(Handle handle, bool is_sticky);  // Entry::is_sticky()
  void set_map(Entry* entry, MapNumber map) const;
  void set_map_ttl(Entry* entry, bool is_map_ttl) const;  // Entry::has_map_ttl()
  // Another entry has taken over the Collection or the block of this one, which may only be
  // destroyed now.
  void forget_value(Handle handle);
  // Strings of more than kInlineValueMax bytes, which have a block outside of the entry.
  bool has_long_value(Handle handle) const { return (at(handle)->flags() & kLargeValue) != 0; }
  size_t long_value_bytes() const { return large_bytes_; }  // of all, and of long keys
  // Gives a long value another block, if the heap sooner gets pages free by that. False: it stays.
  bool move_long_value(Handle handle);
  // Blocks for EntryContent::block_bytes. nullptr: no memory.
  char* allocate_block(size_t bytes) { return large_.allocate(bytes); }
  bool allocates_by(const LargeAllocator& allocator) const { return &allocator == &large_; }
  void discard_block(char* block, size_t bytes) { heap_.discard(block, bytes); }
  // Whether a use of the entry has to be noted: reads do not take the line away from other cores.
  bool is_use_new(const Entry& entry) const { return entry.access() != access_seen_; }
  // Notes it by note_time() if only_times(), else by touch(). That is false if it does not count.
  bool only_times() const { return only_times_; }
  void note_time(Entry* entry) const { entry->set_time_of_use(access_now_); }
  bool touch(Entry* entry) const {
    if (touching_) touch_at(entry, clock_s_);
    return touching_;
  }
  // The same two for a reader, which has a clock of its own. They use only the entry's header.
  bool is_use_new_at(const Entry& entry, uint32_t clock_s) const {
    return each_use_is_new_ || entry.access() != (clock_s & kAccessMask);
  }
  void touch_at(Entry* entry, uint32_t clock_s) const;
  // `by_frequency`: the maps, kNoMap among them, whose entries keep how often they are used, not
  // when. `each`: each use is new.
  void count_uses(MapSet by_frequency, bool each, const FrequencyRule& rule);
  bool counts_uses(const Entry& entry) const { return (by_frequency_ & map_bit(entry.map())) != 0; }
  void begin_use(Entry* entry) const;  // as that of a new key in its map
  uint32_t frequency(const Entry& entry) const;
  void set_frequency(Entry* entry, uint32_t frequency) const;
  void set_idle_seconds(Entry* entry, uint32_t seconds) const;  // at most 2^24 - 1
  uint32_t idle_seconds(const Entry& entry) const {
    return entry.idle_seconds(int64_t{clock_s_} * 1000);
  }
  void set_touching(bool touching) {  // false: no use counts
    touching_ = touching;
    only_times_ = touching && !each_use_is_new_;
    changes_are_uses_ = touching && by_frequency_ == 0;
  }
  // How many bytes of an entry a batch prefetches: the mean size of a block when look_at_sizes()
  // was last called. The size of the entry itself is not known before it is read.
  size_t prefetch_bytes() const { return prefetch_bytes_; }
  void look_at_sizes(size_t entries) {
    const size_t mean = entries == 0 ? 0 : pool_.used_bytes() / entries;
    prefetch_bytes_ = std::clamp(mean, kPrefetchMin, kPrefetchMax);
  }
  uint32_t clock_s() const { return clock_s_; }
  void set_clock_ms(int64_t clock_ms) {  // monotonic: access times serve to tell idle times
    clock_s_ = static_cast<uint32_t>(clock_ms / 1000);
    access_now_ = access_flag_ != 0 ? FrequencyRule::word(clock_s_ / 60, FrequencyRule::kOfNewKey)
                                    : clock_s_ & kAccessMask;
    access_seen_ = each_use_is_new_ ? kNeverSeen : access_now_;
  }

  // -- cold values. The store counts each stub in its segment, from create() to destroy() (T2).
  void use_tier(tier::Tier& tier);
  tier::Tier* tier() const { return tier_; }
  const ColdCounts& cold_counts() const { return cold_counts_; }
  // Whether the value is in memory, and the tier could take it. False without a tier.
  bool is_tierable(const Entry& entry, size_t least_bytes = tier::kValueBytesMin) const;
  void readdress(Entry* entry, uint64_t address);  // REQUIRES: its new segment is pinned
  // A copy of a stub outside of the pool. With a `value`, it points to that in place of the stub.
  static std::unique_ptr<Entry[]> detach(const Entry& stub, Bytes value = {});

  CollectionHeap& heap() { return heap_; }
  const CollectionHeap& heap() const { return heap_; }

  const CompressedValues& compressed_values() const { return compressed_values_; }

  size_t bytes_for(const EntryContent& content) const;  // create() would take so many for a string.
  size_t bytes_of(Handle handle) const;                 // of one entry, with what lies outside
  size_t own_bytes_of(Handle handle) const;             // the same without its Collection
  // Without what was discarded and waits to be freed.
  size_t used_bytes() const { return pool_.used_bytes() + large_bytes_ + heap_.living_bytes(); }
  // By how much it has changed since the last call, modulo 2^64.
  size_t take_change() { return used_bytes() - std::exchange(used_bytes_taken_, used_bytes()); }
  // The part of used_bytes() that flushed tables still have (retired_tables.h).
  size_t retired_bytes() const { return retired_bytes_; }
  void add_retired_bytes(size_t bytes) { retired_bytes_ += bytes; }  // modulo 2^64
  void prefetch_account() const { prefetch(&large_bytes_); }
  size_t metadata_bytes() const { return pool_.metadata_bytes(); }
  size_t committed_bytes() const {
    return pool_.committed_bytes() + large_bytes_ + heap_.used_bytes();
  }
  Pool& pool() { return pool_; }
  const Pool& pool() const { return pool_; }

  // Tests only: another function from key to position, to make keys that no split can separate.
  void set_position_function(Position (*function)(Bytes key)) { position_of_ = function; }

 private:
  Handle create(const EntryContent& content, uint16_t flags);
  void count_form(const Entry& entry);
  void uncount_form(const Entry& entry);
  void inherit(Entry* entry, const Entry& before, bool with_use) const;
  Handle reshape(Handle handle, uint16_t flags, int64_t expiry_ms);
  char* allocate_large(size_t bytes);
  void release_large(char* block, size_t bytes);
  void write(char* block, const struct EntryShape& shape, const EntryContent& content,
             ExternalBlock key_outside, ExternalBlock value_outside) const;
  Entry* resize_inline(Handle* handle, size_t bytes);
  bool stop_sharing(Entry* entry);
  bool grow_outside(Entry* entry, size_t bytes);
  void set_access(Entry* entry) const;
  static uint32_t frequency_word(const Entry& entry, uint32_t clock_s);

  // Bytes. Since a block begins anywhere in a cache line, these reach 2 to 5 lines.
  static constexpr size_t kPrefetchMin = 65, kPrefetchMax = 257;
  static constexpr uint32_t kNeverSeen = UINT32_MAX;  // no entry has this access

  // One cache line with the first fields of the pool: all that a reader needs.
  alignas(64) size_t prefetch_bytes_ = kPrefetchMin;
  uint32_t access_seen_ = 0;    // an entry that has it was used at this time already
  uint32_t access_now_ = 0;     // what a new entry gets
  uint32_t clock_s_ = 0;        // monotonic
  uint16_t access_flag_ = 0;    // of a new entry: kCountsUses if keys outside of maps count uses
  uint16_t location_flag_ = 0;  // of a new entry: kHasLocation while the log is on
  MapSet by_frequency_ = 0;
  bool touching_ = true;
  bool each_use_is_new_ = false;
  bool only_times_ = true;  // touching_ && !each_use_is_new_
  // Whether a change notes the time as a use. By frequency, the lookup before it was counted.
  bool changes_are_uses_ = true;
  FrequencyRule frequency_rule_;
  Pool pool_;

  // One cache line with the first fields of the heap: the rest of the account.
  alignas(64) size_t large_bytes_ = 0;  // what the blocks outside really hold
  size_t retired_bytes_ = 0;
  size_t used_bytes_taken_ = 0;
  LargeAllocator& large_;
  CollectionHeap heap_;

  Position (*position_of_)(Bytes key) = nullptr;  // key_position()
  CompressedValues compressed_values_;
  tier::Tier* tier_ = nullptr;
  size_t tierable_bytes_max_ = 0;
  ColdCounts cold_counts_;
};

}  // namespace cobnut
