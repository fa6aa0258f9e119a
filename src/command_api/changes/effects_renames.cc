// The records of RENAME, RENAMENX and MOVE, which cost the same for a value of any size.
//
// Replicas always get the record kRename, so they send the events of the command. The log gets it
// only for a large value, and only if it holds both keys. Otherwise the log gets DEL of the source
// and the whole value of the target, as far as their maps have persistence.
//
// The result of a kRename depends on another key. A compaction may not have copied that key yet, so
// it has to copy the target again: Effects::moved_in().
#include "base/numbers.h"
#include "command_api/changes/effects.h"
#include "command_api/changes/record_content.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/maps/map_table.h"
#include "keyspace/values/collection.h"

namespace cobnut {
namespace {

// Plain bytes in memory. At a kRename, a thread of a start may have to wait for another one. It
// loads a value of up to this size instead.
constexpr size_t kRenamedWholeBytesMax = 16 << 10;

bool is_renamed_whole(const Entry& entry) {
  if (entry.collection() != nullptr) return plain_collection_bytes(entry) <= kRenamedWholeBytesMax;
  return entry.expanded_size() <= kRenamedWholeBytesMax;
}

}  // namespace

// If the log gets the kRename, write_for_maps() adds the TTL of the target's map.
void Effects::write_rename(Keys& keys, const RenameContent& rename) {
  if (!with_records_) return;
  const auto db = static_cast<uint16_t>(keys.db());
  const Key from = keep(Key(rename.from)), to = keep(Key(rename.to));
  const Found found = keys.at(to).peek(rename.to_db, to);
  if (!found) return;  // it has expired at once, so both keys get a DEL
  written_.emplace(DbKey(db, from.bytes), true);
  written_.emplace(DbKey(rename.to_db, to.bytes), false);

  const bool is_logged =
      !is_renamed_whole(*found.entry) && log_holds(db, from) && log_holds(rename.to_db, to);
  const std::string content = content_of(rename);
  append({.kind = Record::Kind::kRename,
          .key_index = 0,
          .db = db,
          .is_unlogged = !is_logged,
          .value = content});
  if (is_logged) return moved_in_.push_back({rename.to_db, to});

  has_unlogged_ = next_is_log_only_ = true;
  write_gone(db, from, "DEL");
  const bool logs_target = maps().policy_of(rename.to_db, to.bytes).is_logged;
  if (logs_target) write_value_of(keys.at(to), rename.to_db, to, found);
  next_is_log_only_ = false;
  // write_for_maps() adds no TTL to a whole value, which replicas do not get here.
  if (!logs_target || !has_map_ttl_) return;
  const std::string expiry = to_text(found->expiry_ms());
  const Bytes argv[] = {"PEXPIREAT", to.bytes, expiry};
  append(
      {.db = rename.to_db, .is_unlogged = true, .has_map_ttl = found->has_map_ttl(), .argv = argv});
}

bool Effects::log_holds(int db, const Key& key) const {
  return !log_lacks_keys_ || (maps().policy_of(db, key.bytes).is_logged && !log_may_lack(db, key));
}

void Effects::swap_moved_in(uint16_t db_a, uint16_t db_b) {
  for (Moved& moved : moved_in_) {
    if (moved.db == db_a || moved.db == db_b) moved.db = moved.db == db_a ? db_b : db_a;
  }
}

}  // namespace cobnut
