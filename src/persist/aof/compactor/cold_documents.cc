#include "persist/aof/compactor/cold_documents.h"

#include <algorithm>
#include <utility>

#include "executor/tier/read_ahead.h"
#include "types/json/branch.h"
#include "types/json/document.h"
#include "types/json/print.h"

namespace cobnut::aof {

// Sets the sampling interval: estimate() samples one document per `stride_bytes_` of binary JSON.
// The interval is at least the largest binary size, so no document spans two sampling points.
void ColdDocuments::begin_walk(uint64_t cold_bytes) {
  constexpr uint64_t kSamplesMax = 256;
  stride_bytes_ = std::max<uint64_t>(cold_bytes / kSamplesMax, json::kPackedBytesMax);
  packed_bytes_ = estimated_bytes_ = 0;
  ratio_sum_ = 0;
  samples_ = 0;
}

uint64_t ColdDocuments::text_bytes_of(uint64_t packed_bytes) const {
  return static_cast<uint64_t>(text_per_packed_byte_ * static_cast<double>(packed_bytes));
}

uint64_t ColdDocuments::estimate(const Keyspace& home, const Entry& stub) {
  const uint64_t packed = stub.plain_size();
  // A document this large is a single JSON string, so its text has about the same size.
  if (packed > json::kPackedBytesMax) return packed;
  if (packed_bytes_ % stride_bytes_ + packed >= stride_bytes_) unread_.emplace_back(home, stub);
  packed_bytes_ += packed;
  estimated_bytes_ += text_bytes_of(packed);
  return text_bytes_of(packed);
}

void ColdDocuments::correct(const Keyspace& home, uint64_t* sum) {
  if (unread_.empty()) return;
  const std::list<PinnedStub> stubs = std::exchange(unread_, {});
  ReadAhead loads;
  for (const PinnedStub& stub : stubs) loads.add(home, stub.entry());
  loads.load();
  for (const PinnedStub& stub : stubs) {
    const MaterializedEntry whole(home, stub.entry());
    if (!whole) {
      stride_bytes_ = UINT64_MAX;  // stop sampling, since reads from a bad drive may be slow
      break;
    }
    ratio_sum_ += static_cast<double>(json::estimate_text_size(json::root_of(*whole))) /
                  static_cast<double>(stub.entry().plain_size());
    text_per_packed_byte_ = ratio_sum_ / ++samples_;
  }
  *sum -= std::exchange(estimated_bytes_, text_bytes_of(packed_bytes_));
  *sum += estimated_bytes_;
}

}  // namespace cobnut::aof
