// Runs the lookups of one subscriber (P9). It has a connection of its own while it is busy, and
// runs on the subscriber's thread, so that it holds up no other map (P7).
#pragma once

#include <memory>

#include "store_program/follow/changes.h"
#include "store_program/follow/lookup_plan.h"

namespace cobnut::store_program {

class KeyFinder {
 public:
  explicit KeyFinder(const Settings& settings) : settings_(settings), connection_(settings) {}

  void use(std::shared_ptr<const LookupPlan> plan) { plan_ = std::move(plan); }
  size_t arrows_max() const { return plan_ ? plan_->arrows_max : 0; }

  // The keys to which the paths among these changes lead. They cover all if a lookup fails.
  // REQUIRES: use() was called, and loads can see the changes.
  Changes find(const Changes& changes);
  void close_if_idle();

 private:
  MaybeFailure look_up(const Changes& changes, Changes& found);
  MaybeFailure add_keys(size_t reply, const PublishedKey& key, Changes& found) const;

  const Settings& settings_;
  PostgresConnection connection_;
  std::shared_ptr<const LookupPlan> plan_;
  int64_t used_at_ms_ = 0, next_warning_ms_ = 0;
};

}  // namespace cobnut::store_program
