// Describes why a store has not done what the server asked.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::store {

struct StoreFailure {
  enum class Kind : uint8_t {
    kUnavailable,  // The store cannot be used now. A write may have happened nevertheless.
    kFenced,       // Another server has taken this server's writer lock in the store.
    // The remaining kinds are answers of a working store, so the session goes on.
    kRefused,   // The store does not accept a key or a value.
    kChanged,   // The row no longer has the value that the write was computed from.
    kFailed,    // The error does not say whether one key or the whole store is at fault.
    kTryAgain,  // A row is locked, or the store has not begun the request.
    kSlowDown,  // The store asks for fewer requests.
    kUnmarked,  // The batch rolled back, as its id could not go into the SQL table cobnut_writers.
  };
  Kind kind;
  std::string cause;
  int64_t wait_ms = 0;  // the pause that kSlowDown asks for, or 0 if it names none
  // For kUnavailable and kFenced: whether it is certain that the store has written nothing.
  bool is_unstored = false;

  bool ends_session() const { return kind == Kind::kUnavailable || kind == Kind::kFenced; }
};
using MaybeStoreFailure = std::optional<StoreFailure>;  // It is empty after a success.

StoreFailure failure_in(Bytes error);  // Parses an error reply of a store.
// Whether this error of a Redis server says that it lacks the command, or that its ACL forbids it.
inline bool is_unavailable_command(Bytes error) {
  return error.starts_with("ERR unknown command") || error.starts_with("NOPERM");
}

// These are the causes of failures that the server detects by itself.
constexpr char kUnexpected[] = "the store has sent an unexpected reply";
constexpr char kStoreHasClosed[] = "the store has closed the connection";
constexpr char kStoreIsSilent[] = "the store does not answer";
constexpr char kPasswordRefused[] = "the store has refused the password";

}  // namespace cobnut::store
