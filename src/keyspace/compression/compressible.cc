#include "keyspace/compression/compressible.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <string>

#include "compression/dictionary.h"

namespace cobnut {
namespace {

std::atomic<bool> all_blocks_compressed{false};
std::atomic<int64_t> total_blocks{0}, total_stored_bytes{0}, total_saved_bytes{0};

// A collection that has tried no block yet goes by what this thread has seen of others. Otherwise
// each of many short-lived queues of random bytes would pay for a try.
constinit thread_local CompressionBackoff backoff_of_thread;

}  // namespace

bool CompressionBackoff::skips_next() {
  if (left_ == 0) return false;
  left_--;
  return true;
}

void CompressionBackoff::note(bool has_shrunk) {
  pause_ = static_cast<uint8_t>(has_shrunk ? 0 : std::min(4 * pause_ + 3, UINT8_MAX));
  left_ = pause_;
}

// ---- the depth

void CompressibleCollection::set_plain_depth(size_t depth) {
  depth = std::min(depth, kPlainDepthMax);
  if (depth == plain_depth_) return;
  plain_depth_ = static_cast<uint16_t>(depth);
  needs_repacking_ = elements() > 1 && uses_compression();
  rewind_repacking();
}

void CompressibleCollection::copy_depth_to(CompressibleCollection& copy) const {
  copy.plain_depth_ = plain_depth_;
  copy.needs_repacking_ = needs_repacking_;
  copy.rewind_repacking();
}

bool CompressibleCollection::repack_some(bool may_grow) {
  constexpr size_t kBlocksPerStep = 2;  // about 40 us with blocks of 8 KB
  for (size_t i = 0; i < kBlocksPerStep && needs_repacking_; i++) {
    const Repacked repacked = uses_compression() ? repack_next(may_grow) : Repacked::kAll;
    if (repacked == Repacked::kNeedsRoom) return false;
    needs_repacking_ = repacked != Repacked::kAll;
  }
  return true;
}

// ---- blocks

void CompressibleCollection::set_compresses_all(bool on) { all_blocks_compressed.store(on); }

std::span<char> CompressibleCollection::allocate_compressed(Bytes plain, size_t head_bytes,
                                                            Effort effort) {
  if (plain.size() > compression::kValueBytesMax) return {};
  std::string form;
  if (all_blocks_compressed.load(std::memory_order_relaxed)) {
    form = compression::compress_block(plain, compression::room_for_any_block(plain.size()));
  } else if (plain.size() >= compression::kValueBytesMin) {
    const bool may_skip = effort == Effort::kUnlessBackingOff && !is_loading_;
    if (may_skip && (has_tried_ ? backoff_ : backoff_of_thread).skips_next()) return {};
    form = compression::compress_block(plain, plain.size() - plain.size() / 8);
    if (!has_tried_) backoff_ = backoff_of_thread;
    has_tried_ = true;
    backoff_.note(!form.empty());
    backoff_of_thread.note(!form.empty());
  }
  if (form.empty()) return {};
  char* const block = allocate(head_bytes + form.size());
  form.copy(block + head_bytes, form.size());
  count_compressed(compression::CompressedBlock(form.data()));
  return {block, head_bytes + form.size()};
}

void CompressibleCollection::count(compression::CompressedBlock block, int sign) {
  const int64_t stored = sign * static_cast<int64_t>(block.bytes());
  const int64_t saved = sign * static_cast<int64_t>(block.plain_bytes()) - stored;
  compressed_blocks_ += static_cast<uint32_t>(sign);
  saved_bytes_ += static_cast<size_t>(saved);
  total_blocks += sign;
  total_stored_bytes += stored;
  total_saved_bytes += saved;
}

BlockTotals block_totals() {
  const auto read = [](const std::atomic<int64_t>& total) {
    return static_cast<uint64_t>(std::max<int64_t>(total.load(), 0));
  };
  return {read(total_blocks), read(total_stored_bytes), read(total_saved_bytes)};
}

}  // namespace cobnut
