// Why a store has not done what the server asked.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace cobnut::store {

struct StoreFailure {
  enum class Kind : uint8_t {
    kAway,    // a later try may work. A write may have happened
    kFenced,  // another server has this one's name
    // The store has answered these, and the session goes on.
    kRefused,   // it does not take a key or a value
    kFailed,    // the cause may lie in a key, or in the store
    kLater,     // a row is locked, or the request was not begun
    kSlowDown,  // it asks for fewer requests
  };
  Kind kind;
  std::string cause;
  int64_t wait_ms = 0;  // kSlowDown; 0: it has not said how long

  bool ends_session() const { return kind == Kind::kAway || kind == Kind::kFenced; }
};
using Failed = std::optional<StoreFailure>;  // nothing: it has worked

}  // namespace cobnut::store
