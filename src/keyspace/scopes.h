// Scope guards that make a Keyspace depart from its usual rules. Nothing else can change these
// rules, so no exception outlasts the code that asked for it. Scopes may nest.
//
// Owner: the thread that holds the shards.
#pragma once

#include <optional>
#include <vector>

#include "keyspace/keyspace.h"

namespace cobnut {

// Puts one or more keyspaces into a Keyspace::Mode until the scope ends.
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
    if (first_ == nullptr) {
      first_ = &keyspace;
    } else {
      others_.push_back(&keyspace);
    }
  }

 private:
  const Keyspace::Mode mode_;
  // Kept apart from others_, so that a scope with a single keyspace allocates nothing.
  Keyspace* first_ = nullptr;
  std::vector<Keyspace*> others_;
};

// Declares that the holder of some keyspaces may change them, because it passes the changes on to
// the log, the replicas and the server's other listeners (I19). Only builds with DEBUG_ASSERT check
// this, through Keyspace::require_permit_while().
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

// Makes a keyspace use another Unix time until the scope ends, such as the time of a log record.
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

// In this scope, lookups find expired keys that are still stored, and remove nothing. The scope has
// no effect if `applies` is false. Code that only reads should use KeyReader::with_expired()
// instead.
struct IgnoreExpiry : TimeOverride {
  explicit IgnoreExpiry(Keyspace& keyspace, bool applies = true)
      : TimeOverride(keyspace, applies ? kBeforeAllExpiry : keyspace.now_ms()) {}
};

}  // namespace cobnut
