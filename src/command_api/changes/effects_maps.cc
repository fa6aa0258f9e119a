// What maps add to the effects of a command: their TTLs, their persistence, and what replies about
// them wait for.
#include <algorithm>
#include <set>

#include "base/numbers.h"
#include "command_api/changes/effects.h"
#include "keyspace/maps/shard_maps.h"
#include "shard/shard.h"

namespace cobnut {
namespace {

bool is_of_expired_members(Event event) {
  return event == Event::kHexpired || event == Event::kSexpired || event == Event::kZexpired;
}

}  // namespace

const MapTable& Effects::maps() const { return first_shard().keyspace.map_table(); }

// ---- TTLs

void Effects::note_written(int db, const Key& key) {
  unchanged_.emplace_back(static_cast<uint16_t>(db), key);
  has_map_ttl_ = true;
}

// A key keeps the expiry that its command has set or removed. PFCOUNT changes its key, but is a
// read.
void Effects::restart_ttls(Context& cx) {
  if (!restarts_ttls_ || !(cx.spec.flags & kWrite)) return;
  std::set<DbKey> changed, settled;
  std::vector<Change> owed;
  for (const Change& change : changes_of_command()) {
    if (is_of_expired_members(change.event)) continue;
    if (change.kind != Mutation::Kind::kNotice) changed.emplace(change.db, change.key.bytes);
    if (change.kind == Mutation::Kind::kExpiry) settled.emplace(change.db, change.key.bytes);
    if (change.map_ttl == Mutation::MapTtl::kOwed) owed.push_back(change);
  }
  std::erase_if(unchanged_, [&](const auto& each) {
    return !changed.emplace(each.first, each.second.bytes).second;
  });
  for (const Change& change : owed) {
    if (settled.emplace(change.db, change.key.bytes).second)
      cx.keys.at(change.key).restart_ttl(change.db, change.key);
  }
}

// After the records of the command, which has nothing to say about these keys.
void Effects::restart_unchanged(Keys& keys) {
  for (const auto& [db, key] : unchanged_) {
    keys.at(key).restart_ttl(db, key);
    if (with_records_) write_for_maps(keys.at(key), {.db = db, .key = key});
  }
  unchanged_.clear();
}

// ---- records

// After the other records of the key.
void Effects::write_for_maps(Keyspace& home, const Change& change) {
  const Found found = home.peek(change.db, change.key);
  if (!found) return;
  const bool is_whole = whole_ == change.key.position;
  if (log_lacks_keys_ && log_may_lack(change.db, change.key)) {
    if (!is_whole) write_value_of(home, change.db, change.key, found);
    if (found->collection() != nullptr || found->expanded_size() > kInlineValueMax)
      home.maps().logged_whole.emplace(change.db, change.key.position);
    return;
  }
  if (!has_map_ttl_ || is_whole || !found->has_expiry()) return;
  const std::string expiry = to_text(found->expiry_ms());
  const Bytes argv[] = {"PEXPIREAT", change.key.bytes, expiry};
  append({.db = change.db, .has_map_ttl = found->has_map_ttl(), .argv = argv},
         {&home, found.entry});
}

// A large value is written whole only once.
bool Effects::log_may_lack(int db, const Key& key) const {
  if (!maps().is_refilled(db, key.bytes) || !maps().policy_of(db, key.bytes).is_logged)
    return false;
  return std::ranges::none_of(attached_, [&](const Shard* shard) {
    return shard->keyspace.maps().logged_whole.contains({db, key.position});
  });
}

// ---- what replies wait for

void Effects::note_touched(const Request& request, Awaits awaits) {
  touched_ |= awaits;
  if (transaction_depth_ > 0) return;
  if (touched_ != kAwaitsAll) weaker_replies_.emplace_back(&request, touched_);
  touched_ = kAwaitsNothing;
}

Awaits Effects::take_awaits(const Request& request) {
  const auto noted = std::ranges::find(weaker_replies_, &request, &WeakerReply::first);
  if (noted == weaker_replies_.end()) return kAwaitsAll;
  const Awaits awaits = noted->second;
  weaker_replies_.erase(noted);
  return awaits;
}

}  // namespace cobnut
