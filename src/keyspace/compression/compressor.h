// Decides for one shard which strings are compressed, and compresses them. It keeps a copy of what
// each map's Trainer has found out, so that a write takes no mutex. It changes no entry:
// keyspace_compression.cc does that, also for the walk (repacker.h).
//
//   Z1  Compressed bytes never leave their entry. Replies, records and files get the plain text,
//       and what estimates their size asks Entry::plain_size().
//   Z2  A shard keeps a dictionary alive while it has a value of it, also in a flushed table. So
//       whoever may read an entry may decompress it.
//   Z3  A dictionary compresses only values of its map, since sizes tell about its content. RENAME,
//       COPY and MOVE unpack a value. After a change of the maps, the walk does.
//   Z4  A map has at most four dictionaries. With the fourth, the walk takes all values away from
//       the oldest.
//   Z5  The walk makes a new entry, which keeps the expiry, the map, the last use and the location
//       in the log. It tells no listener. It never writes to the old block, which may be lent.
//   Z6  The walk lets a value grow only where a client could write. If nothing may be evicted, it
//       leaves some room to the clients.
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
  // Whether a map has got or lost its compression, or has another dictionary, since the last call.
  bool take_changes();
  bool train_if_due();  // waits for the training. False: none was due

  // Both replace the plain value of `content` by a compressed one in `buffer`, if that pays.
  // `keys`: about so many are in the map, on all shards.
  void compress_new(MapNumber map, EntryContent& content, TextBuffer& buffer, uint64_t keys);
  void compress_old(MapNumber map, EntryContent& content, TextBuffer& buffer);

  // -- for tests
  // DEBUG COMPRESS-ALL-STRINGS, for the whole process: a map that has a dictionary also compresses
  // new strings that are short, or that grow by it. Integers and empty strings stay as they are.
  static void set_compresses_all(bool on);
  static bool compresses_all();
  void compress_anyway(MapNumber map, EntryContent& content, TextBuffer& buffer);

  // -- for the walk
  // Whether the entry is compressed by a dictionary that has retired, or is another map's.
  bool must_leave_dictionary(MapNumber map, const Entry& entry) const;
  bool may_shrink(MapNumber map, const Entry& entry) const;

 private:
  struct MapState {
    std::shared_ptr<compression::Trainer> trainer;  // nullptr: the map is not compressed
    compression::Model model;
    compression::Tally unreported;
    uint32_t passed_over = 0;  // values of an incompressible map, since one was tried
  };

  const MapState* state_of(MapNumber map) const;
  MapState* state_for_try(MapNumber map);
  void learn(MapState& state);
  static EntryContent compressed_form(const MapState& state, const EntryContent& content,
                                      TextBuffer& buffer, size_t room);
  void compress(const MapState& state, EntryContent& content, TextBuffer& buffer) const;

  const EntryStore& entries_;
  MapSet compressed_maps_ = 0;
  std::vector<MapState> states_;  // by map, up to the highest that was ever compressed
  bool has_changes_ = false;
};

}  // namespace cobnut
