// A block stores consecutive entries of a stream in contiguous bytes. It has a header, the field
// names of its first entry, and the entries in the order of their ids. As in Redis, those names are
// called the master fields, and most entries share them.
//
//   header | number of fields, name ... | entry ...
//   entry    head byte | [back] | [ms] | [seq] | value ...                  with the master fields
//            head byte | [back] | [ms] | [seq] | [number] | (name | value) ...  with its own fields
//
//   head byte  1 bit   the entry is deleted
//              1 bit   the entry has its own field names
//              2 bits  how the id follows from the previous id:
//                        0  same ms, next seq
//                        1  next ms, seq 0
//                        2  `ms` milliseconds later, seq 0
//                        3  `ms` and `seq` are both stored; `seq` is a difference if `ms` is 0
//              4 bits  with the master fields, the length of the first value, which then has no
//                      length prefix; with its own fields, their number. 0 means that the length
//                      or number is stored in the entry instead
//
// packed_text.h defines the encodings of varints, names and values. Every kGroup-th entry begins a
// group, which is a restart point for decoding. That entry's id is relative to the block's first
// id, which the block index stores. Its `back` is the distance in bytes to the start of the
// previous group, or 0 in the first group. So a search or a backward read hops between groups, and
// then decodes one group. An entry with one value of up to 15 bytes has 1 or 2 bytes of overhead. A
// group adds 4 bytes, and a block adds 24 plus its field names. A deleted entry is only marked. The
// block is freed when all its entries are deleted.
//
// A compressed block has a bit for each entry, which is set if that was deleted after compression:
//
//   header | bitmap | compressed form of the whole plain block, with the header that it had then
//
// The header also tracks the size that the block would have as a Redis listpack
// (stream_listpack.h). Redis's limits apply to that size, so blocks end, and are trimmed, where
// they would in Redis. Any thread may call these functions, and they allocate only from their
// `memory` argument. They REQUIRE blocks that were made by this file.
#pragma once

#include <span>

#include "compression/block_cache.h"
#include "types/stream/accounted.h"
#include "types/stream/packed_text.h"
#include "types/stream/stream_id.h"

namespace cobnut {

struct BlockHeader {
  static constexpr uint32_t kCompressed = UINT32_MAX;  // the last_group of a compressed block

  uint32_t capacity;    // bytes allocated
  uint32_t bytes;       // bytes used while the block is plain, including this header
  uint32_t live;        // number of entries that are not deleted
  uint32_t deleted;     // number of entries that are marked as deleted
  uint32_t last_group;  // offset of the last group of entries, or 0 if the block is empty
  uint32_t pack_bytes;  // size as a Redis listpack, without its live and deleted counts
};
static_assert(sizeof(BlockHeader) == 24);

// The block index's record for one block.
struct StreamBlock {
  StreamId first;  // id of the first entry; the first id of each group is relative to it
  char* data = nullptr;

  BlockHeader& header() const { return *reinterpret_cast<BlockHeader*>(data); }
  size_t pack_bytes() const;  // returns the size that the block would have as a Redis listpack

  bool is_compressed() const { return header().last_group == BlockHeader::kCompressed; }
  // These two REQUIRE is_compressed().
  char* deleted_bitmap() const { return data + sizeof(BlockHeader); }
  compression::CompressedBlock compressed() const;
};

inline bool has_bit(const char* bitmap, size_t index) {
  return (packed::byte_at(bitmap + index / 8) >> index % 8 & 1) != 0;
}

// A view of one entry in a block. Any change of the block invalidates it. It is valid only
// until its reader opens another block or is destroyed (Z8).
class StreamEntry {
 public:
  StreamId id;
  size_t fields() const { return fields_; }
  bool deleted() const { return deleted_; }
  // Returns true if the entry uses the block's master fields, and stores no field names itself.
  bool of_master() const { return names_ != nullptr; }
  // Calls visit(Bytes field, listpack::Value value) for each pair.
  template <typename Visit>
  void for_each(Visit visit) const {
    const char* at = pairs_;
    const char* names = names_;
    size_t i = 0;
    if (first_bytes_ != 0) {
      visit(packed::read_name(&names), listpack::Value{.bytes = {at, first_bytes_}});
      at += first_bytes_;
      i++;
    }
    for (; i < fields_; i++) {
      const Bytes name = packed::read_name(names_ != nullptr ? &names : &at);
      visit(name, packed::read_value(&at));
    }
  }

 private:
  friend class BlockReader;
  const char* head_ = nullptr;
  const char* pairs_ = nullptr;  // the encoded values, each after its name if names_ is nullptr
  // The block's master field names, or nullptr if the entry has its own.
  const char* names_ = nullptr;
  size_t fields_ = 0;
  uint8_t first_bytes_ = 0;  // length of the first value if the head byte holds it, otherwise 0
  bool deleted_ = false;
};

// Iterates over the entries of a block, including deleted ones. One reader goes either forward or
// backward.
class BlockReader {
 public:
  static constexpr size_t kGroup = 16;  // number of entries from one restart point to the next

  BlockReader() = default;
  explicit BlockReader(const StreamBlock& block) { open(block); }
  void open(const StreamBlock& block);            // resets the reader, and points it at `block`
  void bypass_cache() { lease_.bypass_cache(); }  // for a scan that will not come back

  // Makes next() start at the first entry whose id is >= `id`. Call it before the first next().
  void seek(StreamId id);
  // Makes previous() start at the end of the last group whose first id is <= `id`, or else of the
  // first group. Call it before the first previous().
  void seek_back(StreamId id);
  bool next(StreamEntry* entry);      // reads forward; returns false after the last entry
  bool previous(StreamEntry* entry);  // reads backward; returns false before the first entry
  // Calls visit(Bytes) for each of the block's master field names.
  template <typename Visit>
  void for_each_name(Visit visit) const {
    const char* at = names_;
    for (size_t i = 0; i < fields_; i++) visit(packed::read_name(&at));
  }
  size_t fields() const { return fields_; }

  // Returns the offset of the entry's head byte in the block, for mark_deleted().
  size_t offset(const StreamEntry& entry) const { return static_cast<size_t>(entry.head_ - data_); }
  // Marks the live entry that next() has just returned as deleted. `block` is the one being read.
  void delete_entry(AccountedCollection& memory, const StreamBlock& block,
                    const StreamEntry& entry) const;

 private:
  struct Group {
    const char* begin;
    size_t index;     // position of the group's first entry in the block
    const char* end;  // start of the next group, or the end of the block
  };
  Group last_group() const;
  Group group_before(const Group& group) const;
  // Returns the last group whose first id is <= `id`, or else the first group.
  Group group_of(StreamId id) const;
  const char* read(const char* at, StreamId before, bool group, StreamEntry* entry) const;
  void read_next(StreamEntry* entry);
  bool next_compressed(StreamEntry* entry);
  void fill(const Group& group);

  const char* data_ = nullptr;
  const char* names_ = nullptr;
  size_t fields_ = 0;
  StreamId first_;
  const char* deleted_bitmap_ = nullptr;  // nullptr unless the block is compressed
  compression::BlockLease lease_;
  // State for reading forward.
  const char* at_ = nullptr;  // start of the next entry
  const char* end_ = nullptr;
  // end_ in a plain block, and data_ in a compressed one. So one test in next() serves for both.
  const char* plain_end_ = nullptr;
  size_t next_index_ = 0;
  StreamId previous_id_;
  // Entries can only be decoded forward. So reading backward first records the position and id of
  // each entry in the current group.
  struct Placed {
    const char* at;
    uint64_t ms, seq;  // the two parts of the entry's id
  };
  Group group_{};
  size_t left_ = 0;        // number of entries in group_ that previous() has yet to return
  Placed placed_[kGroup];  // only the first `left_` are initialized; forward reads use none
};

// Creates an empty block of at least `capacity` bytes, to which the caller must append at once. The
// master field names are texts[0], texts[step], texts[2 * step], and so on. Returns false, and
// changes nothing, if the block would exceed the maximum size of a listpack.
bool create_block(AccountedCollection& memory, StreamId first, std::span<const Bytes> texts,
                  size_t step, size_t capacity, StreamBlock* block);
// Appends an entry. `pairs` alternates fields and values. Returns false, and adds nothing, if the
// block would exceed the maximum size of a listpack.
// REQUIRES: the block is plain, `last` is its last id, and id > last. In an empty block,
// id >= block.first.
bool append_to_block(AccountedCollection& memory, StreamBlock& block, StreamId last, StreamId id,
                     std::span<const Bytes> pairs, size_t capacity_max);
// The same for an entry with the master fields. REQUIRES: there is one value for each of them, and
// these come from a valid listpack, so no text among them is an integer.
bool append_values(AccountedCollection& memory, StreamBlock& block, StreamId last, StreamId id,
                   std::span<const listpack::Value> values);
// Shrinks the allocation to fit, once nothing more will be appended to the block.
void trim_capacity(AccountedCollection& memory, StreamBlock& block);
void free_block(AccountedCollection& memory, StreamBlock& block);
StreamBlock copy_block(AccountedCollection& to, const StreamBlock& block);
// Marks the live entry at `offset` as deleted. The offset comes from BlockReader::offset().
// REQUIRES: the block is plain.
void mark_deleted(AccountedCollection& memory, const StreamBlock& block, size_t offset);
// Returns the id of the block's last entry, even if that entry is deleted.
StreamId last_of_block(const StreamBlock& block);

// -- defined in compressed_block.cc
// Replaces a plain block by a compressed one, if that is worth it.
void compress_block(AccountedCollection& memory, StreamBlock& block,
                    AccountedCollection::Effort effort);
// These two REQUIRE a compressed block. `index` counts its entries, including the deleted ones.
void expand_block(AccountedCollection& memory, StreamBlock& block);
void mark_deleted_in_bitmap(AccountedCollection& memory, const StreamBlock& block, size_t index);

}  // namespace cobnut
