// Scopes in which a Keyspace departs from its usual rules. Nothing else can change these rules, so
// no departure outlasts its caller. Scopes may nest. Owner: the thread that holds the shards.
#pragma once

#include <optional>
#include <vector>

#include "keyspace/keyspace.h"

namespace cobnut {

// Some keyspaces are in a Keyspace::Mode.
class ModeScope {
 public:
  explicit ModeScope(Keyspace::Mode mode) : mode_(mode) {}
  ModeScope(Keyspace::Mode mode, Keyspace& keyspace) : mode_(mode) { add(keyspace); }
  ~ModeScope() {
    if (first_ != nullptr) first_->toggle(mode_);
    for (Keyspace* keyspace : others_) keyspace->toggle(mode_);
  }
  ModeScope(const ModeScope&) = delete;
  ModeScope& operator=(const ModeScope&) = delete;

  void add(Keyspace& keyspace) {
    if (keyspace.is_in(mode_)) return;
    keyspace.toggle(mode_);
    first_ == nullptr ? void(first_ = &keyspace) : others_.push_back(&keyspace);
  }

 private:
  const Keyspace::Mode mode_;
  Keyspace* first_ = nullptr;  // most scopes have no other, and allocate nothing
  std::vector<Keyspace*> others_;
};

// The holder of some keyspaces may change them, because it tells the listeners of the server, if
// there are any (I19). Only builds with DEBUG_ASSERT check that: Keyspace::require_permit_while().
class ChangePermit {
 public:
#if COBNUT_DEBUG_ASSERTS
  void add(Keyspace& keyspace) {
    if (!scope_) scope_.emplace(Keyspace::kPermitted);
    scope_->add(keyspace);
  }
  void end() { scope_.reset(); }

 private:
  std::optional<ModeScope> scope_;
#else
  void add(Keyspace&) {}
  void end() {}
#endif
};

// The keyspace goes by another Unix time, such as that of a record in the log.
class TimeOverride {
 public:
  TimeOverride(Keyspace& keyspace, int64_t unix_ms)
      : keyspace_(keyspace), before_ms_(keyspace.now_ms()) {
    keyspace.set_unix_time(unix_ms);
  }
  ~TimeOverride() { keyspace_.set_unix_time(before_ms_); }
  TimeOverride(const TimeOverride&) = delete;
  TimeOverride& operator=(const TimeOverride&) = delete;

 private:
  Keyspace& keyspace_;
  const int64_t before_ms_;
};

// Lookups find what has expired and is still there, and they remove nothing. Unless it `applies`,
// the scope has no effect. A caller that changes nothing takes KeyReader::with_expired() instead.
struct IgnoreExpiry : TimeOverride {
  explicit IgnoreExpiry(Keyspace& keyspace, bool applies = true)
      : TimeOverride(keyspace, applies ? kBeforeAllExpiry : keyspace.now_ms()) {}
};

}  // namespace cobnut
