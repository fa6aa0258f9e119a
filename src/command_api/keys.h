// The keys as a command sees them: one database, at a time that stands still while the command
// runs. The shards of the command's keys are held, so it is plain code for one thread, and need not
// know which shard a key is in.
#pragma once

#include <span>

#include "base/assert.h"
#include "base/hash.h"
#include "keyspace/keyspace.h"
#include "keyspace/read_context.h"
#include "shard/shard_map.h"

namespace cobnut {

class Effects;

class Keys {
 public:
  // `held`: the shards that are held for this command; nullptr: not known.
  // `effects`, `reading`: see the functions of these names.
  Keys(const ShardMap& map, int db, int64_t now_ms, const ShardSet* held = nullptr,
       Effects* effects = nullptr, ReadContext* reading = nullptr)
      : shards_(map.all()),
        held_(held),
        effects_(effects),
        reading_(reading),
        slot_shift_(map.slot_shift()),
        db_(db),
        now_ms_(now_ms),
        expiry_cutoff_ms_(now_ms) {}

  int db() const { return db_; }
  int64_t now_ms() const { return now_ms_; }
  // Expiry times are compared with this time. It is now_ms(), except for an import source.
  int64_t expiry_cutoff_ms() const { return expiry_cutoff_ms_; }
  void show_expired() { expiry_cutoff_ms_ = kBeforeAllExpiry; }
  // For commands of Route::kAll, which hold all shards, and of Route::kCustom, which hold only
  // those that they asked for.
  std::span<Shard* const> shards() const { return shards_; }
  // Restricts a command over whole databases to these shards. Keys cannot be looked up afterwards.
  void narrow(std::span<Shard* const> shards) { shards_ = shards; }
  const ShardSet* held() const { return held_; }
  // Where changes are recorded (command_api/changes/effects.h); nullptr: nobody listens.
  Effects* effects() const { return effects_; }
  // Not nullptr: the command has kShares, and other threads may be reading in its shards.
  ReadContext* reading() const { return reading_; }
  // Whether a shard is held that CommandSpec::useful_shards may have asked for.
  bool holds(size_t shard) const { return held_ != nullptr && held_->has(shard); }
  size_t shard_index(Position position) const { return slot_of(position) >> slot_shift_; }
  Keyspace& at(const Key& key) {  // REQUIRES: its shard is locked exclusively
    Shard& shard = *shards_[shard_index(key.position)];
    DEBUG_ASSERT(shard.lock.held_by_this_thread());
    return shard.keyspace;
  }

  // These are the read-only forms of find() and peek(). A command with kShares may use only them.
  // nullptr: there is no such key. REQUIRES: for such a command, the key is one of Args::key().
  const Entry* read(const Key& key) {
    return reading_ == nullptr ? find(key).entry : reading_->read(shared_at(key), db_, key);
  }
  const Entry* look(const Key& key) {
    return reading_ == nullptr ? peek(key).entry : reading_->look(shared_at(key), db_, key);
  }

  // Shorthands for at(key).X(db(), key, ...), see keyspace/keyspace.h.
  Found find(const Key& key) { return at(key).find(db_, key); }
  Found edit(const Key& key) { return at(key).edit(db_, key); }
  Found peek(const Key& key) { return at(key).peek(db_, key); }
  WriteResult put(const Key& key, Found found, const Value& value, int64_t expiry_ms, Event event) {
    return at(key).put(db_, key, found, value, expiry_ms, event);
  }
  void remove(const Key& key, Found found, Event event) { at(key).remove(db_, key, found, event); }

 private:
  Keyspace& shared_at(const Key& key) { return shards_[shard_index(key.position)]->keyspace; }

  std::span<Shard* const> shards_;
  const ShardSet* held_;
  Effects* effects_;
  ReadContext* reading_;
  int slot_shift_;
  int db_;
  int64_t now_ms_;
  int64_t expiry_cutoff_ms_;
};

}  // namespace cobnut
