#include "compression/zstd_frames.h"

#include <zstd.h>

#include <algorithm>
#include <memory>

#include "base/yield.h"

namespace cobnut::compression {

Status append_zstd_frame(std::string& to, Bytes plain) {
  constexpr int kFastestLevel = 1;
  const std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> context(ZSTD_createCCtx(),
                                                                   ZSTD_freeCCtx);
  if (context == nullptr) return Error{"there is no memory for zstd"};
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, kFastestLevel);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, 1);
  ZSTD_CCtx_setPledgedSrcSize(context.get(), plain.size());
  to.reserve(to.size() + ZSTD_compressBound(plain.size()));
  std::string block(ZSTD_CStreamOutSize(), '\0');
  for (ZSTD_inBuffer in{plain.data(), 0, 0};; yield_core()) {
    in.size = std::min(in.pos + ZSTD_CStreamInSize(), plain.size());
    const bool is_last = in.size == plain.size();
    ZSTD_outBuffer out{block.data(), block.size(), 0};
    const size_t left =
        ZSTD_compressStream2(context.get(), &out, &in, is_last ? ZSTD_e_end : ZSTD_e_continue);
    if (ZSTD_isError(left)) return Error{ZSTD_getErrorName(left)};
    to.append(block.data(), out.pos);
    if (is_last && left == 0) return Ok{};
  }
}

Status read_zstd_frame(Bytes frame, std::string& plain) {
  const size_t bytes = ZSTD_decompress(plain.data(), plain.size(), frame.data(), frame.size());
  if (ZSTD_isError(bytes)) return Error{std::string("zstd: ") + ZSTD_getErrorName(bytes)};
  return bytes == plain.size() ? Status(Ok{}) : Error{"its content is too short"};
}

}  // namespace cobnut::compression
