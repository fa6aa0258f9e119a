// Lets builds with DEBUG_ASSERT check that a command touches only the keys that admission has
// checked (I61). Keyspace asks here before each lookup and change. Other builds never use it.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

// While it lives, it restricts the thread that has made it. REQUIRES: no fiber yields meanwhile.
class KeyAudit {
 public:
  struct Allowed {
    std::vector<Bytes> to_look_up, to_change;  // both are sorted
    bool looks_up_any = false;
  };

  // Without `allowed` it restricts nothing.
  explicit KeyAudit(std::optional<Allowed> allowed) : allowed_(std::move(allowed)) {
    current_ = allowed_ ? &*allowed_ : nullptr;
  }
  ~KeyAudit() { current_ = nullptr; }
  KeyAudit(const KeyAudit&) = delete;
  KeyAudit& operator=(const KeyAudit&) = delete;

  static bool allows_lookup(Bytes key) {
    return current_ == nullptr || current_->looks_up_any ||
           std::ranges::binary_search(current_->to_look_up, key);
  }
  static bool allows_change(Bytes key) {
    return current_ == nullptr || std::ranges::binary_search(current_->to_change, key);
  }

 private:
  static inline constinit thread_local const Allowed* current_ = nullptr;
  const std::optional<Allowed> allowed_;
};

}  // namespace cobnut
