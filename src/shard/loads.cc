#include "shard/loads.h"

#include <utility>

namespace cobnut {

LoadPointer Loads::find(Bytes key) const {
  const auto found = loads_.find(key);
  return found == loads_.end() ? nullptr : found->second;
}

void Loads::add(LoadPointer load) {
  cancel(load->key);
  if (!std::exchange(listens_, true)) keyspace_.add_listener(this);
  bytes_ += bytes_of(*load);
  const Bytes key = load->key;
  loads_.emplace(key, std::move(load));
}

// From now on the keyspace has the row. Requests that have waited for it may still need it.
void Loads::note_use(const LoadPointer& load) {
  if (load->row.texts.empty() && bytes_ <= kBytesMax) return;
  load->fresh_until_ms = 0;
}

void Loads::cancel(Bytes key) {
  const auto found = loads_.find(key);
  if (found == loads_.end()) return;
  bytes_ -= bytes_of(*found->second);
  loads_.erase(found);
}

void Loads::clear() {
  loads_.clear();
  bytes_ = 0;
}

void Loads::sweep(int64_t now_ms) {
  if (!listens_) return;
  std::erase_if(loads_, [&](const auto& named) {
    const Load& load = *named.second;
    const bool is_stale = named.second.use_count() == 1 && load.has_answer.load() &&
                          (now_ms >= load.fresh_until_ms || bytes_ > kBytesMax);
    if (is_stale) bytes_ -= bytes_of(load);
    return is_stale;
  });
  if (!loads_.empty()) return;
  listens_ = false;
  keyspace_.remove_listener(this);
}

// Loading, expiry and eviction leave the row as it is.
void Loads::on_mutation(const Mutation& mutation) {
  const Event event = mutation.event;
  if (mutation.db == 0 && mutation.kind != Mutation::Kind::kNotice && event != Event::kLoaded &&
      event != Event::kExpired && event != Event::kEvicted)
    cancel(mutation.key.bytes);
}

void Loads::on_flush(int db) {
  if (db == 0) clear();
}

}  // namespace cobnut
