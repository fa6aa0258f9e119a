#include "store/store_failure.h"

#include <algorithm>

#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::store {

// A Redis server may be the store. Its errors about its own state, such as LOADING or OOM, mean
// that it is unavailable, and not that it refuses a value.
StoreFailure failure_in(Bytes error) {
  using Failure = StoreFailure::Kind;
  constexpr size_t kCauseShown = 300;  // A longer cause is cut to this many bytes.
  constexpr int64_t kSlowDownMostMs = 600'000;
  constexpr Bytes kAwayCodes[] = {"TRYAGAIN", "LOADING", "BUSY",       "READONLY",    "OOM",
                                  "NOAUTH",   "NOPERM",  "WRONGPASS",  "MISCONF",     "MASTERDOWN",
                                  "MOVED",    "ASK",     "NOREPLICAS", "CLUSTERDOWN", "EXECABORT"};
  const Bytes code = error.substr(0, error.find(' '));
  StoreFailure failure{code == "FENCED"                           ? Failure::kFenced
                       : code == "FAILED"                         ? Failure::kFailed
                       : code == "LATER"                          ? Failure::kTryAgain
                       : code == "UNMARKED"                       ? Failure::kUnmarked
                       : code == "SLOWDOWN"                       ? Failure::kSlowDown
                       : std::ranges::count(kAwayCodes, code) > 0 ? Failure::kUnavailable
                                                                  : Failure::kRefused};
  const auto skip = [&](Bytes word) {
    error.remove_prefix(std::min(word.size() + 1, error.size()));
  };
  if (code == "ERR" || code == "TRYAGAIN" || failure.kind > Failure::kRefused) skip(code);
  failure.is_unstored = failure.ends_session() && error.starts_with("UNSTORED ");
  if (failure.is_unstored) skip("UNSTORED");
  if (failure.kind == Failure::kSlowDown) {
    const Bytes ms = error.substr(0, error.find(' '));
    failure.wait_ms = std::clamp<int64_t>(parse_int(ms).value_or(0), 0, kSlowDownMostMs);
    if (parse_int(ms)) skip(ms);
  }
  failure.cause = error.empty() ? "the store has named no cause" : printable(error, kCauseShown);
  return failure;
}

}  // namespace cobnut::store
