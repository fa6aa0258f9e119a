// Decides for one shard which strings are compressed, and compresses them. It keeps a copy of each
// map's trained model (Trainer), so that a write takes no mutex. It changes no entry itself, which
// is left to keyspace_compression.cc. "The walk" is the background pass of the Repacker
// (repacker.h), which brings existing values up to date.
//
//   Z1  Compressed bytes never leave their entry. Replies, records and files get the plain text,
//       and code that estimates their size uses Entry::plain_size().
//   Z2  A shard keeps a dictionary alive while any of its values needs it, even in a flushed table.
//       So any thread that may read an entry can decompress it.
//   Z3  A dictionary compresses only values of its own map, since compressed sizes reveal something
//       about its content. RENAME, COPY and MOVE decompress a value, and so does the walk after a
//       change of the maps.
//   Z4  A map has at most four dictionaries. When it gets the fourth, the walk rewrites all values
//       that use the oldest.
//   Z5  The walk creates a new entry, which keeps the expiry, the map, the last use and the log
//       location. It notifies no listener. It never writes to the old block, which may be lent.
//   Z6  The walk lets a value grow only if a client could write too. If nothing may be evicted, it
//       leaves some memory for the clients.
//
// compressible.h continues with the rules for the blocks of lists and streams.
//
// Owner: the thread that holds the shard.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "compression/trainer.h"
#include "keyspace/maps/map_table.h"
#include "keyspace/values/entry_store.h"

namespace cobnut {

class Compressor {
 public:
  explicit Compressor(const EntryStore& entries) : entries_(entries) {}

  void follow(const MapTable& table);
  // Whether any map had its compression switched on or off, or got a new dictionary, since the last
  // call. A new list-compress-depth and ask_for_walk() count too.
  bool take_changes();
  void ask_for_walk() { has_changes_ = true; }
  // Trains the dictionaries that are due, and blocks until that is done. Returns false if none was
  // due.
  bool train_if_due();

  // Both functions replace the plain value of `content` by a compressed one in `buffer`, if that
  // saves enough memory. compress_new() is for a value that is being written, and compress_old()
  // for one that is stored already. `keys` estimates the number of the map's keys in all shards.
  void compress_new(MapNumber map, EntryContent& content, TextBuffer& buffer, uint64_t keys);
  void compress_old(MapNumber map, EntryContent& content, TextBuffer& buffer);

  // -- for tests
  // Implements DEBUG COMPRESS-ALL-STRINGS, for the whole process. While it is on, a map that has a
  // dictionary compresses even new strings that are short or would grow. Integers and empty strings
  // stay as they are.
  static void set_compresses_all(bool on);
  static bool compresses_all();
  void compress_anyway(MapNumber map, EntryContent& content, TextBuffer& buffer);

  // -- for the Repacker
  // Whether the entry is compressed with a dictionary that is retired, or belongs to another map.
  bool must_leave_dictionary(MapNumber map, const Entry& entry) const;
  bool may_shrink(MapNumber map, const Entry& entry) const;

 private:
  struct MapState {
    std::shared_ptr<compression::Trainer> trainer;  // nullptr if the map is not compressed
    compression::Model model;
    compression::Tally unreported;
    // Values skipped since the last try, while the map counts as incompressible.
    uint32_t passed_over = 0;
  };

  const MapState* state_of(MapNumber map) const;
  MapState* state_for_try(MapNumber map);
  void learn(MapState& state);
  static EntryContent compressed_form(const MapState& state, const EntryContent& content,
                                      TextBuffer& buffer, size_t room);
  void compress(const MapState& state, EntryContent& content, TextBuffer& buffer) const;

  const EntryStore& entries_;
  MapSet compressed_maps_ = 0;
  uint32_t list_compress_depth_ = 0;
  // Indexed by map number, up to the highest map that was ever compressed.
  std::vector<MapState> states_;
  bool has_changes_ = false;
};

}  // namespace cobnut
