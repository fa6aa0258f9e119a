// The changes of one shard's keys that their stores lack: one entry for each such key. A later
// change replaces the entry, so many changes make one write. An entry owns its value, so eviction,
// expiry and FLUSHALL need not know of it. src/store/README.md has the rules.
//
// Cost: about 250 bytes for each entry, plus its key and value. Owner: the thread that holds the
// shard.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/hash.h"
#include "shard/row.h"

namespace cobnut {

struct RowChange {
  enum class Kind : uint8_t {
    kPut,
    kDelete,
    kExpire,  // the row gets row.expiry_ms, which has passed
  };
  Kind kind = Kind::kPut;
  Row row;
  // kPut: the row keeps the expiry that it has in the store. row.expiry_ms is then that of the key,
  // which may be the TTL of its map.
  bool keeps_expiry = false;
};

// Tells a write-through client how its write has ended. Any thread.
struct WriteTicket {
  uint64_t number = 0;  // of the change
  std::string error;    // empty: the store has it. It is written before is_settled
  std::atomic<bool> is_settled{false};
};
using TicketPointer = std::shared_ptr<WriteTicket>;

struct OutboxEntry {
  uint64_t number = 0;  // rises with each change of the key
  // nullptr: a write-through change of a predecessor, which has travelled without its value
  std::shared_ptr<const RowChange> change;
  bool is_through = false;
  std::string set_aside;  // why it is not sent; empty: it is

  // of this process alone
  Position position = 0;
  MapNumber map = kNoMap;  // whose store sends it; kNoMap: there is none
  int64_t since_ms = 0;    // monotonic: since when the store lacks a change of the key
  std::vector<TicketPointer> tickets;
  // The store's answer to this number, until the entry may change: writes may be paused.
  enum class Answer : uint8_t { kNone, kStored, kRefused } answer = Answer::kNone;
  std::string refusal;
};

// What each map has in the outboxes of all shards. Any thread.
struct alignas(64) OutboxLoad {
  std::atomic<int64_t> keys{0}, bytes{0};
  std::atomic<int64_t> set_aside{0};  // of these keys
};
using OutboxLoads = std::array<OutboxLoad, kMapNumbers>;

class Outbox {
 public:
  using Entries = std::map<std::string, OutboxEntry, std::less<>>;

  void count_in(OutboxLoads& loads) { loads_ = &loads; }  // once, before the first entry

  bool empty() const { return entries_.empty(); }
  size_t bytes() const { return bytes_; }
  uint64_t next_number() const { return last_number_ + 1; }
  const Entries& entries() const { return entries_; }
  const OutboxEntry* find(Bytes key) const {
    const auto found = entries_.find(key);
    return found == entries_.end() ? nullptr : &found->second;
  }

  // The keys of one slot that have an entry. It takes O(n) for all entries.
  std::vector<Bytes> keys_in_slot(uint32_t slot) const;

  // Calls change(OutboxEntry&) for the entry of the key, which it makes if there is none.
  template <typename F>
  void edit(const Key& key, F change) {
    auto at = entries_.lower_bound(key.bytes);
    const bool is_new = at == entries_.end() || at->first != key.bytes;
    if (is_new) at = entries_.emplace_hint(at, key.bytes, OutboxEntry{.position = key.position});
    const Share before = is_new ? Share{} : share_of(*at);
    change(at->second);
    last_number_ = std::max(last_number_, at->second.number);
    count(before, share_of(*at));
  }
  void erase(Bytes key);
  void clear();

 private:
  // What one entry adds to the sums.
  struct Share {
    MapNumber map = kNoMap;
    int64_t keys = 0, bytes = 0, set_aside = 0;
  };
  static Share share_of(const Entries::value_type& named);
  void count(const Share& before, const Share& after);

  Entries entries_;
  size_t bytes_ = 0;
  uint64_t last_number_ = 0;
  OutboxLoads* loads_ = nullptr;
};

}  // namespace cobnut
