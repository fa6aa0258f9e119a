#include "types/hash/hash_builder.h"

#include "base/random.h"
#include "keyspace/values/collection.h"
#include "types/hash/hash_packer.h"

namespace cobnut {

HashBuilder::HashBuilder(Keyspace& keyspace, const HashLimits& limits)
    : keyspace_(keyspace), limits_(limits), blob_(sizeof(PackedHashHeader), '\0') {}

HashBuilder::~HashBuilder() {
  if (table_ != nullptr) keyspace_.heap().discard(table_);
}

size_t HashBuilder::size() const {
  return table_ != nullptr ? table_->elements() : PackedHashHeader::at(blob_.data()).fields;
}

MemberTable& HashBuilder::make_table() {
  if (table_ == nullptr) table_ = new_table_of(PackedHash(blob_.data()), keyspace_.heap());
  return *table_;
}

bool HashBuilder::add(Bytes field, Bytes value, int64_t deadline_ms) {
  if (table_ == nullptr) {
    const TextOrInteger name = TextOrInteger::parse(field);
    const auto is_equal = [&](uint32_t at) { return packed_text::equals(&blob_[at], name); };
    if (!fields_.add(field, static_cast<uint32_t>(bytes_), is_equal)) return false;
    PackedHashHeader header = PackedHashHeader::at(blob_.data());
    header.is_hashtable |= limits_.makes_hashtable(field, value, deadline_ms);
    packed_size_.add(field, value);
    if (limits_.may_pack(header.is_hashtable, packed_size_)) {
      const size_t bytes_max =
          bytes_ + field.size() + value.size() + packed_hash::kFieldOverheadMax;
      if (blob_.size() < bytes_max) blob_.resize(std::max(2 * bytes_max, size_t{1024}));
      char* to = packed_text::write(&blob_[bytes_], name);
      to = packed_hash::write_deadline(to, deadline_ms);
      to = packed_text::write(to, TextOrInteger::parse(value));
      bytes_ = static_cast<size_t>(to - blob_.data());
      header.fields++;
      header.write(blob_.data());
      return true;
    }
  }
  MemberTable& table = make_table();
  const MemberLocation location = table.find(field);
  if (location) return false;
  table.insert(location, field, value, deadline_ms);
  return true;
}

Value HashBuilder::value() {
  if (table_ != nullptr) return hash_value(table_);
  const PackedHash hash(blob_.data());
  HashPacker packer(keyspace_.layouts(), hash);
  ASSERT(packer.choose_layout(fast_random()));
  blob_ = packer.pack(hash.header().is_hashtable);
  return hash_value(blob_);
}

}  // namespace cobnut
