// What an error reply says about the server. The code of an error does not tell that: ERR, OOM and
// STORE each stand for mistakes of clients and for outages. Any thread, no state.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"

namespace cobnut {

enum class ErrorKind : uint8_t {
  // -- a healthy server gives these too
  kClient,
  kRedirect,
  // -- the server does not serve a valid request
  kMemory,
  kMapFull,
  kIndexMemory,
  kBusy,
  kDisk,
  kReplicas,
  kLoading,
  kMasterDown,
  kClusterDown,
  kReadOnly,
  kTryAgain,
  kSearchPeer,
  kTimeout,
  kStore,
  kTier,
  kConnections,
  kResources,
};
constexpr size_t kErrorKinds = static_cast<size_t>(ErrorKind::kResources) + 1;

inline constexpr auto kErrorKindNames = std::to_array<std::string_view>(
    {"client errors", "redirects", "memory full", "map full", "index too large", "busy script",
     "disk", "too few replicas", "loading", "master down", "cluster down", "read-only", "try again",
     "cluster search", "query timeout", "store", "tier", "too many clients", "system limits"});
static_assert(kErrorKindNames.size() == kErrorKinds);

// `text` is an error that the server itself has worded, without the leading '-'.
ErrorKind kind_of_error(Bytes text);

// The statistics know an error by its tag: one byte with its kind, followed by its code.
// Reply::error_tag() makes it. The tag of a reply that is no error is empty.
inline Bytes code_of_error_tag(Bytes tag) { return tag.empty() ? tag : tag.substr(1); }
inline ErrorKind kind_of_error_tag(Bytes tag) { return static_cast<ErrorKind>(tag.front()); }

}  // namespace cobnut
