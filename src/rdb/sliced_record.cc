#include "rdb/sliced_record.h"

#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "keyspace/compression/compressible.h"
#include "keyspace/values/collection.h"
#include "rdb/frozen_value.h"
#include "rdb/member_range.h"
#include "rdb/sliced_members.h"

namespace cobnut::rdb {

class SlicedBlocks final : public SlicedRecord {
 public:
  SlicedBlocks(Bytes key, const Entry& entry, const Keyspace& home, const FileForm& form,
               Charge charge)
      : value_(entry, head_of(key, entry, home, form), std::move(charge)) {}

  void take_slice(int64_t budget_us, KeyRecords* slice) override {
    ASSERT_EQ(slice->size(), size_t{0});
    slice->is_cut_ =
        value_.write_slice(slice->out_, KeyRecords::kBytesMax, monotonic_clock_us() + budget_us);
    if (slice->is_cut_) return;
    slice->keys_ = 1;
    value_.release();
  }
  void abandon() override { value_.release(); }

 private:
  static Writer head_of(Bytes key, const Entry& entry, const Keyspace& home, FileForm form) {
    form.compressed = false;
    KeyRecords head(form);
    head.begin_key(key, entry, use_of(home, entry));
    return std::move(head.out_);
  }

  FrozenValue value_;
};

// RENAME moves a collection to the heap of its target before the listeners hear of the source.
bool SlicedRecord::suits(const Entry& entry, Keyspace& home) {
  // A value that takes at most this much memory, without compression, is serialized in one piece.
  constexpr size_t kUnslicedBytesMax = 32 << 10;
  if (!has_member_ranges(entry) && !FrozenValue::suits(entry)) return false;
  return plain_collection_bytes(entry) > kUnslicedBytesMax &&
         entry.collection()->is_on(home.heap());
}

std::unique_ptr<SlicedRecord> SlicedRecord::of(Bytes key, const Entry& entry, const Keyspace& home,
                                               int64_t now_ms, const FileForm& form,
                                               Charge charge) {
  std::unique_ptr<SlicedRecord> record;
  if (FrozenValue::suits(entry)) {
    record = std::make_unique<SlicedBlocks>(key, entry, home, form, std::move(charge));
  } else {
    record = std::make_unique<SlicedMembers>(key, entry, home, now_ms, form, std::move(charge));
  }
  record->value_bytes_ = entry.collection()->bytes();
  return record;
}

}  // namespace cobnut::rdb
