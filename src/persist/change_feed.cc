#include "persist/change_feed.h"

#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "persist/aof/files/log_format.h"

namespace cobnut::aof {

namespace {

// Whether a start, or a new master, would come to the same change by the clock. That is not so for
// a key that has idled too long, since both restart its idle time.
bool is_expiry(const Effects::Change& change, const MapTable& maps) {
  if (change.is_whole()) return false;
  if (change.event == Event::kExpired)
    return maps.sets().idling == 0 || maps.policy_of(change.db, change.key.bytes).max_idle_s == 0;
  return change.event == Event::kHexpired || change.event == Event::kSexpired ||
         change.event == Event::kZexpired;
}

// A successor would load the same row, and drops all keys of a followed map (F3).
bool comes_from_store(Event event) {
  return event == Event::kLoaded || event == Event::kInvalidated || event == Event::kOutdated;
}

// `change` is nullptr for an outbox entry. REQUIRES: the shard's position is not raised yet.
[[gnu::noinline]] void note_for_pops(Shard& shard, const Key& key, const Effects::Change* change,
                                     uint64_t position, uint64_t answered) {
  if (shard.pop_needs == nullptr) return;
  PopNeeds& needs = *shard.pop_needs;
  needs.follow(shard.log_needs.backups);
  if (change != nullptr && change->is_plain_pop) return needs.note_pop(position);
  if (change != nullptr && change->pushed > 0)
    return needs.note_push(key.position, {change->event, change->pushed}, position, answered);
  needs.note_write(key.position, position);
}

}  // namespace

void ChangeFeed::add_reader(StreamReader& reader, Follower* follower) {
  if (stream_.readers().empty()) server_.change_listeners.add(*this);
  stream_.add(reader);
  if (follower == nullptr) return;
  ASSERT(follower_ == nullptr);
  follower_ = follower;
  followed_ = &reader;
}

void ChangeFeed::remove_reader(StreamReader& reader) {
  if (std::ranges::find(stream_.readers(), &reader) == stream_.readers().end()) return;
  stream_.remove(reader);
  if (followed_ == &reader) {
    follower_ = nullptr;
    followed_ = nullptr;
  }
  if (stream_.readers().empty()) {
    server_.change_listeners.remove(*this);
    stream_.note_unrecorded_change();  // E4
  }
  if (!server_.pauses.has(reader.pause_reason())) return;
  server_.pauses.end(reader.pause_reason());
  server_.resume_clients();
}

void ChangeFeed::on_changes(const Effects& effects) {
  const Bytes records = effects.records(), checkpoint = effects.checkpoint();
  if (records.empty()) return;
  const bool changes = records.size() != checkpoint.size();
  const bool expired = !effects.changes().empty() && !effects.has_outbox_records() &&
                       !effects.has_keyless_records() &&
                       std::ranges::all_of(effects.changes(), [&](const Effects::Change& change) {
                         return is_expiry(change, effects.maps());
                       });
  uint32_t flags = changes ? 0 : uint32_t{FrameHeader::kCompactor};
  if (effects.ignores_expiry()) flags |= FrameHeader::kBeforeAllExpiry;
  uint32_t note = expired ? uint32_t{LogStream::kExpiry} : 0;
  if (effects.has_unlogged()) note |= LogStream::kHasUnlogged;
  uint32_t serial = 0;
  const uint64_t position =
      stream_.append(effects.buffer(), effects.now_ms(), flags, note, &serial);
  if (!checkpoint.empty()) [[unlikely]]
    remember(checkpoint, position);
  if (follower_ != nullptr) follower_->appended(effects, serial);
  if (server_.backups.replies_wait()) raise_needs(effects, position);
  if (stream_.has_reader_behind(position)) [[unlikely]]
    pause_writes();
  for (StreamReader* reader : stream_.readers())
    reader->nudge();  // last, so that it ends the pause
}

void ChangeFeed::raise_needs(const Effects& effects, uint64_t position) {
  const AwaitedPositions after = AwaitedPositions::both(position);
  const bool has_pop_needs = server_.backups.has_pop_needs.load();
  const auto raise = [&](int db, const Key& key, const Effects::Change* change) {
    const Awaits awaits =
        effects.has_weaker_maps() ? effects.maps().policy_of(db, key.bytes).awaits : kAwaitsAll;
    Shard& shard = server_.shards.of(key.position);
    if (has_pop_needs && (awaits & kAwaitsBackups)) [[unlikely]]
      note_for_pops(shard, key, change, position, server_.backups.answered.load());
    shard.log_needs.raise(after, awaits);
  };
  // No map weakens what a record without a key waits for.
  bool all =
      effects.has_keyless_records() || (effects.changes().empty() && !effects.has_outbox_records());
  for (const Effects::Change& change : effects.changes()) {
    all |= change.is_whole();
    if (!change.is_whole() && !comes_from_store(change.event) && !is_expiry(change, effects.maps()))
      raise(change.db, change.key, &change);
  }
  for (const Key& key : effects.outbox_puts()) raise(0, key, nullptr);
  if (!all) return;
  for (Shard* shard : effects.shards()) {
    shard->log_needs = after;
    shard->pop_needs.reset();  // the next pop starts from log_needs
  }
}

uint64_t ChangeFeed::write_replica_set_record(Bytes name, Bytes value) {
  ASSERT(server_.shards.are_all_held());  // S6
  ASSERT(!stream_.readers().empty());     // E1
  if (!server_.replica_set_records.set(nullptr, name, value)) return appended();
  const Bytes argv[] = {ReplicaSetRecords::kCommand, name, value};
  std::string record;
  append_record(record, {.key_index = 0, .argv = argv});
  const uint64_t position = stream_.append(record, wall_clock_ms(), 0);
  for (StreamReader* reader : stream_.readers()) reader->nudge();
  return position;
}

void ChangeFeed::write_for_log(Bytes records) {
  const uint64_t position = stream_.append(records, wall_clock_ms(), 0);
  for (Shard* shard : server_.shards) shard->log_needs.raise({.disk = position});
  for (StreamReader* reader : stream_.readers()) reader->nudge();
}

// ---- checkpoints

void ChangeFeed::remember(Bytes checkpoint, uint64_t position) {
  const MutexLock guard(mutex_);
  checkpoint_ = checkpoint;
  checkpointed_ = position;
}

bool ChangeFeed::checkpoint(const ReplicationCheckpoint& checkpoint, uint64_t since) {
  if (server_.aof.lacks_keys.load()) return false;
  return append_checkpoint(record_of(checkpoint), since);
}

void ChangeFeed::repeat_checkpoint() {
  std::string checkpoint;
  uint64_t since = 0;
  {
    const MutexLock guard(mutex_);
    checkpoint = checkpoint_;
    since = checkpointed_;
  }
  if (!checkpoint.empty() && !server_.aof.lacks_keys.load()) append_checkpoint(checkpoint, since);
}

// Nobody is woken for it: this thread may hold no shard, and the log's thread looks once a second.
bool ChangeFeed::append_checkpoint(const std::string& checkpoint, uint64_t since) {
  const uint64_t position =
      stream_.append_unless_changed(since, checkpoint, wall_clock_ms(), FrameHeader::kCompactor);
  if (position != 0) remember(checkpoint, position);
  return position != 0;
}

// ---- readers that are behind

// While the log refuses commands that write, they don't pause for it: they get an error.
void ChangeFeed::pause_writes() {
  const bool refuses = server_.write_guards.has(WriteGuard::kLog);
  for (const StreamReader* reader : stream_.readers()) {
    const bool waits = reader->pause_reason() != PauseReason::kLogBehind || !refuses;
    if (waits && reader->is_behind()) server_.pauses.begin(reader->pause_reason());
  }
}

void ChangeFeed::end_pause(const StreamReader& reader) {
  if (!server_.pauses.has(reader.pause_reason()) || !reader.has_caught_up()) return;
  server_.pauses.end(reader.pause_reason());
  server_.resume_clients();
}

}  // namespace cobnut::aof
