#include "persist/aof/replay/piece_merger.h"

#include <sys/mman.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "compression/block_codec.h"
#include "memory/large.h"
#include "rdb/format.h"

namespace cobnut::aof {

PiecedValue::PiecedValue(const Record& opening, uint64_t copy, PlainDepths depths)
    : db_(opening.db), key_(opening.key), copy_(copy), depths_(depths) {}

PiecedValue::~PiecedValue() { free_body(); }

// ---- a body that stays compressed

CompressedBody::~CompressedBody() {
  if (addresses_ != nullptr) munmap(addresses_, size_);
}

Status CompressedBody::append(Bytes bytes) {
  constexpr size_t kChunkBytesMax = 128 << 10;
  while (!bytes.empty()) {
    const Bytes chunk = bytes.substr(0, kChunkBytesMax);
    const std::string form =
        compression::compress_block(chunk, compression::room_for_any_block(chunk.size()));
    if (form.empty()) return Error{"no memory for the pieces of a value"};
    chunks_.push_back(form);  // A copy has no spare room.
    size_ += chunk.size();
    bytes.remove_prefix(chunk.size());
  }
  return Ok{};
}

Status CompressedBody::finish() {
  void* const mapped = mmap(nullptr, size_, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (mapped == MAP_FAILED) return Error{"no addresses for the pieces of a value"};
  addresses_ = static_cast<char*>(mapped);
  all_ = {addresses_, size_};
  return Ok{};
}

const char* CompressedBody::bring(const char* end) {
  for (; addresses_ + brought_ < end && !chunks_.empty(); chunks_.pop_front()) {
    const compression::CompressedBlock chunk(chunks_.front().data());
    chunk.decompress(addresses_ + brought_);
    brought_ += chunk.plain_bytes();
  }
  return addresses_ + brought_;
}

void CompressedBody::forget(const char* end) {
  constexpr size_t kStepBytes = 1 << 20;  // a multiple of a page
  const size_t to = static_cast<size_t>(end - addresses_) / kStepBytes * kStepBytes;
  if (to <= forgotten_) return;
  madvise(addresses_ + forgotten_, to - forgotten_, MADV_DONTNEED);
  forgotten_ = to;
}

// ---- the pieces of one value

Status PiecedValue::add(const PieceContent& piece) {
  if (piece.first != next_) {
    early_[piece.first] = {piece.count, std::string(piece.bytes)};
    return Ok{};
  }
  Status added = extend_body(piece.count, piece.bytes);
  while (added.ok() && !early_.empty() && early_.begin()->first == next_) {
    const Run& run = early_.begin()->second;
    added = extend_body(run.count, run.bytes);
    early_.erase(early_.begin());
  }
  return added;
}

bool PiecedValue::will_be_compressed(Bytes first_piece) const {
  const auto type = static_cast<rdb::ValueType>(rdb::Reader(first_piece).byte());
  if (type == rdb::ValueType::kListQuicklist2) return depths_.list != 0;
  return depths_.stream != 0 &&
         (type == rdb::ValueType::kStreamListpacks2 || type == rdb::ValueType::kStreamListpacks5);
}

Status PiecedValue::extend_body(uint32_t count, Bytes bytes) {
  if (next_ == 0 && will_be_compressed(bytes))
    compressed_body_ = std::make_unique<CompressedBody>();
  next_ += count;
  if (compressed_body_ != nullptr) return compressed_body_->append(bytes);
  if (const size_t needed = body_bytes_ + bytes.size(); needed > body_capacity_) {
    LargeAllocator& allocator = large_allocator(AllocatorKind::kPooled);
    const size_t capacity = needed + needed / 4;
    char* const grown = body_ == nullptr ? allocator.allocate(capacity)
                                         : allocator.reallocate(body_, body_capacity_, capacity);
    if (grown == nullptr) return Error{"no memory for the pieces of a value"};
    body_ = grown;
    body_capacity_ = capacity;
  }
  std::ranges::copy(bytes, body_ + body_bytes_);
  body_bytes_ += bytes.size();
  return Ok{};
}

void PiecedValue::free_body() {
  compressed_body_.reset();
  if (body_ != nullptr) large_allocator(AllocatorKind::kPooled).release(body_, body_capacity_);
  body_ = nullptr;
  body_bytes_ = body_capacity_ = 0;
}

// ---- its changes

void PiecedValue::add_change(const Record& record, const FrameHeader& frame) {
  constexpr size_t kGroupBytesMax = 16 << 10;  // a longer string would have much spare room
  if (changes_.empty() || changes_.back().records.size() >= kGroupBytesMax ||
      changes_.back().frame.now_ms != frame.now_ms || changes_.back().frame.flags != frame.flags)
    changes_.push_back({frame, {}});
  std::string& records = changes_.back().records;
  const size_t before = records.size();
  append_record(records, record);
  change_bytes_ += records.size() - before;
}

Status PiecedValue::take_changes(const Apply& apply) {
  std::vector<Bytes> argv;
  Record record;
  for (; !changes_.empty(); changes_.pop_front()) {
    for (Bytes rest = changes_.front().records; !rest.empty();) {
      ASSERT(read_record(&rest, &argv, &record));
      RETURN_IF_ERROR(apply(record, changes_.front().frame));
    }
  }
  return Ok{};
}

// ---- all values

Result<std::unique_ptr<PiecedValue>> PieceMerger::add(const Record& record, const Keyspace& home,
                                                      bool is_needed, bool may_lack_opening) {
  using Step = PieceContent::Step;
  const PieceContent piece = *piece_in(record);
  if (piece.step == Step::kOpen)
    open_[&home] =
        std::make_unique<PiecedValue>(record, piece.copy, home.plain_depths(record.db, record.key));
  const auto open = open_.find(&home);
  const bool is_open = open != open_.end() && open->second->copy() == piece.copy &&
                       open->second->is_of(record.db, record.key);
  if (is_open && piece.step == Step::kBytes) {
    RETURN_IF_ERROR(open->second->add(piece));
  }
  std::unique_ptr<PiecedValue> closed;
  if (piece.step != Step::kClose || (!is_open && may_lack_opening)) return closed;
  if (is_open) closed = std::move(open_.extract(open).mapped());
  if (closed != nullptr && !closed->has_all(piece.count)) closed.reset();
  if (closed == nullptr && is_needed) return Error{"some pieces of a value are missing"};
  if (closed != nullptr && closed->compressed_body() != nullptr) {
    RETURN_IF_ERROR(closed->compressed_body()->finish());
  }
  return closed;
}

// A copy that a crash has cut off would collect changes up to the end of the log. It is not needed,
// since the compaction that a start relies on has ended before it.
void PieceMerger::follow(const Record& record, const FrameHeader& frame, const Keyspace& home,
                         bool is_needed) {
  constexpr size_t kNeedlessChangesBytesMax = 64 << 20;
  const auto open = open_.find(&home);
  if (open == open_.end() || !open->second->is_of(record.db, record.key_name())) return;
  const bool is_in_place = record.kind == Record::Kind::kCommand &&
                           (record.flags & (Record::kMade | Record::kGone)) == 0;
  if (is_in_place && (is_needed || open->second->change_bytes() < kNeedlessChangesBytesMax)) {
    open->second->add_change(record, frame);
  } else {
    open_.erase(open);
  }
}

}  // namespace cobnut::aof
