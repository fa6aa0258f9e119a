#include "server_state/hot_keys/samples.h"

#include <utility>

namespace cobnut {

void KeySamples::add(size_t loop_index, const Key& key, int db) {
  constexpr size_t kBuckets = 256;  // 64 KiB; a key with 0.1 % of the samples keeps its place
  PerLoop& loop = loops_[loop_index];
  const MutexLock lock(loop.mutex);
  if (!loop.keys) [[unlikely]]
    loop.keys.emplace(kBuckets, kNameBytesMax);
  loop.samples++;
  loop.keys->add(key, db, 1);
}

KeySamples::Taken KeySamples::take() {
  constexpr size_t kKeysMax = 128;
  Taken taken;
  for (PerLoop& loop : loops_) {
    MutexLock lock(loop.mutex);
    if (loop.samples == 0) continue;
    loop.keys.swap(spare_);
    taken.samples += std::exchange(loop.samples, 0);
    lock.unlock();
    spare_->append_largest(kKeysMax, &taken.hottest);
    spare_->clear();
  }
  taken.hottest = largest_sums(std::move(taken.hottest), kKeysMax);
  return taken;
}

}  // namespace cobnut
