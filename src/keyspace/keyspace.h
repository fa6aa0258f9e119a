// The keys of one shard, in all databases. The databases share one memory pool and one expiry
// wheel. Commands find and change keys only through this class; the table, the layout of entries
// and the allocator stay behind it. Other work has classes of its own:
//
//   KeyReader      looks at keys without any effect   Upkeep      expires, frees and defragments
//   SlicedWalk     visits all keys in steps           Evictor     chooses and removes victims
//   MapReassigner  follows a change of the maps       Repacker    follows a new dictionary
//   ReadContext    reads keys under a shared lock     ColdValues  demotes and promotes values
//
// Owner: the thread that holds the shard (I1). Nothing here waits, and the only system calls are
// for memory (I2). An Entry* and every view into it are void after the next change of the same
// Keyspace.
//
// Cost: a lookup has two cache misses, one after the other (line, entry). The prefetch_*()
// functions hide them when a batch has several keys: with 1 GiB of keys a lookup alone took 590 ns,
// and 38 ns each in batches of 16 (a prototype on a virtual machine).
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/clock.h"
#include "base/hash.h"
#include "base/in_place.h"
#include "base/inline_array.h"
#include "base/prefetch.h"
#include "keyspace/key_reader.h"
#include "keyspace/mutation.h"
#include "keyspace/table/probe.h"
#include "keyspace/table/scan.h"
#include "keyspace/values/entry.h"
#include "memory/pool.h"
#include "metrics/counters.h"

namespace cobnut {

class ColdValues;
class Collection;
class CollectionHeap;
class CompressedValues;
class Compressor;
class Evictor;
class LargeAllocator;
class MapTable;
class PagePool;
class ShardMaps;
class Upkeep;
enum class KeyEvent : uint8_t;
struct ColdCounts;
struct CurveSet;
struct EntryContent;
struct KeyspaceParts;
struct MapWeight;
namespace tier {
class Tier;
}

// A value that put() is to store. put() copies the bytes; they may be a view into this keyspace.
struct Value {
  Type type = Type::kString;
  Encoding encoding = Encoding::kRaw;
  int64_t integer = 0;  // Encoding::kInt
  Bytes bytes;          // every other encoding
  // A large collection, made with the heap() of the keyspace that is to store it. If the write
  // returns kOk the keyspace owns it, else the caller still does.
  Collection* collection = nullptr;
  // If not 0, `bytes` is not copied: it lies at the beginning of a block of so many bytes, and the
  // keyspace may take the block over: has_taken_block() tells. The block comes from new_block(), or
  // from another entry, on which the caller then calls remove_moved(). REQUIRES: more than
  // kInlineValueMax bytes.
  size_t block_bytes = 0;
};
Value string_value(Bytes bytes);  // int, embstr or raw, by Redis's rules for SET
Value integer_value(int64_t integer);

// How a key was used that comes from elsewhere, by RESTORE or from a file. The keyspace keeps the
// one of both that its policy goes by.
struct AccessHistory {
  int64_t idle_seconds = -1;  // since the last use; -1: not known
  int frequency = -1;         // 0 to 255 (frequency.h); -1: not known
};

enum class WriteResult : uint8_t { kOk, kNoMemory };  // kNoMemory: nothing changed; reply -OOM

constexpr size_t kDatabasesInline = 16;  // the default of `databases`

// Counters of one shard, written with it held, read by INFO from anywhere.
struct KeyspaceStats {
  Counter dirty;  // changes that commands made (not expiry, not eviction), flushed keys included
  Counter keys;   // there now, over all databases
  Counter hits, misses;  // of find(). Readers count theirs in ReaderCounters
  Counter expired;       // keys that were removed, by a lookup or by the wheel
  Counter evicted;       // keys removed by the Evictor
  Counter returned;      // new keys that found the tag which they had left (Table::first_age())
  struct Database {
    Counter keys;      // Keyspace::size()
    Counter expiring;  // Keyspace::expiring_size()
  };
  InlineArray<Database, kDatabasesInline> databases;
  Counter pool_used, pool_committed;  // bytes, as of the last defragment(): blocks, and their spans
};

class Keyspace {
 public:
  // Slots [first_slot, first_slot + slot_count): the count a power of two, the first a multiple of
  // it.
  Keyspace(uint32_t first_slot, uint32_t slot_count, int databases, PagePool& pages,
           LargeAllocator& large, int64_t origin_ms);
  ~Keyspace();
  Keyspace(const Keyspace&) = delete;
  Keyspace& operator=(const Keyspace&) = delete;

  uint32_t first_slot() const { return first_slot_; }
  uint32_t slot_count() const { return slot_count_; }
  int databases() const { return static_cast<int>(tables_.size()); }
  // REQUIRES: the listener outlives the keyspace.
  void add_listener(MutationListener* listener) {
    listeners_.push_back(listener);
    look_for_listeners();
  }
  void remove_listener(MutationListener* listener) {
    std::erase(listeners_, listener);
    look_for_listeners();
  }
  bool has_listeners() const { return has_listeners_; }
  // One more listener, which the thread that holds the shard sets and, before it unlocks, resets to
  // nullptr.
  void set_recorder(MutationListener* recorder) {
    recorder_ = recorder;
    look_for_listeners();
  }
  bool has_recorder() const { return recorder_ != nullptr; }
  void prefetch_for_recorder() const;  // the cache lines that a recorded change writes to
  // While the condition holds, a change without a recorder or a ChangePermit fails a DEBUG_ASSERT.
  void require_permit_while(std::function<bool()> condition) {
    requires_permit_ = std::move(condition);
  }

  enum Mode : uint8_t {  // for a ModeScope (scopes.h)
    kSilent = 1,   // nobody hears of changes. They must be undone before the shard is unlocked
    kNoTouch = 2,  // CLIENT NO-TOUCH: find() and edit() do not count as a use of the key
    // No key gets the TTL of its map. Keys that come from a file, a master or a slot migration have
    // the expiry that they had there, or none.
    kWithoutMapTtl = 4,
    kPermitted = 8,  // by a ChangePermit
  };

  // -- time: frozen when the shard is locked. Unix time goes back when the system's clock was set
  // back; the monotonic clock never does (base/clock.h).
  int64_t now_ms() const { return now_ms_; }  // Unix
  // Monotonic. Readers raise it to the second in which they use a key (read_context.h), and
  // set_time() does not take it back.
  int64_t clock_ms() const {
    return std::max(clock_ms_, reader_clock_ms_.load(std::memory_order_relaxed));
  }
  void set_time(const Timestamp& now) {
    if (now.clock_ms != clock_ms_ || now.unix_ms != now_ms_ ||
        now.clock_ms < reader_clock_ms_.load(std::memory_order_relaxed))
      change_time(now);
  }
  void set_now_ms(int64_t now_ms) { set_time({now_ms, now_ms}); }  // of tests: both clocks agree

  // -- reads. A key that has expired is not found. The read also removes it (event `expired`),
  // unless expiry is paused.
  // find() is for a client that reads the key: it counts a hit or a miss, and a use of the key.
  // edit() comes before a write, and counts only the use. peek() counts nothing (OBJECT, TTL,
  // TYPE).
  // While changes are recorded, edit() also removes the members that have expired, all of them. So
  // a reader that ignores deadlines sees them go before the write, and repeats it on the same value
  // (command_api/changes/effects.h). That takes O(n) for n such members; without a recorder they
  // stay for the wheel.
  // A collection or an integer may be changed in place only after edit() or find_to_edit(), since
  // these tell the listeners that a change is coming.
  Found find(int db, const Key& key);
  Found edit(int db, const Key& key);
  Found find_to_edit(int db, const Key& key);  // counts as find() does
  Found peek(int db, const Key& key);
  Found stored(int db, const Key& key);  // as peek(), but a key that has expired is found too
  KeyReader reader(int db) const { return {*this, table(db), db, now_ms_}; }

  // -- batches. These only fetch memory into the cache, so readers may use them. They are called in
  // this order, since each needs what the one before has fetched. Call prefetch_line(), and each
  // one after it, for all keys of the batch in a row: a prefetch first waits for the translation of
  // its address, and these waits overlap only if the prefetches stand close together.
  void prefetch_fields() const;    // any thread
  void prefetch_counters() const;  // any thread. A reader does not need them
  void prefetch_table(int db) const;
  void prefetch_root(int db, Position position) const;
  TableProbe prefetch_line(int db, Position position) const;
  // The entry that is probably the key's, found by its tag. kNoHandle: the key is new, or in the
  // stash; what is needed to look there and to insert the key is then fetched into the cache.
  Handle likely_entry(int db, Position position) const;
  Handle likely_entry(int db, Position position, TableProbe probe) const;  // from prefetch_line()
  // `write`: the command may move the entry to another block.
  void prefetch_entry(Handle handle, bool write) const;
  void prefetch_for_insert(int db) const;  // in place of prefetch_entry(), in a cold shard
  // Fetches the places of these members, if the key has a large collection.
  void prefetch_members(int db, const Key& key, std::span<const Bytes> members) const;

  // -- writes. `found` is what find(), edit() or peek() returned for the same key, and nothing may
  // have changed since.
  // put() stores a value with an expiry: Unix ms, kNoExpiry, or kKeepExpiry for the one that the
  // key has. It also arms the wheel for the deadlines of a collection's members. A key that would
  // have no expiry gets the TTL of its map, unless it only keeps that state. A string is compressed
  // if its map asks for that. REQUIRES: `value` itself is not compressed.
  static constexpr int64_t kKeepExpiry = -2;
  WriteResult put(int db, const Key& key, Found found, const Value& value, int64_t expiry_ms,
                  Event event);
  // Resizes a string value to `bytes` and returns where they are. The old content is kept, an
  // integer or a compressed string as its text; the rest is zero. The encoding becomes raw, the
  // expiry stays, and a missing key is created. The caller writes into the bytes, then calls
  // committed(). nullptr: no memory. A value outside of its entry gets room to grow, at most 1 MiB,
  // so that many APPENDs copy it seldom.
  char* resize_string(int db, const Key& key, Found& found, size_t bytes);
  // -- collections (types/). A small one is a run of bytes in its entry, the blob; a large one is a
  // Collection. Both are changed in place, then committed() is called. The command that takes the
  // last member out removes the key.
  // resize_blob() resizes the blob as resize_string() does a string, and sets `found` to the entry
  // as it is then. nullptr: no memory, nothing changed. REQUIRES: a blob, or no such key.
  char* resize_blob(int db, const Key& key, Found& found, Type type, Encoding encoding,
                    size_t bytes);
  // Stores the same content in another form (blob or Collection). The expiry stays, and no listener
  // is told.
  WriteResult reform(int db, const Key& key, Found& found, const Value& value);
  // The memory for new Collections.
  CollectionHeap& heap();
  // To be called when a member of the Collection got a deadline. When the time comes,
  // Collection::reap() removes the members that have expired, and the key goes with the last one.
  WriteResult arm_members(int db, const Key& key, Found found);
  // For Value::block_bytes, uninitialized. nullptr: no memory.
  char* new_block(size_t bytes);
  // Whether the put() that has just returned kOk took the block. It does not if it compresses.
  bool has_taken_block(int db, const Key& key) const;
  void discard_block(char* block, size_t bytes);  // one that no write took over
  // Whether a block of this allocator is as good as one of new_block().
  bool takes_blocks_of(const LargeAllocator& allocator) const;

  // Changes an integer in place, which takes no memory. REQUIRES: found holds Encoding::kInt.
  void set_integer(int db, const Key& key, Found found, int64_t value, Event event);
  void committed(int db, const Key& key, Event event);
  // One more event for a change that was already told: SET with EX is "set", then "expire".
  void announce(int db, const Key& key, Event event);
  // kNoExpiry: persist.
  WriteResult set_expiry(int db, const Key& key, Found found, int64_t expiry_ms, Event event,
                         bool is_map_ttl = false);
  void remove(int db, const Key& key, Found found, Event event);
  // For RENAME and MOVE: another entry has taken over the Collection or the block of this one.
  void remove_moved(int db, const Key& key, Found found, Event event);
  // Tells the listeners that an absent key may have a new row in its store.
  void notify_outdated(int db, const Key& key);
  void remove_expired(int db, const Key& key);  // one that is left because expiry is paused
  // Notes how the key was used before it came here: for eviction, and for OBJECT.
  void set_access_history(Found found, const AccessHistory& use);
  // Whether the policy of the key goes by how often it is used, and not by when.
  bool counts_uses(const Entry& entry) const;
  // How often the key is used, 0 to 255, as Redis counts it (frequency.h). REQUIRES: counts_uses().
  uint32_t frequency(const Entry& entry) const;
  // Whether eviction spares the key.
  void set_sticky(int db, const Key& key, Found found, bool is_sticky);

  // -- whole databases
  size_t size(int db) const;           // keys, those included that have expired and are still there
  size_t expiring_size(int db) const;  // keys with an expiry
  void flush(int db);  // empty at once, without events; Upkeep frees the memory in slices
  void flush_all();    // the same for all databases
  void swap(int db_a, int db_b);
  uint64_t swaps() const { return swaps_; }  // how often swap() was called
  // Table::visit_segment(), with the keys that have expired. SlicedWalk builds on it.
  Position visit_segment(int db, Position from, const std::function<void(Found)>& visit);

  // -- the tables of a snapshot (persist/snapshot/shard_snapshot.h). pin_tables() pins those of all
  // databases. From then on they are found by the database that they were in, though swap() moves
  // them and flush() takes their place. A pinned table that is flushed is freed after
  // unpin_tables().
  void pin_tables();
  void unpin_tables();
  KeyReader pinned_reader(int db_then) const;
  std::optional<int> pinned_as(int db) const;  // where its table was then; nothing: it is newer

  // -- expiry and eviction
  Upkeep& upkeep() const;
  Evictor& evictor() const;
  // CLIENT PAUSE: keys that have expired are not removed until clock_ms() is this (0: pause no
  // longer). Reads do not find them all the same.
  void pause_expiry(int64_t until_ms) { expiry_paused_until_ms_ = until_ms; }
  // A replica: the same, until its master removes them, or until this is set to false. No key idles
  // meanwhile.
  void leave_expiry_to_master(bool is_on);
  // import-mode: the same, until this is set to false. Keys go on idling.
  void set_import_mode(bool is_on) { set_expiry_pause(kForImport, is_on); }
  bool is_in_import_mode() const { return (expiry_pauses_ & kForImport) != 0; }
  bool expiry_paused() const { return expiry_pauses_ != 0 || clock_ms_ < expiry_paused_until_ms_; }

  // -- maps (shard_maps.h)
  // REQUIRES: all shards are held, and all get this table.
  void set_maps(std::shared_ptr<const MapTable> table);
  const MapTable& map_table() const;
  ShardMaps& maps();
  const ShardMaps& maps() const;
  // For MapReassigner: gives the key the number and the timer that its map asks for. True: it had
  // another number.
  bool reassign_map(int db, Found found);
  void end_reassigning();
  // Gives the key the TTL of its map, after a change with Mutation::MapTtl::kOwed.
  void restart_ttl(int db, const Key& key);
  // Sets Entry::has_map_ttl() of a key that has just got its expiry from another key, a file or
  // another server. No listener is told, and the entry does not move. The key may be absent.
  void set_map_ttl(int db, const Key& key, bool is_map_ttl);
  // What a key with a string or blob of so many bytes would add to its map. `will_grow`: as after
  // resize_string() of an existing key.
  size_t weight_for(const Key& key, size_t value_bytes, bool will_grow = false) const;

  // -- compression (compression/README.md)
  const CompressedValues& compressed_values() const;
  bool compresses() const { return compresses_; }  // some map does, or the keys outside of maps
  Compressor& compressor();
  // Stores the same value in another form (Z5, T3). False: no memory, nothing changed.
  bool change_form(int db, Found found, const EntryContent& content);

  // -- cold values (tier/README.md)
  void use_tier(tier::Tier& tier);  // REQUIRES: there is no key yet
  tier::Tier* tier() const;         // nullptr: there is none
  ColdValues& cold_values() const;
  const ColdCounts& cold_counts() const;

  // -- the hit ratio over memory (keyspace/curve/README.md)
  void set_curves(
      const CurveSet* curves);  // nullptr: there is none, and the caller sets a bound of 0
  // No key is sampled unless the lowest 16 bits of its position are below the bound. Any thread.
  void set_sample_bound(uint16_t bound) { sample_bound_.store(bound, std::memory_order_relaxed); }
  // A client deletes a key that is absent. A larger cache might have had it.
  void note_absent_delete(int db, const Key& key) const {
    if (may_be_sampled(key)) sample_change(Mutation::Kind::kRemoved, Event::kDel, db, key);
  }

  // -- log locations (log_location.h). While they are kept, new entries have room for one, and
  // each change of a key marks its location as changed.
  void keep_locations(bool keeps);
  bool has_locations() const { return has_locations_; }
  LogLocations& locations() { return locations_; }
  // Sets the location, also of an entry that has no room for it yet. That entry may move.
  void set_location(int db, Found& found, LogLocation location);

  // -- memory
  // What a key takes: its block, the parts outside of the block, and its place in the table.
  size_t memory_of(int db, const Found& found) const;
  const Pool& pool() const;  // for reports
  const KeyspaceStats& stats() const { return stats_; }
  KeyspaceStats& stats() { return stats_; }
  // What was deleted or flushed and waits for Upkeep to free it counts only as committed, so
  // that there is room for new keys at once.
  size_t entry_bytes() const;      // blocks of entries
  size_t used_bytes() const;       // blocks of entries and all metadata: what maxmemory limits
  size_t metadata_bytes() const;   // of these: tables, pool and wheel
  size_t committed_bytes() const;  // what is taken from PagePool, LargeAllocator and the heap

 private:
  friend class TimeOverride;
  friend class Evictor;
  friend class KeyGroups;
  friend class ModeScope;
  friend class ReadContext;
  friend class Upkeep;
  class Reweigh;

  enum ExpiryPause : uint8_t { kForReplication = 1, kForImport = 2 };
  void set_expiry_pause(ExpiryPause reason, bool is_on) {
    expiry_pauses_ = is_on ? expiry_pauses_ | reason : expiry_pauses_ & ~reason;
  }
  bool is_in(Mode mode) const { return (modes_ & mode) != 0; }
  void toggle(Mode mode);
  void look_for_listeners();
  bool may_change() const { return has_recorder() || is_in(kPermitted) || !requires_permit_(); }
  void change_time(const Timestamp& now);
  void pass_time_to_parts();
  void set_unix_time(int64_t unix_ms);
  uint32_t raise_reader_clock(uint32_t clock_s);
  void before_change(int db, const Key& key);
  void notify_before(int db, const Key& key, ChangedBy by);
  void notify_inserted(int db, const Key& key);
  Found live(int db, const Key& key);
  bool is_left_by_deadlines(Table& table, const Key& key, const Found& found);
  Table* table(int db) const { return tables_[static_cast<size_t>(db)].get(); }
  Table& table_for_write(int db);
  WriteResult put_by_policy(int db, const Key& key, Found found, const Value& value,
                            int64_t expiry_ms, Event event);
  WriteResult store(int db, const Key& key, Found found, const EntryContent& content, Event event);
  WriteResult insert(int db, const Key& key, Found* found, const EntryContent& content);
  WriteResult insert_entry(int db, const Key& key, Found* found, const EntryContent& content,
                           MapNumber map);
  WriteResult overwrite(int db, const Key& key, Found found, const EntryContent& content,
                        Event event);
  void note_use(int db, const Key& key, Found found, bool write);
  [[gnu::cold, gnu::noinline]] void notify_miss(int db, const Key& key);
  void count_use(const Key& key, Found found, bool write);
  void count_use_with_maps(const Key& key, Found found, bool write);
  void count_sampled_hit(int db, const Key& key, Found found);
  void note_server_hit(Found found, Position position, KeyEvent event) const;
  void note_hit(Found found, Position position, KeyEvent event) const;
  void take_out(Table& table, const Key& key, const Found& found, Event event);
  void drop(Table& table, const Key& key, const Found& found, Event event);
  void publish_counts(int db);
  void emit(Mutation::Kind kind, Event event, int db, const Key& key);
  void observe(Mutation::Kind kind, Event event, int db, const Key& key);
  void observe_sampled(Mutation::Kind kind, Event event, int db, const Key& key);
  void notify(Mutation mutation);
  void notify_committed(Mutation::Kind kind, Event event, int db, const Key& key);
  void note_change_of_location(const Mutation& mutation);
  void drop_keys(int db);
  void retire_table(int db);
  size_t all_metadata_bytes() const;
  bool reap_members(Table& table, const Key& key, const Found& found);
  void compress_content(int db, const Entry* old, EntryContent& content, TextBuffer& buffer);

  // -- keyspace_curves.cc. Readers call the first two as well.
  bool may_be_sampled(const Key& key) const {
    return static_cast<uint16_t>(key.position) < sample_bound_.load(std::memory_order_relaxed);
  }
  void sample_read(int db, const Key& key, Found found, const Timestamp& now) const;
  void sample_change(Mutation::Kind kind, Event event, int db, const Key& key) const;
  void flush_curves(int db) const;
  void swap_in_curves(int db_a, int db_b) const;

  // -- keyspace_maps.cc
  void follow_maps();
  int64_t expiry_with_maps(int db, const Entry* entry, int64_t expiry_ms);
  WriteResult insert_with_maps(int db, const Key& key, Found* found, EntryContent content);
  void commit_with_maps(int db, const Key& key, bool is_write);
  MapWeight weight_of(const Found& found) const;
  void add_weight(Table& table, MapNumber map, const MapWeight& difference);
  void begin_reweighing(const Found& found);
  void end_reweighing(Table& table, const Found& found);
  void reweigh_in_place(int db, const Found& found, bool was_tierable);
  void count_removal(Table& table, const Found& found, Event event);
  void subtract_weights(const Table& table);
  void begin_reassigning();

  // One cache line with the first of the stats. Every batch writes to this line, to the lock, and
  // else only to what its commands change.
  alignas(64) LastFound last_found_;
  KeyspaceStats stats_;

  // One cache line, up to the table of database 0. A reader needs no other of this class.
  alignas(64) const uint16_t first_slot_;
  const uint16_t slot_count_;
  std::atomic<uint16_t> sample_bound_{0};
  bool notifies_ = false;  // has_listeners_, has_maps_ or has_locations_, or there is a recorder
  int64_t now_ms_ = 0;
  int64_t clock_ms_ = 0;
  std::atomic<int64_t> reader_clock_ms_{0};  // a whole second
  int64_t expiry_paused_until_ms_ = 0;       // by clock_ms_
  uint8_t expiry_pauses_ = 0;
  bool has_maps_ = false;  // or entries that still hold the number of one
  bool compresses_ = false;
  bool has_locations_ = false;
  uint8_t modes_ = 0;
  // look_for_listeners() derives notifies_ and these three, so that a write tests one flag.
  bool has_listeners_ = false;
  bool is_observed_ = false;  // notifies_, or there are curves
  bool is_put_plain_ = true;  // neither has_listeners_, has_maps_ nor compresses_
  InlineArray<std::unique_ptr<Table>, kDatabasesInline> tables_;  // by database; nullptr: no keys

  // One cache line, for changes that somebody hears of.
  alignas(64) std::vector<MutationListener*> listeners_;
  MutationListener* recorder_ = nullptr;
  std::optional<Position> inserted_;  // a new key whose change is not told yet; only if notifies_
  Mutation::MapTtl map_ttl_ = Mutation::MapTtl::kNone;  // of the change that is told next
  bool sets_expiry_ = false;                            // the same
  uint64_t swaps_ = 0;

  const CurveSet* curves_ = nullptr;
  LogLocations locations_;
  std::function<bool()> requires_permit_ = [] { return false; };
  InPlace<KeyspaceParts, 4352> parts_;
};

}  // namespace cobnut
