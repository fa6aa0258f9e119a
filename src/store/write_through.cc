#include "store/write_through.h"

#include <algorithm>

namespace cobnut::store {

bool leaves_doubt(const StoreSource& source, const StoreFailure& failure, size_t writes) {
  using Kind = StoreFailure::Kind;
  if (failure.ends_session()) return true;
  if (source.is_sql()) return false;  // the transaction was rolled back
  // An own program may have taken the writes before the one that has failed, as store.h does.
  if (source.kind != "http") return writes > 1;
  // A service, or a proxy before it, may answer 5xx or a redirect after the write.
  return failure.kind != Kind::kRefused && failure.kind != Kind::kTryAgain &&
         !failure.cause.starts_with("HTTP 4");
}

bool PipelineOrder::has_released(int64_t now_ms) const {
  return std::ranges::any_of(
      obstacles_, [now_ms](const TicketPointer& ticket) { return !ticket->is_awaited(now_ms); });
}

}  // namespace cobnut::store
