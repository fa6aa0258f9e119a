#include "types/json/names.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <bitset>
#include <memory>

#include "base/mutex.h"
#include "types/json/buffer.h"
#include "types/json/print.h"

namespace cobnut::json {

SharedName shared_names[kSharedNamesMax];

namespace {

constexpr size_t kNameSlots = 2 * kSharedNamesMax;

// A hash table with linear probing. A slot has a name's number plus one.
std::atomic<uint16_t> name_slots[kNameSlots];
std::atomic<size_t> name_count{0};
Mutex names_mutex;  // serializes writers

// Sets `slot` to that of the name, or to the free one where it belongs.
NameNumber find_name(Bytes name, uint64_t hash, size_t* slot) {
  for (*slot = hash % kNameSlots;; *slot = (*slot + 1) % kNameSlots) {
    const auto number =
        static_cast<NameNumber>(name_slots[*slot].load(std::memory_order_acquire) - 1);
    if (number == kNotShared || same_bytes(shared_names[number].text(), name)) return number;
  }
}

NameNumber add_name(Bytes name, uint64_t hash) {
  const MutexLock lock(names_mutex);
  size_t slot = 0;
  const NameNumber known = find_name(name, hash, &slot);
  if (known != kNotShared || name_count.load() == kSharedNamesMax) return known;
  const auto number = static_cast<NameNumber>(name_count++);
  SharedName& shared = shared_names[number];
  put_bytes(put_bytes(put_bytes(shared.printed, "\""), name), "\":");
  shared.size = static_cast<uint8_t>(name.size());
  name_slots[slot].store(number + 1, std::memory_order_release);
  return number;
}

// Each key sets one bit, so no key counts twice. A name takes the slot of another only when that
// was not seen for a while. Two common names therefore enter one after the other.
class NameSketch {
 public:
  // True: the name has now been seen in enough keys.
  bool note(uint64_t hash, Position key) {
    Candidate& candidate = candidates_[hash % candidates_.size()];
    const auto mark = static_cast<uint32_t>(hash / candidates_.size());
    if (candidate.mark != mark) {
      if (candidate.credit > 0) {
        candidate.credit--;
        return false;
      }
      candidate = {.mark = mark};
    }
    if (candidate.keys.test(key % kBits)) return false;
    candidate.keys.set(key % kBits);
    candidate.credit += kCreditOfKey;
    if (candidate.keys.count() < kKeysLeast) return false;
    candidate = {};
    return true;
  }

 private:
  static constexpr size_t kBits = 256, kKeysLeast = 64;
  static constexpr uint32_t kCreditOfKey = 16;

  struct Candidate {
    uint32_t mark = 0;
    uint32_t credit = 0;
    std::bitset<kBits> keys;
  };
  std::array<Candidate, 1024> candidates_;
};

bool looks_like_data(Bytes name) {
  const auto digits = std::ranges::count_if(name, [](char c) { return c >= '0' && c <= '9'; });
  return digits > 2 || needs_escapes(name);
}

[[gnu::noinline]] NameNumber consider_name(Bytes name, uint64_t hash, Position key) {
  if (name_count.load() == kSharedNamesMax || looks_like_data(name)) return kNotShared;
  static thread_local const auto sketch = std::make_unique<NameSketch>();
  return sketch->note(hash, key) ? add_name(name, hash) : kNotShared;
}

}  // namespace

NameNumber share_name(Bytes name, uint64_t hash, Position key) {
  if (name.size() < sizeof(NameNumber) || name.size() > kSharedNameBytesMax) return kNotShared;
  size_t slot = 0;
  const NameNumber number = find_name(name, hash, &slot);
  return number != kNotShared ? number : consider_name(name, hash, key);
}

}  // namespace cobnut::json
