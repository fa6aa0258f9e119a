// What the curves hear of sampled keys (keyspace/curve/README.md).
#include <algorithm>

#include "keyspace/curve/curve_set.h"
#include "keyspace/keyspace_parts.h"

namespace cobnut {
namespace {

using curve::SampleEvent;

void describe_entry(const Keyspace& keyspace, Found found, const curve::Limit& limit,
                    int64_t now_ms, SampleEvent& event) {
  constexpr int64_t kTtlMsMax = int64_t{1} << 40;  // 35 years
  const MapPolicy& map = keyspace.map_table()[found->map()];
  const EvictionOrder order = map.names_eviction ? map.order : limit.order;
  const bool only_expiring = map.names_eviction ? map.only_expiring : limit.only_expiring;
  event.is_pinned = order == EvictionOrder::kNone || found->is_sticky() ||
                    (only_expiring && !found->has_expiry());
  const size_t weight = limit.is_in_keys ? 1 : keyspace.memory_of(event.db, found);
  event.weight = curve::Rounded(static_cast<double>(weight));
  const int64_t idle_ms = int64_t{map.max_idle_s} * 1000;
  const int64_t ttl_ms =
      found->has_expiry() ? std::clamp<int64_t>(found->expiry_ms() - now_ms, 1, kTtlMsMax) : 0;
  event.ttl_slides = idle_ms > 0 && (ttl_ms == 0 || idle_ms < ttl_ms);
  event.ttl_ms = curve::Rounded(static_cast<double>(event.ttl_slides ? idle_ms : ttl_ms));
}

void record_for_curve(const Keyspace& keyspace, const CurveSet& curves, SampleEvent::Kind kind,
                      int db, const Key& key, Found found, const Timestamp& now) {
  curve::Curve* const curve =
      curves.of_keys_in(found ? found->map() : keyspace.map_table().match(db, key.bytes));
  if (curve == nullptr || !curve->samples(key.position)) return;
  SampleEvent event{key.position, now.clock_ms, static_cast<uint16_t>(db), kind};
  if (found) describe_entry(keyspace, found, curve->limit(), now.unix_ms, event);
  curve->record(event);
}

}  // namespace

void Keyspace::set_curves(const CurveSet* curves) {
  curves_ = curves;
  follow_maps();
}

// A key that a store has just loaded was reported as a miss then.
[[gnu::noinline]] void Keyspace::sample_read(int db, const Key& key, Found found,
                                             const Timestamp& now) const {
  if (has_maps_ && parts_->maps.just_loaded.contains(key.position)) return;
  const auto kind = found ? SampleEvent::Kind::kHit : SampleEvent::Kind::kMiss;
  record_for_curve(*this, *curves_, kind, db, key, found, now);
}

// The models evict and expire by themselves.
[[gnu::noinline]] void Keyspace::sample_change(Mutation::Kind kind, Event event, int db,
                                               const Key& key) const {
  if (kind == Mutation::Kind::kNotice || event == Event::kEvicted || event == Event::kExpired)
    return;
  const auto record = [&](SampleEvent::Kind as, Found found) {
    record_for_curve(*this, *curves_, as, db, key, found, {clock_ms_, now_ms_});
  };
  const bool is_gone = kind == Mutation::Kind::kRemoved || table(db) == nullptr;
  const Found found = is_gone ? Found() : table(db)->peek(key);
  if (!found) return record(SampleEvent::Kind::kDelete, {});
  if (event == Event::kLoaded) record(SampleEvent::Kind::kMiss, {});
  record(kind == Mutation::Kind::kPut ? SampleEvent::Kind::kWrite : SampleEvent::Kind::kNewTtl,
         found);
}

[[gnu::noinline]] void Keyspace::count_sampled_hit(int db, const Key& key, Found found) {
  if (!is_in(kNoTouch)) sample_read(db, key, found, {clock_ms_, now_ms_});
  count_use(key, found, false);
}

// It is a call of its own, so that the callers of observe() need not save their registers.
[[gnu::noinline]] void Keyspace::observe_sampled(Mutation::Kind kind, Event event, int db,
                                                 const Key& key) {
  sample_change(kind, event, db, key);
  if (notifies_) notify({kind, event, static_cast<uint16_t>(db), key});
}

// All shards flush and swap together, so the first one speaks for them.
void Keyspace::flush_curves(int db) const {
  if (curves_ == nullptr || first_slot_ != 0) return;
  for (const auto& curve : curves_->by_map) {
    if (curve != nullptr) curve->flush(db);
  }
}

void Keyspace::swap_in_curves(int db_a, int db_b) const {
  if (curves_ == nullptr || first_slot_ != 0) return;
  for (const auto& curve : curves_->by_map) {
    if (curve != nullptr) curve->swap(db_a, db_b);
  }
}

}  // namespace cobnut
