// Why a store has not done what the server asked.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::store {

struct StoreFailure {
  enum class Kind : uint8_t {
    kUnavailable,  // a later try may work. A write may have happened
    kFenced,       // another server has this one's name
    // The store has answered these, and the session goes on.
    kRefused,   // it does not take a key or a value
    kChanged,   // the row lacks the value that the write has built on
    kFailed,    // the cause may lie in a key, or in the store
    kTryAgain,  // a row is locked, or the request was not begun
    kSlowDown,  // it asks for fewer requests
  };
  Kind kind;
  std::string cause;
  int64_t wait_ms = 0;       // kSlowDown; 0: it has not said how long
  bool is_unstored = false;  // no write has happened, although the session ends

  bool ends_session() const { return kind == Kind::kUnavailable || kind == Kind::kFenced; }
};
using MaybeStoreFailure = std::optional<StoreFailure>;  // nothing: it has worked

StoreFailure failure_in(Bytes error);  // parses an error reply
// Whether this error of a Redis server says that it lacks the command, or that its ACL forbids it.
inline bool is_unavailable_command(Bytes error) {
  return error.starts_with("ERR unknown command") || error.starts_with("NOPERM");
}

// The causes that the server finds by itself.
constexpr char kUnexpected[] = "the store has sent an unexpected reply";
constexpr char kStoreHasClosed[] = "the store has closed the connection";
constexpr char kStoreIsSilent[] = "the store does not answer";
constexpr char kPasswordRefused[] = "the store has refused the password";

}  // namespace cobnut::store
