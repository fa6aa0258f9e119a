// Creates, rewrites and frees entries. Only this class writes the layout that entry.h describes. An
// entry is one block of the shard's pool, of up to 3.1 KiB. Longer keys and values get separate
// blocks from the large allocator. This class knows nothing of the hash table.
//
// Owner: the thread that holds the shard.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "base/hash.h"
#include "base/prefetch.h"
#include "keyspace/compression/compressed_values.h"
#include "keyspace/eviction/frequency.h"
#include "keyspace/hashes/shard_layouts.h"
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

// Counts the keys of one shard whose values are on the SSD. The keys of a flushed table count until
// they are freed. Any thread may read the counters.
struct ColdCounts {
  Counter keys;
  Counter bytes;  // total size of these keys' values
};

// The content for a new or rewritten entry. `key` and `value` may be views into entries of the same
// store, since they are copied before anything is freed.
struct EntryContent {
  Type type = Type::kString;
  Encoding encoding = Encoding::kRaw;
  Bytes key;
  Bytes value;  // the value, or only its beginning (see value_bytes)
  // Full length of the value, at least value.size(). The bytes after `value` are filled with zeros.
  size_t value_bytes = 0;
  int64_t expiry_ms = kNoExpiry;
  bool has_map_ttl = false;
  bool will_grow = false;  // gives a value in an external block spare capacity for APPEND
  // A large collection to store instead of `value`. The entry takes ownership of it.
  Collection* collection = nullptr;
  // If this is not 0, `value` is not copied. It points to a block of this size from the store's
  // large allocator, and the entry takes ownership of that block.
  // REQUIRES: the value is longer than kInlineValueMax.
  size_t block_bytes = 0;
};

// Returns the content of `entry` with the same value in another form, for Keyspace::change_form().
EntryContent content_in_form(const Entry& entry, Encoding encoding, Bytes value);

class EntryStore {
 public:
  // If `large` is the standard allocator, then the entries come from malloc too.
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
  // Returns the position of the entry's key with the hash slot left at 0.
  Position hash_of(Handle handle) const {
    const Bytes key = at(handle)->key();
    return position_of_ == nullptr ? key_hash(key) : position_of_(key) & kHashMask;
  }

  Handle create(const EntryContent& content);  // returns kNoHandle if memory runs out
  // Like create(), for an entry that replaces `old` under the same key. The new entry inherits the
  // map, the log location and the sticky flag. It also inherits the access field, unless the change
  // counts as a use of the key.
  Handle create_successor(Handle old, const EntryContent& content);
  // Like create_successor(), for the same value in another form, such as compressed or cold. The
  // new entry always inherits the access field.
  Handle create_reencoded(Handle old, const EntryContent& content);
  void destroy(Handle handle);  // frees the entry, and discards its Collection if it has one

  // Overwrites the entry in place with new content for the same key. Returns false, and changes
  // nothing, if the content needs another block. It always returns false if the old or the new
  // value is cold, compressed or a packed hash.
  bool overwrite(Handle handle, const EntryContent& content);
  // Sets the entry's expiry time. Returns its handle, which changes if the entry needs another
  // block. Returns kNoHandle, and changes nothing, if memory runs out.
  Handle with_expiry(Handle handle, int64_t expiry_ms, bool is_map_ttl = false);
  // Adds room for Entry::location(). Returns a handle as with_expiry() does.
  Handle with_room_for_location(Handle handle);
  // Sets whether new entries get room for a log location.
  void make_room_for_locations(bool makes) { location_flag_ = makes ? kHasLocation : 0; }
  // Resizes the value to `bytes`, with spare capacity, and returns a pointer to it. The old content
  // is kept, and new bytes are zero. *handle changes if the entry moves. Returns nullptr, and
  // changes nothing, if memory runs out.
  char* resize_value(Handle* handle, Encoding encoding, size_t bytes);
  void set_integer(Handle handle, int64_t value);
  void set_members_expire(Handle handle, bool do_expire);
  void set_sticky(Handle handle, bool is_sticky);  // see Entry::is_sticky()
  void set_map(Entry* entry, MapNumber map) const;
  void set_map_ttl(Entry* entry, bool is_map_ttl) const;  // see Entry::has_map_ttl()
  // Makes the entry give up its Collection or external value without freeing it, because another
  // owner has taken it over. After this call the entry may only be destroyed.
  void forget_value(Handle handle);
  // Whether the value is longer than kInlineValueMax, and so has a block outside of the entry.
  bool has_long_value(Handle handle) const { return (at(handle)->flags() & kLargeValue) != 0; }
  // Returns the total size of the external blocks of all long values and long keys.
  size_t long_value_bytes() const { return large_bytes_; }
  // Moves a long value to another block, if that helps the heap to free pages. Returns false if the
  // value was not moved.
  bool move_long_value(Handle handle);
  // Allocates a block for EntryContent::block_bytes. Returns nullptr if memory runs out.
  char* allocate_block(size_t bytes) { return large_.allocate(bytes); }
  bool allocates_by(const LargeAllocator& allocator) const { return &allocator == &large_; }
  void discard_block(char* block, size_t bytes) { heap_.discard(block, bytes); }
  // Whether a use of the entry has to be recorded. Skipping a needless write lets other cores keep
  // their copies of the cache line.
  bool is_use_new(const Entry& entry) const { return entry.access() != access_seen_; }
  // To record a use, call note_time() if only_times() is true, and touch() otherwise. touch()
  // returns false if uses do not count at present (set_touching()).
  bool only_times() const { return only_times_; }
  void note_time(Entry* entry) const { entry->set_time_of_use(access_now_); }
  bool touch(Entry* entry) const {
    if (touching_) touch_at(entry, clock_s_);
    return touching_;
  }
  // The variants of is_use_new() and touch() for a reader, which passes its own clock. They access
  // only the entry's header.
  bool is_use_new_at(const Entry& entry, uint32_t clock_s) const {
    return each_use_is_new_ || entry.access() != (clock_s & kAccessMask);
  }
  void touch_at(Entry* entry, uint32_t clock_s) const;
  // Configures how uses are recorded. Entries of the maps in `by_frequency`, which may include
  // kNoMap, keep an LFU counter instead of a time. If `each` is set, is_use_new() is always true.
  void count_uses(MapSet by_frequency, bool each, const FrequencyRule& rule);
  bool counts_uses(const Entry& entry) const { return (by_frequency_ & map_bit(entry.map())) != 0; }
  void begin_use(Entry* entry) const;  // resets the access field to that of a new key in its map
  uint32_t frequency(const Entry& entry) const;
  void set_frequency(Entry* entry, uint32_t frequency) const;
  void set_idle_seconds(Entry* entry, uint32_t seconds) const;  // `seconds` is at most 2^24 - 1
  uint32_t idle_seconds(const Entry& entry) const {
    return entry.idle_seconds(int64_t{clock_s_} * 1000);
  }
  void set_touching(bool touching) {  // while this is false, accesses do not count as uses
    touching_ = touching;
    only_times_ = touching && !each_use_is_new_;
    changes_are_uses_ = touching && by_frequency_ == 0;
  }
  // Returns how many bytes of an entry a batch should prefetch. That is the mean block size at the
  // last call of look_at_sizes(), because an entry's own size is unknown until it is read.
  size_t prefetch_bytes() const { return prefetch_bytes_; }
  void look_at_sizes(size_t entries) {
    const size_t mean = entries == 0 ? 0 : pool_.used_bytes() / entries;
    prefetch_bytes_ = std::clamp(mean, kPrefetchMin, kPrefetchMax);
  }
  uint32_t clock_s() const { return clock_s_; }
  // Takes the monotonic time, since access times serve to compute idle times.
  void set_clock_ms(int64_t clock_ms) {
    clock_s_ = static_cast<uint32_t>(clock_ms / 1000);
    access_now_ = access_flag_ != 0 ? FrequencyRule::word(clock_s_ / 60, FrequencyRule::kOfNewKey)
                                    : clock_s_ & kAccessMask;
    access_seen_ = each_use_is_new_ ? kNeverSeen : access_now_;
  }

  // -- cold values
  // From create() to destroy(), each stub is counted in the tier segment that holds its value (T2).
  void use_tier(tier::Tier& tier);
  tier::Tier* tier() const { return tier_; }
  const ColdCounts& cold_counts() const { return cold_counts_; }
  // Whether the value is in memory and could be moved to the SSD tier. Returns false if there is no
  // tier.
  bool is_tierable(const Entry& entry, size_t least_bytes = tier::kValueBytesMin) const;
  // Points a stub at its value's new address in the tier. REQUIRES: the tier segment of that
  // address is pinned.
  void readdress(Entry* entry, uint64_t address);
  // Returns a copy of a cold entry, allocated outside of the pool. If `value` is given, the copy
  // points to that value instead of holding the stub.
  static std::unique_ptr<Entry[]> detach(const Entry& stub, Bytes value = {});

  CollectionHeap& heap() { return heap_; }
  const CollectionHeap& heap() const { return heap_; }

  const CompressedValues& compressed_values() const { return compressed_values_; }
  ShardLayouts& layouts() { return layouts_; }

  // Returns how much memory create() would use for this string.
  size_t bytes_for(const EntryContent& content) const;
  // Returns the memory of one entry, including its external blocks and its Collection.
  size_t bytes_of(Handle handle) const;
  size_t own_bytes_of(Handle handle) const;  // like bytes_of(), but without the Collection
  // Returns the memory of all entries, except for discarded values that wait to be freed.
  size_t used_bytes() const { return pool_.used_bytes() + large_bytes_ + heap_.living_bytes(); }
  // Returns how much used_bytes() has changed since the last call, modulo 2^64.
  size_t take_change() { return used_bytes() - std::exchange(used_bytes_taken_, used_bytes()); }
  // Returns the part of used_bytes() that belongs to flushed tables (retired_tables.h).
  size_t retired_bytes() const { return retired_bytes_; }
  // Adds modulo 2^64, so a caller can also subtract.
  void add_retired_bytes(size_t bytes) { retired_bytes_ += bytes; }
  void prefetch_account() const { prefetch(&large_bytes_); }
  size_t metadata_bytes() const { return pool_.metadata_bytes(); }
  size_t committed_bytes() const {
    return pool_.committed_bytes() + large_bytes_ + heap_.used_bytes();
  }
  Pool& pool() { return pool_; }
  const Pool& pool() const { return pool_; }

  // Replaces the function from key to position. Tests use it to make keys that no split can
  // separate.
  void set_position_function(Position (*function)(Bytes key)) { position_of_ = function; }

 private:
  Handle create(const EntryContent& content, uint16_t flags);
  void count_form(Entry& entry);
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

  // The limits of prefetch_bytes(). Since a block may begin anywhere in a cache line, they cover 2
  // to 5 lines.
  static constexpr size_t kPrefetchMin = 65, kPrefetchMax = 257;
  static constexpr uint32_t kNeverSeen = UINT32_MAX;  // a value that no access field can have

  // The following fields share one cache line with the first fields of pool_. That line is all that
  // a reader needs.
  alignas(64) size_t prefetch_bytes_ = kPrefetchMin;
  uint32_t access_seen_ = 0;  // a use of an entry whose access field equals this needs no recording
  uint32_t access_now_ = 0;   // the access field for a new entry
  uint32_t clock_s_ = 0;      // monotonic time in seconds
  // Flag for new entries. It is kCountsUses if keys outside of maps use LFU, and 0 otherwise.
  uint16_t access_flag_ = 0;
  // Flag for new entries. It is kHasLocation while the AOF is on, and 0 otherwise.
  uint16_t location_flag_ = 0;
  MapSet by_frequency_ = 0;
  bool touching_ = true;
  bool each_use_is_new_ = false;
  bool only_times_ = true;  // caches touching_ && !each_use_is_new_
  // Whether a write also updates the entry's access time. It does not under LFU, where the lookup
  // before the write has already counted the use.
  bool changes_are_uses_ = true;
  FrequencyRule frequency_rule_;
  Pool pool_;

  // The following memory counters share one cache line with the first fields of heap_.
  alignas(64) size_t large_bytes_ = 0;  // memory of the external blocks, including rounding
  size_t retired_bytes_ = 0;
  size_t used_bytes_taken_ = 0;
  LargeAllocator& large_;
  CollectionHeap heap_;

  Position (*position_of_)(Bytes key) = nullptr;  // nullptr means key_position()
  CompressedValues compressed_values_;
  ShardLayouts layouts_;
  tier::Tier* tier_ = nullptr;
  size_t tierable_bytes_max_ = 0;
  ColdCounts cold_counts_;
};

}  // namespace cobnut
