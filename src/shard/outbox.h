// The outbox holds the changes of one shard that are not yet written to their stores (the databases
// behind maps). It has one entry for each such key. An entry has the sum of the key's changes, from
// which clients read, and the steps in which the store gets them. Most changes merge into the last
// step, so many become one write. An entry owns a copy of its value, so eviction, expiry and
// FLUSHALL can ignore the outbox. src/store/README.md has the rules.
//
// Cost: about 700 bytes for each entry, plus its key and value. Owner: the thread that holds the
// shard.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <set>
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
  struct Outcome {
    std::string error;  // why the write failed, or empty if the store has accepted it
    // Whether the change is certainly not in the store. After any other error, the outcome is
    // unknown (O14).
    bool is_refused = false;
    bool has_lost_basis = false;  // it was refused only for the value that it has built on (O19)
  } outcome;                      // It is written before the ticket fires.

  // Until this monotonic time, the next write in the same client's pipeline must not be sent before
  // this one.
  std::atomic<int64_t> awaited_until_ms{INT64_MAX};
  bool is_awaited(int64_t now_ms) const { return !has_fired() && now_ms < awaited_until_ms.load(); }
};
using TicketPointer = std::shared_ptr<WriteTicket>;

// One write to a store: one change of a key, or several that have merged. src/store/WRITES.md says
// when changes merge, and which steps wait for which.
struct OutboxStep {
  enum class Kind : uint8_t {
    kPlain,       // updates a row, and no column of a foreign or unique key
    kStructural,  // any other write
    kDelete,
    kUnordered,  // a write of version 0.5.0 or older, which goes before all other steps
  };
  // These three are sequence numbers of changes. All keys share one counter.
  uint64_t order = 0;   // its place among all steps
  uint64_t number = 0;  // its last change
  uint64_t id = 0;      // its first change, which names the step even if it moves to a later place
  std::shared_ptr<const RowChange> change;  // names only the parts that this step writes
  Kind kind = Kind::kPlain;
  bool is_held = false;  // It is or follows a refused write, so deletes may overtake it (O15).

  // -- Of the remaining fields, only `transaction` and `deleted_ms` are persisted and replicated.
  bool is_under_way = false;
  bool is_in_doubt = false;  // an attempt may have stored it (O14)
  bool is_refused = false;   // the next change of its key takes it along
  bool builds = false;       // a write-through that fails with the step before it (O13)
  bool is_lone_set = false;  // a write-through whose request only overwrites this key
  bool is_followed = false;  // another change lies between its place and its last change
  uint64_t request = 0;      // the first change of the request or batch that has made it
  uint64_t transaction = 0;  // the first change of its command, EXEC or script
  std::shared_ptr<const std::string> refusal;  // why its write-through must not be sent (O28)
  int64_t since_ms = 0, deleted_ms = 0;        // monotonic times: its first change, and its DEL
  TicketPointer after;                         // the previous write in its client's pipeline

  bool is_delete() const { return change->kind == RowChange::Kind::kDelete; }
};

// Why a write is set aside if another writer has changed what it has built on (O19). This string is
// part of the AOF format.
constexpr Bytes kRowHasChanged =
    "another writer has changed the value that this write has built on";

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

// The steps of an outdated entry whose key was written again (O29).
struct DisplacedSteps {
  struct Step {
    uint64_t order;
    OutboxStep::Kind kind;
    RowChange change;
  };
  std::vector<Step> steps;  // There is at least one.
  std::string reason;       // one of outdated::kAll

  size_t bytes() const;
};

struct OutboxEntry {
  uint64_t number = 0;  // Sequence number of the key's last change. All keys share one counter.
  // All unsent changes as one. Null for a write-through change of a previous master or process,
  // which was recorded without its value.
  std::shared_ptr<const RowChange> change;
  bool is_through = false;
  // Why the entry is held back until an operator acts, or empty if it is not.
  std::string set_aside;
  std::list<OutboxStep> steps;  // Only Outbox adds and removes them, or replaces their changes.
  std::shared_ptr<const DisplacedSteps> displaced;  // It is null if there are none.

  // -- The remaining fields are local to this process: they are neither persisted nor replicated.
  Position position = 0;
  MapNumber map = kNoMap;  // the map whose store gets this entry, or kNoMap if there is none
  int64_t since_ms = 0;    // monotonic time of the key's oldest change that is not in the store
  size_t step_bytes = 0;
  std::vector<TicketPointer> tickets;
  // The last unanswered write-through that did not bypass the key's queue of waiting requests. Only
  // such a change makes other requests wait, so that scripts cannot starve them.
  uint64_t awaited_number = 0;
  bool was_held = false;    // it was set aside, or has had a held step; only Outbox sets this
  bool is_delayed = false;  // the last attempt to write its first step has failed
  // Whether the store has filled in default values that the key in memory lacks.
  bool lacks_defaults = false;
  // Whether the row in the store may be newer than this entry, in the parts that no client has
  // changed.
  bool is_stale = false;
  // In a mirror that writes through, the store's row from before this entry. It is null if that is
  // not known, or may have changed since (F16).
  std::shared_ptr<const StoreRow> stored_row;
  // The store's answer to change `number`. It is kept here until the entry may be modified, which
  // is not allowed while writes are paused.
  enum class Answer : uint8_t { kNone, kStored, kRefused } answer = Answer::kNone;
  WriteTicket::Outcome outcome;  // what its tickets get then

  // False: the entry has its answer, or comes from records that name no steps.
  bool has_steps() const { return !steps.empty() && steps.back().number == number; }
  bool is_outdated() const {
    return !set_aside.empty() && std::ranges::count(outdated::kAll, set_aside) > 0;
  }
  // Fires the tickets of all changes up to `last_number`.
  void settle_tickets(uint64_t last_number, const WriteTicket::Outcome& how);
};

// The totals of one map's entries in the outboxes of all shards. Any thread may use them.
struct alignas(64) OutboxUsage {
  std::atomic<int64_t> keys{0}, steps{0}, bytes{0};
  std::atomic<int64_t> set_aside{0};  // number of those keys that are held back for an operator
  std::atomic<int64_t> displaced{0};  // number of the other keys that have displaced steps
  std::atomic<int64_t> held{0};       // number of the keys in Outbox::held_keys()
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

  // The steps of all entries, by their order.
  struct Placed {
    Entries::iterator named;
    std::list<OutboxStep>::iterator step;
  };
  const std::map<uint64_t, Placed>& steps() const { return tables_.read().steps; }
  const Placed* find_step(uint64_t order) const;
  uint64_t newest_order() const { return newest_order_.load(); }  // Any thread may call it.
  // Removes the key's steps after the order `previous`, and adds this one.
  // REQUIRES: the key has an entry, and no other key has a step of this order.
  void append_step(Bytes key, uint64_t previous, OutboxStep step);
  void set_change(uint64_t order, RowChange change);
  void remove_step(uint64_t order);
  void hold_step(uint64_t order);

  // Returns the keys whose entries are or were set aside, or have had a held step (O15).
  const std::set<Bytes>& held_keys() const { return tables_.read().held_keys; }
  bool has_held_keys() const { return has_held_keys_.load(); }  // Any thread may call it.

  // Returns the keys in `slot` that have an entry. It scans all entries of the outbox.
  std::vector<Bytes> keys_in_slot(uint32_t slot) const;

  // Calls change(OutboxEntry&) on the key's entry, which it first creates if there is none.
  template <typename F>
  void edit(const Key& key, F change) {
    const auto [at, is_new] = find_or_add(key);
    const Share before = is_new ? Share{} : share_of(*at);
    change(at->second);
    if (at->second.change == nullptr) remove_steps_after(at->second, 0);
    if (!at->second.set_aside.empty()) note_held(*at);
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
    std::map<uint64_t, Placed> steps;
    std::set<Bytes> held_keys;
    KeyQueues queues;
  };
  // The contribution of one entry to its map's OutboxUsage.
  struct Share {
    MapNumber map = kNoMap;
    int64_t keys = 0, steps = 0, bytes = 0, set_aside = 0, displaced = 0, held = 0;
  };
  void set_filled(bool is_filled);
  OutboxEntry* look_up(Bytes key) const;
  // Returns the key's entry, and whether it was newly created.
  std::pair<Entries::iterator, bool> find_or_add(const Key& key);
  void remove_steps_after(OutboxEntry& entry, uint64_t order);
  void unlink(OutboxEntry& entry, std::list<OutboxStep>::iterator step);
  void note_held(Entries::value_type& named);
  static Share share_of(const Entries::value_type& named);
  void count(const Share& before, const Share& after);

  size_t bytes_ = 0;
  Lazy<Tables> tables_;
  AllOutboxes* all_ = nullptr;
  std::atomic<uint64_t> newest_order_{0};
  uint32_t shard_ = 0;
  std::atomic<bool> has_held_keys_{false};
  bool is_filled_ = false;  // whether the outbox has an entry, or expect_entry() has announced one
};

}  // namespace cobnut
