#include "executor/mirror/key_directory.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace cobnut {
namespace {

void append_key(std::string& keys, Bytes key) {
  const auto length = static_cast<uint32_t>(key.size());
  keys.append(reinterpret_cast<const char*>(&length), sizeof length).append(key);
}

std::vector<Bytes> distinct_keys(Bytes keys) {
  std::vector<Bytes> found;
  while (!keys.empty()) {
    const auto length = load_as<uint32_t>(keys.data());
    found.push_back(keys.substr(sizeof length, length));
    keys.remove_prefix(sizeof length + length);
  }
  std::ranges::sort(found);
  found.erase(std::ranges::unique(found).begin(), found.end());
  return found;
}

}  // namespace

KeyDirectory::State KeyDirectory::state(uint64_t role_epoch) const {
  const MutexLock lock(mutex_);
  return role_epoch == role_epoch_ ? state_ : State::kMissing;
}

void KeyDirectory::begin_scan(uint64_t role_epoch) {
  const MutexLock lock(mutex_);
  if (std::exchange(role_epoch_, role_epoch) == role_epoch && state_ != State::kMissing) return;
  state_ = State::kListing;
  slots_ = std::vector<Slot>(kSlots);
  bytes_ = 0;
}

void KeyDirectory::finish_scan() {
  const MutexLock lock(mutex_);
  if (state_ == State::kListing) state_ = State::kComplete;
}

// A key may come many times. A slot is compacted when it has doubled, so each costs O(log n).
void KeyDirectory::add(uint32_t slot, Bytes key) {
  const MutexLock lock(mutex_);
  if (slots_.empty()) return;
  Slot& its = slots_[slot];
  bytes_ -= its.keys.size();
  append_key(its.keys, key);
  if (its.keys.size() >= 2 * its.compacted_bytes) compact(its);
  bytes_ += its.keys.size();
  if (bytes_ <= bytes_max_) return;
  state_ = state_ == State::kListing ? State::kTooMany : State::kMissing;
  slots_ = std::vector<Slot>();
}

void KeyDirectory::compact(Slot& slot) {
  std::string compacted;
  compacted.reserve(slot.keys.size());
  for (const Bytes key : distinct_keys(slot.keys)) append_key(compacted, key);
  slot.compacted_bytes = compacted.size();
  slot.keys = std::move(compacted);
}

std::vector<std::string> KeyDirectory::keys_in(uint32_t slot) const {
  const MutexLock lock(mutex_);
  if (slots_.empty()) return {};
  const std::vector<Bytes> keys = distinct_keys(slots_[slot].keys);
  return {keys.begin(), keys.end()};
}

}  // namespace cobnut
