#include "executor/tier/chosen_keys.h"

#include <algorithm>

#include "executor/home_loop.h"
#include "executor/tier/loop_reads.h"
#include "tier/value_load.h"

namespace cobnut {

void ChosenKeys::pop() {
  names_.pop_back();
  has_read_ahead_ = false;
  if (names_.empty()) batch_.clear();
}

bool ChosenKeys::look_ahead(const Keyspace& keyspace, int db, const NeedsValue& needs_value) {
  if (has_read_ahead_ || keyspace.tier() == nullptr) return false;
  const KeyReader reader = keyspace.reader(db).with_expired();
  const Entry* const first = reader.find(next());
  if (first == nullptr || !first->is_cold() || !needs_value(*first)) return false;
  if (std::ranges::any_of(batch_, [&](const auto& load) { return load->is_of(first->stub()); }))
    return false;
  for (auto name = names_.rbegin(); name != names_.rend() && !reads_.is_full(); ++name) {
    const Entry* const entry = reader.find(Key(*name));
    if (entry != nullptr && needs_value(*entry)) reads_.add(keyspace, *entry);
  }
  has_read_ahead_ = true;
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
