// The part of EntryStore for values in another form, which refer to something outside of the shard:
// a compressed value to its dictionary (Z2), and a stub to its segment (T2).
#include <algorithm>

#include "keyspace/values/entry_store.h"
#include "tier/tier.h"

namespace cobnut {

static_assert(tier::kKeyBytesMax == kInlineKeyMax);

void EntryStore::use_tier(tier::Tier& tier) {
  tier_ = &tier;
  tierable_bytes_max_ = tier.geometry.value_bytes_max();
}

bool EntryStore::is_tierable(const Entry& entry, size_t least_bytes) const {
  const Type type = entry.type();
  if ((type != Type::kString && type != Type::kHash && type != Type::kJson) || entry.is_cold() ||
      entry.encoding() == Encoding::kInt || (entry.flags() & (kCollection | kLargeKey)))
    return false;
  const size_t bytes = entry.plain_size();
  return bytes >= least_bytes && bytes <= tierable_bytes_max_;
}

[[gnu::noinline]] void EntryStore::count_form(const Entry& entry) {
  if (!entry.is_cold()) return compressed_values_.add(entry.stored());
  const tier::Stub stub = entry.stub();
  tier_->segments.add_stub(stub);
  cold_counts_.keys.add();
  cold_counts_.bytes.add(stub.value_bytes);
}

[[gnu::noinline]] void EntryStore::uncount_form(const Entry& entry) {
  if (!entry.is_cold()) return compressed_values_.remove(entry.stored());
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
