// The expiry of members: fields of hashes, and members of sets and sorted sets.
#include <string>
#include <vector>

#include "keyspace/hashes/packed_hash.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {

WriteResult Keyspace::arm_members(int db, const Key& key, Found found) {
  const int64_t next_ms = found->next_member_deadline_ms();
  const bool do_expire = next_ms != INT64_MAX;
  Table& t = *table(db);
  if (do_expire && !t.arm(key.position, next_ms)) return WriteResult::kNoMemory;
  set_members_expire(t, found, do_expire);
  return WriteResult::kOk;
}

// The flag decides whether a packed hash may move to the tier, and its map counts that.
void Keyspace::set_members_expire(Table& t, const Found& found, bool do_expire) {
  const Reweigh reweigh(*this, t, found);
  t.set_members_expire(found, do_expire);
}

// Removes some expired members. Returns true if the key still exists. Its entry may have moved.
bool Keyspace::reap_members(Table& t, const Key& key, Found& found) {
  constexpr size_t kReapedAtOnce = 256;
  if (found->next_member_deadline_ms() >= now_ms_) return true;
  if (has_listeners_) notify_before(t.db(), key, ChangedBy::kKeyspace);
  std::vector<std::string> members;
  Collection::Reaped note;
  if (recorder_ != nullptr) note = [&](Bytes member) { members.emplace_back(member); };
  Collection* const collection = found->collection();
  std::span<char> blob = collection == nullptr ? found.blob() : std::span<char>();
  const size_t reaped = collection == nullptr ? packed_hash::reap(blob, now_ms_, note)
                                              : collection->reap(now_ms_, kReapedAtOnce, note);
  if (reaped == 0) return true;
  if (collection == nullptr)
    layouts().count_fields(found->hash_header().layout, -static_cast<int64_t>(reaped));
  if (found->type() == Type::kHash) parts_->field_ttls.expired.add(reaped);
  if (found->next_member_deadline_ms() == INT64_MAX) set_members_expire(t, found, false);
  const Event event = row_of(found->type()).members_expired;
  if (has_maps_) commit_with_maps(t.db(), key, false);
  if (event == Event::kNone) return true;  // a stream has only freed memory
  DEBUG_ASSERT(may_change());
  stats_.dirty.add(1);
  if (notifies_) {
    notify({.kind = Mutation::Kind::kPut,
            .event = event,
            .db = static_cast<uint16_t>(t.db()),
            .key = key,
            .members = members});
  }
  if ((collection == nullptr ? found->hash_header().fields : collection->elements()) == 0) {
    drop(t, key, found, Event::kDel);
    return false;
  }
  if (collection == nullptr) {  // This comes last, because `key` may be a view into the entry.
    const Bytes kept(blob.data(), blob.size());
    change_form(t.db(), found, content_in_form(*found.entry, Encoding::kPackedHash, kept));
    found.entry = parts_->entries.at(*found.slot);
  }
  return true;
}

}  // namespace cobnut
