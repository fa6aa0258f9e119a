#include "shard/fetches.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "keyspace/maps/map_table.h"

namespace cobnut {

FetchPointer Fetches::find(Bytes key) const {
  if (empty()) return nullptr;
  const auto found = tables_->current.find(key);
  return found == tables_->current.end() ? nullptr : found->second;
}

const Fetch* Fetches::taken_for_absent(Bytes key) const {
  if (empty()) return nullptr;
  const FetchPointer current = find(key);
  if (current != nullptr && current->absent_for > 0) return current.get();
  const auto [begin, end] = tables_->outdated.equal_range(key);
  const auto taken =
      std::find_if(begin, end, [](const auto& named) { return named.second->absent_for > 0; });
  return taken == end ? nullptr : taken->second.get();
}

void Fetches::add(FetchPointer fetch) {
  take_out(fetch->key);
  if (empty()) {
    tables_ = std::make_unique<Tables>();
    keyspace_.add_listener(this);
  }
  tables_->bytes += bytes_of(*fetch);
  const Bytes key = fetch->key;
  tables_->current.emplace(key, std::move(fetch));
}

// From now on the keyspace has the row. Requests that have waited for it may still need it.
void Fetches::note_use(const FetchPointer& fetch) {
  fetch->is_reload = false;
  if (fetch->row.texts.empty() && (empty() || tables_->bytes <= kBytesMax)) return;
  fetch->fresh_until_ms = 0;
}

template <typename Predicate>
void Fetches::cancel_unless(Bytes key, Predicate goes_on) {
  if (const FetchPointer current = find(key); current != nullptr && !goes_on(*current))
    return cancel(key);
  if (empty() || tables_->outdated.empty()) return;
  for (auto [at, end] = tables_->outdated.equal_range(key); at != end;) {
    at->second->is_outdated = goes_on(*at->second);
    at = at->second->is_outdated ? std::next(at) : tables_->outdated.erase(at);
  }
}

// A field may have reached the store after the reload read the row. The new outbox entry no longer
// lists that field as changed, but still has its value.
void Fetches::note_change(Bytes key, const RowChange* change) {
  cancel_unless(key, [change](Fetch& fetch) {
    if (!fetch.is_reload || change == nullptr || change->has_whole_value()) return false;
    RowChange all = *change;
    if (const RowChange* const before = fetch.pending.get()) {
      if (before->has_whole_value() || (before->changes_expiry() && !all.changes_expiry()))
        return false;
      all.fields.insert(before->fields.begin(), before->fields.end());
    }
    fetch.pending = std::make_shared<const RowChange>(std::move(all));
    return true;
  });
}

void Fetches::cancel_unless_reloads(Bytes key) {
  cancel_unless(key, [](const Fetch& fetch) { return fetch.is_reload; });
}

FetchPointer Fetches::take_out(Bytes key) {
  if (empty()) return nullptr;
  const auto found = tables_->current.find(key);
  if (found == tables_->current.end()) return nullptr;
  FetchPointer fetch = std::move(found->second);
  tables_->current.erase(found);
  tables_->bytes -= bytes_of(*fetch);
  return fetch;
}

void Fetches::outdate(Bytes key) {
  const FetchPointer fetch = take_out(key);
  if (fetch == nullptr) return;
  fetch->is_outdated = true;
  tables_->outdated.emplace(fetch->key, fetch);
}

void Fetches::outdate_map(MapNumber map) {
  if (empty()) return;
  std::vector<FetchPointer> chosen;
  for (const auto& [key, fetch] : tables_->current) {
    if (keyspace_.map_table().match(0, key) == map) chosen.push_back(fetch);
  }
  for (const FetchPointer& fetch : chosen) outdate(fetch->key);
}

void Fetches::cancel(Bytes key) {
  const FetchPointer current = take_out(key);
  if (empty() || tables_->outdated.empty()) return;
  const auto [begin, end] = tables_->outdated.equal_range(key);
  for (auto at = begin; at != end; ++at) at->second->is_outdated = false;
  tables_->outdated.erase(begin, end);
}

void Fetches::cancel_if(const std::function<bool(Bytes key)>& is_concerned) {
  if (empty()) return;
  std::vector<FetchPointer> chosen;
  const auto choose = [&](const auto& named) {
    if (is_concerned(named.first)) chosen.push_back(named.second);
  };
  std::ranges::for_each(tables_->current, choose);
  std::ranges::for_each(tables_->outdated, choose);
  for (const FetchPointer& fetch : chosen) cancel(fetch->key);
}

void Fetches::sweep(int64_t now_ms) {
  if (empty()) return;
  std::erase_if(tables_->outdated, [](const auto& named) { return named.second.use_count() == 1; });
  std::erase_if(tables_->current, [&](const auto& named) {
    const Fetch& fetch = *named.second;
    const bool is_stale = named.second.use_count() == 1 && fetch.has_fired() &&
                          (now_ms >= fetch.fresh_until_ms || tables_->bytes > kBytesMax);
    if (is_stale) tables_->bytes -= bytes_of(fetch);
    return is_stale;
  });
  if (!tables_->current.empty() || !tables_->outdated.empty()) return;
  tables_.reset();
  keyspace_.remove_listener(this);
}

// Loading, expiry and eviction leave the row as it is. The caller that invalidates a key also
// handles its fetch.
void Fetches::on_mutation(const Mutation& mutation) {
  const Event event = mutation.event;
  if (mutation.db != 0 || mutation.kind == Mutation::Kind::kNotice || event == Event::kLoaded ||
      event == Event::kExpired || event == Event::kEvicted || event == Event::kInvalidated ||
      event == Event::kOutdated)
    return;
  cancel_unless_reloads(mutation.key.bytes);
}

void Fetches::on_flush(int db) {
  if (db == 0) cancel_if([](Bytes) { return true; });
}

}  // namespace cobnut
