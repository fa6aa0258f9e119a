#include "persist/aof/replay/compressed_body.h"

#include <sys/mman.h>

#include "compression/block_codec.h"

namespace cobnut::aof {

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

}  // namespace cobnut::aof
