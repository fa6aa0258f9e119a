// The stream type. It holds entries in the order of their ids, and the consumer groups that read
// them. Entries are packed into blocks (stream_block.h), which a B+tree indexes by id.
// stream-node-max-bytes and stream-node-max-entries limit a block. An entry with a short value has
// 2 to 4 bytes of overhead. An append, a lookup by id and an operation on one pending entry take
// O(log n), plus a few steps within one block. Inner blocks may be compressed
// (stream_compression.cc).
//
// A stream is always a Collection and never a blob. Its key is not removed when it becomes empty.
// Owner: the thread that holds the stream's shard.
#pragma once

#include <optional>
#include <span>

#include "types/stream/consumer_group.h"
#include "types/stream/ordered_tree.h"
#include "types/stream/producers.h"
#include "types/stream/stream_block.h"

namespace cobnut {

struct StreamLimits {
  int64_t block_bytes = 4096;   // stream-node-max-bytes; 0 means no limit
  int64_t block_entries = 100;  // stream-node-max-entries; 0 means no limit
};

// How the deletion of an entry treats consumer groups that refer to it (KEEPREF, DELREF, ACKED).
enum class StreamReferences : uint8_t {
  kKeep,          // groups keep the id pending, although the entry is deleted
  kDelete,        // the id is also removed from the pending entries of all groups
  kAcknowledged,  // the entry is not deleted while a group has it pending or has yet to read it
};

struct StreamTrim {
  enum class By : uint8_t { kNothing, kLength, kId };
  By by = By::kNothing;
  bool whole_blocks = false;  // trim only whole blocks, as the "~" argument asks
  uint64_t length = 0;        // for kLength, the number of entries to keep
  StreamId id;                // for kId, entries with a smaller id are removed
  int64_t limit = 0;          // maximum number of entries to remove; 0 means no limit
  StreamReferences references = StreamReferences::kKeep;
};

class StreamValue final : public AccountedCollection {
 public:
  using Blocks = OrderedTree<StreamBlock, FirstIdOrder>;
  using Groups = OrderedTree<ConsumerGroup*, NameOrder<ConsumerGroup>>;

  explicit StreamValue(CollectionHeap& heap) : AccountedCollection(heap, sizeof(StreamValue)) {}

  // -- Entries.
  size_t length() const { return length_; }
  StreamId last_id() const { return last_id_; }    // largest id ever added, or set by XSETID
  StreamId first_id() const { return first_id_; }  // id of the first entry, or 0-0 if there is none
  StreamId max_deleted_id() const { return max_deleted_id_; }
  uint64_t entries_added() const { return entries_added_; }  // includes deleted entries
  size_t blocks() const { return blocks_.size(); }
  // Counts the head of the index too, which exists without any block, as Redis does.
  size_t index_nodes() const { return 1 + blocks_.nodes(); }

  // Appends an entry. `pairs` alternates fields and values, and has at least one pair. Returns
  // false, and changes nothing, if the entry is too large.
  // REQUIRES: id > last_id().
  bool append(StreamId id, std::span<const Bytes> pairs, const StreamLimits& limits);
  bool remove(StreamId id);               // returns false if there is no such entry
  uint64_t trim(const StreamTrim& trim);  // returns the number of entries removed
  bool contains(StreamId id) const;
  // Returns true if a live entry has an id greater than `id`.
  bool has_entry_after(StreamId id) const;
  StreamId last_entry_id() const;  // returns the id of the last live entry, or 0-0 if there is none
  // Counts the entries in [first, last], and stops at `limit`. A limit of 0 means no limit.
  size_t count(StreamId first, StreamId last, size_t limit) const;
  // Sets the last id, for XSETID. REQUIRES: no live entry has a greater id.
  void set_last_id(StreamId id);
  void set_entries_added(uint64_t count);
  void set_max_deleted_id(StreamId id) { max_deleted_id_ = id; }

  // Iterates forward or backward over the entries in [first, last]. Any change of the stream
  // invalidates it.
  class Reader {
   public:
    Reader(const StreamValue& stream, StreamId first, StreamId last, bool backward = false);
    // The entry is valid until the next call, and no longer than the reader (Z8). In a stream
    // without compressed blocks it is valid until the stream changes.
    bool next(StreamEntry* entry) &;

   private:
    Blocks::Cursor block_;  // the block that reader_ is reading
    BlockReader reader_;
    StreamId first_, last_;
    bool backward_;
  };

  // -- Consumer groups.
  const Groups& groups() const { return groups_; }
  ConsumerGroup* find_group(Bytes name) const { return object_named(groups_, name); }
  // Returns the new group, or nullptr if a group with this name exists already.
  ConsumerGroup* create_group(Bytes name, StreamId last_id, int64_t entries_read);
  bool destroy_group(Bytes name);
  // Sets the group's entries_read, but to no more than entries_added(). So no lag is negative.
  void set_entries_read(ConsumerGroup& group, int64_t entries_read) const;
  // Advances the group to `id` and updates its entries_read, as XREADGROUP does for each entry.
  // REQUIRES: id > group.last_id.
  void advance(ConsumerGroup& group, StreamId id) const;
  // Returns the number of entries that the group has not read, or nullopt if deletions make that
  // unknown.
  std::optional<int64_t> lag(const ConsumerGroup& group) const;
  // Returns how many entries were ever added up to `id`, or ConsumerGroup::kUnknown if deletions
  // make that unknown.
  int64_t entries_up_to(StreamId id) const;
  // Returns true if some group has the entry pending or has yet to read it. XDELEX ACKED checks
  // this.
  bool referenced(StreamId id) const;
  // Removes the id from the pending entries of all groups. Returns false if no group had it
  // pending.
  bool drop_references(StreamId id);

  // -- Idempotent producers.
  Producers* producers() const { return producers_; }  // nullptr if none are tracked
  // Starts tracking producers with these limits. It forgets all stored iids, but keeps the
  // counters.
  Producers& track_producers(ProducerLimits limits);
  void drop_producers();
  // Returns true if the stream tracks producers or has released entries. Among other servers, only
  // Redis 8.8 and later can store such a stream without loss.
  bool is_extended() const;

  // -- DUMP and RESTORE. DUMP writes each block as its `first` id and its listpack_of(). RESTORE
  // calls add_block() and set_metadata(). It rebuilds groups with create_group(), create_consumer()
  // and assign(), which therefore receive untrusted input.
  const Blocks& block_index() const { return blocks_; }
  // Appends a block from its RDB listpack. Returns false if the listpack is no valid block, or if
  // `first` is not above the id of the last live entry. REQUIRES: listpack::valid(pack).
  bool add_block(StreamId first, Bytes pack);
  // The counters and ids that an RDB file stores after the blocks. first_id() is derived from the
  // blocks instead.
  struct Metadata {
    uint64_t length = 0;
    StreamId last_id;
    StreamId max_deleted_id;     // 0-0 in RDB types before 19, which lack this field
    uint64_t entries_added = 0;  // equals `length` in RDB types before 19, which lack this field
  };
  // Returns false if the metadata contradict the blocks. Call it after the last add_block().
  bool set_metadata(const Metadata& metadata);

  // -- The Collection interface.
  size_t elements() const override;
  bool free_some(size_t elements) override;
  Collection* copy(CollectionHeap& to) const override;
  // In a stream, only the idempotent ids of producers expire.
  int64_t next_expiry_ms() const override;
  size_t reap(int64_t now_ms, size_t limit, const Reaped& reaped) override;

 private:
  bool append_block(StreamId id, std::span<const Bytes> pairs, size_t capacity_max);
  bool append_to_last_block(StreamBlock& block, StreamId id, std::span<const Bytes> pairs,
                            size_t capacity_max);
  void find_first_id(StreamId from);
  bool ends_before(Blocks::Cursor block, StreamId id) const;
  void drop_block(Blocks::Cursor block);
  void forget_deleted_from(StreamId id);
  class AscendingReferences;
  size_t trim_block(StreamBlock& block, const StreamTrim& trim, AscendingReferences* references);
  StreamId read_by_all() const;
  void drop_references(const StreamBlock& block);
  bool has_deleted_from(StreamId id) const;

  // -- defined in stream_compression.cc
  void compress_previous_block();
  void expand_first_block();
  void rewind_repacking() override { next_to_repack_ = {}; }
  Repacked repack_next(bool may_grow) override;

  Blocks blocks_;
  Groups groups_;
  Producers* producers_ = nullptr;  // allocated from this stream's memory
  uint64_t length_ = 0;
  uint64_t entries_added_ = 0;
  StreamId last_id_, first_id_, max_deleted_id_;
  StreamId tail_id_;  // id of the last entry in the last block, even if that entry is deleted
  StreamId next_to_repack_;
};

}  // namespace cobnut
