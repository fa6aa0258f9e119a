#include "types/stream/producers.h"

#include <bit>

#include "base/xxh3.h"

namespace cobnut {

std::string iid_of_content(std::span<const Bytes> pairs) {
  XXH128_hash_t sum{}, parity{};
  XXH3_state_t state;
  XXH3_INITSTATE(&state);
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const uint64_t field_bytes = pairs[i].size();
    XXH3_128bits_reset(&state);
    XXH3_128bits_update(&state, pairs[i].data(), pairs[i].size());
    XXH3_128bits_update(&state, &field_bytes, sizeof field_bytes);
    XXH3_128bits_update(&state, pairs[i + 1].data(), pairs[i + 1].size());
    const XXH128_hash_t pair = XXH3_128bits_digest(&state);
    sum = {sum.low64 + pair.low64, sum.high64 + pair.high64};
    parity = {parity.low64 ^ pair.low64, parity.high64 ^ pair.high64};
  }
  const uint64_t halves[] = {sum.low64 ^ std::rotl(parity.high64, 1),
                             sum.high64 ^ std::rotl(parity.low64, 1)};
  return {reinterpret_cast<const char*>(halves), sizeof halves};
}

int64_t Producers::expiry_ms(const Iid& iid) const {
  constexpr uint64_t kNeverMs = uint64_t{1} << 46;  // the year 4199: such an id is no time
  if (iid.entry.ms >= kNeverMs) return INT64_MAX;
  return static_cast<int64_t>(iid.entry.ms) + limits.seconds * 1000;
}

int64_t Producers::next_expiry_ms() const {
  return by_expiry_.empty() ? INT64_MAX : by_expiry_.first()->ms;
}

Producers::Counts Producers::tracked(int64_t now_ms) const {
  Counts counts{by_name_.size(), stored_iids_};
  for (auto at = by_expiry_.first(); at && at->ms < now_ms; at.next()) {
    const Iid* iid = at->producer->oldest;
    for (; iid != nullptr && expiry_ms(*iid) < now_ms; iid = iid->newer) counts.iids--;
    if (iid == nullptr) counts.producers--;
  }
  return counts;
}

std::optional<StreamId> Producers::find(MessageName message, int64_t now_ms) const {
  const Producer* const producer = object_named(by_name_, message.producer);
  Iid** const found = producer != nullptr ? producer->iids.find(message.iid) : nullptr;
  if (found == nullptr) return std::nullopt;
  for (const Iid* iid = producer->oldest; expiry_ms(*iid) < now_ms; iid = iid->newer) {
    if (iid == *found) return std::nullopt;
  }
  return (*found)->entry;
}

void Producers::add(AccountedCollection& memory, MessageName message, StreamId entry) {
  Producer* producer = object_named(by_name_, message.producer);
  while (producer != nullptr && (producer->iids.size() >= static_cast<size_t>(limits.iids) ||
                                 producer->iids.find(message.iid) != nullptr))
    producer = drop_oldest(memory, producer);
  auto* const iid = make_named<Iid>(memory, message.iid);
  *iid = {.entry = entry, .name_bytes = message.iid.size()};
  if (producer == nullptr) {
    producer = make_named<Producer>(memory, message.producer);
    producer->name_bytes = message.producer.size();
    producer->oldest = iid;
    by_name_.insert(memory, producer);
    by_expiry_.insert(memory, expiry_of(producer));
  } else {
    producer->newest->newer = iid;
  }
  producer->newest = iid;
  producer->iids.insert(memory, iid);
  stored_iids_++;
  added++;
}

Producers::Producer* Producers::drop_oldest(AccountedCollection& memory, Producer* producer) {
  Iid* const iid = producer->oldest;
  ASSERT(by_expiry_.erase(memory, expiry_of(producer)));
  ASSERT(producer->iids.erase(memory, iid->name()));
  producer->oldest = iid->newer;
  free_named(memory, iid);
  stored_iids_--;
  if (producer->oldest != nullptr) {
    by_expiry_.insert(memory, expiry_of(producer));
    return producer;
  }
  ASSERT(by_name_.erase(memory, producer->name()));
  free_named(memory, producer);
  return nullptr;
}

size_t Producers::free_expired(AccountedCollection& memory, int64_t now_ms, size_t limit) {
  size_t freed = 0;
  while (freed < limit && next_expiry_ms() < now_ms) freed += free_some(memory, 1);
  return freed;
}

size_t Producers::free_some(AccountedCollection& memory, size_t limit) {
  const size_t count = std::min(limit, stored_iids_);
  for (size_t i = 0; i < count; i++) drop_oldest(memory, by_expiry_.first()->producer);
  return count;
}

void Producers::copy_to(AccountedCollection& memory, Producers& empty) const {
  empty.limits = limits;
  for (auto at = by_name_.first(); at; at.next()) {
    for (const Iid* iid = (*at)->oldest; iid != nullptr; iid = iid->newer)
      empty.add(memory, {(*at)->name(), iid->name()}, iid->entry);
  }
  empty.added = added;
  empty.duplicates = duplicates;
}

}  // namespace cobnut
