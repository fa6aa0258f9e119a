#include "executor/tier/chosen_keys.h"

#include "executor/home_loop.h"
#include "executor/tier/loop_reads.h"
#include "tier/value_load.h"

namespace cobnut {

void ChosenKeys::pop() {
  names_.pop_back();
  if (looked_at_ > 0 && --looked_at_ == 0) batch_.clear();
}

bool ChosenKeys::look_ahead(const Keyspace& keyspace, int db, const NeedsValue& needs_value) {
  if (looked_at_ > 0 || keyspace.tier() == nullptr) return false;
  const KeyReader reader = keyspace.reader(db).with_expired();
  for (auto name = names_.rbegin(); name != names_.rend() && !reads_.is_full(); ++name) {
    const Entry* const entry = reader.find(Key(*name));
    if (entry != nullptr && needs_value(*entry)) reads_.add(keyspace, *entry);
    looked_at_++;
  }
  if (reads_.empty()) return false;
  batch_ = reads_.group()->loads();
  return true;
}

bool ChosenKeys::await_reads(HomeLoop& home, std::function<void()> goes_on) {
  if (reads_.empty()) return false;
  home.cold->begin(reads_);
  home.signals.add(*reads_.signal(), INT64_MAX, [this, then = std::move(goes_on)] {
    reads_.clear();
    then();
  });
  return true;
}

}  // namespace cobnut
