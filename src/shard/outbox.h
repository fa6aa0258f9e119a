// The outbox holds the changes of one shard that are not yet written to their stores (the databases
// behind maps). It has one entry for each such key. A later change replaces the entry, so many
// changes become one write. An entry owns a copy of its value, so eviction, expiry and FLUSHALL can
// ignore the outbox. src/store/README.md has the rules.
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

// Tells the clients that wait for a write-through whether it succeeded. Any thread may use it.
struct WriteTicket : Signal {
  std::string key;
  uint64_t number = 0;  // sequence number of the awaited change
  // -- The next two fields are written before the ticket fires.
  std::string error;  // why the write failed, or empty if the store has accepted it
  // Whether the change is certainly not in the store. After any other error, the outcome is unknown
  // (O14).
  bool is_refused = false;

  // Until this monotonic time, the next write in the same client's pipeline must not be sent before
  // this one.
  std::atomic<int64_t> awaited_until_ms{INT64_MAX};
  bool is_awaited(int64_t now_ms) const { return !has_fired() && now_ms < awaited_until_ms.load(); }
};
using TicketPointer = std::shared_ptr<WriteTicket>;

// Tracks the write-through changes that were merged into one outbox entry (O13). Each number is the
// sequence number of the last unanswered change of its kind, or 0 if there is none.
struct ThroughState {
  // The last change that did not bypass the key's queue of waiting requests. Only such a change
  // makes other requests wait, so that scripts cannot starve them.
  uint64_t awaited_number = 0;
  // The last change that is not a plain SET, and so may build on the changes before it. If the
  // writer gives up one of those, this one fails with it.
  uint64_t built_number = 0;
  uint64_t delete_number = 0;  // the last change whose request left the key deleted
  bool is_in_doubt = false;    // whether a write attempt had an unknown outcome (O14)
  TicketPointer after;         // ticket of the previous write in the same client's pipeline
};

// The reasons why an entry may be older than its row in the store (rule O9). These strings are
// part of the AOF format.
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

// The record of failed attempts to write one entry (store/retry_rules.h). Times are monotonic.
struct RetryState {
  uint32_t failures = 0;
  int64_t first_ms = 0;
  int64_t retry_ms = 0;  // time of the next retry, or 0 if none is planned
  // Number of the writer's pass over the outboxes (its sweep) in which the first attempt failed.
  uint64_t first_sweep = 0;
  uint64_t recovered_writes = 0;  // value of Stores::recovered_writes before the last attempt
  // How long the last attempt ran before it was cut off, or 0 if it was not cut off.
  int64_t slow_ms = 0;
};

struct OutboxEntry {
  uint64_t number = 0;  // Sequence number of the key's last change. All keys share one counter.
  // The change to write. Null for a write-through change of a previous master or process, which was
  // recorded without its value.
  std::shared_ptr<const RowChange> change;
  bool is_through = false;
  // Why the entry is held back until an operator acts, or empty if it is not.
  std::string set_aside;

  // -- The remaining fields are local to this process: they are neither persisted nor replicated.
  Position position = 0;
  MapNumber map = kNoMap;  // the map whose store gets this entry, or kNoMap if there is none
  // Sort key for sending: the sequence number of the key's first unsent change, or of its deletion.
  uint64_t order = 0;
  int64_t since_ms = 0;  // monotonic time of the key's oldest change that is not in the store
  // Sequence number of the first change in the batch or transaction that made this key dirty. The
  // writer uses it to take a batch's entries in the same sweep. A deletion keeps the number, so
  // that no key can miss every sweep.
  uint64_t since_number = 0;
  // Lower bound for the sequence numbers of the key's unsent writes (O15). A delete keeps the
  // number of the write that it replaces. 0 means that only a delete is unsent.
  uint64_t first_write = 0;
  std::vector<TicketPointer> tickets;
  ThroughState through;
  RetryState retry_state;
  // Whether the store has filled in default values that the key in memory lacks.
  bool lacks_defaults = false;
  // Whether the row in the store may be newer than this entry, in the parts that no client has
  // changed.
  bool is_stale = false;
  // The store's answer to change `number`. It is kept here until the entry may be modified, which
  // is not allowed while writes are paused.
  enum class Answer : uint8_t { kNone, kStored, kRefused } answer = Answer::kNone;
  std::string refusal;

  bool is_delete() const { return change && change->kind == RowChange::Kind::kDelete; }
  bool is_outdated() const {
    return !set_aside.empty() && std::ranges::count(outdated::kAll, set_aside) > 0;
  }
  // Fires the tickets of all changes up to `last_number`. An empty `error` means that the store has
  // accepted them.
  void settle_tickets(uint64_t last_number, const std::string& error, bool is_refused = false);
  // Fails the changes up to `last_number`, and any later ones that may depend on them. Returns
  // false if later changes remain to be sent.
  bool give_up(uint64_t last_number, const std::string& cause);
  // Returns the sequence number and the change to send next. A write-through delete is sent
  // separately, even if a script has written the key since.
  std::pair<uint64_t, std::shared_ptr<const RowChange>> next_write() const;
};

// The totals of one map's entries in the outboxes of all shards. Any thread may use them.
struct alignas(64) OutboxUsage {
  std::atomic<int64_t> keys{0}, bytes{0};
  std::atomic<int64_t> set_aside{0};  // number of those keys that are held back for an operator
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

  // Makes this outbox report its totals to `all`. Call it before adding the first entry.
  void count_in(AllOutboxes& all, uint32_t shard);

  // Marks this shard in AllOutboxes::filled. Call it before a change takes its sequence number. A
  // thread that has seen that number then finds the mark until the entry is gone, so it need not
  // lock unmarked shards.
  void expect_entry() { set_filled(true); }

  bool empty() const { return !is_filled_ || entries().empty(); }
  size_t bytes() const { return bytes_; }
  const Entries& entries() const { return tables_.read().entries; }
  const OutboxEntry* find(Bytes key) const { return is_filled_ ? look_up(key) : nullptr; }
  // Prefetches the tables into the CPU cache. Any thread may call it.
  void prefetch_tables() const;

  // Returns the key's unsent change, which clients see instead of the store's row (O2). Returns
  // null if there is none, or if it is outdated.
  const RowChange* unsent(Bytes key) const {
    const OutboxEntry* const entry = find(key);
    return entry == nullptr || entry->is_outdated() ? nullptr : entry->change.get();
  }
  // Returns the ticket for the key's last change. REQUIRES: the key has an entry.
  TicketPointer ticket(const Key& key);
  // Records that an attempt to write the key had an unknown outcome. Does nothing if the entry is
  // gone.
  void note_doubt(Bytes key);

  // Returns the keys in `slot` that have an entry. It scans all entries of the outbox.
  std::vector<Bytes> keys_in_slot(uint32_t slot) const;

  // Calls change(OutboxEntry&) on the key's entry, which it first creates if there is none.
  template <typename F>
  void edit(const Key& key, F change) {
    const auto [at, is_new] = find_or_add(key);
    const Share before = is_new ? Share{} : share_of(*at);
    change(at->second);
    if (at->second.change == nullptr) at->second.through = {};
    count(before, share_of(*at));
  }
  // erase() and clear() fail the pending tickets of the entries that they remove.
  void erase(Bytes key);
  void clear();

  // Returns the queues of the requests that must wait for a pending write-through before they run.
  KeyQueues& queues() { return tables_.write().queues; }

 private:
  struct alignas(64) Tables {
    Entries entries;  // sorted by key, so that a scan can unlock the shard and resume later
    // A hash index of `entries`. The writer visits entries in the order of their changes, so a tree
    // lookup would miss the CPU cache at each level.
    std::unordered_map<Bytes, Entries::iterator, KeyedHash> index;
    KeyQueues queues;
  };
  // The contribution of one entry to its map's OutboxUsage.
  struct Share {
    MapNumber map = kNoMap;
    int64_t keys = 0, bytes = 0, set_aside = 0;
  };
  void set_filled(bool is_filled);
  OutboxEntry* look_up(Bytes key) const;
  // Returns the key's entry, and whether it was newly created.
  std::pair<Entries::iterator, bool> find_or_add(const Key& key);
  static Share share_of(const Entries::value_type& named);
  void count(const Share& before, const Share& after);

  size_t bytes_ = 0;
  Lazy<Tables> tables_;
  AllOutboxes* all_ = nullptr;
  uint32_t shard_ = 0;
  bool is_filled_ = false;  // whether the outbox has an entry, or expect_entry() has announced one
};

}  // namespace cobnut
