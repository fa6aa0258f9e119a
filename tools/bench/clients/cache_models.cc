// Plays a trace in models of caches that hold so many keys, whatever their sizes.
// Prints the misses of LRU, of S3-FIFO and of Belady's rule.
//
//   cache_models TRACE KEYS
#include <cstdio>
#include <cstdlib>
#include <queue>

#include "trace.h"

namespace {

// A queue that can also find and remove any key. It is a ring of links, indexed by key.
class KeyQueue {
 public:
  explicit KeyQueue(uint32_t keys) : head_(keys), links_(keys + 1) {
    links_[head_] = {head_, head_};
  }

  size_t size() const { return size_; }
  bool contains(uint32_t key) const { return links_[key].next != kAbsent; }

  // REQUIRES: !contains(key)
  void push(uint32_t key) {
    const uint32_t last = links_[head_].previous;
    links_[key] = {last, head_};
    links_[last].next = key;
    links_[head_].previous = key;
    size_++;
  }
  // REQUIRES: size() > 0
  uint32_t pop() {
    const uint32_t key = links_[head_].next;
    remove(key);
    return key;
  }
  // Returns whether the key was there.
  bool remove(uint32_t key) {
    if (!contains(key)) return false;
    const auto [previous, next] = links_[key];
    links_[previous].next = next;
    links_[next].previous = previous;
    links_[key] = {};
    size_--;
    return true;
  }

 private:
  static constexpr uint32_t kAbsent = UINT32_MAX;
  struct Link {
    uint32_t previous = kAbsent, next = kAbsent;
  };

  const uint32_t head_;
  std::vector<Link> links_;
  size_t size_ = 0;
};

size_t lru_misses(const Trace& trace, size_t capacity) {
  KeyQueue held(trace.keys);
  size_t misses = 0;
  for (const Request request : trace.requests) {
    if (!held.remove(request.key)) misses++;
    held.push(request.key);
    if (held.size() > capacity) held.pop();
  }
  return misses;
}

// Yang and others, SOSP 2023. New keys pass a small queue, and stay if they get two hits there.
// The others leave a ghost, which lets them skip that queue when they return.
size_t s3_fifo_misses(const Trace& trace, size_t capacity) {
  constexpr int kHitsToStay = 2, kHitsMax = 3;
  KeyQueue small(trace.keys), large(trace.keys), ghosts(trace.keys);
  std::vector<int> hits(trace.keys);
  size_t misses = 0;
  for (const Request request : trace.requests) {
    if (small.contains(request.key) || large.contains(request.key)) {
      hits[request.key] = std::min(kHitsMax, hits[request.key] + 1);
      continue;
    }
    misses++;
    const bool returns = ghosts.remove(request.key);
    while (small.size() + large.size() >= capacity) {
      if (small.size() > capacity / 10) {
        const uint32_t oldest = small.pop();
        (hits[oldest] >= kHitsToStay ? large : ghosts).push(oldest);
        hits[oldest] = 0;
        if (ghosts.size() > capacity * 9 / 10) ghosts.pop();
      } else if (const uint32_t oldest = large.pop(); hits[oldest] > 0) {
        hits[oldest]--;
        large.push(oldest);
      }
    }
    (returns ? large : small).push(request.key);
  }
  return misses;
}

// Evicts the key whose next request is farthest away, which may be the new key itself.
size_t belady_misses(const Trace& trace, size_t capacity) {
  const auto never = static_cast<uint32_t>(trace.requests.size());
  std::vector<uint32_t> next_request(never), upcoming(trace.keys, never);
  for (uint32_t i = never; i-- > 0;) {
    next_request[i] = upcoming[trace.requests[i].key];
    upcoming[trace.requests[i].key] = i;
  }
  // The heap has the next requests of the held keys. Past ones stay, but never reach its top.
  std::priority_queue<uint32_t> awaited;
  std::vector<bool> hits(never);
  size_t held = 0, misses = 0;
  for (uint32_t i = 0; i < never; i++) {
    if (hits[i])
      held--;
    else
      misses++;
    if (next_request[i] == never) continue;
    hits[next_request[i]] = true;
    awaited.push(next_request[i]);
    if (++held <= capacity) continue;
    hits[awaited.top()] = false;
    awaited.pop();
    held--;
  }
  return misses;
}

}  // namespace

int main(int argc, char** argv) {
  const size_t capacity = argc == 3 ? strtoull(argv[2], nullptr, 10) : 0;
  if (capacity == 0) errx(1, "usage: cache_models TRACE KEYS, with at least one key");
  const Trace trace = read_trace(argv[1]);
  printf("%zu %zu %zu\n", lru_misses(trace, capacity), s3_fifo_misses(trace, capacity),
         belady_misses(trace, capacity));
}
