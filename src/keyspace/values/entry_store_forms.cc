// The part of EntryStore for values in another form, which refer to something outside of the shard:
// a compressed value to its dictionary (Z2), a packed hash to its layout (H1), and a stub to its
// segment (T2).
#include <algorithm>

#include "keyspace/hashes/packed_hash.h"
#include "keyspace/values/entry_store.h"
#include "tier/tier.h"

namespace cobnut {

static_assert(tier::kKeyBytesMax == kInlineKeyMax);

EntryContent content_in_form(const Entry& entry, Encoding encoding, Bytes value) {
  return {.type = entry.type(),
          .encoding = encoding,
          .key = entry.key(),
          .value = value,
          .value_bytes = value.size(),
          .expiry_ms = entry.expiry_ms(),
          .has_map_ttl = entry.has_map_ttl()};
}

void EntryStore::use_tier(tier::Tier& tier) {
  tier_ = &tier;
  tierable_bytes_max_ = tier.geometry.value_bytes_max();
}

bool EntryStore::is_tierable(const Entry& entry, size_t least_bytes) const {
  const Type type = entry.type();
  if ((type != Type::kString && type != Type::kHash && type != Type::kJson) || entry.is_cold() ||
      entry.encoding() == Encoding::kInt ||
      (entry.flags() & (kCollection | kLargeKey | kMembersExpire)))
    return false;
  const size_t bytes = entry.plain_size();
  // A row must not stay in memory merely because its layout has taken its names.
  if (bytes < least_bytes && entry.is_packed_hash() && entry.hash_header().layout != kNoLayout)
    return bytes >= sizeof(tier::Stub::Packed) + sizeof(PackedHashHeader) + kGranule;
  return bytes >= least_bytes && bytes <= tierable_bytes_max_;
}

[[gnu::noinline]] void EntryStore::count_form(Entry& entry) {
  if (entry.is_compressed()) return compressed_values_.add(entry.stored());
  if (entry.is_packed_hash()) {
    const PackedHashHeader header = entry.hash_header();
    layouts_.add_hash(header.layout, header.fields);
    if (header.may_have_own_names) layouts_.note_own_names();
    if (header.has_deadlines) entry.set_flags(entry.flags() | kMembersExpire);
  }
  if (!entry.is_cold()) return;
  const tier::Stub stub = entry.stub();
  tier_->segments.add_stub(stub);
  cold_counts_.keys.add();
  cold_counts_.bytes.add(stub.value_bytes);
}

[[gnu::noinline]] void EntryStore::uncount_form(const Entry& entry) {
  if (entry.is_compressed()) return compressed_values_.remove(entry.stored());
  if (entry.is_packed_hash())
    layouts_.remove_hash(entry.hash_header().layout, entry.hash_header().fields);
  if (!entry.is_cold()) return;
  const tier::Stub stub = entry.stub();
  tier_->segments.remove_stub(stub);
  cold_counts_.keys.add(0 - uint64_t{1});
  cold_counts_.bytes.add(0 - uint64_t{stub.value_bytes});
}

void EntryStore::readdress(Entry* entry, uint64_t address) {
  tier::Stub stub = entry->stub();
  tier_->segments.remove_stub(stub);
  stub.address = address;
  tier_->segments.add_stub(stub);
  std::ranges::copy(stub.pack(), entry->raw() + entry->value_offset());
}

}  // namespace cobnut
