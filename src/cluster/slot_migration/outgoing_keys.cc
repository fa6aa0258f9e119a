#include "cluster/slot_migration/outgoing_keys.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "cluster/key_migration/slot_control.h"
#include "cluster/slot_migration/slot_migration.h"
#include "command_api/changes/record_content.h"
#include "command_api/changes/value_record.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/cold/materialized_entry.h"
#include "keyspace/cold/unreadable_value.h"
#include "keyspace/scopes.h"
#include "persist/snapshot/dump_file.h"
#include "server_state/stores.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kWalkUs = 200;     // how long one slice of the walk holds a shard
constexpr size_t kKeysPerLook = 16;  // keys visited between two reads of the clock

void append_args(std::string& to, std::initializer_list<Bytes> argv) {
  append_record(to, {.argv = std::span(argv.begin(), argv.size())});
}

// Appends nothing if the value cannot be read.
std::optional<UnreadableValue> append_key(std::string& to, const Keyspace& home, Bytes name,
                                          const Entry& entry) {
  const MaterializedEntry whole(home, entry);
  if (!whole) return UnreadableValue(name, whole.fault());
  append_value_record(to, record_of_key(home, home.now_ms(), 0, name, entry), *whole);
  if (entry.is_sticky()) append_args(to, {"stick", name});
  return std::nullopt;
}

std::optional<UnreadableValue> append_key_or_del(std::string& to, Keyspace& home, const Key& key) {
  if (const Found found = home.peek(0, key)) return append_key(to, home, key.bytes, *found.entry);
  append_args(to, {"del", key.bytes});
  return std::nullopt;
}

bool is_change_of_key(const Server& server, const Record& record) {
  return record.has_key() && !record.is_log_only &&
         !(record.kind == Record::Kind::kCommand &&
           server.side_data.of_command(record.argv[0]) != nullptr);
}

}  // namespace

OutgoingKeys::OutgoingKeys(ServerHost& host, const SlotSet& slots, SocketLink& link)
    : host_(host),
      server_(host.server()),
      slots_(slots),
      link_(link),
      converter_(link),
      walks_(server_.shards.size()) {
  converter_.set_migrates(true);
  link_.say("CAPA", kProgressCapability);
  counts_from_ = link_.appended();
  post_with_all_shards(server_, [this] { server_.change_listeners.add(*this); }).wait();
}

OutgoingKeys::~OutgoingKeys() {
  throttle(false);
  if (drains_since_ms_ != 0) server_.stores.end_drain(slots_);
  post_with_all_shards(server_, [this] { server_.change_listeners.remove(*this); }).wait();
}

// Advances the cursor to the next migrating slot. Returns false if the shard has no further one.
bool OutgoingKeys::skip_to_own_slots(const Keyspace& keyspace, uint64_t& cursor) const {
  const ScanPoint at = scan_point(cursor);
  const uint32_t end = keyspace.first_slot() + keyspace.slot_count();
  uint32_t slot = at.slot;
  while (slot < end && !slots_[slot]) slot++;
  const bool is_begun = at.width_log2 != ScanPoint::kUnknown;
  if (!is_begun || slot >= at.slot + (1u << at.width_log2)) cursor = scan_cursor_at(slot);
  return slot < end;
}

// Visits the next few keys that are still to be sent. Returns false if the shard has no more.
bool OutgoingKeys::step(uint64_t& cursor, const KeyReader::Visit& visit) const {
  const Keyspace& keyspace = server_.shards[shard_]->keyspace;
  cursor = keyspace.reader(0).scan(cursor, kKeysPerLook, [&](Bytes name, const Entry& entry) {
    const Position position = key_position(name);
    if (slots_[slot_of(position)] && !walks_[shard_].progress.has_passed(position))
      visit(name, entry);
  });
  return cursor != kScanEnd && skip_to_own_slots(keyspace, cursor);
}

void OutgoingKeys::read_ahead() {
  const Keyspace& keyspace = server_.shards[shard_]->keyspace;
  const auto visit = [&](Bytes, const Entry& entry) { ahead_.add(keyspace, entry); };
  with_shard(server_, shard_, [&] {
    const int64_t until_us = monotonic_clock_us() + kWalkUs;
    uint64_t cursor = cursor_;
    do {
      steps_ahead_++;
    } while (step(cursor, visit) && !ahead_.is_full() && monotonic_clock_us() < until_us);
  });
  ahead_.load();
}

// Changes that arrive during this call are not charged to the writers, since they have not delayed
// the walk. A shard may have only a few keys, so one call can go through several shards.
void OutgoingKeys::walk() {
  send();
  pace_.note_writes(produced());
  const int64_t until_us = monotonic_clock_us() + kWalkUs;
  do {
    walk_slice();
  } while (!is_walked() && monotonic_clock_us() < until_us);
  send();
  pace_.note_walk(produced());
}

void OutgoingKeys::walk_slice() {
  Keyspace& keyspace = server_.shards[shard_]->keyspace;
  Walk& walk = walks_[shard_];
  bool is_over = !skip_to_own_slots(keyspace, cursor_);
  if (server_.tier != nullptr && !is_over && steps_ahead_ == 0) read_ahead();
  with_shard(server_, shard_, [&] {
    const IgnoreExpiry still(keyspace, keyspace.is_in_import_mode());
    std::string records;
    std::vector<UnreadableValue> unread;
    const KeyReader::Visit visit = [&](Bytes name, const Entry& entry) {
      if (auto value = append_key(records, keyspace, name, entry)) unread.push_back(*value);
    };
    for (const int64_t until_us = monotonic_clock_us() + kWalkUs; !is_over;) {
      is_over = !step(cursor_, visit);
      if (!is_over) walk.progress.pause_at(cursor_);
      if ((steps_ahead_ > 0 && --steps_ahead_ == 0) || monotonic_clock_us() >= until_us) break;
    }
    walk.is_over = is_over;
    for (const UnreadableValue& value : unread) {
      if (!value.evict(keyspace, 0)) fail(value.logged_error());
    }
    add(records);
  });
  if (is_over) steps_ahead_ = 0;
  if (steps_ahead_ == 0) ahead_.clear();
  if (is_over) go_to_shard(shard_ + 1);
}

// Moves the walk to the first shard from `index` on that has any of the slots.
void OutgoingKeys::go_to_shard(size_t index) {
  uint32_t slot = server_.shards.first_slot(index);
  while (slot < kSlots && !slots_[slot]) slot++;
  shard_ = server_.shards.index_of_slot(slot);
  if (!is_walked()) cursor_ = scan_cursor_at(server_.shards.first_slot(shard_));
}

void OutgoingKeys::add_key(Bytes name) {
  const Key key(name);
  if (!slots_[slot_of(key.position)]) return;
  Keyspace& keyspace = server_.shards.of(key.position).keyspace;
  std::string records;
  if (const std::optional<UnreadableValue> unread = append_key_or_del(records, keyspace, key)) {
    if (!unread->evict(keyspace, 0)) return fail(unread->logged_error());
    append_args(records, {"del", name});
  }
  add(records);
}

// When the drain is complete, the caller closes the slots in the same job. So writers keep waiting
// although the drain ends here.
bool OutgoingKeys::drain() {
  constexpr int64_t kDrainMostMs = 5000;
  const auto has_unsent = [this](const Shard* shard) {
    return std::ranges::any_of(shard->outbox.entries(), [this](const auto& named) {
      return slots_[slot_of(named.second.position)];
    });
  };
  const bool is_new_master = awaits_stores(server_);
  if (!is_new_master && std::ranges::none_of(server_.shards, has_unsent)) {
    if (std::exchange(drains_since_ms_, 0) != 0) server_.stores.end_drain(slots_);
    return true;
  }
  if (drains_since_ms_ == 0) {
    drains_since_ms_ = monotonic_clock_ms();
    server_.stores.begin_drain(slots_);
  } else if (monotonic_clock_ms() - drains_since_ms_ > kDrainMostMs) {
    fail(is_new_master ? "This new master has not reached its stores yet: see MAP.STORE"
                       : "A store still lacks writes to these slots: see MAP.STORE");
  }
  return false;
}

// Returns whether the key migrates, and the walk has already passed it.
// REQUIRES: its shard is held.
bool OutgoingKeys::has_passed(Bytes name) const {
  const Position position = key_position(name);
  if (!slots_[slot_of(position)]) return false;
  const Walk& walk = walks_[server_.shards.index_of(position)];
  return walk.is_over || walk.progress.has_passed(position);
}

// The target hides the keys until it has all of them, so a transaction need not arrive atomically.
void OutgoingKeys::on_changes(const Effects& effects) {
  if (std::ranges::any_of(effects.changes(), &Effects::Change::is_whole)) fail("Data was flushed");
  // These keys are sent whole after all records, so their single changes are left out.
  std::set<Bytes> sent_last;
  const auto gets_changes = [&](Bytes name) {
    return has_passed(name) && !sent_last.contains(name);
  };
  std::string records;
  std::vector<Bytes> argv;
  Record record;
  for (Bytes left = effects.records(); hears_ && read_record(&left, &argv, &record);) {
    if (const std::optional<RenameContent> rename = rename_in(record)) {
      if (!gets_changes(rename->from) || !gets_changes(rename->to)) {
        for (const Bytes name : {rename->from, rename->to}) {
          if (has_passed(name)) sent_last.insert(name);
        }
        continue;
      }
    } else if (!is_change_of_key(server_, record) || !gets_changes(record.key_name())) {
      continue;
    }
    record.flags &= static_cast<uint8_t>(~Record::kJoined);
    append_record(records, record);
  }
  for (const Bytes name : sent_last) {
    const Key key(name);
    Keyspace& home = server_.shards.of(key.position).keyspace;
    const IgnoreExpiry still(home);  // a listener may remove no key
    if (const auto unread = append_key_or_del(records, home, key)) fail(unread->logged_error());
  }
  if (!records.empty()) add(records);
}

void OutgoingKeys::fail(std::string problem) {
  const MutexLock lock(mutex_);
  problem_ = std::move(problem);
}

void OutgoingKeys::add(const std::string& records) {
  const MutexLock lock(mutex_);
  if (records_.size() > kWaitingMax) problem_ = "The slots change faster than the target reads";
  if (problem_.empty()) records_.append(records);
}

void OutgoingKeys::send() {
  MutexLock lock(mutex_);
  const std::string records = std::exchange(records_, {});
  lock.unlock();
  converter_.convert(records);
}

// Returns how many bytes were produced for the target. Records that are not converted yet count
// with their unconverted size.
int64_t OutgoingKeys::produced() {
  const MutexLock lock(mutex_);
  return static_cast<int64_t>(link_.appended() - counts_from_ + records_.size());
}

bool OutgoingKeys::is_target_near() {
  pace_.note_writes(produced());
  return pace_.is_target_near();
}

void OutgoingKeys::pace_writers(int64_t now_ms) {
  if (!hears_) return throttle(false);  // the slots are closed
  pace_.note_writes(produced());
  throttle(pace_.decide(now_ms));
}

void OutgoingKeys::throttle(bool throttles) {
  if (std::exchange(throttles_, throttles) != throttles) host_.set_throttled(slots_, throttles);
}

void OutgoingKeys::send_libraries() {
  for (const std::string& code : libraries_now(server_))
    if (sent_libraries_.insert(code).second) link_.say("LIBRARY", code);
}

std::string OutgoingKeys::problem() {
  const MutexLock lock(mutex_);
  return problem_;
}

}  // namespace cobnut::cluster
