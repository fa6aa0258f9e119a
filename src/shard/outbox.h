// The changes of one shard's keys that their stores lack: one entry for each such key. A later
// change replaces the entry, so many changes make one write. An entry owns its value, so eviction,
// expiry and FLUSHALL need not know of it. src/store/README.md has the rules.
//
// Cost: about 600 bytes for each entry, plus its key and value. Owner: the thread that holds the
// shard.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/hash.h"
#include "base/lazy.h"
#include "shard/filled_outboxes.h"
#include "shard/key_queues.h"
#include "shard/row_change.h"
#include "shard/signal.h"

namespace cobnut {

// Tells the clients of a write-through how it has ended. Any thread.
struct WriteTicket : Signal {
  std::string key;
  uint64_t number = 0;  // of the change
  // These two are written before the ticket fires.
  std::string error;        // empty: the store has the change
  bool is_refused = false;  // it surely has not. Any other error leaves that in doubt (O14)

  // The next write of its client's pipeline is not sent ahead of it until this monotonic time.
  std::atomic<int64_t> awaited_until_ms{INT64_MAX};
  bool is_awaited(int64_t now_ms) const { return !has_fired() && now_ms < awaited_until_ms.load(); }
};
using TicketPointer = std::shared_ptr<WriteTicket>;

// What kinds of write-through an entry has merged (O13). Each number is that of the last such
// change which the store has not answered; 0: there is none.
struct ThroughState {
  // It has overtaken no queue. Only such a change makes others wait, so no script starves them.
  uint64_t awaited_number = 0;
  uint64_t built_number = 0;   // it is no plain SET, and may build on the changes before it
  uint64_t delete_number = 0;  // its request has left the key deleted
  bool is_in_doubt = false;    // an attempt had an unknown outcome (O14)
  TicketPointer after;         // the write before it in its client's pipeline
};

// Why an entry may be older than its row (rule O9). The texts are part of the log's format.
namespace outdated {
constexpr Bytes kOldFile = "it comes from a dump.rdb or a log snapshot, and its row may be newer";
constexpr Bytes kNoStore = "a start has found no store for it, and its row may be newer";
constexpr Bytes kSlotLeft = "its slot has left, and its row may be newer";
constexpr Bytes kOldLog = "the log that has it was not the last master's, and its row may be newer";
constexpr Bytes kPromoted =
    "this node may have missed writes as a replica, and its row may be newer";
constexpr Bytes kReplaced = "another server may have written since, and its row may be newer";
constexpr std::array kAll = {kOldFile, kNoStore, kSlotLeft, kOldLog, kPromoted, kReplaced};
}  // namespace outdated

// How the tries to write one entry have failed (store/retry_rules.h). Times are monotonic.
struct RetryState {
  uint32_t failures = 0;
  int64_t first_ms = 0;
  int64_t retry_ms = 0;           // 0: none is planned
  uint64_t first_sweep = 0;       // of the writer
  uint64_t recovered_writes = 0;  // Stores::recovered_writes before the last try
  int64_t slow_ms = 0;            // after this time the last try was cut off; 0: it was not
};

struct OutboxEntry {
  uint64_t number = 0;  // rises with each change of any key
  // nullptr: a write-through change of a predecessor, which was recorded without its value
  std::shared_ptr<const RowChange> change;
  bool is_through = false;
  std::string set_aside;  // why it waits for the operator; empty: it does not

  // -- These are local to this process.
  Position position = 0;
  MapNumber map = kNoMap;  // the store of this map sends it; kNoMap: there is none
  uint64_t order = 0;    // it is sent by this number: that of its first change, or of its deletion
  int64_t since_ms = 0;  // monotonic: since when the store lacks a change of the key
  // The same as a number: that of the first change of its batch or transaction, so that a sweep
  // takes these together. A deletion keeps it, so no key evades all sweeps.
  uint64_t since_number = 0;
  // The store lacks no write of the key from before this number (O15). A delete keeps that of the
  // write which it replaces. 0: it lacks only a delete.
  uint64_t first_write = 0;
  std::vector<TicketPointer> tickets;
  ThroughState through;
  RetryState retry_state;
  bool lacks_defaults = false;  // the row has got cells that the key lacks
  bool is_stale = false;        // the row may be newer than the parts that no client has changed
  // The store's answer to this number, until the entry may change: writes may be paused.
  enum class Answer : uint8_t { kNone, kStored, kRefused } answer = Answer::kNone;
  std::string refusal;

  bool is_delete() const { return change && change->kind == RowChange::Kind::kDelete; }
  bool is_outdated() const {
    return !set_aside.empty() && std::ranges::count(outdated::kAll, set_aside) > 0;
  }
  // Fires the tickets of the changes up to this number. An empty error: the store has them.
  void settle_tickets(uint64_t last_number, const std::string& error, bool is_refused = false);
  // The writer gives up the changes up to this number, and those that may build on them. False:
  // later ones are still to be sent.
  bool give_up(uint64_t last_number, const std::string& cause);
  // The number and the change to send. A delete goes by itself, even if a script has written the
  // key since.
  std::pair<uint64_t, std::shared_ptr<const RowChange>> next_write() const;
};

// What each map has in the outboxes of all shards. Any thread.
struct alignas(64) OutboxUsage {
  std::atomic<int64_t> keys{0}, bytes{0};
  std::atomic<int64_t> set_aside{0};  // of these keys
};
struct AllOutboxes {
  std::array<OutboxUsage, kMapNumbers> loads;
  FilledOutboxes filled;
};

class Outbox {
 public:
  using Entries = std::map<std::string, OutboxEntry, std::less<>>;

  Outbox() = default;
  Outbox(const Outbox&) = delete;
  Outbox& operator=(const Outbox&) = delete;

  void count_in(AllOutboxes& all, uint32_t shard);  // before the first entry

  // To be called before a change takes its number. A thread that has seen the number then finds
  // the shard in AllOutboxes::filled until the entry is gone. So it need not lock the others.
  void expect_entry() { set_filled(true); }

  bool empty() const { return !is_filled_ || entries().empty(); }
  size_t bytes() const { return bytes_; }
  const Entries& entries() const { return tables_.read().entries; }
  const OutboxEntry* find(Bytes key) const { return is_filled_ ? look_up(key) : nullptr; }
  void prefetch_tables() const;  // any thread

  // The change that clients see in place of the row (O2); nullptr: there is none.
  const RowChange* unsent(Bytes key) const {
    const OutboxEntry* const entry = find(key);
    return entry == nullptr || entry->is_outdated() ? nullptr : entry->change.get();
  }
  // For the last change of the key. REQUIRES: it has an entry.
  TicketPointer ticket(const Key& key);
  // An attempt to write the key had an unknown outcome. The entry may have gone since.
  void note_doubt(Bytes key);

  // The keys of one slot that have an entry. It takes O(n) for all entries.
  std::vector<Bytes> keys_in_slot(uint32_t slot) const;

  // Calls change(OutboxEntry&) for the entry of the key, which it makes if there is none.
  template <typename F>
  void edit(const Key& key, F change) {
    const auto [at, is_new] = find_or_add(key);
    const Share before = is_new ? Share{} : share_of(*at);
    change(at->second);
    if (at->second.change == nullptr) at->second.through = {};
    count(before, share_of(*at));
  }
  // Both fail the tickets that are left.
  void erase(Bytes key);
  void clear();

  // The requests that wait for a write-through before they run.
  KeyQueues& queues() { return tables_.write().queues; }

 private:
  struct alignas(64) Tables {
    Entries entries;  // in the order of their keys, so that a walk can unlock the shard and go on
    // The writer visits entries in the order of their changes. In the tree, each level would miss
    // the cache.
    std::unordered_map<Bytes, Entries::iterator, KeyedHash> index;
    KeyQueues queues;
  };
  // What one entry adds to the sums.
  struct Share {
    MapNumber map = kNoMap;
    int64_t keys = 0, bytes = 0, set_aside = 0;
  };
  void set_filled(bool is_filled);
  OutboxEntry* look_up(Bytes key) const;
  std::pair<Entries::iterator, bool> find_or_add(const Key& key);  // true: it is new
  static Share share_of(const Entries::value_type& named);
  void count(const Share& before, const Share& after);

  size_t bytes_ = 0;
  Lazy<Tables> tables_;
  AllOutboxes* all_ = nullptr;
  uint32_t shard_ = 0;
  bool is_filled_ = false;  // it has or expects an entry
};

}  // namespace cobnut
