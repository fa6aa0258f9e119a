// The keys of one shard, in all databases. The databases share one memory pool and one expiry
// wheel. Commands find and change keys only through this class, which hides the hash table, the
// layout of entries and the allocator. Other work has classes of its own:
//
//   KeyReader      reads keys without side effects    Upkeep      expires, frees and defragments
//   SlicedWalk     visits all keys in steps           Evictor     chooses and removes victims
//   MapReassigner  moves keys between maps            Repacker    recompresses values
//   ReadContext    reads keys under a shared lock     ColdValues  moves values to and from SSD
//
// Owner: the thread that holds the shard (I1). Nothing here waits, and the only system calls are
// for memory (I2). The next change of the Keyspace invalidates every Entry* and every view into an
// entry.
//
// Cost: a lookup has two dependent cache misses, for the table's line and for the entry. The
// prefetch_*() functions hide them when a batch has several keys. With 1 GiB of keys, a single
// lookup took 590 ns, and each lookup in a batch of 16 took 38 ns (a prototype on a virtual
// machine).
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
class ShardLayouts;
class ShardMaps;
class Upkeep;
enum class KeyEvent : uint8_t;
struct ColdCounts;
struct CurveSet;
struct EntryContent;
struct FieldTtlCounts;
struct KeyspaceParts;
struct MapWeight;
namespace tier {
class Tier;
}

// A value for put() to store. put() copies the bytes, so they may be a view into this keyspace.
struct Value {
  Type type = Type::kString;
  Encoding encoding = Encoding::kRaw;
  int64_t integer = 0;  // the value if the encoding is Encoding::kInt
  Bytes bytes;          // the value for every other encoding
  // A large collection that was allocated from the heap() of the destination keyspace. The keyspace
  // takes ownership only if the write returns kOk.
  Collection* collection = nullptr;
  // If this is not 0, `bytes` is the beginning of a block of this size, and the keyspace may take
  // ownership of the block instead of copying it. has_taken_block() says whether it did. The block
  // comes from new_block(), or from another entry, on which the caller then calls remove_moved().
  // REQUIRES: the value is longer than kInlineValueMax.
  size_t block_bytes = 0;
};
Value string_value(Bytes bytes);  // chooses the encoding int, embstr or raw, as SET does in Redis
Value integer_value(int64_t integer);

// The idle time and LFU counter of a key that comes from RESTORE or from a file. The keyspace keeps
// whichever of the two its eviction policy uses.
struct AccessHistory {
  int64_t idle_seconds = -1;  // time since the last use, or -1 if unknown
  int frequency = -1;         // LFU counter from 0 to 255 (frequency.h), or -1 if unknown
};

// How many blocks at each end of a list or a stream stay plain. 0 means that none is compressed.
struct PlainDepths {
  uint32_t list = 0, stream = 0;

  uint32_t of(Type type) const { return type == Type::kList ? list : stream; }
};

// After kNoMemory nothing has changed, and the command should reply with -OOM.
enum class WriteResult : uint8_t { kOk, kNoMemory };

constexpr size_t kDatabasesInline = 16;  // the default value of the option `databases`

// The counters of one shard. Only the shard's holder writes them, and INFO reads them from any
// thread.
struct KeyspaceStats {
  Counter dirty;         // changes by commands, including flushed keys, but not expiry or eviction
  Counter keys;          // current number of keys in all databases
  Counter hits, misses;  // results of find(); readers count theirs in ReaderCounters
  Counter expired;       // expired keys that a lookup or the expiry wheel removed
  Counter evicted;       // keys removed by the Evictor
  // New keys that were probably stored here before, because a free slot of the table still had
  // their tag (Table::first_age()).
  Counter returned;
  struct Database {
    Counter keys;      // copy of Keyspace::size()
    Counter expiring;  // copy of Keyspace::expiring_size()
  };
  InlineArray<Database, kDatabasesInline> databases;
  // Bytes of the pool's blocks in use and of the spans that hold them, as of the last defragment().
  Counter pool_used, pool_committed;
};

class Keyspace {
 public:
  // Creates the keyspace for the hash slots [first_slot, first_slot + slot_count).
  // REQUIRES: slot_count is a power of two, and first_slot is a multiple of it.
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
  // Sets the "recorder", an extra listener that collects the changes of one holder of the shard.
  // The holder must reset it to nullptr before it unlocks the shard.
  void set_recorder(MutationListener* recorder) {
    recorder_ = recorder;
    look_for_listeners();
  }
  bool has_recorder() const { return recorder_ != nullptr; }
  // Prefetches the cache lines that a recorded change writes to.
  void prefetch_for_recorder() const;
  // While the condition holds, a change without a recorder or a ChangePermit fails a DEBUG_ASSERT.
  void require_permit_while(std::function<bool()> condition) {
    requires_permit_ = std::move(condition);
  }

  enum Mode : uint8_t {  // exceptions to the usual rules, which a ModeScope switches on (scopes.h)
    // Listeners are not notified. The changes must be undone before the shard is unlocked.
    kSilent = 1,
    // find() and edit() do not count as a use of the key, as for CLIENT NO-TOUCH.
    kNoTouch = 2,
    // No key gets the TTL of its map. Keys that come from a file, a master or a slot migration keep
    // the expiry time that they had there, if any.
    kWithoutMapTtl = 4,
    kPermitted = 8,  // a ChangePermit allows changes (scopes.h)
  };

  // -- time
  // Both clocks are frozen when the shard is locked. The Unix time goes back if the system's clock
  // is set back, but the monotonic clock never does (base/clock.h).
  int64_t now_ms() const { return now_ms_; }  // the Unix time
  // Returns the monotonic time. Readers advance it to the second in which they use a key
  // (read_context.h), and set_time() never undoes that.
  int64_t clock_ms() const {
    return std::max(clock_ms_, reader_clock_ms_.load(std::memory_order_relaxed));
  }
  void set_time(const Timestamp& now) {
    if (now.clock_ms != clock_ms_ || now.unix_ms != now_ms_ ||
        now.clock_ms < reader_clock_ms_.load(std::memory_order_relaxed))
      change_time(now);
  }
  // Sets both clocks to one value, for tests.
  void set_now_ms(int64_t now_ms) { set_time({now_ms, now_ms}); }

  // -- reads
  // These functions do not find an expired key. They also remove it, with the event `expired`,
  // unless expiry is paused.
  //
  //   find()  is for a client that reads the key. It counts a hit or a miss, and a use of the key.
  //   edit()  comes before a write, and counts only the use.
  //   peek()  counts nothing, as OBJECT, TTL and TYPE need.
  //
  // While a recorder is set, edit() also removes all expired members, in O(n) for n such members.
  // So a replica or a replay of the log, which ignores deadlines, gets the removals first, and
  // applies the write to the same value (command_api/changes/effects.h). Without a recorder, the
  // expiry wheel removes those members later.
  //
  // A collection or an integer may be changed in place only after edit() or find_to_edit(), since
  // these tell the listeners that a change is coming.
  Found find(int db, const Key& key);
  Found edit(int db, const Key& key);
  Found find_to_edit(int db, const Key& key);  // like find(), but allows a change in place
  Found peek(int db, const Key& key);
  Found stored(int db, const Key& key);  // like peek(), but also finds an expired key
  KeyReader reader(int db) const { return {*this, table(db), db, now_ms_}; }

  // -- prefetching for batches
  // These functions only load memory into the CPU cache, so readers may use them. Call them in the
  // order of their declarations, since each needs what the previous one has fetched. From
  // prefetch_line() on, call each function for all keys of the batch before you call the next. A
  // prefetch first waits for the translation of its address, and these waits overlap only if the
  // prefetches are close together.
  void prefetch_fields() const;    // any thread may call it
  void prefetch_counters() const;  // any thread may call it; only writers need the counters
  void prefetch_table(int db) const;
  void prefetch_root(int db, Position position) const;
  TableProbe prefetch_line(int db, Position position) const;
  // Returns the entry that is probably the key's, judging by its tag. Returns kNoHandle if the key
  // is new or in the stash. In that case it prefetches what is needed to search the stash and to
  // insert the key.
  Handle likely_entry(int db, Position position) const;
  // This overload reuses the `probe` that prefetch_line() returned.
  Handle likely_entry(int db, Position position, TableProbe probe) const;
  // Prefetches an entry. Set `write` if the command may move the entry to another block.
  void prefetch_entry(Handle handle, bool write) const;
  // Prefetches what inserting a new key touches. Call it instead of prefetch_entry() if the shard
  // is unlikely to be in the CPU cache.
  void prefetch_for_insert(int db) const;
  // Prefetches what lookups of these members will read, if the key holds a large collection.
  void prefetch_members(int db, const Key& key, std::span<const Bytes> members) const;

  // -- writes
  // `found` is what find(), edit() or peek() returned for the same key, and nothing may have
  // changed since.
  //
  // put() stores a value. `expiry_ms` is a Unix time, kNoExpiry, or kKeepExpiry to keep the key's
  // TTL. put() also arms the expiry wheel for the deadlines of a collection's members. If no time
  // is given, the key gets the TTL of its map. The exception is an existing key with kKeepExpiry,
  // unless its map restarts the TTL on every write. A string is compressed if its map asks for
  // that.
  // REQUIRES: `value` itself is not compressed.
  static constexpr int64_t kKeepExpiry = -2;
  WriteResult put(int db, const Key& key, Found found, const Value& value, int64_t expiry_ms,
                  Event event);
  // Resizes a string value to `bytes`, and returns a pointer to it, or nullptr if memory runs out.
  // The caller writes the bytes, and then calls committed(). The old content is kept, and new bytes
  // are zero. An integer or a compressed string is first converted to its text. The encoding
  // becomes raw, the TTL stays, and a missing key is created. A value in an external block gets up
  // to 1 MiB of spare capacity, so that repeated APPENDs seldom copy it.
  char* resize_string(int db, const Key& key, Found& found, size_t bytes);
  // -- collections (types/)
  // A small collection is packed into its entry as a "blob", and a large one is a Collection. A
  // command changes either in place, and then calls committed(). The command that removes the last
  // member also removes the key.
  //
  // resize_blob() resizes a blob as resize_string() resizes a string, and updates `found`. It
  // returns nullptr, and changes nothing, if memory runs out.
  // REQUIRES: the key holds a blob, or does not exist.
  char* resize_blob(int db, const Key& key, Found& found, Type type, Encoding encoding,
                    size_t bytes);
  // Stores a collection in another form, such as a Collection in place of a blob. The TTL stays,
  // and no listener is notified. A missing key is created, as by resize_blob().
  WriteResult reform(int db, const Key& key, Found& found, const Value& value);
  // Returns the heap from which new Collections must be allocated.
  CollectionHeap& heap();
  ShardLayouts& layouts() const;  // the layouts that this shard's packed hashes use
  // Call this after a member of the collection has got a deadline. At that deadline,
  // the keyspace removes the expired members. The key is removed with its last member. A hash
  // also needs this call when it has lost its last deadline, for Entry::has_expiring_fields().
  WriteResult arm_members(int db, const Key& key, Found found);
  // Allocates an uninitialized block for Value::block_bytes. Returns nullptr if memory runs out.
  char* new_block(size_t bytes);
  // Whether the put() that has just returned kOk took ownership of the value's block. It does not
  // if it compressed the value.
  bool has_taken_block(int db, const Key& key) const;
  void discard_block(char* block, size_t bytes);  // frees a block that no write took ownership of
  // Whether a block from this allocator may be used in place of one from new_block().
  bool takes_blocks_of(const LargeAllocator& allocator) const;

  // Changes an integer in place, without allocating. REQUIRES: `found` holds Encoding::kInt.
  void set_integer(int db, const Key& key, Found found, int64_t value, Event event);
  // Reports a change that was made in place, so that it is counted and the listeners are notified.
  void committed(int db, const Key& key, Event event);
  // Sends one more keyspace event for a change that was already reported. For example, SET with EX
  // sends "set" and then "expire".
  void announce(int db, const Key& key, Event event);
  // Sets the key's expiry time. kNoExpiry removes its TTL, as PERSIST does.
  WriteResult set_expiry(int db, const Key& key, Found found, int64_t expiry_ms, Event event,
                         bool is_map_ttl = false);
  void remove(int db, const Key& key, Found found, Event event);
  // Removes a key whose Collection or external block now belongs to another entry, as after RENAME
  // and MOVE.
  void remove_moved(int db, const Key& key, Found found, Event event);
  // Tells the listeners that the backing store may have a new row for a key that is not in memory.
  void notify_outdated(int db, const Key& key);
  // Removes an expired key that is still stored because expiry is paused.
  void remove_expired(int db, const Key& key);
  // Sets the idle time or LFU counter that a key had before it came here, for eviction and OBJECT.
  void set_access_history(Found found, const AccessHistory& use);
  // Whether the key's eviction policy goes by frequency (LFU) rather than by the time of last use.
  bool counts_uses(const Entry& entry) const;
  // Returns the key's LFU counter, from 0 to 255, as Redis counts it (frequency.h).
  // REQUIRES: counts_uses().
  uint32_t frequency(const Entry& entry) const;
  // Sets whether the key is exempt from eviction.
  void set_sticky(int db, const Key& key, Found found, bool is_sticky);

  // -- whole databases
  size_t size(int db) const;  // number of keys, including expired keys that are not removed yet
  size_t expiring_size(int db) const;  // number of keys with a TTL
  // Empties the database at once, without keyspace events. Upkeep frees the memory incrementally.
  void flush(int db);
  void flush_all();  // like flush(), for all databases
  void swap(int db_a, int db_b);
  uint64_t swaps() const { return swaps_; }  // how often swap() was called
  // Calls Table::visit_segment(), which visits expired keys too. SlicedWalk builds on it.
  Position visit_segment(int db, Position from, const std::function<void(Found)>& visit);

  // -- tables for a snapshot (persist/snapshot/shard_snapshot.h)
  // pin_tables() pins the current tables of all databases. pinned_reader() then finds each table by
  // the database that it served at that time, even after swap() or flush(). A pinned table that is
  // flushed is freed only after unpin_tables().
  void pin_tables();
  void unpin_tables();
  KeyReader pinned_reader(int db_then) const;
  // Returns the database that the current table of `db` served at pin_tables(), or nullopt if that
  // table is not pinned.
  std::optional<int> pinned_as(int db) const;

  // -- expiry and eviction
  Upkeep& upkeep() const;
  Evictor& evictor() const;
  FieldTtlCounts& field_ttl_counts() const;
  // Stops the removal of expired keys until clock_ms() reaches `until_ms`, for CLIENT PAUSE. 0 ends
  // the pause. Reads still treat those keys as absent.
  void pause_expiry(int64_t until_ms) { expiry_paused_until_ms_ = until_ms; }
  // While this is on, as on a replica, expired keys are hidden from reads, but stay until the
  // master deletes them. Idle time does not count towards max-idle meanwhile.
  void leave_expiry_to_master(bool is_on);
  // While import-mode is on, expired keys are hidden from reads, but are not removed. Idle time
  // still counts towards max-idle.
  void set_import_mode(bool is_on) { set_expiry_pause(kForImport, is_on); }
  bool is_in_import_mode() const { return (expiry_pauses_ & kForImport) != 0; }
  bool expiry_paused() const { return expiry_pauses_ != 0 || clock_ms_ < expiry_paused_until_ms_; }

  // -- maps (shard_maps.h)
  // Installs a new table of maps. REQUIRES: all shards are held, and all get this same table.
  void set_maps(std::shared_ptr<const MapTable> table);
  const MapTable& map_table() const;
  ShardMaps& maps();
  const ShardMaps& maps() const;
  // Gives the key the map number and the idle timer that the current table of maps asks for.
  // Returns true if its map number has changed. MapReassigner calls this.
  bool reassign_map(int db, Found found);
  void end_reassigning();
  // Gives the key the TTL of its map, after a change with Mutation::MapTtl::kOwed.
  void restart_ttl(int db, const Key& key);
  // Sets Entry::has_map_ttl() for a key that has just got its expiry time from another key, a file
  // or another server. No listener is notified, and the entry does not move. The key may be absent.
  void set_map_ttl(int db, const Key& key, bool is_map_ttl);
  // Returns how many bytes a key with a string or blob of this length would add to its map.
  // `will_grow` includes the spare capacity that resize_string() gives to an existing key.
  size_t weight_for(const Key& key, size_t value_bytes, bool will_grow = false) const;

  // -- compression (compression/README.md)
  const CompressedValues& compressed_values() const;
  // Whether compression is on for any map, for the keys outside of maps, or for all lists.
  bool compresses() const { return compresses_; }
  Compressor& compressor();
  PlainDepths plain_depths(int db, Bytes key) const;
  // Call it after the blocks of the key's collection have changed their form (M2).
  void recount_collection(int db, const Key& key);
  // Stores the same value in another form, such as compressed (Z5) or cold (T3). Returns false, and
  // changes nothing, if memory runs out.
  bool change_form(int db, Found found, const EntryContent& content);

  // -- cold values (tier/README.md)
  void use_tier(tier::Tier& tier);  // REQUIRES: the keyspace has no keys yet
  tier::Tier* tier() const;         // returns nullptr if there is no SSD tier
  ColdValues& cold_values() const;
  const ColdCounts& cold_counts() const;

  // -- curves of the hit ratio by memory size (keyspace/curve/README.md)
  // nullptr turns the curves off. The caller must then set a sample bound of 0.
  void set_curves(const CurveSet* curves);
  // A key can be sampled only if the low 16 bits of its position are below `bound`. Any thread may
  // call this.
  void set_sample_bound(uint16_t bound) { sample_bound_.store(bound, std::memory_order_relaxed); }
  // Tells the curves that a client deleted an absent key, because a larger cache might have held
  // it.
  void note_absent_delete(int db, const Key& key) const {
    if (may_be_sampled(key)) sample_change(Mutation::Kind::kRemoved, Event::kDel, db, key);
  }

  // -- locations of keys in the AOF (log_location.h)
  // While locations are kept, new entries have room for one, and each change of a key marks its
  // location as changed.
  void keep_locations(bool keeps);
  bool has_locations() const { return has_locations_; }
  LogLocations& locations() { return locations_; }
  // Sets the key's location. If the entry has no room for one yet, it is enlarged and may move.
  void set_location(int db, Found& found, LogLocation location);

  // -- memory
  // Returns the memory of one key: its entry, its external blocks, and its slot in the hash table.
  size_t memory_of(int db, const Found& found) const;
  const Pool& pool() const;  // exposed for memory reports
  const KeyspaceStats& stats() const { return stats_; }
  KeyspaceStats& stats() { return stats_; }
  // Memory that was deleted or flushed, and waits for Upkeep to free it, counts only in
  // committed_bytes(). So there is room for new keys at once.
  size_t entry_bytes() const;      // memory of all keys and values
  size_t used_bytes() const;       // entry_bytes() + metadata_bytes(), which maxmemory limits
  size_t metadata_bytes() const;   // overhead of the hash tables, the pool and the expiry wheel
  size_t committed_bytes() const;  // memory taken from PagePool, LargeAllocator and the heap

 private:
  friend class TimeOverride;
  friend class Evictor;
  friend class KeyDomains;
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
  bool survives_expiry(Table& table, const Key& key, Found& found);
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
  void compress_content(int db, const Entry* old, EntryContent& content, TextBuffer& buffer);
  void follow_plain_depth(int db, const Key& key, const Value& value);

  // -- defined in keyspace_members.cc
  bool reap_members(Table& table, const Key& key, Found& found);
  void set_members_expire(Table& table, const Found& found, bool do_expire);

  // -- defined in keyspace_curves.cc
  // Readers call may_be_sampled() and sample_read() too.
  bool may_be_sampled(const Key& key) const {
    return static_cast<uint16_t>(key.position) < sample_bound_.load(std::memory_order_relaxed);
  }
  void sample_read(int db, const Key& key, Found found, const Timestamp& now) const;
  void sample_change(Mutation::Kind kind, Event event, int db, const Key& key) const;
  void flush_curves(int db) const;
  void swap_in_curves(int db_a, int db_b) const;

  // -- defined in keyspace_maps.cc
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

  // last_found_ shares one cache line with the first counters of stats_. Apart from this line and
  // the lock, a batch writes only to what its commands change.
  alignas(64) LastFound last_found_;
  KeyspaceStats stats_;

  // The fields from here to tables_[0] fill one cache line. A reader needs no other line of this
  // class.
  alignas(64) const uint16_t first_slot_;
  const uint16_t slot_count_;
  std::atomic<uint16_t> sample_bound_{0};
  // Whether has_listeners_, has_maps_ or has_locations_ is set, or there is a recorder.
  bool notifies_ = false;
  int64_t now_ms_ = 0;
  int64_t clock_ms_ = 0;
  std::atomic<int64_t> reader_clock_ms_{0};  // latest second in which a reader used a key
  int64_t expiry_paused_until_ms_ = 0;       // end of the pause, compared with clock_ms_
  uint8_t expiry_pauses_ = 0;
  bool has_maps_ = false;  // whether maps exist, or entries still hold the number of a removed map
  bool compresses_ = false;
  bool has_locations_ = false;
  uint8_t modes_ = 0;
  // look_for_listeners() computes notifies_ and the next three flags in advance, so that a write
  // has to test only one flag.
  bool has_listeners_ = false;
  bool is_observed_ = false;  // whether notifies_ is set or curves sample the keys
  bool is_put_plain_ = true;  // true unless has_listeners_, has_maps_ or compresses_ is set
  // The hash table of each database. An empty database may have nullptr.
  InlineArray<std::unique_ptr<Table>, kDatabasesInline> tables_;

  // The following fields share one cache line, which is needed only to notify somebody of a change.
  alignas(64) std::vector<MutationListener*> listeners_;
  MutationListener* recorder_ = nullptr;
  // Position of a new key whose insertion is not reported yet. It is set only if notifies_ is true.
  std::optional<Position> inserted_;
  // The values of Mutation::map_ttl and Mutation::sets_expiry for the next change that is reported.
  Mutation::MapTtl map_ttl_ = Mutation::MapTtl::kNone;
  bool sets_expiry_ = false;
  uint64_t swaps_ = 0;

  const CurveSet* curves_ = nullptr;
  LogLocations locations_;
  std::function<bool()> requires_permit_ = [] { return false; };
  InPlace<KeyspaceParts, 4480> parts_;
};

}  // namespace cobnut
