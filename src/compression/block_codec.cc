#include "compression/block_codec.h"

#include <zstd.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/mutex.h"

namespace cobnut::compression {
namespace {

constexpr int kBlockLevel = 1;

std::atomic<uint64_t> last_block_serial{0}, blocks_decompressed{0};
std::atomic<size_t> block_context_bytes{0};

template <typename Context, Context* (*kCreate)(), size_t (*kFree)(Context*),
          size_t (*kSizeOf)(const Context*)>
class ContextPool {
 public:
  // Returns what work(Context*) returns. The context is nullptr if there is no memory.
  template <typename Work>
  size_t lend(const Work& work) {
    Context* context = take();
    const size_t bytes_before = kSizeOf(context);
    if (context == nullptr) context = kCreate();
    const size_t result = work(context);
    if (context == nullptr) return result;
    if (kSizeOf(context) != bytes_before) block_context_bytes += kSizeOf(context) - bytes_before;
    const MutexLock lock(mutex_, MutexLock::Spinning());
    free_.push_back(context);
    return result;
  }

  void free_idle() {
    const MutexLock lock(mutex_);
    for (; idle_ > 0; idle_--) {
      block_context_bytes -= kSizeOf(free_.front());
      kFree(free_.front());
      free_.erase(free_.begin());
    }
    idle_ = free_.size();
  }

 private:
  Context* take() {
    const MutexLock lock(mutex_, MutexLock::Spinning());
    if (free_.empty()) return nullptr;
    Context* const context = free_.back();
    free_.pop_back();
    idle_ = std::min(idle_, free_.size());
    return context;
  }

  Mutex mutex_;
  std::vector<Context*> free_ GUARDED_BY(mutex_);
  size_t idle_ GUARDED_BY(mutex_) = 0;  // the first so many were not taken since free_idle()
};

struct ContextPools {
  ContextPool<ZSTD_CCtx, ZSTD_createCCtx, ZSTD_freeCCtx, ZSTD_sizeof_CCtx> compressing;
  ContextPool<ZSTD_DCtx, ZSTD_createDCtx, ZSTD_freeDCtx, ZSTD_sizeof_DCtx> decompressing;
};

// They are never destroyed, since a detached thread may end after main().
ContextPools& context_pools() {
  static ContextPools* const pools = new ContextPools;
  return *pools;
}

}  // namespace

std::string compress_block(Bytes plain, size_t room) {
  constexpr size_t kHeaderBytes = CompressedBlock::kHeaderBytes;
  if (room <= kHeaderBytes) return {};
  std::string form(room, '\0');
  const size_t frame_bytes = context_pools().compressing.lend([&](ZSTD_CCtx* context) -> size_t {
    if (context == nullptr) return 0;
    const size_t written = ZSTD_compressCCtx(context, &form[kHeaderBytes], room - kHeaderBytes,
                                             plain.data(), plain.size(), kBlockLevel);
    return ZSTD_isError(written) ? 0 : written;
  });
  if (frame_bytes == 0) return {};
  const struct {
    uint64_t serial;
    uint32_t plain_bytes, frame_bytes;
  } header = {++last_block_serial, static_cast<uint32_t>(plain.size()),
              static_cast<uint32_t>(frame_bytes)};
  static_assert(sizeof header == kHeaderBytes);
  memcpy(form.data(), &header, sizeof header);
  form.resize(kHeaderBytes + frame_bytes);
  return form;
}

size_t room_for_any_block(size_t plain_bytes) {
  return CompressedBlock::kHeaderBytes + ZSTD_compressBound(plain_bytes);
}

void CompressedBlock::decompress(char* to) const {
  const size_t written = context_pools().decompressing.lend([&](ZSTD_DCtx* context) {
    ASSERT(context != nullptr);  // as with operator new: a read cannot fail
    return ZSTD_decompressDCtx(context, to, plain_bytes(), data_ + kHeaderBytes,
                               bytes() - kHeaderBytes);
  });
  ASSERT_EQ(written, plain_bytes());
  blocks_decompressed++;
}

uint64_t block_decompressions() { return blocks_decompressed.load(); }
void reset_block_decompressions() { blocks_decompressed.store(0); }
size_t bytes_of_block_contexts() { return block_context_bytes.load(); }

void free_idle_block_contexts() {
  context_pools().compressing.free_idle();
  context_pools().decompressing.free_idle();
}

}  // namespace cobnut::compression
