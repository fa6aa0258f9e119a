#include "metrics/top_keys.h"

#include <algorithm>
#include <functional>
#include <unordered_map>
#include <utility>

namespace cobnut {
namespace {

template <typename Item>
void keep_largest_amounts(std::vector<Item>& items, size_t count) {
  const auto end = items.begin() + static_cast<ptrdiff_t>(std::min(count, items.size()));
  std::ranges::partial_sort(items, end, std::greater(), &CountedKey::amount);
  items.erase(end, items.end());
}

}  // namespace

void TopKeys::add(const Key& key, int db, uint64_t amount) {
  const uint64_t id = key.position + static_cast<uint64_t>(db);
  auto& bucket = buckets_[id & (buckets_.size() - 1)];
  Place* place = bucket.data();
#pragma GCC unroll 4
  for (Place& each : bucket) {
    if (each.key.id == id) {
      each.rank += amount;
      each.key.amount += amount;
      return;
    }
    if (each.rank < place->rank) place = &each;
  }
  place->rank += amount;
  place->key.id = id;
  place->key.amount = amount;
  place->key.db = db;
  // Most names are equally long, and this takes fewer instructions than an assignment.
  std::string& name = place->key.name;
  const size_t size = std::min(key.bytes.size(), name_bytes_max_);
  if (name.size() != size) name.resize(size);
  key.bytes.copy(name.data(), size);
}

void TopKeys::clear() {
  for (auto& bucket : buckets_) {
    for (Place& place : bucket) place.rank = place.key.id = place.key.amount = 0;
  }
}

void TopKeys::append_largest(size_t count, std::vector<CountedKey>* to) const {
  std::vector<const CountedKey*> keys;
  for (const auto& bucket : buckets_) {
    for (const Place& place : bucket) {
      if (place.key.amount > 0) keys.push_back(&place.key);
    }
  }
  keep_largest_amounts(keys, count);
  for (const CountedKey* key : keys) to->push_back(*key);
}

std::vector<CountedKey> largest_sums(std::vector<CountedKey> keys, size_t count) {
  std::unordered_map<uint64_t, CountedKey*> firsts(keys.size());
  std::vector<CountedKey*> sums;
  for (CountedKey& key : keys) {
    if (const auto [first, is_new] = firsts.try_emplace(key.id, &key); is_new) {
      sums.push_back(&key);
    } else {
      first->second->amount += key.amount;
    }
  }
  keep_largest_amounts(sums, count);
  std::vector<CountedKey> largest;
  largest.reserve(sums.size());
  for (CountedKey* key : sums) largest.push_back(std::move(*key));
  return largest;
}

}  // namespace cobnut
